"""Conversion between database rows and camera types."""

from collections.abc import Mapping
from contextlib import suppress
from dataclasses import fields, replace
from typing import Any

from kilocam.core import redact_camera_url
from kilocam.core.database import Row, Transaction
from kilocam.core.database.named_queries import load_queries
from kilocam.core.names import NamedCamera
from kilocam.core.settings import MAX_RETENTION_US, MAX_WEIGHT, MIN_WEIGHT
from kilocam.core.types.camera_options import CameraOptions
from kilocam.fleet.camera_details import CameraDetails
from kilocam.fleet.camera_logins import keep_login, share_login, split_login
from kilocam.fleet.camera_urls import check_camera_url
from kilocam.fleet.errors import DecryptionFailed, InvalidField, InvalidFleetRequest, missing_camera
from kilocam.fleet.keys.address_cipher import AddressCipher
from kilocam.fleet.types import UNSET, Assignment, Camera, CameraChange, CameraInput

_RESTRICTED = "restricted"
"""Stored beside the options. No caller can set it."""
_SQL = load_queries("kilocam.fleet")


def camera_from_row(row: Row) -> Camera:
    """A stored camera without its credentials."""
    values = {field.name: row[field.name] for field in fields(Camera)}
    return Camera(**{**values, "options": CameraOptions(**row["options"])})


class CameraRows:
    """Converts cameras to event data, and rows to cameras; encrypts and decrypts the addresses."""

    def __init__(self, cipher: AddressCipher) -> None:
        self._cipher = cipher

    def event_data(self, tenant: str, camera: CameraInput, *, declared: bool) -> dict[str, Any]:
        """The data of a camera event as JSON, with each address redacted and encrypted.

        `declared`: the configuration file declares the camera.

        Raises:
            InvalidFleetRequest: a value is not valid.
        """
        if camera.keep_us is not None and camera.keep_us <= 0:
            raise InvalidFleetRequest(
                f"camera {camera.id!r}: keep must be longer than 0, for example 7d"
            )
        if camera.keep_us is not None and camera.keep_us > MAX_RETENTION_US:
            raise InvalidFleetRequest(
                f"camera {camera.id!r}: keep is longer than 100 years: shorten it"
            )
        if not MIN_WEIGHT <= camera.weight <= MAX_WEIGHT:
            raise InvalidFleetRequest(
                f"camera {camera.id!r}: weight {camera.weight:g} is out of range: "
                f"set one from {MIN_WEIGHT:g} to {MAX_WEIGHT:g}"
            )
        context = f"{tenant}/{camera.id}"
        needs_address = camera.url or camera.enabled or camera.detect_url or declared
        url = check_camera_url(camera.id, camera.url, local=declared) if needs_address else ""
        detect = camera.detect_url and check_camera_url(
            camera.id, camera.detect_url, local=declared
        )
        if problem := camera.options.problem_with(url, detect):
            raise InvalidField(problem[0], f"camera {camera.id!r}: {problem[1]}")
        return {
            "url": redact_camera_url(url) if url else "",
            "detect_url": redact_camera_url(detect) if detect else "",
            "sealed_url": self._cipher.seal(url, context) if url else "",
            "sealed_detect_url": self._cipher.seal(detect, context) if detect else "",
            "transport": camera.transport,
            "options": camera.options.as_json()
            | ({_RESTRICTED: True} if camera.restricted else {}),
            "keep_us": camera.keep_us,
            "enabled": camera.enabled,
            "weight": camera.weight,
            "declared": declared,
        }

    def assignment(self, row: Row) -> Assignment:
        """A stored camera with its credentials.

        Raises:
            DecryptionFailed: no key of the key file decrypts an address.
        """
        return Assignment(
            tenant=row["tenant"],
            camera=row["id"],
            url=self._decrypted(row, "url"),
            detect_url=self._decrypted(row, "detect_url"),
            transport=row["transport"],
            options=CameraOptions(**row["options"]),
            keep_us=row["keep_us"],
            version=row["version"],
            restricted=_RESTRICTED in row["options"],
        )

    def is_unchanged(self, row: Row, camera: CameraInput) -> bool:
        """Whether `camera` equals the stored camera."""
        try:
            return self.apply_change(row, CameraChange()) == camera
        except DecryptionFailed:
            return False

    def apply_change(self, row: Row, change: CameraChange) -> CameraInput:
        """The stored camera with `change` applied.

        Raises:
            DecryptionFailed: no key of the key file decrypts an unchanged address.
        """
        url = self._address(row, "url", change.url)
        detect_url = self._address(row, "detect_url", change.detect_url)
        if change.url is not UNSET or change.detect_url is not UNSET:
            earlier_url = ""
            with suppress(DecryptionFailed):  # new addresses are the remedy for a lost key
                earlier_url = self._decrypted(row, "url")
            detect_url = share_login(url, detect_url, earlier_url=earlier_url)
        if row["url"] and not url:
            check_camera_url(row["id"], url)  # an empty field must not delete address and login
        is_enabled = row["enabled"] if row["url"] else bool(url)  # the first address switches it on
        return CameraInput(
            id=row["id"],
            url=url,
            detect_url=detect_url,
            transport=row["transport"] if change.transport is UNSET else change.transport,
            options=CameraOptions(**{**row["options"], **change.options}),
            keep_us=row["keep_us"] if change.keep_us is UNSET else change.keep_us,
            enabled=is_enabled if change.enabled is UNSET else change.enabled,
            weight=row["weight"] if change.weight is UNSET else change.weight,
            restricted=_RESTRICTED in row["options"],
        )

    def from_event(self, tenant: str, camera: str, data: Mapping[str, Any]) -> CameraInput:
        """The camera that `event_data` has described; raises `DecryptionFailed`."""
        row: Any = {"options": {}, "weight": 1.0, **data, "tenant": tenant, "id": camera}
        return self.apply_change(row, CameraChange())

    def new_addresses(self, row: Row | None, wanted: CameraInput) -> set[str]:
        """The names of the addresses that differ from the stored ones in more than the login."""
        before = {"url": "", "detect_url": "", "onvif_url": ""}
        if row is not None:
            before["onvif_url"] = row["options"].get("onvif_url", "")
            with suppress(DecryptionFailed):
                before |= {name: self._decrypted(row, name) for name in ("url", "detect_url")}
        after = {
            "url": wanted.url,
            "detect_url": wanted.detect_url,
            "onvif_url": wanted.options.onvif_url,
        }
        return {
            name
            for name, url in after.items()
            if url and split_login(url)[0] != split_login(before[name])[0]
        }

    def restrict(self, row: Row | None, wanted: CameraInput, *, by_tenant: bool) -> CameraInput:
        """A new address from a further tenant restricts a camera. The owner frees it with all."""
        new = self.new_addresses(row, wanted)
        if by_tenant and new:
            return replace(wanted, restricted=True)
        if not by_tenant and "url" in new and ("detect_url" in new or not wanted.detect_url):
            return replace(wanted, restricted=False)
        return replace(wanted, restricted=row is not None and _RESTRICTED in row["options"])

    def _address(self, row: Row, name: str, wanted: Any) -> str:
        # `Any`: str or UNSET.
        if wanted is UNSET or (wanted and wanted == row[name]):
            return self._decrypted(row, name)
        with suppress(DecryptionFailed):  # new addresses are the remedy for a lost key
            return keep_login(str(wanted), self._decrypted(row, name))
        return str(wanted)

    def _decrypted(self, row: Row, name: str) -> str:
        sealed = row[f"sealed_{name}"]
        return self._cipher.unseal(sealed, f"{row['tenant']}/{row['id']}") if sealed else ""


async def lock_camera_row(transaction: Transaction, tenant: str, camera: str) -> Row:
    """A stored camera, locked until the transaction ends; raises `FleetNotFound`."""
    row = await transaction.fetchrow(_SQL["camera"], tenant, camera)
    if row is None:
        raise missing_camera(tenant, camera)
    return row


async def load_camera_names(transaction: Transaction, tenant: str) -> tuple[NamedCamera, ...]:
    """All cameras by id, with their names and groups."""
    rows = await transaction.fetch(_SQL["camera_names"], tenant, CameraDetails.KIND)
    return tuple(
        NamedCamera(id=row["id"], name=row["name"] or "", groups=tuple(row["groups"] or ()))
        for row in rows
    )
