"""What one caller reads of events, footage and pictures, for searches, answers and reports.

Start reading at: `CallerReads` in `caller_reads.py`, then `local_reads.py`.
`sites.regions` has the second implementation.
"""
