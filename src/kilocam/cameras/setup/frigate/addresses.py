"""Finds the addresses of a camera itself, behind variables and go2rtc's restreams."""

import re
import shlex
from collections.abc import Mapping, Sequence
from contextlib import suppress
from itertools import pairwise
from urllib.parse import quote, unquote, urlsplit

from kilocam.cameras.setup.frigate.filters import (
    VideoFilter,
    filters_in_arguments,
    filters_in_go2rtc,
    split_arguments,
)
from kilocam.cameras.setup.frigate.settings_file import Setting
from kilocam.core import REMOTE_SCHEMES, ConfigError, is_loopback, url_scheme
from kilocam.fleet import InvalidField, check_camera_url

_PLACEHOLDER = re.compile(
    r"\{\{|\}\}|\$?\{ ?(?!(?:in|out)put\})(?P<name>[A-Za-z_][\w.-]*)(?::-?(?P<default>[^{}]*))? ?\}"
    r"|\$(?P<bare>FRIGATE_\w+)"
)
"""Frigate's `{NAME}`, and `${NAME:default}` of go2rtc, which fills `{input}` and `{output}`."""
_UNFILLED = re.compile(r"[{}<>$]|%7[BD]")
_PASSWORD = re.compile(r"^(\w+://[\w-]+:)(\S+)@")
_RESTREAM = re.compile(r"rtsp://(?:.*@)?([^/]+):(\d+)/([^?#]+)")
_OPTIONS = re.compile(r"#[^@]*$")
_FFMPEG_COMMAND = re.compile(r"exec: ?\S*ffmpeg ")
_ONVIF_PORT = 8000
_INPUT_ARGUMENTS = ("global_args", "hwaccel_args", "input_args")


class FrigateAddresses:
    """The addresses of one file. Methods raise `ConfigError`, and add to `notes`."""

    def __init__(self, top: Setting, environment: Mapping[str, str]) -> None:
        self._own = top["environment_vars"].items()
        self._environment = environment
        self._streams = top["go2rtc"]["streams"].items()
        self._templates = top["go2rtc"]["ffmpeg"]
        self._port = top["go2rtc"]["rtsp"]["listen"].text().rpartition(":")[2] or "8554"

    def of_camera(self, camera: Setting, notes: list[str]) -> dict[str, str]:
        """`url`, `detect_url`, `record` and `onvif_url`."""
        inputs = camera["ffmpeg"]["inputs"].items().values()
        if not inputs:
            raise ConfigError("it has no ffmpeg.inputs: add its address there")
        paths = {role: each["path"] for each in inputs for role in each["roles"].texts()}
        mains = (paths[role] for role in ("record", "clips", "detect") if role in paths)
        main = next(mains, next(iter(inputs))["path"])
        url = sub = self._stream(main, notes)[0]
        sub_path = paths.get("record_sub") or paths.get("detect") or main
        try:
            sub = self._stream(sub_path, notes)[0]
        except _NoCameraStream as error:
            notes.append(f"the sub stream is left out: {error}")
        return {
            "url": url,
            "detect_url": "" if sub == url else sub,
            "record": "both" if sub != url and "record_sub" in paths else "main",
            "onvif_url": self._onvif_url(camera["onvif"], url, notes),
        }

    def filters(self, camera: Setting, role: str) -> tuple[str, list[VideoFilter]]:
        """The address of the input with a role, and all filters on the way from there."""
        url, filters, ffmpeg = "", list[VideoFilter](), camera["ffmpeg"]
        with suppress(ConfigError):  # `of_camera` names it
            inputs = ffmpeg["inputs"].items().values()
            with_role = [each for each in inputs if role in each["roles"].texts()]
            for each in (with_role or [*inputs])[:1]:
                url, filters = self._stream(each["path"], [])
                shared = (each[name].over(ffmpeg[name]) for name in _INPUT_ARGUMENTS)
                filters += _filters_of([*shared, ffmpeg["output_args"][role]])
        return url, filters

    def _stream(self, path: Setting, notes: list[str]) -> tuple[str, list[VideoFilter]]:
        """The address, and the filters that go2rtc applies."""
        url = self._fill(path.text())
        if "://*:*@" in url or "user=*&password=*" in url:
            raise ConfigError("Frigate's API has hidden the login: import config.yml itself")
        # Frigate encodes the passwords of inputs itself, but not those for go2rtc.
        url = _PASSWORD.sub(lambda found: f"{found[1]}{quote(found[2], safe='')}@", url)
        visited, filters = set[str](), list[VideoFilter]()
        while (name := self._restream_name(url)) and name not in visited:
            visited.add(name)
            path = self._streams[name]
            url, earlier = self._source(path)
            filters = earlier + filters
        if name or url_scheme(url) not in REMOTE_SCHEMES:
            raise _NoCameraStream(f"{path} is no stream that Kilocam reads: write an RTSP address")
        try:
            check_camera_url("", url)
        except InvalidField:  # a part of a malformed address may be the password
            raise ConfigError(
                f"{path} is not valid: write it as rtsp://user:password@host:554/path"
            ) from None
        if _UNFILLED.search(urlsplit(url).netloc.rpartition("@")[2]):
            raise ConfigError(f"{path} has a placeholder for its host: write the camera's address")
        if is_loopback(urlsplit(url).hostname or ""):
            notes.append("its stream comes from a program beside Frigate: check the address")
        if url_scheme(url) not in ("rtsp", "rtsps"):
            notes.append("its stream is not RTSP, and may need GStreamer: check that it plays")
        return url, filters

    def _restream_name(self, url: str) -> str:
        if (found := _RESTREAM.match(url)) is None:
            return url if url in self._streams else ""
        host, port, name = found[1], found[2], unquote(found[3])
        if port != self._port or name not in self._streams:
            return ""
        # Another bridge on this port may call its stream as go2rtc does.
        is_source = f"{host}:{port}/" in self._source(self._streams[name])[0]
        return "" if is_source and not is_loopback(host) else name

    def _source(self, stream: Setting) -> tuple[str, list[VideoFilter]]:
        """The first source that Kilocam reads; further ones add sound or a back channel."""
        sources = [each.removeprefix("ffmpeg:") for each in stream.texts()]
        known = [each for each in sources if _may_be_readable(each)]
        source = self._fill(next(iter(known or sources), "")).removeprefix("ffmpeg:")
        url = _OPTIONS.sub("", source)
        if _FFMPEG_COMMAND.match(url):
            inputs = [value for name, value in pairwise(split_arguments(url)) if name == "-i"]
            return inputs[0] if len(inputs) == 1 else url, filters_in_arguments(url)
        options = source.removeprefix(url)
        templates = self._templates.items() if options else {}
        used = {name: each.text() for name, each in templates.items() if f"={name}" in options}
        return re.sub("^rtspx:", "rtsps:", url), filters_in_go2rtc(options, used)

    def _onvif_url(self, onvif: Setting, url: str, notes: list[str]) -> str:
        scheme, _, host = self._fill(onvif["host"].text()).lower().rpartition("://")
        if not host:
            return ""
        stream = urlsplit(url)
        if host.strip("[]") != stream.hostname:
            notes.append("ONVIF is left out: its host is not that of the stream")
            return ""
        login = self._fill(onvif["user"].text()), self._fill(onvif["password"].text())
        if any(login) and login != (unquote(stream.username or ""), unquote(stream.password or "")):
            notes.append("ONVIF is left out: its login is not that of the stream")
            return ""
        port = onvif["port"].number(_ONVIF_PORT)
        return f"{scheme or 'http'}://{host}:{port:.0f}/onvif/device_service"

    def _fill(self, text: str) -> str:
        missing = set[str]()

        def replace(found: re.Match[str]) -> str:
            if not (name := found["name"] or found["bare"]):
                return found[0][0]
            value = self._look_up(name, found["default"] if found[0][0] == "$" else None)
            if value is None:
                missing.add(name)
            return value or ""

        filled = _PLACEHOLDER.sub(replace, text)
        if missing:
            may_export = all(each.startswith("FRIGATE_") for each in missing)
            advice = "export it, or give it" if may_export else "give it"
            advice += " with --env-file; the web UI has a field for it"
            raise ConfigError(f"{', '.join(sorted(missing))}: not set; {advice}")
        return filled

    def _look_up(self, name: str, default: str | None) -> str | None:
        """A value that is a placeholder itself is none."""
        own = [self._own[name].text()] if name in self._own else []
        values = (*own, self._environment.get(name), default)
        return next((e for e in values if e is not None and not _PLACEHOLDER.fullmatch(e)), None)


def _may_be_readable(source: str) -> bool:
    return source[:1] in "{$" or url_scheme(source) in {*REMOTE_SCHEMES, "rtspx"}


def _filters_of(arguments: Sequence[Setting]) -> list[VideoFilter]:
    """Arguments without filters stay on the list of what is left out."""
    texts = []
    for each in arguments:
        value = each.effective.value
        words = (
            [str(e) for e in value if isinstance(e, str | float | int)]
            if isinstance(value, list)
            else []
        )
        text = value if isinstance(value, str) else shlex.join(words)
        if filters_in_arguments(text):
            each.mark_used()
            texts.append(text)
    return filters_in_arguments(" ".join(texts))


class _NoCameraStream(ConfigError):
    """A file, a device, a command or a protocol that only go2rtc knows."""
