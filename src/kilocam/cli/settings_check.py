"""Checks settings before `kilocam up` starts any process.

A child that cannot start with its settings would be restarted for ever, and the user would not see
why. Packages are imported only for settings that need them, because recording waits for this check.
"""

from kilocam.cli.startup import check_cameras
from kilocam.core import ConfigError
from kilocam.core.database import check_url
from kilocam.core.settings import Settings


def check_settings(settings: Settings) -> None:
    """Check the settings that `kilocam.core.settings` cannot check without other packages.

    Raises:
        ConfigError: names the first setting that is not valid.
    """
    check_cameras(settings)
    if settings.stream:
        from kilocam.alerts.outputs import check_outputs

        check_outputs(settings.stream)
    urls = {"database.url": settings.database.url, "database.read_url": settings.database.read_url}
    for shard in settings.database.shard:
        urls[f"url of database shard {shard.name!r}"] = shard.url
        urls[f"read_url of database shard {shard.name!r}"] = shard.read_url
    for setting, url in urls.items():
        if url:
            check_url(url, setting)
    if settings.analysis.classes or settings.edge.footage:
        _check_classes(settings)


def _check_classes(settings: Settings) -> None:
    from kilocam.events import TEXT_AND_AUDIO_CLASSES, enabled_labels, explain_unknown_class
    from kilocam.events.kinds.reported_events import EXTERNAL_LABEL
    from kilocam.events.search.lexicon import class_of

    enabled_labels(settings.analysis.classes)
    for each in settings.edge.footage:
        # Events from outside have any class, so only what looks like a misspelling is refused.
        is_external = EXTERNAL_LABEL.fullmatch(each) and class_of(each) is None
        if is_external or each in TEXT_AND_AUDIO_CLASSES:
            continue
        if why := explain_unknown_class(each):
            raise ConfigError(f"edge.footage: {why}")
