package comparison

import (
	"context"
	"fmt"
	"regexp"
	"slices"

	"hone/api"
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

// repetitionsQuery lists the campaigns that repeat the campaign %[1]s as far as that has come, with the differences of
// their seeds. A similar name alone does not make a repetition.
const repetitionsQuery = `WITH trained AS (
	SELECT campaign, count(DISTINCT model_version) AS versions
	FROM main.campaign_models JOIN main.models USING (model_line, model_version)
	WHERE sealed AND entry = 0
	GROUP BY campaign
), described AS (
	SELECT campaign, r.space, r.seed, coalesce(owner, '') AS owner, generator, samples, versions
	FROM main.rounds r JOIN main.campaigns USING (campaign) JOIN trained USING (campaign)
	WHERE r.round = 1 AND starts_with(campaign, %[2]s)
)
SELECT other.campaign, (other.seed::HUGEINT - original.seed)::DOUBLE
FROM described original JOIN described other USING (space, owner, generator, samples, versions)
WHERE original.campaign = %[1]s`

// Seeds returns the finished repetitions of the experiment that a pair belongs to, in the order of their seeds. If the
// pair is not one of them, it returns only the pair.
func (s *Source) Seeds(ctx context.Context, pair Pair) ([]Pair, error) {
	experiment := ExperimentOf(pair.Campaign)
	if experiment == "" {
		return []Pair{pair}, nil
	}
	query := fmt.Sprintf(repetitionsQuery, api.SQLText(SeedPair(experiment, 0).Campaign), api.SQLText(experiment))
	table, err := s.Query(ctx, query, s.Sequence)
	if err != nil {
		return nil, err
	}

	repeats := func(campaign string, seed int) bool {
		return slices.ContainsFunc(table.Rows, func(row []any) bool {
			return row[0] == campaign && number(row[1]) == float64(seed)
		})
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
