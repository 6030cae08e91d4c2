"""Built-in HTTPS: a second port of the API server, and its certificates."""
