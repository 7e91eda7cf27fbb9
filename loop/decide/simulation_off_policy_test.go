package decide

import (
	"fmt"
	"testing"

	"hone/loop/evidence"
	"hone/loop/space"
)

// poolOfTwoMixtures returns the pool of rows from the target, a probe, an older and a newer mixture, and a mixture that
// is not known.
func poolOfTwoMixtures(t *testing.T) (pool *yieldPool, older, newer *space.Sampler) {
	s := skewedSpace(3)
	older = mixtureOf(t, s, .2, sliceShare{levelSlice(0, 3), .3})
	newer = mixtureOf(t, s, .2, sliceShare{levelSlice(1, 3), .3})
	row := func(source space.Source, weight int64, codes ...space.Code) evidence.Line {
		l := syntheticLine(1, 0, codes...)
		l.Source = source
		l.Weight = weight
		return l
	}
	rowFrom := func(mixture *space.Sampler, codes ...space.Code) evidence.Line {
		return row(space.SourceMixture, importanceWeight(mixture, codes), codes...)
	}
	fromUnknownMixture := row(space.SourceMixture, 123, 2, 2, 2) // no known mixture gives this weight

	e := sortedEvidence(
		row(space.SourceTarget, evidence.MicroUnits, 0, 0, 0),
		row(space.SourceTarget, evidence.MicroUnits, 0, space.Unknown, 0),
		row(space.SourceProbe, evidence.MicroUnits, 0, 0, 1),
		rowFrom(older, 3, 0, 0),
		rowFrom(newer, 0, 3, 0),
		rowFrom(newer, 1, 3, 0),
		fromUnknownMixture,
		aged(1, fromUnknownMixture),
	)
	return &mustNewOffPolicy(t, s, e, older, newer).pools[0], older, newer
}

func TestRowsWithoutAKnownDensityAreLeftOutAndCountedByReason(t *testing.T) {
	pool, _, _ := poolOfTwoMixtures(t)

	checkEqual(t, "rows", pool.rows, YieldRows{Used: 4, Unknown: 1, Unplaced: 1, Probes: 1})
	checkEqual(t, "rows of the newest version", pool.rows.Total(), 7)
}

func TestTheDensityOfAPoolWeightsEachSourceByItsRows(t *testing.T) {
	pool, older, newer := poolOfTwoMixtures(t)

	for _, l := range pool.lines {
		want := (newer.Target(l.codes) + older.Density(l.codes) + 2*newer.Density(l.codes)) / 4
		checkNear(t, fmt.Sprint("density of ", l.codes), l.density.Float64(), want, 1e-12*want)
	}
}
