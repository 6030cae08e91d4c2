"""`kilocam bench search`: stores weeks of synthetic events and searches them."""
