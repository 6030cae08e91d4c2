"""The central server's side of requests for the cameras of sites."""
