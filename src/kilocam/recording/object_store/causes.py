"""Turns an error of the S3 client, which has many lines, into one line with cause and remedy."""

import re
from collections.abc import Iterable

KEYS = "storage.cold_access_key and storage.cold_secret_key"
CHANGED = "data was changed on its way there; check the network and the memory of this machine"
IGNORES_RANGES = (
    "it does not answer range requests with the range, so no footage can be played from it; "
    "use a store, and proxies, that support the header Range"
)
TOO_MANY = r"status code: 429|TooManyRequests"
UNSUPPORTED = r"status code: 501|NotImplemented"
UNAVAILABLE = r"status code: (429|50[02-9])|timed out|TimedOut|error sending request"
"""Another kind of request would fail as well."""
_MAX_DETAIL = 200
_CAUSES = (
    ("NoSuchBucket", "the bucket does not exist; create it, or correct storage.cold"),
    ("RequestTimeTooSkewed", "it refuses the time of this machine; set the clock"),
    (
        r"Quota|quota (exceeded|is reached)|StorageFull|[Ss]torage cap|[Nn]o space left"
        r"|status code: 507",
        "it is full; give it more space, or keep footage for fewer days",
    ),
    (
        "InvalidObjectState",
        "an object is in an archive class and cannot be read; restore it, and remove the "
        "lifecycle rule that changes the storage class",
    ),
    (
        r"InvalidAccessKeyId|SignatureDoesNotMatch|ExpiredToken|InvalidToken|401 Unauthorized",
        f"it refuses the credentials; correct {KEYS}",
    ),
    (
        r"AccessDenied|403 Forbidden",
        f"access is denied; let the user of {KEYS} list, read, write and delete there",
    ),
    (
        r"PermanentRedirect|AuthorizationHeaderMalformed|[Rr]edirect without",
        "the bucket is in another region; add region=NAME to storage.cold",
    ),
    (r"BadDigest|SHA256Mismatch|InvalidDigest", CHANGED),
    (r"non-partial response|Content-Range header|CONTENT_RANGE|Requested \d+\.\.", IGNORES_RANGES),
    (
        r"status code: 413|EntityTooLarge",
        "it refuses the size of an upload (413); let it, and a proxy before it, accept 16 MiB",
    ),
    (TOO_MANY, "it limits the rate of requests (429); if this lasts, raise storage.copy_every"),
    (
        r"status code: 503|SlowDown",
        "it is overloaded or in maintenance (503); if this lasts, check the store",
    ),
    (UNSUPPORTED, "it does not support this request (501); update it"),
    (r"status code: 5\d\d", "it reports an internal error; check its free space and its log"),
    (r"[Cc]ertificate", "its certificate is not trusted; add its authority to this machine"),
    (
        r"timed out|TimedOut|Timeout",
        "it answers too slowly or not at all; check it and the network",
    ),
    (
        r"BrokenPipe|BodyWrite|IncompleteBody",  # MinIO does both when its disk fills
        "it took only a part of an upload and may be full; check its free space and the network",
    ),
    (
        r"error sending request|[Cc]onnect|body error",
        "it cannot be reached; check that it runs, and the endpoint in storage.cold",
    ),
)
"""Patterns in the client's error, most specific first, with cause and remedy."""


def describe_error(text: str, secrets: Iterable[str] = ()) -> str:
    """`CAUSE; REMEDY`. An unknown error is quoted in short, without addresses and `secrets`."""
    text = re.sub(r"https?://\S+", "", text)  # a bucket may have any name
    for pattern, cause in _CAUSES:
        if re.search(pattern, text):
            return cause
    # Other elements of an answer may repeat signed headers.
    said = re.findall(r"<(?:Code|Message)>([^<]+)</", text.partition("Debug source")[0])
    detail = ": ".join(said) or re.split(r"[\n<]", text)[0].removeprefix("Generic S3 error: ")
    for secret in secrets:
        detail = re.sub(rf"(?<!\w){re.escape(secret)}(?!\w)", "…", detail)
    detail = "".join(filter(str.isprintable, " ".join(detail.replace(";", ",").split())))
    return (
        f"its answer is not the expected one ({detail[:_MAX_DETAIL].rstrip(': ')}); "
        "see its log, and check that the endpoint in storage.cold is its S3 address"
    )
