"""Published datasets: manifests, samples and their files, and batches for training."""
