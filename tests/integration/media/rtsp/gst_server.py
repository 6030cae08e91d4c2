"""A gst-rtsp-server with a test picture and a tone, for the system's Python; prints its port."""

import sys

import gi

gi.require_version("Gst", "1.0")
gi.require_version("GstRtsp", "1.0")
gi.require_version("GstRtspServer", "1.0")
from gi.repository import Gio, GLib, Gst, GstRtsp, GstRtspServer  # noqa: E402

LAUNCH = (
    "( videotestsrc is-live=true ! video/x-raw,width=320,height=240,framerate=15/1 "
    "! x264enc tune=zerolatency speed-preset=ultrafast key-int-max=15 "
    "! rtph264pay name=pay0 pt=96 config-interval=-1 "
    "audiotestsrc is-live=true ! audioconvert ! audio/x-raw,rate=48000,channels=2 "
    "! avenc_aac ! rtpmp4gpay name=pay1 pt=97 )"
)
LAUNCH_H265 = (
    "( videotestsrc is-live=true ! video/x-raw,width=320,height=240,framerate=15/1 "
    "! x265enc tune=zerolatency speed-preset=ultrafast key-int-max=15 log-level=none "
    "! rtph265pay name=pay0 pt=96 config-interval=-1 aggregate-mode=zero-latency mtu=600 )"
)
METHODS = {
    "basic": GstRtsp.RTSPAuthMethod.BASIC,
    "digest": GstRtsp.RTSPAuthMethod.DIGEST,
}


def guard(server: GstRtspServer.RTSPServer, method: str) -> None:
    auth = GstRtspServer.RTSPAuth()
    auth.set_supported_methods(METHODS[method])
    token = GstRtspServer.RTSPToken()
    token.set_string("media.factory.role", "viewer")
    if method == "digest":
        auth.add_digest("user", "pass:w@rd", token)
    else:
        auth.add_basic(GstRtspServer.RTSPAuth.make_basic("user", "pass:w@rd"), token)
    server.set_auth(auth)


def encrypt(server: GstRtspServer.RTSPServer, certificate: str) -> None:
    """Certificate and key are in one file."""
    auth, token = GstRtspServer.RTSPAuth(), GstRtspServer.RTSPToken()
    token.set_string("media.factory.role", "viewer")
    auth.set_default_token(token)
    auth.set_tls_certificate(Gio.TlsCertificate.new_from_file(certificate))
    server.set_auth(auth)


def main(method: str, *options: str) -> None:
    """`options`: `srtp` demands SRTP with MIKEY, `udp` refuses RTP over TCP."""
    Gst.init(None)
    server = GstRtspServer.RTSPServer()
    server.set_address("127.0.0.1")
    server.set_service("0")
    factory = GstRtspServer.RTSPMediaFactory()
    factory.set_launch(LAUNCH_H265 if method == "h265" else LAUNCH)
    factory.set_shared("udp" not in options)  # a shared medium refuses clients while it ends
    ports = GstRtspServer.RTSPAddressPool()  # without it, the UDP ports are open on all interfaces
    ports.add_range("127.0.0.1", "127.0.0.1", 20_000, 29_999, 0)
    factory.set_address_pool(ports)
    unicast = GstRtsp.RTSPLowerTrans.UDP
    factory.set_protocols(unicast if "udp" in options else unicast | GstRtsp.RTSPLowerTrans.TCP)
    if "srtp" in options:
        factory.set_profiles(GstRtsp.RTSPProfile.SAVP)
    if method in METHODS:
        guard(server, method)
    if method.endswith(".pem"):
        encrypt(server, method)
    if method in METHODS or method.endswith(".pem"):
        role = "viewer, media.factory.access=(boolean)true, media.factory.construct=(boolean)true"
        factory.add_role_from_structure(Gst.Structure.new_from_string(role))
    server.get_mount_points().add_factory("/test", factory)
    server.attach(None)
    print(server.get_bound_port(), flush=True)
    GLib.MainLoop().run()


main(*sys.argv[1:])
