"""Running Kilocam: its processes, and the files and servers that they share.

`supervisor` starts and watches the processes, and `engines` has the embedded Postgres and NATS.
`roles` wires each process. `installation` has the state that processes share, and `membership`
makes a machine one of several.
"""
