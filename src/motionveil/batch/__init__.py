"""Many files: output paths, the ledger, and workers in processes or on Ray."""
