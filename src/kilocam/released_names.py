"""Names of earlier releases: they can still be imported, with a deprecation warning.

Kilocam renamed packages and classes. `MOVED` says where each released name is now. Packages that
are gone exist for these names alone; the others have them beside their own.
"""

import warnings
from collections.abc import Callable, Sequence
from importlib import import_module
from importlib.abc import Loader, MetaPathFinder
from importlib.machinery import ModuleSpec, PathFinder
from types import ModuleType

MOVED: dict[str, dict[str, str]] = {
    "kilocam.analyse": {
        "Analyst": "kilocam.analysis:AnalysisService",
        "BusWindows": "kilocam.analysis:BusWindowSource",
        "Describing": "kilocam.analysis.enrichments.released:Describing",
        "KINDS": "kilocam.analysis:KINDS",
        "Model": "kilocam.analysis:Model",
        "NotYet": "kilocam.analysis:ResultDeferred",
        "Reading": "kilocam.analysis.enrichments.released:Reading",
        "Refused": "kilocam.analysis:ResultRejected",
        "Resume": "kilocam.analysis:ResumePoint",
        "WindowResult": "kilocam.analysis:WindowResult",
        "Workers": "kilocam.analysis:TaskWorkers",
        "load_model": "kilocam.analysis:load_model",
    },
    "kilocam.analyse.models": {
        "Model": "kilocam.analysis:Model",
        "cache_directory": "kilocam.analysis:cache_directory",
    },
    "kilocam.bus": {
        "Asked": "kilocam.core.bus:LeaseReturnRequested",
        "Change": "kilocam.core.bus:KeyValueChange",
        "DEAD": "kilocam.core.bus:DEAD_LETTERS_STREAM",
        "Entry": "kilocam.core.bus:KeyValueEntry",
        "GOPS": "kilocam.core.bus:WINDOWS_STREAM",
        "Granted": "kilocam.core.bus:LeaseGranted",
        "INSIGHTS": "kilocam.core.bus:EVENTS_STREAM",
        "Position": "kilocam.core.bus:StreamPosition",
        "Revoked": "kilocam.core.bus:LeaseRevoked",
        "Synced": "kilocam.core.bus:KeyValueSynced",
        "Unread": "kilocam.core.bus:StreamBacklog",
    },
    "kilocam.media": {
        "AudioFormat": "kilocam.media.codecs:AacFormat",
        "Find": "kilocam.media.codecs:ObjectFinder",
        "Flat": "kilocam.media.codecs:DewarpedArea",
        "Opener": "kilocam.media.codecs:DecoderFactory",
        "Sound": "kilocam.media.codecs:PcmArray",
        "SoundDecoder": "kilocam.media.codecs:AudioDecoder",
        "VideoFormat": "kilocam.media.codecs:H264Format",
        "View": "kilocam.media.codecs:ViewOptions",
        "picture_decoder": "kilocam.media.codecs:open_video_decoder",
    },
    "kilocam.playback": {
        "CapabilityKeys": "kilocam.recording.playback:MediaUrlKeys",
        "CapabilityRefused": "kilocam.recording.playback:MediaUrlRefused",
        "Exported": "kilocam.recording.playback:ExportResult",
        "Flat": "kilocam.media.codecs:DewarpedArea",
        "FollowSource": "kilocam.recording.playback:LiveFootageSource",
        "Footage": "kilocam.recording.playback:FootageTimeline",
        "Library": "kilocam.recording.playback:FootageCache",
        "Limits": "kilocam.recording.playback:PlaybackLimits",
        "Live": "kilocam.recording.playback:LiveBroadcaster",
        "Range": "kilocam.recording.playback:FootageRange",
        "View": "kilocam.media.codecs:ViewOptions",
        "masked": "kilocam.recording.playback:masked_view",
        "sign": "kilocam.recording.playback:sign_media_url",
        "verify": "kilocam.recording.playback:verify_media_url",
    },
    "kilocam.ranges": {
        "RangesClient": "kilocam.recording.footage_server:FootageClient",
        "RangesServer": "kilocam.recording.footage_server:FootageServer",
        "Recorder": "kilocam.recording.footage_server:ServedLog",
        "SocketLiveView": "kilocam.recording.footage_server:UnsealedFileClient",
    },
    "kilocam.record": {
        "LiveAnswer": "kilocam.recording.log:UnsealedFileList",
        "LiveView": "kilocam.recording.log:UnsealedFileLookup",
        "PieceMark": "kilocam.recording.log:PieceRef",
        "Position": "kilocam.recording.log:LogPosition",
    },
    "kilocam.rtsp": {
        "Limits": "kilocam.media.rtsp:MessageLimits",
        "Skipped": "kilocam.media.rtsp:SkippedBytes",
        "StreamReader": "kilocam.media.rtsp:AccessUnitReader",
        "measure_sync": "kilocam.media.rtsp:measure_av_sync",
    },
}


class ReleasedNames(MetaPathFinder):
    """Finds the modules of `MOVED`; belongs in front of `sys.meta_path`."""

    def find_spec(
        self, fullname: str, path: Sequence[str] | None, target: ModuleType | None = None
    ) -> ModuleSpec | None:
        """The module as it is, which gets its old names when it is loaded; or an empty one."""
        if fullname not in MOVED:
            return None
        spec = PathFinder.find_spec(fullname, path, target)
        if spec is None:
            return ModuleSpec(fullname, _Loader(None), is_package=True)
        spec.loader = _Loader(spec.loader)
        return spec


class _Loader(Loader):
    def __init__(self, real: Loader | None) -> None:
        self._real = real

    def __getattr__(self, name: str) -> object:
        # Resources and sources of a package are read through its loader.
        return getattr(self._real, name)

    def create_module(self, spec: ModuleSpec) -> ModuleType | None:
        return self._real.create_module(spec) if self._real else None

    def exec_module(self, module: ModuleType) -> None:
        if self._real:
            self._real.exec_module(module)
        module.__dict__["__getattr__"] = _find_in(module.__name__)


def _find_in(module: str) -> Callable[[str], object]:
    def find(name: str) -> object:
        place = MOVED[module].get(name)
        if place is None:
            raise AttributeError(f"module {module!r} has no attribute {name!r}")
        new_module, _, new_name = place.partition(":")
        message = f"{module}.{name} is {new_module}.{new_name} now"
        warnings.warn(message, DeprecationWarning, stacklevel=2)
        return getattr(import_module(new_module), new_name)

    return find
