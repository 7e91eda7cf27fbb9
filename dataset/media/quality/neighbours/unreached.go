package neighbours

import "hone/internal/lists"

// appearance lists the statistics that a camera's settings determine, with the words for too low and too high a value.
var appearance = []struct {
	view, index int
	low, high   string
}{
	{viewLevels, 0, "darker", "brighter"},
	{viewLevels, 1, "lower in contrast", "higher in contrast"},
	{viewLevels, 2, "smoother", "sharper or noisier"},
	{viewColour, 1, "less red", "redder"},
	{viewColour, 4, "less blue", "bluer"},
}

const (
	// The real images are out of reach if fewer than minReaching of the samples lie beyond their median.
	minReaching = 0.05
	// minShortfall is the least distance between the two medians. The statistics are logarithms, so it is about 20 %.
	minShortfall = 0.2
)

// Unreached says in which respects the typical real image differs from nearly all samples, in words such as "darker".
// Neither set may be empty.
func Unreached(samples, real []*Views) (differences []string) {
	for _, a := range appearance {
		value := func(v *Views) float64 { return float64(v[a.view][a.index]) }
		values := lists.Map(samples, value)
		typical := median(lists.Map(real, value))
		below := float64(lists.Count(values, func(x float64) bool { return x < typical })) / float64(len(values))

		switch shortfall := typical - median(values); {
		case below < minReaching && shortfall < -minShortfall:
			differences = append(differences, a.low)
		case below > 1-minReaching && shortfall > minShortfall:
			differences = append(differences, a.high)
		}
	}
	return differences
}
