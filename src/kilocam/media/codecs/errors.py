"""Errors of media.

MediaError              a file or a sample cannot be read or written
├── DecodeError         no picture can be decoded
├── VideoFileError      a file of a user cannot be imported
└── PipelineError       GStreamer cannot run a pipeline
"""

from kilocam.core import KilocamError


class MediaError(KilocamError):
    """A file or a sample cannot be read or written."""


class DecodeError(MediaError):
    """No picture can be decoded."""


class VideoFileError(MediaError):
    """A file of a user cannot be imported; the text is one line that says what to do about it."""

    @classmethod
    def about(cls, name: str, problem: str) -> VideoFileError:
        """The error for the file with this name."""
        return cls(f"file {name!r} {problem}")


class PipelineError(MediaError):
    """GStreamer cannot run a pipeline; the text says what to do about it."""
