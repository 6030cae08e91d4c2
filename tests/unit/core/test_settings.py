"""Settings from file and environment, and errors for invalid ones."""

from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

from kilocam.analysis.models.manifest import YOLOX_MODEL
from kilocam.core import ConfigError
from kilocam.core.settings import MAX_RETENTION_US, Settings, StorageSettings, load_settings

_YARD = '[[camera]]\nid = "yard"\nurl = "rtsp://h/"\n'
_MAIL = 'host = "smtp.example.org"\nsender = "a@example.org"\nto = ["b@example.org"]\n'
_LLM = ["llm.base_url", "/chat/completions"]


def write(tmp_path: Path, text: str) -> Path:
    file = tmp_path / "kilocam.toml"
    file.write_text(text)
    return file


def test_defaults_need_no_file() -> None:
    settings = load_settings()
    assert settings.http.listen == "127.0.0.1:8000"
    assert settings.storage.keep == 7 * 86_400_000_000
    assert settings.analysis.detector == YOLOX_MODEL


def test_file_with_removed_values_still_loads(tmp_path: Path, caplog) -> None:
    text = '[analysis]\nquiet_rule = "fixed"\nspeech_model = "whisper-tiny-en"\nworkers = 3\n'
    analysis = load_settings(write(tmp_path, text)).analysis
    assert (analysis.workers, analysis.speech_model) == (3, "")
    assert "quiet_rule" in caplog.text


def test_environment_overrides_the_file(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("KILOCAM_STORAGE__KEEP", "36h")
    settings = load_settings(write(tmp_path, '[storage]\nkeep = "2d"\nmax_size = "2TiB"\n'))
    assert settings.storage.keep == 36 * 3_600_000_000
    assert settings.storage.max_size == 2 << 40


def test_default_time_zone_is_that_of_the_machine(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("TZ", "Asia/Kolkata")
    assert str(load_settings().site.zone) == "Asia/Kolkata"
    named = load_settings(write(tmp_path, '[site]\ntimezone = "Europe/Berlin"\n'))
    assert str(named.site.zone) == "Europe/Berlin"
    monkeypatch.setenv("TZ", "CET-1CEST")  # no name, but POSIX's own rule
    assert str(load_settings().site.zone) == "UTC"


@pytest.mark.parametrize(
    ("text", "facts"),
    [
        ('[storage]\nkep = "7d"\n', ["storage.kep", "'keep'"]),
        ("[strage]\n", ["'strage'", "'storage'"]),
        ("[storage]\nkeep = true\n", ["storage.keep", "quotes"]),
        ('[storage]\nkeep = "soon"\n', ["storage.keep", "'soon'", "36h"]),
        ('[[camera]]\nid = "gate"\n', ["line 1", "'gate'", "url"]),
        ('[[camera]]\nid = "Gate 1"\nurl = "rtsp://h/"\n', ["camera id", "'Gate 1'"]),
        ('[[camera]]\nid = "a"\nurl = "x"\ntranspot = "tcp"\n', ["transpot", "'transport'"]),
        ("[http\n", ["TOML"]),
        ("[storage]\nkeep = \u201c7d\u201d\n", ["left double quotation mark"]),
        ('[storage]\n\nkeep = "soon"\n', ["line 3", "storage.keep"]),
        (f'{_YARD}[[camera]]\nurl = "x"\n', ["line 4", "camera number 2", "id"]),
        (f'{_YARD}[[camera]]\nid = "b"\n\nkeep = 7\nurl = "x"\n', ["line 7", "'b'", "keep"]),
        (2 * _YARD, ["line 4", "'yard'", "'default'", "twice"]),
        ('[bus]\nurl = "redis://:s3cret@h:6379"\n', ["bus.url", "nats://"]),
        ('[bus]\nurl = "nats://h:4222,nats://h:x"\n', ["bus.url", "nats://"]),
        ('[edge]\ncentre = "https://h:99999"\ntoken = "t"\n', ["edge.centre", "https"]),
        (f'[storage]\nkeep = "{"9" * 400}d"\n', ["storage.keep"]),
        (f'[storage]\nmax_size = "{"9" * 400}TB"\n', ["storage.max_size"]),
        ('[site]\ntimezone = "europe/berln"\n', ["site.timezone", "'europe/berln'"]),
        ('[analysis]\ncanary = "../other"\n', ["analysis.canary", "'../other'"]),
        ("[analysis]\ncanary_share = 2\n", ["analysis.canary_share"]),
        ('[llm]\nbase_url = "h/v1"\nmodel = "m"\n', _LLM),
        ('[llm]\nbase_url = "https://h/v1?key=s3cret"\nmodel = "m"\n', _LLM),
        ('[llm]\nbase_url = "https://h/v1/chat/completions/"\nmodel = "m"\n', _LLM),
        ('[llm]\nbase_url = "https://a..b/v1"\nmodel = "m"\n', _LLM),
        ('[llm]\nbase_url = "https://a b/v1"\nmodel = "m"\n', _LLM),
        ('[llm]\nmodel = "a\\nb"\n', ["llm.model"]),
        ("[llm]\ndescriptions_per_day = 10000000\n", ["llm.descriptions_per_day"]),
        ("[analysis]\ntenant_weight = {shop = 0}\n", ["analysis.tenant_weight.shop"]),
        ('[analysis]\ncanary_least = "366d"\n', ["analysis.canary_least", "365d"]),
        ('[analysis]\ndetector = ""\n', ["analysis.detector", "empty"]),
        ('[llm]\nbase_url = "https://h:x/v1"\nmodel = "m"\n', _LLM),
        (
            '[llm]\nbase_url = "https://u:s3cret@h/v1"\nmodel = "m"\n',
            ["llm.base_url", "llm.api_key"],
        ),
        ('[llm]\nbase_url = "https://h/v1"\n', ["llm", "base_url", "model"]),
        ('[llm]\napi_key = "s3cret\\n"\n', ["llm.api_key"]),
        ("[llm]\ndescriptions_per_day = -1\n", ["llm.descriptions_per_day"]),
        ('[mail]\nhost = "smtp://h"\n', ["mail.host"]),
        ('[mail]\nhost = "h"\n', ["mail", "host", "sender"]),
        (f'[mail]\n{_MAIL}security = "none"\n', ["mail", "security 'none'"]),
        (f'[mail]\n{_MAIL}secret = "s3cret"\n', ["mail", "user", "secret"]),
        (f'[mail]\n{_MAIL}at = "7 am"\n', ["mail.at", "'7 am'"]),
        ('[mail]\nto = ["a@b\\nCc: c@d"]\n', ["mail.to", "address"]),
        ('[[stream]]\nname = "out"\n', ["stream 'out'", "kind"]),
        ('[[stream]]\nname = "Out"\nkind = "mqtt"\n', ["stream id", "'Out'"]),
        ('[[stream]]\nname = "out"\nkind = "fax"\n', ["stream 'out'", "kind", "'kafka'"]),
        ('[[stream]]\nname = "out"\nkind = "mqtt"\n', ["'mqtt'", "url"]),
        (
            '[[stream]]\nname = "out"\nkind = "mqtt"\nurl = "mqtt://h"\nsecret = "s3cret"\n',
            ["user", "secret"],
        ),
        (
            '[[stream]]\nname = "out"\nkind = "parquet"\npath = "/p"\nsecret = "s3cret"\n',
            ["secret", "'parquet'"],
        ),
        ('[[stream]]\nname = "out"\nkind = "webhook"\nurl = "https://h"\n', ["secret"]),
        (2 * '[[stream]]\nname = "out"\nkind = "mqtt"\nurl = "mqtt://h"\n', ["'out'", "twice"]),
    ],
)
def test_invalid_setting_is_reported_with_its_name(
    tmp_path: Path, text: str, facts: list[str]
) -> None:
    with pytest.raises(ConfigError) as caught:
        load_settings(write(tmp_path, text))
    line = str(caught.value).replace(str(tmp_path), "")
    for fact in facts:
        assert fact in line
    assert "s3cret" not in line
    assert "\n" not in line


def test_file_with_a_byte_order_mark_is_read(tmp_path: Path) -> None:
    file = tmp_path / "kilocam.toml"
    text = '[site]\r\ntimezone = "Europe/Berlin"\r\n[mail]\r\nuser = "m"\r\nsecret = "x"\r\n'
    file.write_bytes(text.encode("utf-8-sig"))
    assert load_settings(file).site.timezone == "Europe/Berlin"


@pytest.mark.parametrize("encoding", ["latin-1", "utf-16", "utf-16-le"])
def test_file_in_another_encoding_is_refused(tmp_path: Path, encoding: str) -> None:
    file = tmp_path / "kilocam.toml"
    file.write_bytes('[storage]\npath = "/Aufträge"\n'.encode(encoding))
    with pytest.raises(ConfigError, match="UTF-8"):
        load_settings(file)


@pytest.mark.parametrize(
    ("name", "value"),
    [
        ("KILOCAM_STORAGE__KEEP", "soon"),
        ("KILOCAM_CAMERA", '[{"id": "gate"}]'),
        ("KILOCAM_CAMERA", "gate"),
        ("KILOCAM_ANALYSIS__CLASSES", "person"),
    ],
)
def test_invalid_environment_variable_is_named(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, name: str, value: str
) -> None:
    monkeypatch.setenv(name, value)
    with pytest.raises(ConfigError, match=f"^environment variable {name}"):
        load_settings(write(tmp_path, '[storage]\nkeep = "2d"\n'))


def test_mail_port_has_a_default_and_encryption_is_optional_only_locally(tmp_path: Path) -> None:
    mail = load_settings(write(tmp_path, f"[mail]\n{_MAIL}")).mail
    assert (mail.server, mail.minute) == (("smtp.example.org", 587), 7 * 60)
    here = _MAIL.replace("smtp.example.org", "127.0.0.1")
    text = f'[mail]\n{here}security = "none"\nat = "18:30"\n'
    mail = load_settings(write(tmp_path, text)).mail
    assert (mail.server, mail.minute) == (("127.0.0.1", 25), 18 * 60 + 30)


def test_a_missing_file_is_named(tmp_path: Path) -> None:
    with pytest.raises(ConfigError, match=r"none\.toml: No such file"):
        load_settings(tmp_path / "none.toml")


def test_duplicate_camera_is_refused(tmp_path: Path) -> None:
    camera = '[[camera]]\nid = "gate"\nurl = "rtsp://h/"\n'
    with pytest.raises(ConfigError, match=r"'gate'.*twice"):
        load_settings(write(tmp_path, camera + camera))


def test_child_process_gets_the_same_settings(tmp_path: Path) -> None:
    settings = load_settings(write(tmp_path, '[storage]\nkeep = "90m"\nmax_size = "3GB"\n'))
    assert Settings.model_validate_json(settings.model_dump_json()) == settings


def test_retention_is_limited_to_a_century(tmp_path: Path) -> None:
    camera = '[[camera]]\nid = "gate"\nurl = "rtsp://h/"\nkeep = "99999d"\n'
    settings = load_settings(write(tmp_path, f'[storage]\nkeep = "999999d"\n{camera}'))
    assert settings.storage.keep == settings.camera[0].keep == MAX_RETENTION_US


@given(st.integers(1, MAX_RETENTION_US))
def test_child_process_gets_the_same_durations(keep_us: int) -> None:
    settings = Settings(storage=StorageSettings(keep=f"{keep_us // 1000}.{keep_us % 1000:03d}ms"))  # type: ignore[arg-type]  # as people write it
    assert settings.storage.keep == keep_us
    assert Settings.model_validate_json(settings.model_dump_json()) == settings


def test_api_key_is_passed_to_children_and_not_printed(tmp_path: Path) -> None:
    text = '[llm]\nbase_url = "https://h/v1"\nmodel = "m"\napi_key = "sk-s3cret"\n'
    settings = load_settings(write(tmp_path, text))
    assert Settings.model_validate_json(settings.model_dump_json()).llm.api_key == "sk-s3cret"
    assert "s3cret" not in f"{settings!r} {settings}"


def test_output_secret_is_passed_to_children_and_not_printed(tmp_path: Path) -> None:
    text = (
        '[[stream]]\nname = "ha"\nkind = "mqtt"\nurl = "mqtts://h"\nuser = "u"\n'
        'secret = "s3cret"\nclasses = ["person"]\n'
        '[[stream]]\nname = "files"\nkind = "parquet"\npath = "/p"\nevery = "10m"\n'
    )
    settings = load_settings(write(tmp_path, text))
    assert Settings.model_validate_json(settings.model_dump_json()) == settings
    assert settings.stream[0].secret == "s3cret"
    assert "s3cret" not in f"{settings!r} {settings}"
    assert [stream.begins for stream in settings.stream] == ["now", "all"]


def test_captions_are_off_without_an_endpoint(tmp_path: Path) -> None:
    assert not load_settings().llm.describes
    named = '[llm]\nbase_url = "https://h/v1"\nmodel = "m"\n'
    assert load_settings(write(tmp_path, named)).llm.describes
    none = named + "descriptions_per_day = 0\n"
    assert not load_settings(write(tmp_path, none)).llm.describes


def test_questions_use_pictures_only_if_captions_are_on(tmp_path: Path) -> None:
    named = '[llm]\nbase_url = "https://h/v1"\nmodel = "m"\n'
    undescribed = f"{named}descriptions_per_day = 0\n"
    for text, most in (
        ("", 0),
        (named, 8),
        (f"{named}looks_per_question = 0\n", 0),
        (undescribed, 0),
        (f"{undescribed}looks_per_question = 3\n", 3),
    ):
        settings = load_settings(write(tmp_path, text))
        assert settings.llm.looks == most
        assert Settings.model_validate_json(settings.model_dump_json()).llm.looks == most
