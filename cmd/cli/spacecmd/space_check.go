package spacecmd

import (
	"context"
	"fmt"
	"io"
	"math"
	"strconv"
	"strings"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/api/spec"
	"hone/api/spec/usage"
	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/flags"
	"hone/cmd/cli/spacedraft"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	spaces "hone/loop/space"
)

func spaceCheckCommand() *cli.Command {
	return &cli.Command{
		Name:      "check",
		Usage:     "validate a space, show its size and constraints, and draw scenarios; needs no server",
		ArgsUsage: "FILE|-",
		Description: `Validation errors include the line and column. Shares are those of the target distribution after
applying the constraints.

Example:
   hone space check examples/shapes/space.yaml`,
		Flags: []cli.Flag{
			flags.Int("draw", 10, "draw `N` scenarios from the target distribution"),
			&cli.Uint64Flag{Name: "seed", Value: 1, Usage: "the random `SEED`"},
			whereFlag(),
		},
		Action: cmdutil.OneArg("FILE", func(_ context.Context, cmd *cli.Command, path string) error {
			if n := cmd.Int("draw"); n < 0 || n > 10_000 {
				return usage.Errorf("--draw %d: 0 to 10000", n)
			}

			space, err := cmdutil.ParseFile(cmd, path, spec.ParseSpace)
			if err != nil {
				return err
			}

			// The census has the space's size, and the shares that remain after its constraints.
			census, err := space.Census()
			if err != nil {
				return err
			}

			drawn, err := drawScenarios(cmd, &space, cmd.Int("draw"))
			if err != nil {
				return err
			}

			out := spacedraft.ReviewSpace(&space, &census)
			out.Drawn = lists.Map(drawn, func(scenario loop.Scenario) map[string]any {
				return api.Describe(&space, scenario).Scenario
			})
			return cmdutil.Show(cmd, out, func(w io.Writer) { writeCheck(w, &space, &out, drawn) })
		}),
	}
}

// drawScenarios draws n scenarios, using --where and --seed.
func drawScenarios(cmd *cli.Command, space *loop.Space, n int) ([]loop.Scenario, error) {
	var slice loop.Slice
	if where := cmd.String("where"); where != "" {
		var err error
		slice, err = spec.ParseSlice(space, where)
		if err != nil {
			return nil, fmt.Errorf("--where: %w", err)
		}
	}
	return space.Draw(slice, n, cmd.Uint64("seed"))
}

// writeCheck prints the review of a space: its size, its factors, its warnings, and the scenarios that were drawn.
func writeCheck(w io.Writer, s *loop.Space, out *spacedraft.Review, drawn []loop.Scenario) {
	cmdutil.WriteFields(w,
		"space", out.Name,
		"scenarios", approximate(out.Scenarios)+" combinations of levels",
		"constraints", fmt.Sprintf("%d; they accept %s of the target distribution and %s of uniform draws",
			out.Constraints, humanize.Percent(out.Acceptance.Target), humanize.Percent(out.Acceptance.Uniform)))

	fmt.Fprintln(w)
	columns := []string{"FACTOR", "KIND", "LEVELS", "IN DEPLOYMENT"}
	cmdutil.WriteList(w, columns, out.Factors, func(f spacedraft.Factor) []string {
		shares := lists.Map(f.Levels, func(l spacedraft.Level) string {
			return l.Name + " " + humanize.Percent(l.Share)
		})
		if f.Absent > 0 {
			shares = append(shares, "absent "+humanize.Percent(f.Absent))
		}
		if len(shares) > 8 { // "and 1 more" would save nothing
			shares = humanize.Abbreviate(shares, 7)
		}
		return cmdutil.Row(f.Name, describeFactor(&f), len(f.Levels), humanize.List(shares))
	})

	writeSpaceExtras(w, s)
	for _, warning := range out.Warnings {
		fmt.Fprintf(w, "\nwarning: %s\n", warning)
	}

	if len(drawn) == 0 {
		return
	}

	fmt.Fprintf(w, "\n%d scenarios, drawn from the target distribution:\n\n", len(drawn))
	header := spaces.FactorNames(s)
	cmdutil.WriteList(w, header, drawn, func(scenario loop.Scenario) []string {
		return lists.Tabulate(len(s.Factors), func(f int) string { return scenarioText(s, scenario, f) })
	})
}

// describeFactor describes a factor's kind and modifiers.
func describeFactor(f *spacedraft.Factor) string {
	text := string(f.Kind)
	if f.Scale != "" && f.Scale != spaces.Linear {
		text += ", " + string(f.Scale)
	}

	text += humanize.Optional(", given %s", f.Given)
	if f.Pin != "" {
		text += ", pinned"
	}
	if f.Sticky > 1 { // that many consecutive samples share a value
		text += ", sticky " + cmdutil.Digits(f.Sticky)
	}
	return text
}

// writeSpaceExtras prints a space's target classes, derived factors, protected slices, risks and tasks.
func writeSpaceExtras(w io.Writer, space *loop.Space) {
	var fields []string // labels and values alternate
	if n := len(space.Classes); n > 0 {
		fields = append(fields, "target", fmt.Sprintf("a mixture; classes within which factors are independent: %d", n))
	}

	for _, d := range space.Derived {
		fields = append(fields, "derived "+d.Name, humanize.List(d.Levels))
	}

	for _, p := range space.Protected {
		fields = append(fields, "protected",
			space.Describe(p.Slice)+": at least "+humanize.Percent(p.Share)+" of every training mixture")
	}

	for _, r := range space.Risks {
		fields = append(fields, "risk", fmt.Sprintf("%s: a failure counts %g times", space.Describe(r.Slice), r.Weight))
	}

	for _, t := range space.Tasks {
		metrics := make([]string, len(t.Metrics))
		for i, m := range t.Metrics {
			metrics[i] = m.Name + humanize.Optional(" in %s", m.Unit) + ", " + string(m.Better) + " is better"
			if m.Fail != nil {
				metrics[i] += fmt.Sprintf(", fails beyond %g", *m.Fail)
			}
		}
		fields = append(fields, "task "+t.Name, strings.Join(metrics, "; "))
	}

	if len(fields) > 0 {
		fmt.Fprintln(w)
		cmdutil.WriteFields(w, fields...)
	}
}

// approximate writes a number of scenarios: 460,800, or 2.1e+26.
func approximate(n float64) string {
	if n < 1e15 {
		return humanize.Thousands(int(n))
	}
	return fmt.Sprintf("%.3g", n)
}

// scenarioText formats one factor of a scenario: its number if it has one, and otherwise the name of its level.
func scenarioText(s *loop.Space, scenario loop.Scenario, factor int) string {
	v, isNumber := s.Value(factor, scenario)
	switch {
	case !isNumber:
		return s.Text(factor, scenario.Codes[factor])
	case s.Factors[factor].Integer:
		return humanize.Decimal(v)
	}
	return strconv.FormatFloat(rounded(v), 'g', -1, 64)
}

// rounded rounds v to four significant digits.
func rounded(v float64) float64 {
	if v == 0 {
		return 0
	}

	// scale moves the fourth significant digit to the units' place. It overflows for a tiny v.
	scale := math.Pow(10, 3-math.Floor(math.Log10(math.Abs(v))))
	if math.IsInf(scale, 0) || scale == 0 {
		return v
	}
	return math.Round(v*scale) / scale
}

// whereFlag returns the flag --where, which drawScenarios reads.
func whereFlag() cli.Flag {
	return flags.String("where", "draw from a `SLICE`, such as 'light=low & shape=ring'")
}
