"""`kilocam bench analyse --quality`: accuracy of the analysis on labelled footage."""
