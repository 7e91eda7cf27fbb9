package spec

import (
	"slices"
	"strings"
	"testing"

	"hone/loop"
	"hone/loop/evidence"
)

func parseSearching(keys string) (loop.Campaign, error) {
	doc := "{name: c, space: s, generator: g, " + keys + "}"
	return ParseCampaign([]byte(doc), func(string) (*loop.Space, error) {
		s, err := ParseSpace(spaceWithFactor("range: [0, 1]"))
		return &s, err
	})
}

const learns = "learn_from: [{model_line: m}], "

func TestSearchRoundsPrecedeTheRequestedRounds(t *testing.T) {
	for keys, want := range map[string][]uint64{
		"search: {samples: 50}, samples: 7":                                 {50, 7},
		"search: {samples: 350}, samples: 7":                                {117, 117, 116, 7},
		"search: {samples: 1600}, samples: 7":                               {200, 200, 200, 200, 200, 200, 200, 200, 7},
		"search: {samples: 20, rounds: 2}, samples: 60, rounds: 2":          {10, 10, 30, 30},
		"search: {samples: 100}, samples: 70, rounds: 3, first_samples: 10": {100, 10, 20, 40},
	} {
		c, err := parseSearching(learns + keys)
		if err != nil {
			t.Fatalf("%s: %v", keys, err)
		}

		var planned, next []uint64
		var decided uint64
		for n := 1; n <= c.Rounds; n++ {
			planned = append(planned, c.RoundSamples(n))
			next = append(next, c.NextSamples(n, decided))
			decided += next[n-1]
		}
		if !slices.Equal(planned, want) || !slices.Equal(next, want) || decided != c.Samples {
			t.Errorf("%s: planned %v and decided %v of %d samples, want %v", keys, planned, next, c.Samples, want)
		}
	}
}

func TestSearchErrors(t *testing.T) {
	for keys, want := range map[string]string{
		"search: {samples: 100}, samples: 9":                     "nothing steers",
		"search: {samples: 100}, make: [{count: 1}]":             "cannot search",
		learns + "search: 100, samples: 9":                       "mapping",
		learns + "search: {rounds: 2}, samples: 9":               "samples",
		learns + "search: {samples: 0}, samples: 9":              "cannot fill",
		learns + "search: {samples: 100, rounds: 0}, samples: 9": "0 rounds",
		learns + "search: {samples: 100}":                        "no training samples follow",
		learns + "search: {samples: 100}, samples: 9, rounds: 0": "no round follows",
		learns + "search: {samples: 100}, samples: 2, rounds: 3": "2 samples cannot be spread over 3",
		learns + "search: {samples: 100}, samples: 9, money: 5":  "all the money",
	} {
		if _, err := parseSearching(keys); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: error %v, want %q", keys, err, want)
		}
	}
}

func TestSearchModelsDoNotEndACampaign(t *testing.T) {
	c, err := parseSearching(learns + "search: {samples: 200}, samples: 9, rounds: 2, until: [{failure: {at_most: 0.5}}]")
	if err != nil {
		t.Fatal(err)
	}

	perfect := evidence.Proportion{Effective: 1000}
	lines := []loop.ProgressLine{{
		Versions: []loop.VersionProgress{{Proportion: perfect}},
		Slices:   map[int]evidence.Proportion{0: perfect},
	}}
	for round, want := range map[int]int{2: -1, 3: 0} {
		if got, _ := c.Reached(&loop.Space{}, loop.Progress{Round: round, Lines: lines}); got != want {
			t.Errorf("after round %d, condition %d holds, want %d", round, got, want)
		}
	}
}
