package campaigns

import (
	"fmt"

	"hone/api"
	"hone/internal/humanize"
	"hone/loop"
	"hone/loop/sample"
)

// A forecast reads the factors of about sampleBudget samples, and of at least minPerComponent of each component.
const (
	sampleBudget    = 50_000
	minPerComponent = 64
)

// Sampling selects the training samples whose factors a forecast reads: the first indices of each component, in
// proportion to its size. The zero value selects all.
type Sampling struct {
	fraction float64
	// indexLimit bounds the selected indices, so that DuckDB skips row groups.
	indexLimit uint64
}

// NewSampling returns the sampling for a number of committed samples. largest is the largest quota of a component.
func NewSampling(committed, largest uint64) Sampling {
	if committed <= sampleBudget {
		return Sampling{}
	}
	fraction := sampleBudget / float64(committed)
	return Sampling{fraction, max(minPerComponent, min(sampleBudget, uint64(fraction*float64(largest))))}
}

// sampleCount is a row of [Sampling.Query].
type sampleCount struct {
	Slice int
	// ModelVersion is empty for the samples that no version has trained on yet.
	ModelVersion           string
	Samples, InLatestRound int64
}

// Query returns SQL that counts the samples of each slice that each version could first learn from. versions is a query
// like [api.JudgedBy.Versions]. The first slice must be the empty one: its counts come from the view's tallies,
// and are exact. Any other slice's share of a component is that among the selected samples.
func (s Sampling) Query(space *loop.Space, slices []loop.Slice, judged *api.JudgedBy, versions string) string {
	minSelected := uint64(minPerComponent)
	if s == (Sampling{}) {
		minSelected = sample.MaxQuota
		s.indexLimit = sample.MaxQuota
	}
	var sliceCases []string
	for i, slice := range slices {
		sliceCases = append(sliceCases, fmt.Sprintf("CASE WHEN %s THEN %d END", api.InSlice(space, slice), i))
	}

	return queries.Text("sampleCounts", judged.Schema, judged.Campaign.Name, judged.Campaign.SearchRounds,
		humanize.List(sliceCases), versions, minSelected, fmt.Sprintf("%e", s.fraction), s.indexLimit)
}
