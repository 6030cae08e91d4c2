"""Tenants, cameras, rules, API tokens and keys.

Owns: tenants, cameras with their encrypted addresses and their rules, API tokens, the key file, the
event store (`fleet_event`) with its projections, documents, the audit log.
Never does: HTTP; connect to a camera; show a credential.
Start reading at: `fleet.py`, then `event_sourcing.py`.
"""

from kilocam.core.database import SYSTEM
from kilocam.fleet.audit_log import AuditEntry, AuditLog
from kilocam.fleet.camera_csv import read_camera_csv, write_camera_csv
from kilocam.fleet.camera_details import (
    CameraDetails,
    DisplayName,
    OptionalName,
    Tags,
    id_from_name,
)
from kilocam.fleet.camera_logins import share_login, with_login
from kilocam.fleet.camera_urls import check_camera_url
from kilocam.fleet.control_operations import Assignments, FleetControl
from kilocam.fleet.documents import Document, DocumentStore, missing_document, random_id
from kilocam.fleet.errors import (
    DecryptionFailed,
    FleetConflict,
    FleetError,
    FleetNotFound,
    FleetUnavailable,
    Forbidden,
    InvalidField,
    InvalidFleetRequest,
    Unauthenticated,
    parse_duration_field,
)
from kilocam.fleet.event_sourcing import tenant_transaction
from kilocam.fleet.fleet import Fleet, load_camera_classes, load_camera_weights
from kilocam.fleet.keys.address_cipher import AddressCipher
from kilocam.fleet.keys.footage_keys import FootageKeys, KeyFolder
from kilocam.fleet.keys.keyring import Keyring, KeyUse, SecretKey
from kilocam.fleet.rules import CameraRuleStore, load_camera_rules, load_zone_names
from kilocam.fleet.site_cameras import FootageRequest, SiteCameras
from kilocam.fleet.tokens import TokenStore, hash_secret
from kilocam.fleet.types import (
    DEFAULT_TENANT,
    UNSET,
    Assignment,
    Camera,
    CameraChange,
    CameraInput,
    FleetEvent,
    ListPage,
    NewToken,
    Principal,
    Role,
    StoredRule,
    Tenant,
    Token,
    Unset,
    token_subject,
)

__all__ = [
    "DEFAULT_TENANT",
    "SYSTEM",
    "UNSET",
    "AddressCipher",
    "Assignment",
    "Assignments",
    "AuditEntry",
    "AuditLog",
    "Camera",
    "CameraChange",
    "CameraDetails",
    "CameraInput",
    "CameraRuleStore",
    "DecryptionFailed",
    "DisplayName",
    "Document",
    "DocumentStore",
    "Fleet",
    "FleetConflict",
    "FleetControl",
    "FleetError",
    "FleetEvent",
    "FleetNotFound",
    "FleetUnavailable",
    "FootageKeys",
    "FootageRequest",
    "Forbidden",
    "InvalidField",
    "InvalidFleetRequest",
    "KeyFolder",
    "KeyUse",
    "Keyring",
    "ListPage",
    "NewToken",
    "OptionalName",
    "Principal",
    "Role",
    "SecretKey",
    "SiteCameras",
    "StoredRule",
    "Tags",
    "Tenant",
    "Token",
    "TokenStore",
    "Unauthenticated",
    "Unset",
    "check_camera_url",
    "hash_secret",
    "id_from_name",
    "load_camera_classes",
    "load_camera_rules",
    "load_camera_weights",
    "load_zone_names",
    "missing_document",
    "parse_duration_field",
    "random_id",
    "read_camera_csv",
    "share_login",
    "tenant_transaction",
    "token_subject",
    "with_login",
    "write_camera_csv",
]
