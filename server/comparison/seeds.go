package comparison

import (
	"context"
	"fmt"
	"regexp"
	"slices"
)

// The arms of the experiments that hone run creates.
const (
	ArmControl = "control"
	ArmHone    = "hone"
)

// SeedName returns the name under which hone run repeats an experiment with a seed, counted from 0.
func SeedName(experiment string, seed int) string {
	if seed == 0 {
		return experiment
	}
	return fmt.Sprintf("%s-seed%d", experiment, seed+1)
}

// SeedPair returns the campaigns of that repetition.
func SeedPair(experiment string, seed int) Pair {
	name := SeedName(experiment, seed)
	return Pair{Campaign: name + "." + ArmHone, Control: name + "." + ArmControl}
}

var armName = regexp.MustCompile(`^(.*?)(-seed\d+)?\.(` + ArmHone + `|` + ArmControl + `)$`)

// ExperimentOf is the inverse of [SeedPair]. It returns "" for a name of another form.
func ExperimentOf(campaign string) string {
	if match := armName.FindStringSubmatch(campaign); match != nil {
		return match[1]
	}
	return ""
}

// repetition is a row of the query repetitions.
type repetition struct {
	Campaign   string
	SeedOffset float64 // the difference of two seeds may not fit into an int
}

// Seeds returns the finished repetitions of the experiment that a pair belongs to, in the order of their seeds. If the
// pair is not one of them, it returns only the pair.
func (s *Source) Seeds(ctx context.Context, pair Pair) ([]Pair, error) {
	experiment := ExperimentOf(pair.Campaign)
	if experiment == "" {
		return []Pair{pair}, nil
	}
	first := SeedPair(experiment, 0)
	rows, err := Rows[repetition](ctx, s, queries.Text("repetitions", first.Campaign, first.Control, experiment))
	if err != nil {
		return nil, err
	}

	// A repetition counts only if its campaign has the seed that its name implies.
	repeats := func(campaign string, seed int) bool {
		return slices.Contains(rows, repetition{Campaign: campaign, SeedOffset: float64(seed)})
	}
	var pairs []Pair
	for seed := range MaxSeeds {
		if p := SeedPair(experiment, seed); repeats(p.Campaign, seed) && repeats(p.Control, seed) {
			pairs = append(pairs, p)
		}
	}

	if !slices.Contains(pairs, pair) {
		return []Pair{pair}, nil
	}
	return pairs, nil
}
