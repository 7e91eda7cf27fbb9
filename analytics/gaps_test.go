package analytics

import (
	"slices"
	"testing"

	"hone/loop"
	loopspace "hone/loop/space"
)

// For each level and pair of levels, the view gaps has the share in deployment, the share of a campaign's samples, and
// the newest model's failure rate. Risk weights apply from the space version that sets them.
func TestGaps(t *testing.T) {
	w := firstParts(t)
	var rows []loop.SampleRow
	for i := range 8 { // two in the dark on plain ground, and the others by day
		rows = append(rows, sample("parts-first", loop.Name{Round: 1, Index: uint64(i)}, loop.Code(min(1, i/2)), loop.Code(i/2%2*min(1, i/2))))
	}

	w.addPart(loop.SampleParts, "parts", w.samples(w.spaces["parts"], rows...))
	v := w.run(t.TempDir()).latest(w)
	ask := func(query string, want ...string) {
		t.Helper()
		if got := asked(t, v, query); !slices.Equal(got, want) {
			t.Errorf("%s\n%q, want\n%q", query, got, want)
		}
	}
	ask(`SELECT slice, fixed['light'], round(deployment, 3), made, evaluated, round(failing, 4), samples, examples, failures FROM parts.gaps WHERE campaign = 'parts-first' ORDER BY failing DESC, slice LIMIT 4`,
		"light=low ∧ background=metal|low|0.111|0.1111111111111111|0.25|0.35|1|40|14", "light=low|low|0.333|0.3333333333333333|0.5|0.25|3|80|20",
		"background=metal|<nil>|0.556|0.5555555555555556|0.5|0.2125|5|80|17", "light=low ∧ background=plain|low|0.222|0.2222222222222222|0.25|0.15|2|40|6")
	w.mu.Lock()
	space := *w.changes[0].Space
	w.mu.Unlock()

	space.Version, space.Risks = 2, []loopspace.Risk{{Slice: loop.Slice{{Factor: 0, Level: 0}, {Factor: 1, Level: 1}}, Weight: 3}}
	w.addSpace(&space)
	v.latest(w)
	ask(`SELECT slice, round(deployment, 2), round(cost, 1) FROM parts.gaps ORDER BY cost DESC LIMIT 3`,
		"background=metal|0.56|312.5", "light=low|0.33|200", "light=low ∧ background=metal|0.11|116.7")
}
