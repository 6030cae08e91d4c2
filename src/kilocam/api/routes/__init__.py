"""Routes that are no endpoint of the catalogue: streams, WebSockets and sign-in."""
