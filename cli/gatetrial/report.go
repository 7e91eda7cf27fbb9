package gatetrial

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"hone/gate"
	"hone/internal/lists"
	"hone/loop"
	"hone/spec"
)

// Report summarises a trial.
type Report struct {
	Samples int `json:"samples"`
	// Rejected counts the samples that at least one gate rejects.
	Rejected int          `json:"rejected"`
	Gates    []GateReport `json:"gates"`
	Changes  []Change     `json:"changes,omitempty"`
}

// GateReport is one gate's part of a report.
type GateReport struct {
	Gate     string `json:"gate"`
	Rejected int    `json:"rejected"`
	// Review counts the accepted samples that are marked for review.
	Review  int      `json:"review"`
	Reasons []Reason `json:"reasons,omitempty"`
	Scores  []Scores `json:"scores,omitempty"`
}

// Reason counts the rejections with one reason, and names the first sample.
type Reason struct {
	Reason  string `json:"reason"`
	Samples int    `json:"samples"`
	Example string `json:"example"`
}

// Scores is the distribution of one score in one stratum.
type Scores struct {
	Score   string  `json:"score"`
	Stratum string  `json:"stratum,omitempty"`
	Samples int     `json:"samples"`
	Min     float64 `json:"min"`
	Median  float64 `json:"median"`
	P99     float64 `json:"p99"`
	Max     float64 `json:"max"`
	// The other fields are set only for a check of a calibrated gate. Threshold is nil if there are fewer References
	// than Needed.
	Threshold  *float64 `json:"threshold,omitempty"`
	Above      int      `json:"above,omitempty"`
	References int      `json:"references,omitempty"`
	Needed     int      `json:"needed,omitempty"`
}

// Rule is an alternative threshold for a score, GATE.SCORE. It rejects higher scores or, if Minimum is set, lower ones.
type Rule struct {
	Score     string  `json:"score"`
	Threshold float64 `json:"threshold"`
	Minimum   bool    `json:"minimum,omitempty"`
}

// ParseRule parses GATE.SCORE=X.
func ParseRule(text string, minimum bool) (Rule, error) {
	score, number, _ := strings.Cut(text, "=")
	x, err := strconv.ParseFloat(strings.TrimSpace(number), 64)
	if err != nil || math.IsNaN(x) || math.IsInf(x, 0) {
		return Rule{}, fmt.Errorf("%q is not GATE.SCORE=NUMBER, as in artifacts.noise=2.5", text)
	}
	return Rule{Score: strings.TrimSpace(score), Threshold: x, Minimum: minimum}, nil
}

// Change is the effect of a rule on its gate's verdicts.
type Change struct {
	Rule
	Gate string `json:"gate"`
	// Before and After count the gate's rejections.
	Before   int      `json:"rejected_before"`
	After    int      `json:"rejected_after"`
	Rejected []string `json:"newly_rejected"`
	Accepted []string `json:"newly_accepted"`
}

// Report summarises the trial, and evaluates each rule on its own.
func (t *Trial) Report(rules []Rule) (*Report, error) {
	r := &Report{Samples: len(t.samples), Gates: lists.Tabulate(len(t.gates), t.gateReport)}
	r.Rejected = lists.Count(t.samples, func(s *sampleVerdicts) bool {
		return slices.ContainsFunc(s.verdicts, func(v verdict) bool { return !v.accepted })
	})

	for _, rule := range rules {
		change, err := t.applyRule(rule)
		if err != nil {
			return nil, err
		}
		r.Changes = append(r.Changes, change)
	}
	return r, nil
}

// isReviewFlag reports whether a score only marks a sample for review.
func isReviewFlag(g gate.Gate, score string) bool {
	calibrated, ok := g.(*gate.Calibrated)
	return score == gate.ScoreReview || score == gate.ScoreSuspectedLabel ||
		(ok && slices.ContainsFunc(calibrated.Checks(), func(c gate.Check) bool { return c.Flag == score }))
}

// gateReport summarises the verdicts of the i-th gate.
func (t *Trial) gateReport(i int) GateReport {
	g := t.gates[i]

	// reasons maps a reason to its index in r.Reasons. values holds the scores by name and stratum.
	r := GateReport{Gate: g.Name()}
	reasons := map[string]int{}
	values := map[[2]string][]float64{}
	for _, s := range t.samples {
		v := &s.verdicts[i]
		if !v.accepted {
			if _, known := reasons[v.reason]; !known {
				reasons[v.reason] = len(r.Reasons)
				r.Reasons = append(r.Reasons, Reason{Reason: v.reason, Example: s.name})
			}
			r.Reasons[reasons[v.reason]].Samples++
			r.Rejected++
		} else if slices.ContainsFunc(v.scores, func(s loop.Score) bool {
			return isReviewFlag(g, s.Name) && s.Value == 1
		}) {
			r.Review++
		}

		for _, score := range v.scores {
			if key := [2]string{score.Name, v.stratum}; !isReviewFlag(g, score.Name) {
				values[key] = append(values[key], score.Value)
			}
		}
	}

	slices.SortStableFunc(r.Reasons, func(a, b Reason) int { return b.Samples - a.Samples })
	for _, key := range slices.SortedFunc(maps.Keys(values), func(a, b [2]string) int {
		return cmp.Or(cmp.Compare(a[0], b[0]), cmp.Compare(a[1], b[1]))
	}) {
		r.Scores = append(r.Scores, distribution(g, key[0], key[1], values[key]))
	}
	return r
}

// distribution summarises one score in one stratum and, for a calibrated gate, compares it with its threshold. It sorts
// values.
func distribution(g gate.Gate, score, stratum string, values []float64) Scores {
	slices.Sort(values)
	n := len(values)

	// The quantiles are by nearest rank: the index of P99 is ceil(0.99n) - 1.
	s := Scores{
		Score:   score,
		Stratum: stratum,
		Samples: n,
		Min:     values[0],
		Median:  values[(n-1)/2],
		P99:     values[(99*n+99)/100-1],
		Max:     values[n-1],
	}

	calibrated, ok := g.(*gate.Calibrated)
	if !ok {
		return s
	}

	threshold := calibrated.Thresholds(stratum)[slices.IndexFunc(calibrated.Checks(), func(c gate.Check) bool {
		return c.Name == score
	})]
	s.References = threshold.References
	s.Needed = threshold.Needed

	if threshold.Set {
		s.Threshold = &threshold.Value
		first := slices.IndexFunc(values, func(x float64) bool { return x > threshold.Value })
		if first >= 0 {
			s.Above = n - first
		}
	}
	return s
}

// applyRule applies a rule. A calibrated gate's other checks still apply. The logic of any other gate is unknown, so
// the rule replaces its verdict on every sample that has the score.
func (t *Trial) applyRule(rule Rule) (Change, error) {
	// Find the gate and score that the rule names. known collects the others, for a suggestion if there is none.
	var known []string
	for i, g := range t.gates {
		for _, name := range t.scoreNames(i) {
			if isReviewFlag(g, name) {
				continue
			}

			known = append(known, g.Name()+"."+name)
			if g.Name()+"."+name != rule.Score {
				continue
			}

			c := Change{Rule: rule, Gate: g.Name(), Rejected: []string{}, Accepted: []string{}}
			for _, s := range t.samples {
				v := &s.verdicts[i]
				rejected := !v.accepted
				if x, ok := v.score(name); ok {
					rejected = (rule.Minimum && x < rule.Threshold) ||
						(!rule.Minimum && x > rule.Threshold) || failsAnother(g, v, name)
				}
				c.count(s.name, !v.accepted, rejected)
			}
			return c, nil
		}
	}

	return Change{}, &loop.Error{
		Problem: fmt.Sprintf("no sample has the score %q", rule.Score),
		Remedy:  cmp.Or(spec.Suggest(rule.Score, known), "these gates give no scores"),
	}
}

func (c *Change) count(sample string, before, after bool) {
	if before {
		c.Before++
	}
	if after {
		c.After++
	}

	if after && !before {
		c.Rejected = append(c.Rejected, sample)
	} else if before && !after {
		c.Accepted = append(c.Accepted, sample)
	}
}

// failsAnother reports whether a check other than the named one rejects a sample.
func failsAnother(g gate.Gate, v *verdict, except string) bool {
	calibrated, ok := g.(*gate.Calibrated)
	if !ok {
		return false
	}

	for i, threshold := range calibrated.Thresholds(v.stratum) {
		check := calibrated.Checks()[i]
		x, scored := v.score(check.Name)
		if scored && threshold.Set && x > threshold.Value && check.Name != except && check.Flag == "" {
			return true
		}
	}
	return false
}
