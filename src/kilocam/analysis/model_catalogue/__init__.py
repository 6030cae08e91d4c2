"""Models from their makers: the catalogue, and how a model is added and removed.

Start reading at `entries.py` and `installer.py`; `docs/design/enrichments.md` gives the reasons.
"""
