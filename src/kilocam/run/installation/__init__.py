"""Files and messages by which the processes of an installation share state.

Owns: paths, settings and keys of an installation; assignments, camera status and reports.
Never does: run a process; import a role or the API.
Start reading at: `installation.py`.
"""
