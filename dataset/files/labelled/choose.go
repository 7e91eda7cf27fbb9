package labelled

import (
	"context"
	"fmt"
	"image"
	"os"
	"path/filepath"
	"slices"

	"hone/dataset/media/imagefile"
	"hone/dataset/media/quality/neighbours"
	"hone/internal/lists"
)

const (
	// maxCandidates limits the photographs that Choose compares.
	maxCandidates = 1000
	// comparedSide is the size at which it compares them.
	comparedSide = 64
)

// Choose selects count of a folder's images, so that each of the others is near a selected one. The names must be in a
// random order. Taking the most distant images instead would select the outliers.
func Choose(ctx context.Context, dir string, names []string, count int) ([]string, error) {
	size := image.Pt(comparedSide, comparedSide)
	framing := neighbours.WholeFraming(size, size)

	var candidates []string
	var views []*neighbours.Views
	for _, name := range lists.Head(names, maxCandidates) {
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		content, _ := os.ReadFile(filepath.Join(dir, name)) // the import has reported unreadable files
		if img, err := imagefile.Decode(content, imagefile.MaxPhotographPixels); err == nil {
			candidates = append(candidates, name)
			views = append(views, framing.Describe(imagefile.Upright(img, content)))
		}
	}
	if len(candidates) < count {
		return nil, fmt.Errorf("only %d images of %s can be compared: ask for at most that many", len(candidates), dir)
	}

	metric := neighbours.NewReal(views)
	distances := lists.Tabulate(len(views), func(i int) []float64 { return metric.Distances(views, views[i:i+1]) })
	return lists.Map(medoids(distances, count), func(i int) string { return candidates[i] }), nil
}

// medoids greedily selects the points that most reduce the sum of all points' distances from the nearest selected one.
func medoids(distances [][]float64, count int) (selected []int) {
	nearest := lists.Map(distances, slices.Max)
	remaining := lists.Indices(len(distances))
	for range count {
		sums := lists.Map(remaining, func(candidate int) (sum float64) {
			for i, distance := range distances[candidate] {
				sum += min(distance, nearest[i])
			}
			return sum
		})

		best := slices.Index(sums, slices.Min(sums))
		for i, distance := range distances[remaining[best]] {
			nearest[i] = min(distance, nearest[i])
		}
		selected = append(selected, remaining[best])
		remaining = slices.Delete(remaining, best, best+1)
	}
	return selected
}
