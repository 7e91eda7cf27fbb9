package gatetrial

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"hone/api/spec"
	"hone/coordinator/gate"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/statistics"
)

// Report summarises a trial: a run of gates on some samples, which keeps only their verdicts and scores.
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
	// The other fields are set only for a check of a calibrated gate. Such a gate derives a threshold for each of its
	// scores (checks), in each stratum, from reference samples. Threshold is nil if there are fewer References than
	// Needed. Above counts the samples that exceed it.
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

func (r Rule) rejects(score float64) bool {
	if r.Minimum {
		return score < r.Threshold
	}
	return score > r.Threshold
}

// ParseRule parses GATE.SCORE=X.
func ParseRule(text string, minimum bool) (Rule, error) {
	score, number, _ := strings.Cut(text, "=")
	x, err := strconv.ParseFloat(strings.TrimSpace(number), 64)
	if err != nil || !statistics.Finite(x) {
		return Rule{}, fmt.Errorf("%q is not GATE.SCORE=NUMBER, as in artifacts.noise=2.5", text)
	}
	return Rule{Score: strings.TrimSpace(score), Threshold: x, Minimum: minimum}, nil
}

// Change is the effect of a rule on its gate's verdicts.
type Change struct {
	Rule
	Gate string `json:"gate"`
	// Before and After count the gate's rejections. Rejected and Accepted name the samples whose verdict changes.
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

type scoreKey struct{ score, stratum string }

// gateReport summarises the verdicts of the i-th gate.
func (t *Trial) gateReport(i int) GateReport {
	g := t.gates[i]

	marksForReview := func(s loop.Score) bool { return isReviewFlag(g, s.Name) && s.Value == 1 }

	report := GateReport{Gate: g.Name()}
	reasons := map[string]int{} // indices into report.Reasons
	values := map[scoreKey][]float64{}
	for _, s := range t.samples {
		v := &s.verdicts[i]
		if !v.accepted {
			if _, known := reasons[v.reason]; !known {
				reasons[v.reason] = len(report.Reasons)
				report.Reasons = append(report.Reasons, Reason{Reason: v.reason, Example: s.name})
			}
			report.Reasons[reasons[v.reason]].Samples++
			report.Rejected++
		} else if slices.ContainsFunc(v.scores, marksForReview) {
			report.Review++
		}

		for _, score := range v.scores {
			if !isReviewFlag(g, score.Name) {
				key := scoreKey{score.Name, v.stratum}
				values[key] = append(values[key], score.Value)
			}
		}
	}

	lists.SortByDescending(report.Reasons, func(r Reason) int { return r.Samples })

	keys := slices.SortedFunc(maps.Keys(values), func(a, b scoreKey) int {
		return cmp.Or(cmp.Compare(a.score, b.score), cmp.Compare(a.stratum, b.stratum))
	})
	for _, key := range keys {
		report.Scores = append(report.Scores, distribution(g, key.score, key.stratum, values[key]))
	}
	return report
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

	check := slices.IndexFunc(calibrated.Checks(), func(c gate.Check) bool { return c.Name == score })
	threshold := calibrated.Thresholds(stratum)[check]
	s.References = threshold.References
	s.Needed = threshold.Needed

	if threshold.Set {
		s.Threshold = &threshold.Value
		s.Above = lists.Count(values, func(x float64) bool { return x > threshold.Value })
	}
	return s
}

// applyRule returns the effect of a rule, or an error if no gate gives its score.
func (t *Trial) applyRule(rule Rule) (Change, error) {
	// Find the gate and score that the rule names. known collects the others, for a suggestion if there is none.
	var known []string
	for i, g := range t.gates {
		for _, name := range t.scoreNames(i) {
			if isReviewFlag(g, name) {
				continue
			}

			known = append(known, g.Name()+"."+name)
			if g.Name()+"."+name == rule.Score {
				return t.changeByRule(rule, i, name), nil
			}
		}
	}

	return Change{}, &loop.Error{
		Problem: fmt.Sprintf("no sample has the score %q", rule.Score),
		Remedy:  cmp.Or(spec.Suggest(rule.Score, known), "these gates give no scores"),
	}
}

// changeByRule judges the samples again, with the rule as the threshold for one score of the i-th gate. A calibrated
// gate's other checks still apply. The logic of any other gate is unknown, so the rule replaces its verdict on every
// sample that has the score.
func (t *Trial) changeByRule(rule Rule, i int, scoreName string) Change {
	g := t.gates[i]
	change := Change{Rule: rule, Gate: g.Name(), Rejected: []string{}, Accepted: []string{}}
	for _, sample := range t.samples {
		v := &sample.verdicts[i]
		rejected := !v.accepted
		if score, ok := v.score(scoreName); ok {
			rejected = rule.rejects(score) || failsAnother(g, v, scoreName)
		}
		change.count(sample.name, !v.accepted, rejected)
	}
	return change
}

// count records whether the gate rejects a sample before and after the rule is applied.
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
		score, scored := v.score(check.Name)
		exceeds := scored && threshold.Set && score > threshold.Value
		canReject := check.Flag == "" // a check with a flag only marks samples for review
		if exceeds && canReject && check.Name != except {
			return true
		}
	}
	return false
}
