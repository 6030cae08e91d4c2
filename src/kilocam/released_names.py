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
        "Describing": "kilocam.enrichments.released:Describing",
        "KINDS": "kilocam.analysis:KINDS",
        "Model": "kilocam.analysis:Model",
        "NotYet": "kilocam.analysis:ResultDeferred",
        "Reading": "kilocam.enrichments.released:Reading",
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
        "Asked": "kilocam.bus:LeaseReturnRequested",
        "Change": "kilocam.bus:KeyValueChange",
        "DEAD": "kilocam.bus:DEAD_LETTERS_STREAM",
        "Entry": "kilocam.bus:KeyValueEntry",
        "GOPS": "kilocam.bus:WINDOWS_STREAM",
        "Granted": "kilocam.bus:LeaseGranted",
        "INSIGHTS": "kilocam.bus:EVENTS_STREAM",
        "Position": "kilocam.bus:StreamPosition",
        "Revoked": "kilocam.bus:LeaseRevoked",
        "Synced": "kilocam.bus:KeyValueSynced",
        "Unread": "kilocam.bus:StreamBacklog",
    },
    "kilocam.media": {
        "AudioFormat": "kilocam.media:AacFormat",
        "Find": "kilocam.media:ObjectFinder",
        "Flat": "kilocam.media:DewarpedArea",
        "Opener": "kilocam.media:DecoderFactory",
        "Sound": "kilocam.media:PcmArray",
        "SoundDecoder": "kilocam.media:AudioDecoder",
        "VideoFormat": "kilocam.media:H264Format",
        "View": "kilocam.media:ViewOptions",
        "picture_decoder": "kilocam.media:open_video_decoder",
    },
    "kilocam.playback": {
        "CapabilityKeys": "kilocam.playback:MediaUrlKeys",
        "CapabilityRefused": "kilocam.playback:MediaUrlRefused",
        "Exported": "kilocam.playback:ExportResult",
        "Flat": "kilocam.media:DewarpedArea",
        "FollowSource": "kilocam.playback:LiveFootageSource",
        "Footage": "kilocam.playback:FootageTimeline",
        "Library": "kilocam.playback:FootageCache",
        "Limits": "kilocam.playback:PlaybackLimits",
        "Live": "kilocam.playback:LiveBroadcaster",
        "Range": "kilocam.playback:FootageRange",
        "View": "kilocam.media:ViewOptions",
        "masked": "kilocam.playback:masked_view",
        "sign": "kilocam.playback:sign_media_url",
        "verify": "kilocam.playback:verify_media_url",
    },
    "kilocam.ranges": {
        "RangesClient": "kilocam.footage_server:FootageClient",
        "RangesServer": "kilocam.footage_server:FootageServer",
        "Recorder": "kilocam.footage_server:ServedLog",
        "SocketLiveView": "kilocam.footage_server:UnsealedFileClient",
    },
    "kilocam.record": {
        "LiveAnswer": "kilocam.record:UnsealedFileList",
        "LiveView": "kilocam.record:UnsealedFileLookup",
        "PieceMark": "kilocam.record:PieceRef",
        "Position": "kilocam.record:LogPosition",
    },
    "kilocam.rtsp": {
        "Limits": "kilocam.rtsp:MessageLimits",
        "Skipped": "kilocam.rtsp:SkippedBytes",
        "StreamReader": "kilocam.rtsp:AccessUnitReader",
        "measure_sync": "kilocam.rtsp:measure_av_sync",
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
