package analysiscmd

import (
	"cmp"
	"fmt"
	"io"

	"github.com/urfave/cli/v3"

	"hone/api/spec/usage"
	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/flags"
	"hone/cmd/cli/tableinput"
	"hone/dataset/files/findings"
	"hone/dataset/files/tablefile"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop/evidence"
)

// Values of --objective.
const (
	objectiveExcess    = "excess"
	objectiveSliceLine = "sliceline"
)

func objectiveFlags() []cli.Flag {
	return []cli.Flag{
		flags.StringWithDefault("objective", objectiveExcess,
			"rank slices by `OBJECTIVE`: excess (failures beyond chance) or sliceline (the SliceLine score)"),
		&cli.FloatFlag{
			Name:  "alpha",
			Usage: "with sliceline: weight a slice's error by `A` and its size by 1-A",
			Value: .95,
		},
		flags.OptionalInt("support", "with sliceline: require at least `N` rows per slice",
			"1% of the rows, at least 32"),
	}
}

// checkObjective rejects flags that do not apply to the chosen objective.
func checkObjective(cmd *cli.Command) error {
	switch name := cmd.String("objective"); name {
	case objectiveExcess:
		return cmdutil.RejectFlags(cmd,
			": it applies only to SliceLine's score; add --objective sliceline", "alpha", "support")
	case objectiveSliceLine:
		const remedy = "; leave it out, or rank by --objective excess"
		return cmp.Or(
			cmdutil.RejectFlags(cmd, ": SliceLine uses single bins only"+remedy, "runs"),
			cmdutil.RejectFlags(cmd,
				": SliceLine's score is not a significance test, and treats rows as independent"+remedy,
				"group", "fdr", "compare"))
	default:
		return usage.Errorf("--objective is excess or sliceline, not %q", name)
	}
}

// objective returns the SliceLine parameters from the flags, for a table with that many rows. [evidence.Objective] has the
// formula of the score. By default a slice needs 1% of the rows, and at least 32.
func objective(cmd *cli.Command, rows int) evidence.Objective {
	o := evidence.Objective{Alpha: cmd.Float("alpha"), Support: max(32, rows/100), Top: cmd.Int("top")}
	if cmd.IsSet("support") {
		o.Support = cmd.Int("support")
	}
	if cmd.IsSet("order") {
		o.Depth = cmd.Int("order")
	}
	return o
}

// ScoredSlice is the JSON form of a slice ranked by its SliceLine score.
type ScoredSlice struct {
	Slice  map[string]string `json:"slice"`
	N      int               `json:"n"`      // the number of rows
	Errors float64           `json:"errors"` // the sum of their errors
	Rate   float64           `json:"rate"`   // their mean error
	Lift   float64           `json:"lift"`   // Rate divided by the mean error of all rows
	Score  float64           `json:"score"`
}

// showScores prints the slices with the highest SliceLine scores, and notes about the search on stderr.
func showScores(cmd *cli.Command, encoded *tablefile.Encoded, table *findings.Table) error {
	// A column that nearly determines the outcome (a leak) would take all the top ranks, so it is left out.
	screened, leaks := table.Screen()
	for _, leak := range leaks {
		warning := findings.Warning(findings.Names(encoded.Space, leak), leak)
		fmt.Fprintln(cmd.ErrWriter, humanize.Printable(warning+" It is not ranked unless --factors names it."))
	}

	encoded.LeftOut = append(encoded.LeftOut, screened.LeftOut...)
	rows := screened.Searched // with the remaining factors, each of which has one list in Codes
	if len(rows.Codes) == 0 {
		return fmt.Errorf("no column is usable as a factor: %s", tableinput.LeftOut(encoded.LeftOut))
	}

	params := objective(cmd, len(rows.Error))
	if cmd.IsSet("order") && params.Depth < 1 {
		return usage.Errorf("--order: %d conditions: 1 or more", params.Depth)
	}
	best, err := rows.Best(params)
	if err != nil {
		return tableinput.FlagError(err)
	}

	mean := lists.Sum(rows.Error) / float64(max(1, len(rows.Error)))
	list := make([]ScoredSlice, len(best))
	for i, s := range best {
		rate := s.Errors / float64(s.Rows)
		list[i] = ScoredSlice{
			Slice:  rows.Space.Names(s.Slice),
			N:      s.Rows,
			Errors: s.Errors,
			Rate:   rate,
			Lift:   rate / mean,
			Score:  s.Score,
		}
	}

	err = cmdutil.Show(cmd, list, func(w io.Writer) {
		if len(best) == 0 {
			fmt.Fprintf(w, "No slice of at least %d rows has a score above 0.\n", params.Support)
			return
		}
		cells := make([][]string, len(best))
		for i, s := range best {
			cells[i] = cmdutil.Row(decimals(s.Score), rows.Space.Describe(s.Slice), s.Rows,
				fmt.Sprintf("%.6g", s.Errors), decimals(list[i].Rate), decimals(list[i].Lift))
		}
		cmdutil.WriteTable(w, []string{"SCORE", "SLICE", "ROWS", "ERRORS", "MEAN", "LIFT"}, cells)
	})
	if err != nil {
		return err
	}

	note := func(format string, args ...any) {
		fmt.Fprintln(cmd.ErrWriter, humanize.Printable(fmt.Sprintf(format, args...)))
	}
	note("%s, mean error %.4g; %s: %s.", cmdutil.CountNoun(len(rows.Error), "row"),
		mean, cmdutil.CountNoun(len(rows.Codes), "factor"), factorNames(rows.Space))
	leftOutNotes(encoded, note)
	note("SliceLine's score (alpha %v, support %d): a trade-off between a slice's error and its size. It is not a significance test: some slices may be due to chance, and they overlap.",
		params.Alpha, params.Support)
	return nil
}

func decimals(x float64) string { return fmt.Sprintf("%.4f", x) }
