"""The audit log for readers: its entries as sentences, and their export."""
