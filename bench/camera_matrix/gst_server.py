"""A gst-rtsp-server for the system's Python. Arguments: port, certificate or "", pipelines."""

import sys

import gi

gi.require_version("Gst", "1.0")
gi.require_version("GstRtspServer", "1.0")
from gi.repository import Gio, GLib, Gst, GstRtspServer  # noqa: E402

ROLE = "viewer, media.factory.access=(boolean)true, media.factory.construct=(boolean)true"


def main(port: str, certificate: str, *pipelines: str) -> None:
    Gst.init(None)
    server = GstRtspServer.RTSPServer(address="127.0.0.1", service=port)
    if certificate:
        auth, token = GstRtspServer.RTSPAuth(), GstRtspServer.RTSPToken()
        token.set_string("media.factory.role", "viewer")
        auth.set_default_token(token)
        auth.set_tls_certificate(Gio.TlsCertificate.new_from_file(certificate))
        server.set_auth(auth)
    for number, pipeline in enumerate(pipelines):
        factory = GstRtspServer.RTSPMediaFactory()
        factory.set_launch(pipeline)
        factory.add_role_from_structure(Gst.Structure.new_from_string(ROLE))
        server.get_mount_points().add_factory(f"/{number}", factory)
    server.attach(None)
    GLib.MainLoop().run()


main(*sys.argv[1:])
