"""HTTP requests whose errors need no closing."""

import io
import urllib.request
from urllib.error import HTTPError


def urlopen(request, timeout=None, opener=None):
    """As that of `urllib`, but an `HTTPError` is closed already; its body can still be read.

    An open one would warn when it is collected, and so fail whichever test runs then.
    """
    try:
        return (opener.open if opener else urllib.request.urlopen)(request, timeout=timeout)
    except HTTPError as error:
        with error:
            error.read = io.BytesIO(error.read()).read
        raise
