package camerafit

import (
	"context"
	"math"

	"hone/dataset/media/camera"
	"hone/dataset/media/description"
)

// effort limits how much of the images a fitter reads.
type effort struct {
	// inspected is the number of renders whose labels and sizes are read.
	inspected int
	// measured is about the number of large images of each set whose traces are measured.
	measured int
	// subsamples takes the thumbnails and the traces of large images from a subset of their pixels.
	subsamples bool
}

var (
	fullEffort = effort{inspected: math.MaxInt, measured: math.MaxInt}
	// hintEffort suffices for a recommendation, because an effect must show in three quarters of the photographs.
	hintEffort = effort{inspected: 3, measured: 16, subsamples: true}
)

// IsPromising reports whether a camera is likely to help. It has the arguments of [Fit], but simulates nothing, and
// measures only a part of large images.
func IsPromising(ctx context.Context, renders, photographs description.Set, count int, labels *camera.Labels) bool {
	f, err := newFitter(ctx, renders, photographs, count, labels, hintEffort)
	return err == nil && !f.generatorSuffices && (f.sensor == nil || len(f.sensor.ranges()) > 0)
}
