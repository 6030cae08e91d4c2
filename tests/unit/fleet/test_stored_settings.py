"""The settings of the web UI, beside those of the file and the environment."""

import pytest

from kilocam.core import ConfigError
from kilocam.core.settings import load_settings
from kilocam.core.settings.forms import field_schemas, form_keys, form_values, values_read_by
from kilocam.fleet import InvalidField
from kilocam.run.installation.installation import Installation

MODEL = {"llm.base_url": "https://one.test/v1", "llm.model": "small", "llm.api_key": "sk-hidden"}
MAIL = {"mail.host": "smtp.test", "mail.sender": "a@b.test", "mail.to": ["c@d.test"]}


@pytest.fixture
def load(tmp_path):
    def load(toml=""):
        (tmp_path / "kilocam.toml").write_text(toml)
        return Installation.load(tmp_path, load_settings(tmp_path / "kilocam.toml"))

    assert load().keyring
    return load


def accept(installation, changes):
    stored = installation.stored_settings
    stored.change(changes)
    stored.end_trial(stored.read().on_trial, "")


def test_file_and_environment_win_and_cannot_be_changed(load, monkeypatch):
    accept(load(), MODEL | {"llm.seconds_per_question": 300})
    monkeypatch.setenv("KILOCAM_LLM__SECONDS_PER_QUESTION", "60")
    # As a child process gets it.
    it = Installation.from_json(load('[llm]\nmodel = "large"').to_json())
    llm = it.stored_settings.newest().llm
    assert (llm.model, llm.seconds_per_question, llm.api_key) == ("large", 60, "sk-hidden")
    assert it.fixed == {"llm.model": "file", "llm.seconds_per_question": "environment"}
    with pytest.raises(InvalidField, match="environment"):
        it.stored_settings.change({"llm.seconds_per_question": 90})


def test_null_restores_the_default_and_unset_retention_stays_unset(load):
    accept(load(), {"mail.at": "06:00", "storage.copy_every": "5m"})
    accept(load(), {"mail.at": None})
    settings = load().settings
    assert (settings.mail.at, settings.storage.copy_every) == ("07:00", 300_000_000)
    assert settings.storage.model_fields_set == {"copy_every"}


@pytest.mark.parametrize(
    ("changes", "field"),
    [
        ({"http.listen": "203.0.113.1:80"}, "http.listen"),
        ({"llm.modle": "x"}, "llm.modle"),
        ({"mail.port": "many"}, "mail.port"),
        ({"mail.to": ["nobody"]}, "mail.to"),
        ({"llm.model": ""}, "llm"),
        ({"llm.api_key": "sk-hidden too"}, "llm.api_key"),
        ({"llm.base_url": "https://two.test/v1"}, "llm.api_key"),
        ({"llm.proxy": "http://two.test:3128"}, "llm.api_key"),
    ],
)
def test_refusal_names_its_field_and_no_secret(load, changes, field):
    accept(load(), MODEL)
    with pytest.raises(InvalidField) as refused:
        load().stored_settings.change(changes)
    assert (refused.value.field, "hidden" in str(refused.value)) == (field, False)
    assert load().stored_settings.read().on_trial is None


def test_secret_does_not_follow_an_address_that_was_emptied_first(load):
    accept(load(), MODEL)
    accept(load(), {"llm.base_url": "https://one.test/other/v1"})
    accept(load(), {"llm.base_url": ""})
    with pytest.raises(InvalidField, match="again"):
        load().stored_settings.change({"llm.base_url": "https://two.test/v1"})


def test_change_counts_only_after_its_trial_and_a_later_one_gets_its_own(load):
    stored = load().stored_settings
    stored.change(MODEL)
    first = stored.read().on_trial
    assert (load().settings.llm.model, stored.newest().llm.model) == ("", "small")
    stored.change(MAIL)
    stored.end_trial(first, "")
    assert (load().settings.llm.model, load().settings.mail.host) == ("small", "")
    stored.end_trial(stored.read().on_trial, "control-0 ended")
    assert (stored.newest().mail.host, stored.read().undone) == ("", "control-0 ended")
    assert "hidden" not in stored.data.settings.read_text()


def test_lost_key_file_costs_only_what_needs_its_secrets(load):
    login = {"mail.user": "me", "mail.secret": "hidden"}
    accept(load(), MODEL | MAIL | login | {"storage.path": ["/mnt/a"]})
    load().key_file.unlink()
    it = load()
    assert not it.key_file.exists()
    assert (it.settings.llm.model, it.settings.llm.api_key) == ("small", "")
    assert (it.settings.mail.host, it.settings.storage.path) == ("", ["/mnt/a"])
    problems = it.stored_settings.usable(it.stored_settings.read().accepted)[1]
    assert "llm.api_key, mail.secret" in problems[0]
    assert it.keyring
    accept(it, {"rtsp.listen": "127.0.0.1:8554"})


@pytest.mark.parametrize("content", ["", "{", '{"version": 2}', '{"accepted": 1}'])
def test_damaged_file_does_not_prevent_the_start(load, content):
    load().data.settings.write_text(content)
    assert load().footage == [load().data.footage]
    with pytest.raises(ConfigError, match="restore it"):
        load().stored_settings.read()


@pytest.mark.parametrize(
    ("changes", "roles"),
    [
        (MODEL, "api"),
        (MAIL, "api control"),
        ({"rtsp.listen": "127.0.0.1:8554"}, "api restream"),
        ({"analysis.effort": "low"}, "analyst api"),
        ({"storage.copy_every": "5m"}, "analyst api control restream store"),
        ({"storage.cold": "s3://bucket"}, "analyst api control recorder restream store"),
    ],
)
def test_only_the_readers_of_a_setting_restart(load, changes, roles):
    before, after = load().settings, load().stored_settings.preview(changes)
    every = ("analyst", "api", "control", "recorder", "restream", "store")
    assert [e for e in every if values_read_by(e, before) != values_read_by(e, after)] == [
        *roles.split()
    ]


def test_each_key_has_a_field_that_takes_its_own_default(load):
    fields = {each.key: each for each in field_schemas()}
    assert fields.keys() == form_keys().keys()
    kinds = {"storage.copy_every": "text", "storage.path": "list", "oidc.roles": "table"}
    kinds |= {"analysis.workers": "number", "rtsp.udp": "switch", "mail.secret": "secret"}
    assert {key: fields[key].kind for key in kinds} == kinds
    assert fields["mail.security"].choices == ["starttls", "tls", "none"]
    defaults = form_values(load().settings)
    assert form_values(load().stored_settings.preview(defaults)) == defaults
