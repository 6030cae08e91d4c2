"""Health: what is wrong with the cameras and the installation, and since when.

Owns: the checks, the starts of problems, the faults of the cameras' connections.
Never does: send a message. `notifications.problems` applies the rules to its findings.
Start reading at: `service.py`; a further check is a `HealthCheck`.
"""
