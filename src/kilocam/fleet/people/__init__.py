"""Known people: who is enrolled, their encrypted faces, and the cameras that look for them."""
