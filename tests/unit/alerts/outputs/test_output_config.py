"""Invalid output settings are refused, and the error shows no secret."""

import pytest

from kilocam.alerts.outputs import check_outputs
from kilocam.alerts.outputs.output_config import _NEEDS
from kilocam.core import ConfigError
from kilocam.core.settings import StreamSettings

SECRET = "s3cret-of-sixteen"


def stream(kind: str, url: str = "", **more: object) -> StreamSettings:
    return StreamSettings.model_validate({"name": "out", "kind": kind, "url": url, **more})


@pytest.mark.parametrize(
    "good",
    [
        stream("kafka", "kafka://a:9092,b.example:9093/kilocam.insights"),
        stream("kafka", "kafkas://a:9092/t", user="u", secret=SECRET),
        stream("webhook", "https://h.example/hook/1?x=2", secret=SECRET),
        stream("webhook", "http://127.0.0.1:8080", secret=SECRET),
        stream("mqtt", "mqtt://h"),
        stream("mqtt", "mqtts://[::1]:8884", user="u", secret=SECRET),
        stream("parquet", path="/data/insights", every="1h"),
    ],
)
def test_valid_output_settings_pass(good: StreamSettings) -> None:
    check_outputs([good])


@pytest.mark.parametrize(
    ("bad", "line"),
    [
        (stream("kafka", "a:9092/t"), "write url as kafka://host:9092"),
        (stream("kafka", "kafka://a/t"), "write url as kafka://host:9092"),
        (stream("kafka", "kafka://a:9092/"), "write url as kafka://host:9092"),
        (stream("kafka", f"kafka://u:{SECRET}@a:9092/t"), "user and secret"),
        (stream("kafka", "kafka://a:1/t", user="u", secret=SECRET), "password"),
        (stream("webhook", "ftp://h/", secret=SECRET), "write url as https://host/path"),
        (stream("webhook", "https://a..b/", secret=SECRET), "write url as https://host/path"),
        (stream("webhook", f"https://u:{SECRET}@h/", secret=SECRET), "login"),
        (stream("webhook", "https://h/", secret="short"), "16 characters"),
        (stream("mqtt", "mqtt://h/topic"), "write url as mqtt://host:1883"),
        (stream("mqtt", "tcp://h"), "write url as mqtt://host:1883"),
        (stream("mqtt", f"mqtt://u:{SECRET}@h"), "user and secret"),
        (stream("parquet", path="data"), "'data'"),
    ],
)
def test_invalid_output_settings_are_refused(bad: StreamSettings, line: str) -> None:
    with pytest.raises(ConfigError, match="'out'") as caught:
        check_outputs([bad])
    assert line in str(caught.value)
    assert SECRET not in str(caught.value)


def test_missing_package_is_named(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(_NEEDS, "kafka", ("no_such_module", "confluent-kafka"))
    with pytest.raises(ConfigError, match="pip install confluent-kafka"):
        check_outputs([stream("kafka", "kafka://a:9092/t")])


def test_sasl_mechanism_needs_kafka_and_a_user() -> None:
    login = {"user": "u", "secret": SECRET, "sasl_mechanism": "scram-sha-512"}
    assert stream("kafka", "kafkas://a:1/t", **login).sasl_mechanism == "SCRAM-SHA-512"
    with pytest.raises(ValueError, match="does not belong"):
        stream("mqtt", "mqtts://a", **login)
    with pytest.raises(ValueError, match="user is missing"):
        stream("kafka", "kafkas://a:1/t", sasl_mechanism="PLAIN")
