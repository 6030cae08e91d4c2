"""Recording on one machine of several: its clock, and footage that only it has."""
