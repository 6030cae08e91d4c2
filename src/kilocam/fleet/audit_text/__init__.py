"""The audit log for readers: its entries as sentences, and as rows of a CSV file."""
