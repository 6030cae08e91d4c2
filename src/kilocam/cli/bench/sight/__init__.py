"""`kilocam bench sight`: how well the installed models see, on pictures that people labelled."""
