package integration

import (
	"fmt"
	"strings"
	"testing"

	"hone/tests/long"
)

// Rewards and losses, posted in each of their forms, steer the second round of a small campaign, across a restart.
func TestObjectivesSteerTheSecondRound(t *testing.T) {
	long.Large(t)
	const low = "(light = 'low')::INT"
	for name, k := range map[string]struct{ objective, columns, from string }{
		"losses":            {"tail", "0.01 + " + low + " AS loss", ""},
		"mean rewards":      {"reward", "5 * " + low + " AS reward, 2 * " + low + " AS reward_spread", ""},
		"a row per rollout": {"reward", "'rollout ' || n AS object, n * " + low + " = 1 AS correct", ", range(2) t(n)"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSignals(t, ", objective: "+k.objective, "samples: 200, rounds: 2")
			s.published(1)
			query := fmt.Sprintf("SELECT digest AS sample, true AS unseen, %s FROM shapes.samples%s", k.columns, k.from)
			rows := s.try("", 0, "", "sql", "--output", "csv", query)
			s.try(rows, 0, "", "outcomes", "push", "-", "--format", "csv", "--space", "shapes", "--model", "net@1")
			s.try("", 0, "", "model", "seal", "net@1", "--rows", fmt.Sprint(strings.Count(rows, "\n")-1))
			s.published(2)
			s.kill("server")
			s.start("server")

			// Low light is 13 % of the target. The objective tail leaves 44 % of a round unsteered.
			share := map[string]string{"tail": "0.45", "reward": "0.7"}[k.objective]
			steered := "avg(" + low + ") > " + share + " AND min(importance_weight) < 0.5"
			s.try("", 0, "true", "sql", "SELECT "+steered+" AS steered FROM shapes.samples WHERE round = 2")
			hasCorrect := fmt.Sprint(strings.Contains(k.columns, "correct"))
			s.try("", 0, hasCorrect, "sql", "SELECT count(correct) > 0 FROM shapes.outcomes")
			s.try("", 0, "of the curriculum, above all at light=low", "round", "explain", "c", "2")
			s.replays("c", 2)
		})
	}
}

// The default policy follows a few hundred outcomes on samples that the model has not seen, and on no others.
func TestUnseenFailuresSteerTheSecondRound(t *testing.T) {
	long.Large(t)
	for name, k := range map[string]struct {
		campaign, unseen string
		outcomes         int
	}{
		"training samples":    {"quota_by: light", "true", 200},
		"evaluation samples":  {"evaluation: {target: 150}", "false", 150},
		"a block counts once": {"block: 2", "true", 100},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSignals(t, "", "samples: 400, rounds: 2, "+k.campaign)
			s.published(1)
			rows := s.query("SELECT digest, %s, light <> 'low' FROM shapes.samples", k.unseen)
			s.try("sample,unseen,correct\n"+rows, 0, "",
				"outcomes", "push", "-", "--format", "csv", "--space", "shapes", "--model", "net@1")
			s.try("", 0, "", "model", "seal", "net@1", "--rows", fmt.Sprint(strings.Count(rows, "\n")+1))
			s.published(2)
			s.kill("server")
			s.start("server")

			// Low light is 13 % of the target.
			s.try("", 0, "true", "sql",
				"SELECT avg((light = 'low')::INT) > 0.4 FROM shapes.samples WHERE round = 2 AND split = 'train'")
			s.try("", 0, "true", "sql", "SELECT failure_rate > 0 FROM rounds WHERE round = 2")
			s.try("", 0, fmt.Sprintf("by %d outcomes on unseen samples", k.outcomes), "round", "explain", "c", "2")
			s.replays("c", 2)
		})
	}
}

func TestCampaignBelowMinimumRowsWarns(t *testing.T) {
	long.Medium(t)
	s := newSignals(t, ", failures: slices", "samples: 2, rounds: 1")
	campaign := "{name: small, space: shapes, policy: p, generator: absent, samples: 400, rounds: 4, learn_from: [{model_line: net}]}"
	s.try(campaign, 0, "at most 100 outcomes, but minimum_rows is 2000", "campaign", "create", "-")
}
