"""Camera lists in other code pages, with other programs' headers, and with typed values."""

import pytest

from kilocam.fleet import InvalidField, InvalidFleetRequest, read_camera_csv
from kilocam.fleet.csv_values import read_keep, read_number, read_switch

WESTERN = (
    "Küche|Tür Süd|Größe Halle|Straße|Büro Öffnung|Entrée|Arrière-cour|Hall d’entrée|Cœur|Où|"
    "Salle à manger|Pièce 2|Île|Baño|Jardín|Almacén|Señal nº 3|1º piso|2ª planta|Estação|Portão|"
    "Salões|Manhã|Città|Caffè|Perù|Køkken|Værksted|Gård|Ö|Søen|Pääovi|Tom’s room|Lager – Nord|"
    "Tank 5 m³|Kamera 360°|„Hof“|« Quai »|Café €|Geïsoleerd|Inngangur suður|KÜCHE|ESTAÇÃO|Façade"
)
FOREIGN = {
    "gbk": "门|大门|仓库|1号门|A区",
    "big5": "大門|倉庫",
    "euc-kr": "정문|창고",
    "shift_jis": "玄関|駐車場",
    "cp1251": "Двор|Цех 1|КПП|Cam Склад",
    "koi8-r": "Двор",
    "cp866": "Склад",
    "cp1253": "Αυλή",
    "cp1255": "שער",
    "cp1256": "باب",
    "cp874": "ประตู",
    "cp1250": "Wejście|Główne|Garaż|Tył|Piętro|Gdańsk|Łazienka|Dvůr|Dveře|Přední|Počítač|"
    "Előtér|Uşă|Poartă|Kuća|Księgowość",
    "cp1254": "Giriş|Kapı|Mağaza",
    "cp1257": "Įėjimas|Vārti|Sandėlis|Garāža",
    "mac_roman": "Küche|Entrée|Gebäude|Höfe|Straße|Jardín|Café|Baño",
    "cp850": "Küche|Entrée|Gebäude|Höfe",
}


def names_of(text: str, encoding: str) -> list[str]:
    return [row["name"] for row in read_camera_csv(text.encode(encoding)).rows.values()]


@pytest.mark.parametrize("name", WESTERN.split("|"))
def test_western_names_are_read_as_windows_1252(name):
    assert names_of(f"name;url;password\r\n{name};rtsp://a/1;§³x\r\n", "cp1252") == [name]


@pytest.mark.parametrize(
    ("encoding", "name"), [(e, name) for e, names in FOREIGN.items() for name in names.split("|")]
)
def test_other_code_pages_are_refused_with_the_remedy(encoding, name):
    with pytest.raises(InvalidField, match="UTF-8"):
        names_of(f"name;url\r\n{name};rtsp://a/1\r\n", encoding)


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
    assert read_camera_csv(f"{header}\n{row}".encode()).rows == {
        2: {"name": "Gate", "url": "rtsp://a/1", "user": "me", "keep": "3"}
    }


def test_own_headers_win_and_other_units_are_not_taken_for_days():
    [row] = read_camera_csv(
        b"RTSP URL,url,name,Camera ID,Retention (hours)\na,b,c,7,8"
    ).rows.values()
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
