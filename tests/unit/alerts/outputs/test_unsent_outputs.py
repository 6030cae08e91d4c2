"""An output that nobody sends is named, on one machine and among several."""

import pytest
from tests.fakes.machines import KEYS, join, view_of

from kilocam.cli.startup import Startup
from kilocam.core.data_dir import DataDir
from kilocam.core.settings import Settings
from kilocam.fleet.machines import describe_machines
from kilocam.run.installation.installation import Installation


def test_start_without_the_role_warns(tmp_path, caplog):
    settings = Settings(stream=[{"name": "lake", "kind": "parquet", "path": str(tmp_path)}])
    data = DataDir(tmp_path)
    data.open()
    installation, address = Installation(data, settings), ("127.0.0.1", 0)
    Startup(installation, address, ["streams"], print)._warn_about_unsent_outputs()
    assert not caplog.text
    Startup(installation, address, ["recorder"], print)._prepare()
    assert "outputs: lake" in caplog.text


@pytest.mark.parametrize(
    ("role", "outputs", "warns"),
    [
        ("api", ("default/hook",), True),
        ("streams", ("other/hook",), True),
        ("streams", ("default/hook",), False),
    ],
)
def test_output_without_a_sender_is_a_problem_of_all_machines(role, outputs, warns):
    view = view_of("")
    join(view, "a", roles=("control",), outputs=("default/hook",))
    join(view, "b", roles=(role,), outputs=outputs)
    assert ("default/hook" in describe_machines(view, KEYS).problems.get("outputs", "")) == warns
