package export

import (
	"slices"
	"testing"

	"hone/api"
	"hone/loop"
)

// A reader that looks at the first five samples learns of every field, though most
// samples lack the mask and the colour.
func TestOpeners(t *testing.T) {
	h := &api.RowsHeader{Factors: []api.RowFactor{{Name: "light"}, {Name: "colour"}}}
	var group []entry
	for i := range 100 {
		x := entry{&api.Row{Described: api.Described{Scenario: map[string]any{"light": "low"}}}, &api.Sample{Members: []loop.Member{{Ext: "image.png"}}}}
		x.row.Index = uint64(i)
		if i%10 == 7 {
			x.sample.Members = append(x.sample.Members, loop.Member{Ext: "mask.png"})
		}
		if i == 87 {
			x.row.Scenario["colour"] = "red"
		}
		group = append(group, x)
	}

	group[3].sample.Members = append(group[3].sample.Members, loop.Member{Ext: "a"}, loop.Member{Ext: "b"}) // there are no five such
	var order []uint64
	for _, x := range orderForProbe(h, group) {
		order = append(order, x.row.Index)
	}

	if want := []uint64{87, 7, 17, 27, 37, 0, 1, 2, 3, 4, 5, 6, 8}; !slices.Equal(order[:len(want)], want) {
		t.Errorf("the first samples are %v, want %v", order[:len(want)], want)
	}
	slices.Sort(order)
	if len(slices.Compact(order)) != len(group) {
		t.Errorf("%d samples of %d", len(order), len(group))
	}
}

// Factors that hardly any scenario has are shown by the first rows, five times where there
// are as many.
func TestShown(t *testing.T) {
	s := newFactorCover(&api.RowsHeader{Factors: []api.RowFactor{{Name: "light"}, {Name: "hand"}, {Name: "side"}, {Name: "rain"}}})
	for i := range int64(1000) {
		row := api.Row{Described: api.Described{Scenario: map[string]any{"light": "low"}}}
		if i%100 == 50 {
			row.Scenario["hand"], row.Scenario["side"] = "yes", "left"
		}
		if i == 700 {
			row.Scenario["rain"] = "yes"
		}
		s.add(i, &row)
	}

	if got := s.selected(); !slices.Equal(got, []int64{50, 150, 250, 350, 450, 700}) {
		t.Errorf("%v", got)
	}
}
