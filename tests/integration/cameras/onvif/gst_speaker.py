"""gst-rtsp-server's ONVIF server with a back channel, for the system's Python.

It prints its port, and writes the decoded sound to the file in its argument.
"""

import sys

import gi

gi.require_version("Gst", "1.0")
gi.require_version("GstRtsp", "1.0")
gi.require_version("GstRtspServer", "1.0")
from gi.repository import GLib, Gst, GstRtsp, GstRtspServer  # noqa: E402

PCMU = "application/x-rtp,media=audio,payload=0,clock-rate=8000,encoding-name=PCMU"


def main(heard: str) -> None:
    Gst.init(None)
    factory = GstRtspServer.RTSPOnvifMediaFactory.new()
    factory.set_media_gtype(GstRtspServer.RTSPOnvifMedia)
    # Nobody sets up this stream. Its error "not linked" would sometimes stop the back channel, too.
    factory.set_launch(
        "( audiotestsrc is-live=true ! errorignore ignore-notlinked=true convert-to=ok "
        "! mulawenc ! rtppcmupay name=pay0 )"
    )
    factory.set_backchannel_launch(
        f'( capsfilter caps="{PCMU}" name=depay_backchannel ! rtppcmudepay ! mulawdec '
        f'! filesink location="{heard}" buffer-mode=unbuffered async=false )'
    )
    factory.set_protocols(GstRtsp.RTSPLowerTrans.TCP)
    server = GstRtspServer.RTSPOnvifServer.new()
    server.set_address("127.0.0.1")
    server.set_service("0")
    server.get_mount_points().add_factory("/camera", factory)
    server.attach(None)
    print(server.get_bound_port(), flush=True)
    GLib.MainLoop().run()


if __name__ == "__main__":
    main(sys.argv[1])
