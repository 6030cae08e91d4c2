"""How the installation and its cameras are now: for the page Health and for the wall."""
