"""Camera lists in several encodings, with other programs' headers, and with typed values."""

import pytest

from kilocam.fleet import InvalidField, InvalidFleetRequest, read_camera_csv
from kilocam.fleet.csv_values import read_keep, read_number, read_switch


def names_of(text: str, encoding: str) -> list[str]:
    return [row["name"] for row in read_camera_csv(text.encode(encoding)).values()]


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig"])
@pytest.mark.parametrize("name", ["Tür Süd", "大门", "Двор", "Główne"])
def test_utf8_is_read_with_and_without_a_byte_order_mark(name, encoding):
    data = f"name;url\r\n{name};rtsp://a/1\r\n".encode(encoding)
    assert read_camera_csv(data) == {2: {"name": name, "url": "rtsp://a/1"}}


@pytest.mark.parametrize(
    ("encoding", "name"),
    [("cp1252", "Tür"), ("gbk", "大门"), ("cp1251", "Двор"), ("utf-16", "A"), ("utf-16-le", "A")],
)
def test_other_encodings_are_refused_with_the_remedy(encoding, name):
    with pytest.raises(InvalidField, match="CSV UTF-8"):
        read_camera_csv(f"name;url\r\n{name};rtsp://a/1\r\n".encode(encoding))


@pytest.mark.parametrize(
    "header",
    [
        "CameraName,rtspUrl,UserName,Retention (days)",
        "Camera Name,RTSP URL,User name,retention_days",
        "camera_name|stream_uri|login|keep",
        "Device Name,Main Stream,RTSP User,Retention Period",
    ],
)
def test_headers_of_other_programs_are_understood(header):
    row = "Gate,rtsp://a/1,me,3".replace(",", "|" if "|" in header else ",")
    assert read_camera_csv(f"{header}\n{row}".encode()) == {
        2: {"name": "Gate", "url": "rtsp://a/1", "user": "me", "keep": "3"}
    }


def test_own_headers_win_and_other_units_are_not_taken_for_days():
    [row] = read_camera_csv(b"RTSP URL,url,name,Camera ID,Retention (hours)\na,b,c,7,8").values()
    assert row == {
        "rtsp url": "a",
        "url": "b",
        "name": "c",
        "camera id": "7",
        "retention (hours)": "8",
    }


def test_header_without_a_known_name_says_which_column_is_missing():
    with pytest.raises(InvalidField, match="line 1 has no column name"):
        read_camera_csv(b"Place,RTSP URL\nGate,rtsp://a/1")


def test_row_of_totals_is_skipped():
    assert names_of("name,url,keep\nGate,rtsp://a/1,3\nTotal,,3", "ascii") == ["Gate"]
    assert names_of("name,url\nTotal,rtsp://a/1", "ascii") == ["Total"]


def test_retention_is_read_as_people_type_it():
    expected = {
        "14": "14d", "14.0": "14d", "14,00": "14d", "0,5": "12h", "2 weeks": "14d", "2W": "14d",
        "3 Months": "93d", "1 year": "366d", "30 Tage": "30d", "12H": "12h", "90m": "90m",
        "1H30M": "90m", "5 min.": "5m", "1,5 d": "36h",
    }  # fmt: skip
    assert {cell: read_keep(cell) for cell in expected} == expected


@pytest.mark.parametrize("cell", ["3M", "3 M", "3 m", "1.5M", "1Y6M", "1D3M", "1,000", "0", "long"])
def test_unclear_retention_is_refused(cell):
    with pytest.raises(InvalidFleetRequest, match="keep"):
        read_keep(cell)


def test_switches_and_numbers_of_spreadsheets():
    words = ("FAUX", "VRAI", "Falso", "WAHR", "1.0", "0")
    assert [read_switch("health", each) for each in words] == [False, True] * 2 + [True, False]
    assert {float(read_number("weight", each)) for each in ("0,5", "5.0E-01", "０．５")} == {0.5}
    with pytest.raises(InvalidFleetRequest, match="yes or no"):
        read_switch("health", "maybe")
