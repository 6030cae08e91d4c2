"""Wires the routes that are no endpoints: streams, hooks and share links."""

from dataclasses import replace

from kilocam.api import make_app
from kilocam.api.app import PROBLEMS, WebApp
from kilocam.api.endpoints.ask.ask import AskEndpoints
from kilocam.api.endpoints.cases.cases import CaseEndpoints
from kilocam.api.endpoints.system.api_servers import ApiServerEndpoints
from kilocam.api.problems import ProblemTranslator
from kilocam.api.request_tracing import TracingMiddleware
from kilocam.api.routes.alert_stream import AlertStreamRoute
from kilocam.api.routes.event_hook import EventHookRoutes
from kilocam.api.routes.event_stream import EventStreamRoutes
from kilocam.api.routes.operation_socket import OperationSocket
from kilocam.api.routes.region_route import RegionCallRoute
from kilocam.api.routes.share_links import ShareLinkRoutes
from kilocam.api.routes.site_media import SiteSegments
from kilocam.api.routes.talk_websocket import TalkWebSocket
from kilocam.api.routes.tunnel_route import TunnelRoute
from kilocam.api.routes.user_sign_in import UserSignInRoutes
from kilocam.cameras.onvif.controls import CameraControls
from kilocam.fleet.event_addresses import EventAddressStore
from kilocam.run.roles.api.stores import media_url_keys
from kilocam.run.roles.api.wiring import ApiWiring
from kilocam.sites.forwarding.site_calls import SiteCalls


def bind_routes(
    wiring: ApiWiring,
    sign_in: UserSignInRoutes,
    cases: CaseEndpoints,
    controls: CameraControls,
    servers: ApiServerEndpoints,
    *,
    asking: AskEndpoints,
) -> WebApp:
    """The application for a complete catalogue; its streams reach sites, too."""
    stores, services, keys = wiring.stores, wiring.services, wiring.installation.keyring
    identity, errors, peers = services.identity, ProblemTranslator(PROBLEMS), services.peers
    cameras, regions, site_calls = stores.cameras, stores.regions, SiteCalls(stores.site_links)
    addresses = EventAddressStore(stores.fleet.documents)
    others = (
        SiteSegments(site_calls, cameras, media_url_keys(keys), services.media_links),
        EventStreamRoutes(
            stores.feed, cameras, identity, errors, regions=regions, narrow=services.narrow
        ),
        AlertStreamRoute(stores.searches, cameras, stores.feed, identity, regions),
        TalkWebSocket(controls, identity, errors, peers, site_calls),
        EventHookRoutes(addresses, services.catalogue, identity, services.limit, peers),
        RegionCallRoute(regions, identity, errors),
        OperationSocket(services.catalogue, identity, errors),
        TunnelRoute(stores.site_links, identity, servers.process_count),
        sign_in,
        ShareLinkRoutes(
            cases=cases.cases,
            sessions=stores.sessions,
            identity=identity,
            guesses=sign_in.guesses,
            zone_of=stores.users.zone,
            exporter=cases.exporter,
        ),
    )
    question_s = wiring.installation.settings.llm.seconds_per_question
    app = make_app(replace(services, asking=asking, question_s=question_s), others)
    if wiring.installation.settings.tracing.endpoint:
        app.add_middleware(TracingMiddleware)
    return app
