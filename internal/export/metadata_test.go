package export

import (
	"encoding/json"
	"math"
	"testing"

	"hone/api"
	"hone/loop"
)

// What readers with types want: every factor in every sample, numbers that look like
// their kind, and no integer beyond 64 bits with a sign.
func TestMetadata(t *testing.T) {
	h := &api.RowsHeader{Factors: []api.RowFactor{{Name: "light", Kind: loop.Categorical}, {Name: "distance", Kind: loop.Numeric}}, Labels: []string{"visible"}}
	row := api.Row{Key: "r1-t0-i2-a0", Seed: math.MaxUint64 - 1}
	row.Weight = 1
	for want, scenario := range map[string]map[string]any{
		`"scenario":{"distance":2.0,"light":"low"}`:  {"light": "low", "distance": 2.0},
		`"scenario":{"distance":2.5,"light":null}`:   {"distance": 2.5},
		`"scenario":{"distance":null,"light":"low"}`: {"light": "low", "distance": nil},
	} {
		row.Scenario = scenario
		got, err := json.Marshal(newMetadata(h, &row))
		all := `{"round":0,"component":0,"index":0,"attempt":0,"digest":"sha256:0000000000000000000000000000000000000000000000000000000000000000",` +
			`"importance_weight":1.0,"split":"","key":"r1-t0-i2-a0","seed":-2,` + want + `,"levels":{"distance":null},"labels":{"visible":null}}`
		if err != nil || string(got) != all {
			t.Errorf("%s, %v\nwant %s", got, err, all)
		}
	}
}

// A seed is read back whole, also from exports that have it without a sign.
func TestSeed(t *testing.T) {
	for _, text := range []string{"-2", "18446744073709551614"} {
		var s Seed
		if err := json.Unmarshal([]byte(text), &s); err != nil || uint64(s) != math.MaxUint64-1 {
			t.Errorf("%s: %d, %v", text, uint64(s), err)
		}
	}
}
