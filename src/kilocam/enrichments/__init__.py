"""What enrichment plug-ins import. Kilocam's own enrichments are in `analysis.enrichments`."""
