"""The tools of language models: find, count, look, similar, status and propose.

They only read, as the caller. Start reading at `toolbox.py`.
"""

from kilocam.ask.tools.toolbox import TOOLS, Toolbox, ToolOutput

__all__ = ["TOOLS", "ToolOutput", "Toolbox"]
