"""Checks the files and the signature of an exported case. It needs only Python 3.8 or later."""

from __future__ import annotations

import argparse
import base64
import hashlib
import sys
from pathlib import Path

# The curve P-256 (SEC 2, section 2.4.2), and how its public keys begin in DER (RFC 5480).
_PRIME = 2**256 - 2**224 + 2**192 + 2**96 - 1
_ORDER = 0xFFFFFFFF00000000FFFFFFFFFFFFFFFFBCE6FAADA7179E84F3B9CAC2FC632551
_B = 0x5AC635D8AA3A93E7B3EBBD55769886BC651D06B0CC53B0F63BCE3C3E27D2604B
_BASE = (
    0x6B17D1F2E12C4247F8BCE6E563A440F277037D812DEB33A0F4A13945D898C296,
    0x4FE342E2FE1A7F9B8EE7EB4A7C0F9E162BCE33576B315ECECBB6406837BF51F5,
)
_KEY_START = bytes.fromhex("3059301306072a8648ce3d020106082a8648ce3d03010703420004")


def _add(a: tuple[int, int] | None, b: tuple[int, int] | None) -> tuple[int, int] | None:
    """The sum of two points; None is the point at infinity."""
    if a is None or b is None:
        return a or b
    if a != b and a[0] == b[0]:
        return None
    rise, run = (3 * a[0] ** 2 - 3, 2 * a[1]) if a == b else (b[1] - a[1], b[0] - a[0])
    slope = rise * pow(run, -1, _PRIME)
    x = (slope**2 - a[0] - b[0]) % _PRIME
    return x, (slope * (a[0] - x) - a[1]) % _PRIME


def _multiply(point: tuple[int, int], factor: int) -> tuple[int, int] | None:
    total = None
    for bit in f"{factor % _ORDER:b}":
        total = _add(_add(total, total), point if bit == "1" else None)
    return total


def is_signed(data: bytes, signature: bytes, key: bytes) -> bool:
    """Check an ECDSA signature (SEC 1, section 4.1.4); signature and key are in DER."""
    if key[:-64] != _KEY_START or len(signature) < 8:
        return False
    end = 4 + signature[3]
    numbers = signature[4:end], signature[end + 2 :], key[-64:-32], key[-32:]
    r, s, x, y = (int.from_bytes(each, "big") for each in numbers)
    if not (0 < r < _ORDER and 0 < s < _ORDER) or (x**3 - 3 * x + _B - y**2) % _PRIME:
        return False
    digest, inverse = int(hashlib.sha256(data).hexdigest(), 16), pow(s, -1, _ORDER)
    point = _add(_multiply(_BASE, digest * inverse), _multiply((x, y), r * inverse))
    return point is not None and point[0] % _ORDER == r


def check_signature(folder: Path, expected: str) -> tuple[bool, str]:
    """Whether the list of hashes can be accepted, and why; `expected` is a fingerprint."""
    signature, pem = folder / "SHA256SUMS.sig", folder / "public-key.pem"
    if not any(each.exists() for each in (signature, pem, folder / "report.html")):
        return not expected, "NONE, as in older exports: ask the sender to confirm the hashes"
    try:
        key = base64.b64decode(pem.read_text().split("-----")[2])
        if not is_signed((folder / "SHA256SUMS").read_bytes(), signature.read_bytes(), key):
            return False, "WRONG"
    except (OSError, ValueError, IndexError):
        return False, "MISSING OR DAMAGED"
    fingerprint = hashlib.sha256(key).digest()
    if expected and "".join(expected.lower().split()) != fingerprint.hex():
        return False, "MADE WITH ANOTHER KEY"
    return True, f"valid for the key with the fingerprint\n{fingerprint.hex(' ', 2)}"


def check_file(file: Path, expected: str) -> str:
    """`intact`, `CHANGED` or `MISSING`."""
    if not file.is_file():
        return "MISSING"
    digest = hashlib.sha256()
    with file.open("rb") as opened:
        while chunk := opened.read(1 << 20):
            digest.update(chunk)
    return "intact" if digest.hexdigest() == expected else "CHANGED"


def check_folder(folder: Path) -> bool:
    """Print a line for each file; return whether all are intact."""
    results = {file.name: "NOT LISTED" for file in folder.glob("*.mp4")}
    for line in (folder / "SHA256SUMS").read_text().splitlines():
        expected, name = line.split(maxsplit=1)
        results[name] = check_file(folder / name, expected)
    sys.stdout.writelines(f"{name}: {result}\n" for name, result in sorted(results.items()))
    return set(results.values()) == {"intact"}


def main() -> int:
    """Check a folder; return 0 if all is well."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", nargs="?", type=Path, default=Path(__file__).parent)
    parser.add_argument("--fingerprint", default="", help="accept only this key of the sender")
    given = parser.parse_args()
    if not (given.folder / "SHA256SUMS").is_file():
        parser.error("SHA256SUMS is missing: unpack the whole ZIP file first")
    is_intact = check_folder(given.folder)
    is_accepted, result = check_signature(given.folder, given.fingerprint)
    sys.stdout.write(f"signature: {result}\n")
    return 0 if is_intact and is_accepted else 1


if __name__ == "__main__":
    sys.exit(main())
