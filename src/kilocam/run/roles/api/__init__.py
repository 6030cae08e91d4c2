"""The role `api`: serves the web page, the HTTP API and MCP. Start at `main.py`."""
