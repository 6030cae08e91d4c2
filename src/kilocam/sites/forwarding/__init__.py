"""At the central server: passes requests for the cameras of a site on to that site's API."""
