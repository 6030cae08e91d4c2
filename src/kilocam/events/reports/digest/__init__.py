"""The daily digest: counts, anomalies and missing footage of one day."""
