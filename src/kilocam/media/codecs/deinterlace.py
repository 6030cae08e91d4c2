"""Deinterlace pictures, which camcorders and recorders of analogue cameras send.

An interlaced picture holds two moments in alternate lines (fields), so moving edges look like
combs. Only one field is shown, stretched to the full height.
"""

from av.video.frame import VideoFrame

from kilocam.media.codecs.rotation import copy_properties, plane_bytes


def deinterlace(frame: VideoFrame) -> VideoFrame:
    """Deinterlace a picture; others are returned unchanged."""
    if not frame.interlaced_frame or frame.format.has_palette or frame.height < 2:
        return frame
    field = VideoFrame(frame.width, frame.height // 2, frame.format.name)
    # The lines of the colour planes alternate between the fields, too.
    for source, target in zip(frame.planes, field.planes, strict=True):
        used = min(source.line_size, target.line_size)
        plane_bytes(target)[:, :used] = plane_bytes(source)[: 2 * target.height : 2, :used]
    whole = field.reformat(frame.width, frame.height, interpolation="BILINEAR")
    return copy_properties(frame, whole)
