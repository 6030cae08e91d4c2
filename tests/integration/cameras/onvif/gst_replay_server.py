"""gst-rtsp-server's ONVIF server, for the system's Python: replays an MP4; prints its port.

The arguments are the file, and the time of its start in microseconds since 1970.
"""

import sys

import gi

gi.require_version("Gst", "1.0")
gi.require_version("GstRtsp", "1.0")
gi.require_version("GstRtspServer", "1.0")
from gi.repository import GLib, Gst, GstRtsp, GstRtspServer  # noqa: E402

NTP_1970_S = 2_208_988_800


def seek_in_file(pad: Gst.Pad, info: Gst.PadProbeInfo, origin_ns: int) -> Gst.PadProbeReturn:
    """The server seeks to the time since 1900, and the file begins at 0."""
    event = info.get_event()
    if event.type != Gst.EventType.SEEK:
        return Gst.PadProbeReturn.OK
    rate, unit, flags, start_kind, start, stop_kind, stop = event.parse_seek()
    if start < origin_ns // 2:
        return Gst.PadProbeReturn.OK
    times = start_kind, max(0, start - origin_ns), stop_kind, stop - origin_ns
    moved = Gst.Event.new_seek(rate, unit, flags | Gst.SeekFlags.KEY_UNIT, *times)
    moved.set_seqnum(event.get_seqnum())
    pad.send_event(moved)
    return Gst.PadProbeReturn.HANDLED


def drop_early_sound(pad: Gst.Pad, info: Gst.PadProbeInfo) -> Gst.PadProbeReturn:
    """`rtponviftimestamp` fails at a frame that begins before the range."""
    start = pad.get_sticky_event(Gst.EventType.SEGMENT, 0).parse_segment().start
    return Gst.PadProbeReturn.DROP if info.get_buffer().pts < start else Gst.PadProbeReturn.OK


class ReplayFactory(GstRtspServer.RTSPOnvifMediaFactory):
    """Each track ends in a bin named `payN`, as the server takes its packets from there."""

    def __init__(self, file: str, origin_ns: int) -> None:
        super().__init__()
        self.file, self.origin_ns = file, origin_ns

    def do_create_element(self, _url: object) -> Gst.Element:
        pipeline = Gst.parse_bin_from_description(
            f"filesrc location={self.file} ! qtdemux name=file "
            "file.video_0 ! queue name=track0 file.audio_0 ! queue name=track1",
            False,
        )
        stamp = f"rtponviftimestamp ntp-offset={self.origin_ns} set-e-bit=true set-t-bit=true"
        payloaders = "rtph264pay pt=96 mtu=300 config-interval=-1", "rtpmp4gpay pt=97"
        for number, payloader in enumerate(payloaders):
            track = Gst.parse_bin_from_description(f"{payloader} ! {stamp}", True)
            track.set_name(f"pay{number}")
            pipeline.add(track)
            queue = pipeline.get_by_name(f"track{number}")
            queue.link(track)
            pad = queue.get_static_pad("src")
            pad.add_probe(Gst.PadProbeType.EVENT_UPSTREAM, seek_in_file, self.origin_ns)
        pad.add_probe(Gst.PadProbeType.BUFFER, drop_early_sound)
        return pipeline


def main(file: str, start_us: str) -> None:
    Gst.init(None)
    server = GstRtspServer.RTSPOnvifServer.new()
    server.set_address("127.0.0.1")
    server.set_service("0")
    factory = ReplayFactory(file, int(start_us) * 1000 + NTP_1970_S * Gst.SECOND)
    factory.set_media_gtype(GstRtspServer.RTSPOnvifMedia)
    factory.set_replay_support(True)
    factory.set_protocols(GstRtsp.RTSPLowerTrans.TCP)
    server.get_mount_points().add_factory("/recording", factory)
    server.attach(None)
    print(server.get_bound_port(), flush=True)
    GLib.MainLoop().run()


if __name__ == "__main__":
    main(*sys.argv[1:])
