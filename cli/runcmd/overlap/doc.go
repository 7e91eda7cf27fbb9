// Package overlap finds test examples that have steered a campaign, or that a model has trained on. It compares
// contents, because the same image often has another name in each folder and dataset.
package overlap
