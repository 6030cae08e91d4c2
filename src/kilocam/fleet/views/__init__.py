"""Where cameras have pointed, and from that the times at which their masks did not fit."""
