"""The HTTP layer: requests, retries, the cluster's nodes, and tokens. The layer knows nothing about campaigns."""
