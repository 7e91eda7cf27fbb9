package campaigns

import (
	"fmt"

	"hone/api"
	"hone/internal/humanize"
	"hone/loop"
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

// Query returns SQL that counts the samples of each slice that each version could first learn from, as
// [api.JudgedBy.Learned] defines it. Its columns are the slice's position, the version, the count, and the part of it
// that is in the latest round. The first slice must be the empty one: its counts come from the view's tallies, and are
// exact. Any other slice's share of a component is that among the selected samples.
func (s Sampling) Query(space *loop.Space, slices []loop.Slice, judged *api.JudgedBy) string {
	minSelected := uint64(minPerComponent)
	if s == (Sampling{}) {
		minSelected = loop.MaxQuota
		s.indexLimit = loop.MaxQuota
	}

	var sliceCases []string
	for i, slice := range slices {
		sliceCases = append(sliceCases, fmt.Sprintf("CASE WHEN %s THEN %d END", api.InSlice(space, slice), i))
	}

	// tallies has the exact sample counts of each component, and counted the selected samples by slice. t assigns both
	// to model versions; its slice -1 has the samples that were not selected, which the last step divides by shares.
	return fmt.Sprintf(`WITH tallies AS (
	SELECT round, component, committed_at, n FROM main._tallies WHERE kind = 'samples' AND campaign = %[3]s AND split = 'train' AND round > %[8]d
), counted AS (
	SELECT round, component, committed_at, slice, count(*) AS n FROM (
		SELECT round, component, committed_at, unnest([%[1]s]) AS slice FROM %[2]s.samples
		JOIN (SELECT round, component, greatest(%[6]d, sum(n) * %[7]e)::UBIGINT AS _selected FROM tallies GROUP BY ALL) USING (round, component)
		WHERE campaign = %[3]s AND split = 'train' AND "index" < %[4]d AND "index" < _selected
	) WHERE slice IS NOT NULL GROUP BY ALL
), t AS (
	SELECT round, component, model_version, slice, sum(n) AS n FROM (
		FROM counted UNION ALL SELECT round, component, committed_at, -1, -n FROM counted WHERE slice = 0
		UNION ALL SELECT round, component, committed_at, -1, n FROM tallies
	) s ASOF LEFT JOIN (%[5]s) v ON s.committed_at <= v.first_post GROUP BY ALL
), shares AS (
	SELECT round, component, slice, sum(n) / max(sum(n)) OVER (PARTITION BY round, component) AS share FROM counted GROUP BY round, component, slice
)
SELECT slice, model_version, round(sum(n))::BIGINT, round(sum(if(round = (SELECT max(round) FROM counted), n, 0)))::BIGINT FROM (
	SELECT round, model_version, slice, n FROM t WHERE slice >= 0
	UNION ALL SELECT round, model_version, coalesce(shares.slice, 0), n * coalesce(share, 1) FROM t LEFT JOIN shares USING (round, component) WHERE t.slice = -1
) GROUP BY slice, model_version`, humanize.List(sliceCases), api.SQLName(judged.Schema),
		api.SQLText(judged.Campaign.Name), s.indexLimit, judged.Versions(), minSelected, s.fraction,
		judged.Campaign.SearchRounds)
}
