"""Sites and regions: Kilocams at other places, and their central server.

The files here are a site's side: its uplink and its tunnel. `receiving` takes the uplink in.
`calls` reaches a site through its tunnel, for the endpoints of `forwarding` and for the shared
calls of `regions`, `review`, `people` and `erasure`.
Start reading at: docs/design/sites.md.
"""
