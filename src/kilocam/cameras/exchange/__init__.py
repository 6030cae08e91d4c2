"""Files and messages by which processes share cameras and reports about them."""
