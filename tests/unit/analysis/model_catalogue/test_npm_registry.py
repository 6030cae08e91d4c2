"""npm's settings, read without npm."""

import os

import pytest

from kilocam.analysis.model_catalogue.download.npm_registry import npm_tarball


@pytest.fixture
def configure(tmp_path, monkeypatch):
    for name in [each for each in os.environ if each.lower().startswith("npm_config_")]:
        monkeypatch.delenv(name)
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.setenv("NPM_CONFIG_GLOBALCONFIG", str(tmp_path / "global"))
    return lambda text, name=".npmrc": (tmp_path / name).write_text(text)


def test_variable_comes_before_the_user_and_the_user_before_the_machine(configure, monkeypatch):
    assert npm_tarball("a", "1")[0] == "https://registry.npmjs.org/a/-/a-1.tgz"
    configure("registry=https://machine.test", "global")
    assert npm_tarball("a", "1")[0] == "https://machine.test/a/-/a-1.tgz"
    configure('; ours\r\nregistry = "https://user.test/npm/"\r\n')
    assert npm_tarball("a", "1")[0] == "https://user.test/npm/a/-/a-1.tgz"
    monkeypatch.setenv("npm_config_registry", "https://variable.test")
    assert npm_tarball("a", "1")[0] == "https://variable.test/a/-/a-1.tgz"


@pytest.mark.parametrize(
    ("login", "header"),
    [
        ("//npm.test/ours/:_authToken=t # of Ann", "Bearer t"),
        ("//npm.test/:_auth=YTpi", "Basic YTpi"),
        ("//npm.test/:username=a\n//npm.test/:_password=Yg==", "Basic YTpi"),
        ("//other.test/:_authToken=t\n//npm.test/theirs/:_authToken=t", ""),
    ],
)
def test_login_goes_only_to_its_registry(configure, login, header):
    configure(f"registry=https://npm.test/ours/\n{login}")
    assert npm_tarball("a", "1")[1].authorization == header


def test_proxy_and_certificates_are_passed_on(configure):
    configure("PEM", "ca.pem")
    settings = "registry=https://npm.test\nhttps-proxy=http://proxy.test\ncafile=~/ca.pem\n"
    configure(settings)
    options = npm_tarball("a", "1")[1]
    assert (options.proxy, options.certificates, options.verify) == (
        "http://proxy.test",
        "PEM",
        True,
    )
    configure(settings + "noproxy=npm.test\nstrict-ssl=false")
    options = npm_tarball("a", "1")[1]
    assert (options.proxy, options.verify) == ("", False)
