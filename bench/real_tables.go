package main

import (
	"fmt"
	"io"
	"slices"
	"strings"
)

// The arms of bench/real/arms.py: those that every regime compares with uniform sampling, and
// the ablations of one regime.
var (
	realArms      = []string{"uniform x3", "oversampling", "hard mining", "outcomes", "hone"}
	realAblations = []string{"scores", "twins", "hone, tempered weights", "hone, full weights", "outcomes, tempered weights", "outcomes, full weights"}
)

// writeReal prints Markdown tables: for each task the regimes by arm, then the ablations.
func writeReal(w io.Writer, results []realResult) {
	var b strings.Builder
	var ablations [][]string
	for _, task := range realTasks {
		var regimes []string
		for _, r := range results {
			if r.Task == task && !slices.Contains(regimes, r.Regime) {
				regimes = append(regimes, r.Regime)
			}
		}
		var rows [][]string
		for _, regime := range regimes {
			of := func(arm string) (found []realResult) {
				for _, r := range results {
					if r.Task == task && r.Regime == regime && r.Arm == arm {
						found = append(found, r)
					}
				}
				return found
			}
			mean, worst := func(r realResult) float64 { return r.Mean }, func(r realResult) float64 { return r.Worst }
			uniform := of("uniform")
			row := []string{regime, paired(uniform, nil, mean)}
			for _, arm := range realArms {
				row = append(row, paired(of(arm), uniform, mean))
			}
			rows = append(rows, append(row, paired(of("hone"), of("uniform x3"), mean), paired(of("hone"), uniform, worst)))
			for _, arm := range realAblations {
				if found := of(arm); len(found) > 0 {
					ablations = append(ablations, []string{task, regime, arm, paired(found, uniform, mean), paired(found, uniform, worst)})
				}
			}
		}
		if len(rows) > 0 {
			fmt.Fprintf(&b, "### %s\n\n", task)
			writeMarkdown(&b, slices.Concat([]string{"regime", "uniform, %"}, realArms, []string{"hone - uniform x3", "hone, worst class"}), rows)
		}
	}
	b.WriteString("### Ablations\n\n")
	writeMarkdown(&b, []string{"task", "regime", "arm", "accuracy", "worst class"}, ablations)
	fmt.Fprint(w, b.String())
}

// paired is the mean difference from a baseline's result of the same seed, with the half-width of
// its 95 % confidence interval. Without a baseline it is the mean itself.
func paired(results, baseline []realResult, value func(realResult) float64) string {
	var values []float64
	for _, r := range results {
		if at := slices.IndexFunc(baseline, func(b realResult) bool { return b.Seed == r.Seed }); at >= 0 {
			values = append(values, value(r)-value(baseline[at]))
		} else if baseline == nil {
			values = append(values, value(r))
		}
	}
	if len(values) == 0 {
		return ""
	}
	mean, _, upper := interval(values)
	if baseline == nil {
		return fmt.Sprintf("%.1f ± %.1f", mean, upper-mean)
	}
	return fmt.Sprintf("%+.1f ± %.1f", mean, upper-mean)
}
