"""`kilocam bench visits`: plays labelled films to a running Kilocam, and scores its events."""
