import pytest

from kilocam.analysis.hardware_decoders import has_video_device


@pytest.mark.parametrize("name", ["dri/renderD128", "nvidiactl", "video10"])
def test_devices_are_tried_only_where_one_exists(tmp_path, name):
    (tmp_path / "dri").mkdir()
    (tmp_path / "null").touch()
    assert not has_video_device(tmp_path)
    (tmp_path / name).touch()
    assert has_video_device(tmp_path)
