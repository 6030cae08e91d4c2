"""The few tools of Kilocam's own questions, for a model outside: `/mcp/compact`."""

from collections.abc import Mapping

from mcp.server import Server
from mcp.shared.exceptions import MCPError
from mcp.types import (
    INVALID_PARAMS,
    CallToolRequestParams,
    CallToolResult,
    ContentBlock,
    ListToolsResult,
    PaginatedRequestParams,
    TextContent,
    Tool,
    ToolAnnotations,
)
from starlette.requests import Request

from kilocam import __version__
from kilocam.api.endpoints.ask.ask import AskEndpoints
from kilocam.api.mcp_tools import DATA_NOTE, McpContext, McpTools, get_request
from kilocam.ask.public_results import FootageRow
from kilocam.ask.tools import TOOLS
from kilocam.core import SECOND_US, format_time, parse_time

PICTURE_WIDTH = 1024
_MIN_SPREAD_US = 3 * SECOND_US
"""A shorter event gets one picture."""
_INSTRUCTIONS = (
    "Kilocam records cameras and keeps what was seen, read and heard as events. Give times as "
    "words. status tells the present time and the cameras. look also returns pictures, which you "
    "may judge yourself, and a link that plays. Pass on what a result says about gaps and silent "
    f"regions: what happened there is unknown. No tool changes anything. {DATA_NOTE}"
)
_NOTHING_SAVED = "Nothing was saved, and you cannot show a button. The user does it in Kilocam."
_LISTED = [
    Tool(
        name=each.name,
        description=each.description,
        input_schema=dict(each.parameters),
        annotations=ToolAnnotations(read_only_hint=True, open_world_hint=False),
    )
    for each in TOOLS
]


class CompactTools:
    """They need the same permission as the endpoint `ask`; `whole` gives the pictures."""

    def __init__(self, whole: McpTools, asking: AskEndpoints) -> None:
        self._whole, self._asking = whole, asking
        self.server = Server(
            "kilocam",
            version=__version__,
            title="Kilocam",
            instructions=_INSTRUCTIONS,
            on_list_tools=self._list_tools,
            on_call_tool=self._call_tool,
        )

    async def _list_tools(
        self, _context: McpContext, _params: PaginatedRequestParams | None
    ) -> ListToolsResult:
        return ListToolsResult(tools=_LISTED)

    async def _call_tool(
        self, context: McpContext, params: CallToolRequestParams
    ) -> CallToolResult:
        if params.name not in (names := [each.name for each in TOOLS]):
            text = f"there is no tool {params.name[:80]!r}: there are {', '.join(names)}"
            raise MCPError(INVALID_PARAMS, text)
        try:
            return await self._run(get_request(context), params.name, params.arguments or {})
        except Exception as error:  # noqa: BLE001  unexpected errors become problems
            return self._whole.describe_error(error)

    async def _run(
        self, request: Request, name: str, given: Mapping[str, object]
    ) -> CallToolResult:
        caller = self._whole.begin_question(request)
        output = await self._asking.call_tool(caller, name, given)
        caller.audit("ask", detail=f'tool="{name}"', repeats=True)
        content: list[ContentBlock] = [TextContent(text=output.text)]
        if (result := output.result) is None:
            return CallToolResult(content=content, is_error=True)
        if name == "status":
            content.append(TextContent(text=await self._asking.describe_setting(caller)))
        elif name == "look" and result.footage:
            content += await self._show(request, result.footage[0])
        elif result.proposal:
            content.append(TextContent(text=_NOTHING_SAVED))
        return CallToolResult(content=content)

    async def _show(self, request: Request, row: FootageRow) -> list[ContentBlock]:
        """The best picture, an early and a late one, each with its time; and the link."""
        start_us, end_us = parse_time(row.start), parse_time(row.end)
        times = {parse_time(row.snapshot_url.rpartition("at=")[2])}
        if (length_us := end_us - start_us) >= _MIN_SPREAD_US:
            times |= {start_us + length_us // 6, end_us - length_us // 6}
        answers = [
            await self._whole.call(
                request,
                "get_snapshot",
                {"id": row.camera, "at": format_time(at_us), "width": PICTURE_WIDTH},
            )
            for at_us in sorted(times)
        ]
        if not (found := [each for each in answers if not each.is_error]):
            return list(answers[0].content)
        url = str(request.base_url).rstrip("/") + row.clip_url
        text = f"Judge these pictures yourself. It plays at {url} with a session or a token."
        return [*(block for each in found for block in each.content), TextContent(text=text)]
