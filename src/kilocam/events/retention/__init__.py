"""How long footage and events are stored.

Owns: retention rules with the preview of a change, the forecast of disk space, reports of disks and
of the object store, and the expiry of events.
Never does: delete or rewrite footage files; `record.maintain` does that.
Start reading at: `rule_store.py`, then `rule_file.py`.
"""
