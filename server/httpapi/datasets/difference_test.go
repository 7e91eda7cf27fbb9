package datasets

import (
	"testing"

	"hone/loop"
)

// The names of the pairs (a, bc) and (ab, c) have the same concatenation.
func TestPairsOfFactorsHaveTheirOwnDenominators(t *testing.T) {
	space := &loop.Space{}
	for _, name := range []string{"a", "bc", "ab", "c"} {
		space.Factors = append(space.Factors, loop.Factor{Name: name, Levels: []loop.Level{{Name: "x"}}})
	}
	counted := &codeCounts{byCodes: map[codePair]int64{}, components: map[componentName]int64{}}
	counted.addSample(componentName{round: 1}, make([]loop.Code, len(space.Factors)))
	clear(counted.components) // they would need a server

	total := &tally{levels: newCounts(), slices: newCounts()}
	total.addSource(t.Context(), nil, &expansion{space: space}, counted)
	for pair, attribute := range total.slices.attributeOf {
		if share := total.slices.share(pair, attribute); share != 1 {
			t.Errorf("%s has the share %v of the only sample", pair, share)
		}
	}
}
