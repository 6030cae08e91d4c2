"""The forms of a camera store what their fields say."""

from testlib.page_user import REFUSED, SIZES, Person


def test_corrected_address_is_added_anyway_and_another_host_asks_for_the_login(new_page, system):
    faults = []
    owner = Person(new_page(viewport=SIZES["desktop"]).context, "desktop", faults)
    owner.page.goto(f"{system.url}/#/settings/cameras")
    owner.click("Add a camera")
    login = {"User of the camera": "me", "Password of the camera": "secret"}
    owner.submit("Test the camera", {"Address": f"{REFUSED}-typo", **login})
    owner.sees("Add it anyway")
    owner.submit("Add it anyway", {"Address": f"{REFUSED}-right"})
    owner.submit("Add the camera", {"Name": "Corrected"})
    owner.sees("Corrected was added")
    owner.page.goto(f"{system.url}/#/settings/cameras?camera=corrected")
    owner.page.get_by_text("Address and login").click()
    assert owner.field("Address").input_value() == f"{REFUSED}-right"
    owner.submit("Save", {"Address": "rtsp://127.0.0.2:9/other"})
    owner.is_refused_at("User of the camera", "not sent to this address")
    owner.check("other-host")
    owner.click("Remove")
    owner.sees("Removed")
    assert not faults, "\n".join(faults)
