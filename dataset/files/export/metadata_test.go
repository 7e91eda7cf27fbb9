package export

import (
	"encoding/json"
	"math"
	"testing"

	"pgregory.net/rapid"

	"hone/api"
	"hone/loop"
	"hone/loop/space"
)

// Typed readers need every factor in every sample, numbers that are written like their type, and integers that fit in
// 64 signed bits.
func TestMetadata(t *testing.T) {
	h := &api.RowsHeader{Factors: []api.RowFactor{{Name: "light", Kind: space.Categorical}, {Name: "distance", Kind: space.Numeric}}, Labels: []string{"visible"}}
	row := api.Row{Key: "r1-t0-i2-a0", Seed: math.MaxUint64 - 1}
	row.Weight = 1

	for want, scenario := range map[string]map[string]any{
		`"scenario":{"distance":2.0,"light":"low"}`:  {"light": "low", "distance": 2.0},
		`"scenario":{"distance":2.5,"light":null}`:   {"distance": 2.5},
		`"scenario":{"distance":null,"light":"low"}`: {"light": "low", "distance": nil},
	} {
		row.Scenario = scenario
		got := metadataEncoder(h)(&row)
		all := `{"round":0,"component":0,"index":0,"attempt":0,"digest":"sha256:0000000000000000000000000000000000000000000000000000000000000000",` +
			`"importance_weight":1.0,"split":"","key":"r1-t0-i2-a0","seed":-2,` + want + `,"levels":{"distance":null},"labels":{"visible":null}}`
		if string(got) != all {
			t.Errorf("%s\nwant %s", got, all)
		}
	}
}

// The encoder writes the bytes that encoding/json writes for the reference, whatever the names and values.
func TestMetadataMatchesReference(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		name, text := rapid.SampledFrom([]string{"a", "a b", "b", "Z", "é", "<"}), rapid.OneOf(rapid.String(), rapid.StringMatching(`[ -~]{0,4}`))
		h := &api.RowsHeader{Labels: rapid.SliceOfDistinct(name, rapid.ID).Draw(t, "labels"), Provenance: rapid.Bool().Draw(t, "provenance")}
		for _, factor := range rapid.SliceOfDistinct(name, rapid.ID).Draw(t, "factors") {
			h.Factors = append(h.Factors, api.RowFactor{Name: factor, Kind: rapid.SampledFrom([]space.Kind{space.Numeric, space.Ordinal}).Draw(t, "kind")})
		}

		encode := metadataEncoder(h)
		for range 2 {
			row := api.Row{ManifestRow: rapid.Make[api.ManifestRow]().Draw(t, "row"), MadeBy: rapid.Make[api.MadeBy]().Draw(t, "made by"),
				Key: text.Draw(t, "key"), Seed: rapid.Uint64().Draw(t, "seed"), Example: text.Draw(t, "example")}
			row.Scenario = rapid.MapOf(name, rapid.OneOf(text.AsAny(), rapid.Float64().AsAny(), rapid.Just[any](nil))).Draw(t, "scenario")
			row.Levels, row.Labels = rapid.MapOf(name, text).Draw(t, "levels"), rapid.MapOf(name, text).Draw(t, "their labels")
			if want, err := json.Marshal(newMetadata(h, &row)); err != nil || string(encode(&row)) != string(want) {
				t.Fatalf("%s\nwant %s, %v", encode(&row), want, err)
			}
		}
	})
}

// A row without escapes costs a few allocations, however many factors it has.
func TestMetadataAllocations(t *testing.T) {
	h, row := &api.RowsHeader{}, &api.Row{Described: api.Described{Scenario: map[string]any{}}}
	for c := 'a'; c <= 'z'; c++ {
		h.Factors, row.Scenario[string(c)] = append(h.Factors, api.RowFactor{Name: string(c)}), "low"
	}
	encode := metadataEncoder(h)
	if n := testing.AllocsPerRun(100, func() { encode(row) }); n > 12 {
		t.Errorf("%v allocations", n)
	}
}

// metadata is the reference for metadataEncoder.
type metadata struct {
	Round     int                `json:"round"`
	Component int                `json:"component"`
	Index     uint64             `json:"index"`
	Attempt   int                `json:"attempt"`
	Digest    loop.Digest        `json:"digest"`
	Weight    jsonFloat          `json:"importance_weight"`
	Split     string             `json:"split"`
	Key       string             `json:"key"`
	Seed      Seed               `json:"seed"`
	Example   string             `json:"example,omitempty"`
	Generator *string            `json:"generator,omitempty"`
	Settings  *string            `json:"settings,omitempty"`
	Gates     *string            `json:"gates,omitempty"`
	Scenario  map[string]any     `json:"scenario"`
	Levels    map[string]*string `json:"levels,omitempty"`
	Labels    map[string]*string `json:"labels,omitempty"`
}

func newMetadata(h *api.RowsHeader, row *api.Row) *metadata {
	m := &metadata{Round: row.Round, Component: row.Component, Index: row.Index, Attempt: row.Attempt, Digest: row.Digest, Weight: jsonFloat(row.Weight),
		Split: row.Split, Key: row.Key, Seed: Seed(row.Seed), Example: row.Example,
		Scenario: make(map[string]any, len(h.Factors)), Levels: map[string]*string{}, Labels: map[string]*string{}}
	if h.Provenance {
		m.Generator, m.Settings, m.Gates = &row.Generator, &row.Settings, &row.Gates
	}

	known := func(of map[string]string, name string) *string {
		if text, ok := of[name]; ok {
			return &text
		}
		return nil
	}

	for _, f := range h.Factors {
		value := row.Scenario[f.Name]
		if x, numeric := value.(float64); numeric {
			value = jsonFloat(x)
		}
		m.Scenario[f.Name] = value
		if f.Kind == space.Numeric {
			m.Levels[f.Name] = known(row.Levels, f.Name)
		}
	}

	for _, label := range h.Labels {
		m.Labels[label] = known(row.Labels, label)
	}
	return m
}
