"""What the MQTT output shows in Home Assistant, and what that may switch."""
