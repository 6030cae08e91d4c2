"""Recording: footage on disks and in the object store, and the ways to play and keep it.

`log` writes and reads the files, and `object_store` copies them. `footage_server` serves them to
other machines. `playback` makes live view and clips, and `evidence` keeps clips in cases.
"""
