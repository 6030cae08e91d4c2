"""The manual shows the schema that the migrations create."""

import pytest
from tools import schema


@pytest.mark.asyncio
async def test_schema_file_is_up_to_date(postgres) -> None:
    found = await schema.describe_new_schema(postgres)
    assert found == schema.FILE.read_text(encoding="utf-8"), f"run {schema.COMMAND}"
