"""Models and decoders that work for a request to the API."""
