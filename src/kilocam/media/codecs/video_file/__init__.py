"""Reads the video files of users as a stream of frames. Start reading at `reader.py`."""

from kilocam.media.codecs.video_file.description import describe_video_file
from kilocam.media.codecs.video_file.reader import VideoFileReader, open_video_file
from kilocam.media.codecs.video_file.sound import FileSound
from kilocam.media.codecs.video_file.timeline import FilePicture

__all__ = ["FilePicture", "FileSound", "VideoFileReader", "describe_video_file", "open_video_file"]
