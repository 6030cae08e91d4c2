"""Reads a set of labelled pictures: a folder with `labels.json` and the files that it names."""

import io
import json
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from PIL import Image

from kilocam.analysis.picture_reader import StoredPicture
from kilocam.core import ConfigError, KilocamError
from kilocam.core.files import decode_text
from kilocam.core.types.geometry import Box
from kilocam.media.codecs import decode_image

LABEL_FILE = "labels.json"
MAX_PIXELS = 30_000_000

Fields = Mapping[str, Any]
"""An object of the label file. `Any`: JSON, whose keys depend on the set's task."""
Figures = Mapping[str, float | str]
"""The result of a set, by name. `ms` is CPU time; a text says what is missing, and why."""


@dataclass(frozen=True, slots=True, kw_only=True)
class SetPicture:
    """One picture or sound clip of a set, with its entry in the label file."""

    path: Path
    fields: Fields

    @property
    def objects(self) -> Sequence[Fields]:
        """Its labelled objects, each with `label` and `box`."""
        objects: Sequence[Fields] = self.fields["objects"]
        return objects

    def box_of(self, labelled: Fields) -> Box:
        """The box of one of its objects as fractions, cut off at the picture's edges."""
        x, y, w, h = labelled["box"]
        width, height = self.fields["width"], self.fields["height"]
        left, top = max(0, x / width), max(0, y / height)
        return left, top, min(1, (x + w) / width) - left, min(1, (y + h) / height) - top

    def decode(self) -> StoredPicture:
        """The picture as analysis gets it from footage.

        Raises:
            ConfigError: the file is missing or no picture.
        """
        try:
            return StoredPicture(0, decode_image(self.path.read_bytes(), max_pixels=MAX_PIXELS))
        except (OSError, KilocamError) as error:
            reason = error.strerror if isinstance(error, OSError) else error
            raise ConfigError(f"{self.path} cannot be read: {reason}") from None


@dataclass(frozen=True, slots=True, kw_only=True)
class PictureSet:
    """The pictures of one folder."""

    name: str
    task: str
    fields: Fields
    """The whole label file."""
    pictures: Sequence[SetPicture]


def store_image(image: Image.Image, file_format: str, **options: int) -> StoredPicture:
    """A drawn image as analysis gets it from a file of this format."""
    file = io.BytesIO()
    image.save(file, file_format, **options)
    return StoredPicture(0, decode_image(file.getvalue(), max_pixels=MAX_PIXELS))


def find_sets(folder: Path) -> list[Path]:
    """The folders of the sets in a folder, by name; or the folder itself if it is a set.

    Raises:
        ConfigError: there is none.
    """
    if (folder / LABEL_FILE).is_file():
        return [folder]
    if found := sorted(file.parent for file in folder.glob(f"*/{LABEL_FILE}")):
        return found
    raise ConfigError(f"{folder} has no set of pictures: give a folder with NAME/{LABEL_FILE}")


def read_set(folder: Path) -> PictureSet:
    """Read the labels of a set.

    Raises:
        ConfigError: the label file is missing or invalid.
    """
    file = folder / LABEL_FILE
    try:
        fields = json.loads(decode_text(file.read_bytes()))
        entries = fields["clips" if "clips" in fields else "pictures"]
        pictures = [SetPicture(path=folder / each["file"], fields=each) for each in entries]
        task = str(fields["task"])
    except OSError as error:
        raise ConfigError(f"{file} cannot be read: {error.strerror}") from None
    except (ValueError, KeyError, TypeError, RecursionError) as error:
        raise ConfigError(f"{file} is not a label file ({error!r}); correct it") from None
    if not pictures:
        raise ConfigError(f"{file} names no picture; add some")
    return PictureSet(name=folder.resolve().name, task=task, fields=fields, pictures=pictures)
