"""Long operations that make files of footage: kept clips and exports."""
