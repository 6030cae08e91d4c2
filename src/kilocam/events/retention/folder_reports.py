"""What each machine reports of footage that is missing from its folders."""

from pydantic import BaseModel, ConfigDict

from kilocam.fleet.reports import Report


class FootageLoss(BaseModel):
    """Footage of one folder that Kilocam did not delete."""

    model_config = ConfigDict(frozen=True)

    id: str
    """An administrator accepts the loss by this id. It changes when further footage is missing."""
    text: str


class FolderReport(Report):
    """The id is the name of the machine, and empty if there is only one."""

    KIND = "folder report"
    FILE = "folders.json"

    losses: tuple[FootageLoss, ...] = ()
    away: tuple[str, ...] = ()
    """Cause and remedy for each folder whose disk is not mounted."""
