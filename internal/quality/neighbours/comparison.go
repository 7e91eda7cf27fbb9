package neighbours

// Comparison compares samples with real images in one view.
type Comparison struct {
	View string
	// Scores says for each sample how much denser real images are around it than other samples.
	Scores []float64
	// Gap is how well such scores tell real images from samples, as 2 AUC - 1. It is 0 unless it is significant.
	Gap float64
	// Spread is how much more the samples vary than the real images, and Remoteness how much farther the real images
	// are from the samples than those are from each other. Both are ratios of median squared distances, or NaN.
	Spread, Remoteness float64
}
