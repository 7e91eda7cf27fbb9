package analytics

import (
	"fmt"
	"math"
	"testing"

	"hone/loop"
	"hone/loop/evidence"
	"hone/loop/space"
)

func TestEvidenceHasTheResultsByClass(t *testing.T) {
	s := &loop.Space{Name: "parts", Version: 1}
	s.Factors = []loop.Factor{{
		Name:   "part",
		Kind:   space.Categorical,
		Levels: []loop.Level{{Name: "hex_nut", Target: .5}, {Name: "bolt", Target: .5}},
	}}
	s.Tasks = []space.Task{{Name: "detect", Verdict: &space.Criterion{Metric: "ap", WholeSet: true}}}
	for _, name := range []string{"ap", "iou", "recall"} {
		s.Tasks[0].Metrics = append(s.Tasks[0].Metrics, space.Metric{Name: name, Better: space.Higher})
	}

	none := math.NaN()
	summary := func(ap, iou, recall float64) (rows []loop.Outcome) {
		for _, name := range []string{"(class) Bolt", "(whole set)"} {
			rows = append(rows, loop.Outcome{Example: name, Unjudged: true, Metrics: []float64{ap, iou, recall}})
		}
		return rows
	}
	labelled := []loop.Outcome{{Label: "Hex nut"}, {Label: "hex_nut", Correct: true}, {Label: "bolt"}, {Label: "cat"}}
	detected := []loop.Outcome{{Object: "true:bolt:1", Correct: true}, {Object: "false:bolt:1"}}
	cases := []struct {
		name, metric string
		rows         []loop.Outcome
		want         string
	}{
		{"labels", "", labelled, "4 examples, [{0 part  1 [2 1] [0.5 1]}]"},
		{"detections", "", detected, "2 examples, [{0 part  0 [0 2] [0 0.5]}]"},
		{"no labels", "", []loop.Outcome{{}}, "1 examples, []"},
		{"the named metric", "iou", summary(.1, .2, .3), "0 examples, [{0 part iou 0 [0 1] [0 0.2]}]"},
		{"the verdict's metric", "", summary(.1, .2, .3), "0 examples, [{0 part ap 0 [0 1] [0 0.1]}]"},
		{"the only metric", "", summary(none, none, .3), "0 examples, [{0 part recall 0 [0 1] [0 0.3]}]"},
		{"two other metrics", "", summary(none, .2, .3), "0 examples, [{0   0 [] []}]"},
	}

	w := newWorld(t)
	w.addSpace(s)
	for _, c := range cases {
		for i := range c.rows {
			row := &c.rows[i]
			row.Scenario = []loop.Code{space.Unknown}
			row.Origin = evidence.Real
			row.Source = space.SourceTarget
			if row.Metrics == nil {
				row.Metrics = []float64{none, none, none}
			}
		}
		post := loop.Post{Space: s.Name, ModelLine: "net", Version: c.name}
		w.addPart(loop.OutcomeParts, s.Name, w.outcomes(s, post, c.rows...))
	}
	v := w.run(t.TempDir()).latest(w)

	for _, c := range cases {
		e, _, err := v.Evidence(t.Context(), loop.EvidenceQuery{
			Space:          s.Name,
			Learn:          []loop.LearnFrom{{ModelLine: "net", Metric: c.metric}},
			Models:         []loop.EvidenceModel{{ModelLine: "net", Version: c.name}},
			FollowFailures: true,
		})
		if got := fmt.Sprintf("%d examples, %v", e.TotalRows(), e.Classes); err != nil || got != c.want {
			t.Errorf("%s: got %s, %v; want %s", c.name, got, err, c.want)
		}
	}
}
