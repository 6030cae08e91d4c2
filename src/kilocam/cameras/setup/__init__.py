"""From a host name or a brand to tested stream addresses, and to stored cameras.

Start reading at: `stream_finder.py`. Import modules by their own names: some load the ONVIF client.
"""
