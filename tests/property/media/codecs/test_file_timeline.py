"""The times of pictures from files."""

from hypothesis import given
from hypothesis import strategies as st

from kilocam.media.codecs.video_file.dav_clock import DavClock
from kilocam.media.codecs.video_file.timeline import FilePicture, FileTimeline, with_display_times


@given(st.lists(st.tuples(st.integers(-500, 500), st.booleans())))
def test_key_frames_follow_all_earlier_pictures(times):
    timeline, newest = FileTimeline(step=10, max_hole=200), -1
    for picture in filter(timeline.place, (FilePicture(pts, 0, key, []) for pts, key in times)):
        assert (newest if picture.key else -1) < picture.pts < timeline.end
        assert picture.pts <= newest + 200
        newest = max(newest, picture.pts)


@given(st.lists(st.binary(min_size=1, max_size=20)), st.sampled_from(["h264", "h265"]))
def test_display_times_keep_all_pictures_and_times(nals, codec):
    pictures = (
        FilePicture(pts=n, duration=0, key=False, units=[nal]) for n, nal in enumerate(nals)
    )
    found = list(with_display_times(pictures, codec))
    assert [each.units[0] for each in found] == nals
    assert sorted(each.pts for each in found) == list(range(len(nals)))


@given(st.integers(0, 65_535), st.integers(0, 999), st.lists(st.integers(1, 30_000)))
def test_dav_clock_has_the_steps_of_its_counter(counter, fraction_ms, steps):
    clock = DavClock(
        lambda at, _: b"DHAV" + bytes(16) + ((counter + at) % 65_536).to_bytes(2, "little")
    )
    at_ms = 0
    for step in (0, *steps):
        at_ms += step
        assert clock.time_ms(at_ms, 10**12 + (fraction_ms + at_ms) // 1000 * 1000) == 10**12 + at_ms
