"""Lists of plates are read as they are meant, or refused with their column or line."""

import pytest
from tests.fakes.plate_lists import DATES, import_plates, read_plate_list

from kilocam.fleet import InvalidField
from kilocam.fleet.plates.importing.dates import format_limit
from kilocam.fleet.plates.lists import PlateEntry, PlateList

A, B, C = "XX12ABC", "XX34DEF", "XX56GHJ"
EMPTY = PlateList(name="List")
HIKVISION = (
    'No.,Plate No.,"Group(0 BlockList, 1 AllowList)",Effective Start Date (Format: YYYY-MM-DD),'
    "Effective End Date (Format: YYYY-MM-DD),Card No.\n"
    f"1,{A},1,2024-01-01,2099-01-01,20240101\n2,{B},0,2024-01-01,2099-01-01,\n"
    f"3,{C},1,2020-01-01,2021-01-01,\n"
)


def periods(text, *columns, **choices):
    return [
        (
            format_limit(e.from_us, DATES.zone, is_end=False),
            format_limit(e.until_us, DATES.zone, is_end=True),
        )
        for e in import_plates(text, *columns, **choices).entries
    ]


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        (f"Flat 12,{A}\nFlat 14,{B}", {A: "Flat 12", B: "Flat 14"}),
        (f"FLAT 12,{A}\nFLAT 14,{B}", {A: "FLAT 12", B: "FLAT 14"}),
        (f"Permit,Tag,Resident\n100231,{A},Office\n100232,{B},Shop", {A: "Office", B: "Shop"}),
        (f"1,{A},Anna\n2,{B},Ben", {A: "Anna", B: "Ben"}),
        (f"{A};Anna;Smith\n{B};Ben;Jones", {A: "Anna Smith", B: "Ben Jones"}),
        (f"{A};12\n{B};14", {A: "12", B: "14"}),
        (f"Name,Plate 1,Plate 2\nAnna,{A},{B}\nBen,{C},", {A: "Anna", B: "Anna", C: "Ben"}),
        (f'Name,Plates\nAnna,"{A}, {B}"', {A: "Anna", B: "Anna"}),
        (f"Plate,Name\nN/A,Al\n{A},Bo\nnone,Cy\nTBD,Di\n,Ed\n-,Fay", {A: "Bo"}),
        (f"{A};NLD;Van\n{B};ITA;", {A: "Van", B: ""}),
        (f"Plate,Name,Colour,Phone,Type\n{A},Al Black,black,555 0100,Van", {A: "Al Black"}),
        (f"Plate,Name,Date added\n{A},Al,2020-01-01", {A: "Al"}),
        (f"Plate\n{A}\nPlate\n{B}", {A: "", B: ""}),
        (f"AB1;Guest\n{A};Al", {"AB1": "Guest", A: "Al"}),
        (f"Site;12345\nPlate;Name\n{A};Al", {A: "Al"}),
        (f"BATMAN;Bruce\n{A};Al", {"BATMAN": "Bruce", A: "Al"}),
        (f"{A};Banned for theft\n{B};Banned in May", {A: "Banned for theft", B: "Banned in May"}),
        ('="0123456";Al\n京A12345;Bo', {"0123456": "Al", "A12345": "Bo"}),
        ("А123ВС77\nAb 123", {"A123BC77": "", "AB 123": ""}),
        ("MÜ-AB 12;Jörg", {"MU AB 12": "Jörg"}),
    ],
)
def test_plates_and_names_are_found(text, expected):
    assert dict(read_plate_list(text)) == expected


@pytest.mark.parametrize(
    "text",
    [
        HIKVISION,
        HIKVISION.replace('"', ""),
        f"Plate No.;Group(0:AllowList 1:BlockList)\n{A};0\n{B};1",
        f"Nr.;Kennzeichen;Gruppe (0 Sperrliste, 1 Freigabeliste)\n1;{A};1\n2;{B};0",
        f"PlateNumber,MasterOfCar,BeginTime,CancelTime\n{A},,2024/1/1 0:00:00,2037/1/1 23:59:59\n"
        f"{B},,2020/1/1 0:00:00,2021/1/1 23:59:59",
        f"车牌号,名单类型\n{A},白名单\n{B},黑名单",
        f"{A};20240101-20371231\n{B};20190125-20190226",
        f"{A},allow\n{B},block",
        f"{A};Al;\n{B};Bo;gesperrt",
        f"Plate,Blocked\n{A},\n{B},x",
        f"Plate,Active\n{A},TRUE\n{B},FALSE\n{C},",
        f"Plate,Inactive\n{A},no\n{B},yes",
        f"Plate,Access\n{A},granted\n{B},not allowed",
        f"Matrícula;Estado\n{A};Autorizado\n{B};No autorizado",
        f"Plaque;Date de fin\n{A};31/12/2031\n{B};01/02/2026",
        f"Kennzeichen;Gültig bis\n{A};unbefristet\n{B};14.06.2026",
        f"Plate,Blocked plates\n{A},{B}",
        f"Allowlist,Blocklist\n{A},{B}",
        f"Plate,Status\n{B},allowed\n{A},allowed\nXX-34 DEF,blocked",
    ],
)
def test_blocked_and_expired_plates_are_left_out(text):
    found = import_plates(text)
    assert [each.plate for each in found.entries] == [A]
    before = EMPTY.with_entries([PlateEntry(B)])
    assert [each.plate for each in found.apply_to(before, replace_all=False).entries] == [A]


@pytest.mark.parametrize(
    ("text", "keyword"),
    [
        (f"A1001,{A}\nA1002,{B}", "column 1 and column 2"),
        (f"Plate,Group\n{A},1\n{B},0", "column 2 (Group)"),
        (f"Rendszám;Állapot\n{A};engedélyezett\n{B};tiltott", "column 2 (Állapot)"),
        (f"Rendszám;Lejárat\n{A};2020. 01. 31.", "column 2 (Lejárat)"),
        (f"{A};Al;tiltott\n{B};Bo;szabad", "column 3"),
        (f"{A},2021-07-13 10:00:00,Al", "column 2"),
        (f"{A},1\n{B},0", "column 2"),
        (f"{A};Jan 2020\n{B};Jan 2040", "column 2"),
        (f"{A};tiltott\n{B};szabad\n{C};szabad", "column 2"),
        (f"Plate,Permit\n{A},31/12/2020", "column 2 (Permit)"),
        (f"Plate,State\n{A},active\n{B},paused", "column 2 (State)"),
        (f"{A};20240101-20371231;03:00-17:00(0111110)", "column 3"),
        (f"Plate,Name,Notes\n{A},Al,\n{B},Bo,permit expired in May", "column 3 (Notes)"),
        (f"Plate,Name,Notes\n{A},Al,only until 31.01.2026", "column 3 (Notes)"),
        (f"Plate,Name,Car 2\n{A},Al,{B}", "column 3 (Car 2)"),
        (f"Plate,Blocked until\n{A},2031-01-01", "column 2"),
        (f"Plate,Status\n{A},active\n{B},on hold", "column 2 (Status)"),
        (f"Plate,Active\n{A},yes\n{B},maybe", "line 3, column 2"),
        (f"Plate,Status\n{A},blocked", "column 2 (Status)"),
        (f"Blacklist 2026\nPlate,Name\n{A},Al", "take=blocked"),
        (f"Plate,Name\n{A},Al\nBLOCKED,\n{B},Bo", "line 3"),
        (f"Name,Plate\nAl,{A}\nBlocked:,\nBo,{B}", "column 1 (Name)"),
        (f"Plate,Until\n{A},01/02/2031", "date_order"),
        (f"Plate,Until\n{A},21-01-31", "date_order"),
        (f"Plate,Until\n{A},soon", "line 2, column 2"),
        (f"Plate,Until\n{A},########", "line 2, column 2"),
        (f"Plate,From,Until\n{A},2032-01-01,2031-01-01", "line 2"),
        (f'Plate,Name,Notes\n{A},Al,"open\n{B},Bo,', "quotation mark"),
        ("XX-GB 6*;Fleet", "pattern"),
        ("[S5]XX 1234;Fleet", "pattern"),
        (f"XX?1234;Guest\n{A};Al", "pattern"),
        ("B AB 123 Anna", "semicolon"),
        ("b ab 123 anna", "semicolon"),
        ("Bo B AB 123", "semicolon"),
        (f"Plate\n{A}\nnog niet", "line 3"),
        ("Plate;Name\n1,2E+346;Al", "as text"),
        ("Plate\n12-Mar", "line 2"),
        ("Б123ГД77", "letter Б"),
        ("MÜ-AB 12;Jörg".encode("cp1252"), "UTF-8"),
        ("А123ВС77".encode("cp1251"), "UTF-8"),
        ("ΙΚΥ-1234".encode("cp1253"), "UTF-8"),
        ("京A12345".encode("gbk"), "UTF-8"),
        ("?123??77", "UTF-8"),
    ],
)
def test_doubtful_list_is_refused(text, keyword):
    with pytest.raises(InvalidField) as raised:
        import_plates(text)
    assert keyword in str(raised.value)


def test_rows_that_are_left_out_are_named_and_blocked_ones_can_be_taken():
    assert import_plates(HIKVISION).left_out == [(3, B, "blocked"), (4, C, "expired")]
    assert read_plate_list(HIKVISION) == [(A, "")]
    assert read_plate_list(HIKVISION, take="blocked") == [(B, "")]


def test_chosen_roles_and_order_of_dates_win():
    text = f"A1001,{A},1,01/02/2031\nA1002,{B},0,01/02/2031"
    assert read_plate_list(text, "name,plate,blocked,ignore") == [(B, "A1002")]
    assert periods(text, "ignore,plate,allowed,until", date_order="mdy") == [("", "2031-01-02")]


@pytest.mark.parametrize(
    "cell",
    [
        "2031-12-30", "30.12.2031", "30.12.31", "12/30/2031", "30/12/2031", "20311230", "48212",
        "30-Dec-31", "December 30th, 2031", "30. Dezember 2031", "30 de diciembre de 2031",
        "2031年12月30日", "2031-12-30T23:00:00Z", "12/31/2031 12:00 AM", "2031-12-31 01:00+02:00",
    ],
)  # fmt: skip
def test_forms_of_a_last_day(cell):
    assert periods(f"Plate;Valid until\n{A};{cell}") == [("", "2031-12-30")]


def test_other_dates_and_the_title_show_the_order():
    assert periods(f"Plate;From;To\n{A};01/02/2031;01/13/2032") == [("2031-01-02", "2032-01-13")]
    assert periods(f"Plate;End (DD/MM/YYYY)\n{A};01/02/2031") == [("", "2031-02-01")]
    assert periods(f"Plate;End\n{A};9999-12-31") == [("", "")]


def test_plates_with_one_key_are_all_kept():
    text = "K-AX 123;Van\nKA-X 123;Truck\nB AB 12;Al\nBAB12;Bo\nb ab 12;Al"
    saved = import_plates(text).apply_to(EMPTY, replace_all=False)
    assert saved.plates == {"K AX 123": "Van", "KA X 123": "Truck", "B AB 12": "Al, Bo"}
    again = import_plates("K AX 123;Bus").apply_to(saved, replace_all=False)
    assert again.plates == {**saved.plates, "K AX 123": "Bus"}


@pytest.mark.parametrize("replace_all", [False, True])
def test_text_without_dates_keeps_the_period_of_a_plate(replace_all):
    before = import_plates(HIKVISION).apply_to(EMPTY, replace_all=False)
    [entry] = import_plates(f"{A};Al").apply_to(before, replace_all=replace_all).entries
    assert (entry.name, entry.period) == ("Al", before.entries[0].period)
