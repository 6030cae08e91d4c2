"""Arrays that are passed as text arrive unchanged."""

import pytest
from testlib.postgres import Installation

from kilocam.core.database import integer_array, text_array


@pytest.mark.asyncio
async def test_arrays_arrive_unchanged(installation: Installation) -> None:
    odd = ["", "NULL", " a, b ", "{c}", 'd","e', "f\\", '\\"', "ü\n"]
    async with installation.database() as database, database.for_tenant("default") as transaction:
        for texts in ([], odd, *([each] for each in odd)):
            assert await transaction.fetchval("select $1::text::text[]", text_array(texts)) == texts
        for numbers in ([], [0, -1, 2**63 - 1]):
            text = integer_array(numbers)
            assert await transaction.fetchval("select $1::text::bigint[]", text) == numbers
