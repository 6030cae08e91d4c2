"""What processes report about cameras: devices, SD cards, and the effort of their analysis."""
