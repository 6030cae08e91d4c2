"""The embedded servers: NATS and Postgres from Python packages, run as child processes."""
