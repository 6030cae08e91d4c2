"""Puts only some routes into an application of a test."""

from kilocam.api.rest import RestRoutes, add_endpoint_routes


def mount_endpoints(app, catalogue, identity):
    add_endpoint_routes(app, catalogue)
    RestRoutes(catalogue, identity).serve(app)


def mount(app, routes):
    routes.add_routes(app)
    routes.serve(app)
