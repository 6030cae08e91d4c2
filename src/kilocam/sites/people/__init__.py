"""Known people at sites: copies of their vectors, and faces of events that were recorded there."""
