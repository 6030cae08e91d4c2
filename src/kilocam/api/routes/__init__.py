"""Routes that are no operation of the catalogue: streams, WebSockets and sign-in."""
