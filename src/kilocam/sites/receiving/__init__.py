"""At the central server: stores what sites send through their uplink."""
