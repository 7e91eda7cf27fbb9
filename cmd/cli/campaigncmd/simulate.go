package campaigncmd

import (
	"context"
	"fmt"
	"io"
	"math"
	"slices"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/api/spec/usage"
	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/flags"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/evidence"
	"hone/runner/generation/campaigns"
	"hone/server/report/describe"
)

func policySimulateCommand() *cli.Command {
	return &cli.Command{
		Name:      "simulate",
		Usage:     "simulate a policy on a campaign without submitting it",
		ArgsUsage: "POLICY",
		Flags: []cli.Flag{
			&cli.StringFlag{
				Name:    "campaign",
				Aliases: []string{"C"},
				Usage:   "decide for the campaign `NAME`; in a project, by default that of the latest run",
			},
			flags.OptionalInt("rounds", "simulate the next `N` rounds; with --replay the last N",
				fmt.Sprintf("%d; with --replay all, up to %d", api.SimulatedRounds, api.MaxSimulated)),
			flags.Bool("replay", "simulate past rounds, each from its own evidence, instead of future rounds"),
		},
		Description: policyHelp + `
Decides the next rounds twice from the same evidence, with POLICY and with the campaign's
current policy, and shows the differences: samples by signal, slice and level, GPU time, cost,
coverage, and yield (the share of samples that the newest model gets wrong). Yield is an off-policy
estimate from the model's results on other samples, with a 95% confidence interval; it is omitted if
there is too little evidence. Stores nothing and opens no round.

Example:
   hone policy simulate bolder.yaml --campaign loop --rounds 3`,
		Action: cmdutil.OneArg("POLICY", func(ctx context.Context, cmd *cli.Command, reference string) error {
			if err := cmdutil.RequireCampaign(ctx, cmd); err != nil {
				return err
			}

			rounds := cmd.Int("rounds")
			if cmd.IsSet("rounds") && (rounds < 1 || rounds > api.MaxSimulated) {
				return usage.Errorf("--rounds must be from 1 to %d, not %d", api.MaxSimulated, rounds)
			}

			// Validate locally first, to report errors as FILE:LINE:COLUMN.
			policy, err := findPolicy(ctx, cmd, preferFile(reference))
			if err != nil {
				return err
			}

			client := cmdutil.NewClient(cmd)
			document, err := campaigns.AsArm(ctx, client, cmd.String("campaign"), []byte(policy.source.Document))
			if err != nil {
				return err
			}

			var simulation api.Simulation
			err = cmdutil.WithElapsed(ctx, cmd, "simulating", func(ctx context.Context) (err error) {
				simulation, err = client.Simulate(ctx, cmd.String("campaign"), api.Simulate{
					Policy: string(document),
					Rounds: rounds,
					Replay: cmd.Bool("replay"),
				})
				return err
			})
			if !policy.isFile {
				simulation.Candidate = policy.label
			}
			return cmdutil.ShowResult(cmd, simulation, err, writeSimulation)
		}),
	}
}

// A simulation decides the same rounds with two policies. Its values are pairs, such as [api.Move]:
//
//	field  policy                                             column
//	From   the current one; with --replay, what was decided   any; THEN in the totals of a replay
//	To     the candidate, POLICY                              WOULD BE, after the column of From
//
// CHANGE is To minus From: a difference between the policies, not over time. A yield is the share of a round's samples
// that the model would get wrong.

// writeSimulation compares two policies. A simulation has at least one round.
func writeSimulation(w io.Writer, s *api.Simulation) {
	first := s.Rounds[0].Round
	last := s.Rounds[len(s.Rounds)-1].Round
	rounds := fmt.Sprintf("round %d", first)
	if last > first {
		rounds = fmt.Sprintf("rounds %d to %d", first, last)
	}

	if s.Replay {
		cmdutil.Paragraphf(w, "",
			"Simulation of policy %s on campaign %s for %s, compared with the actual decisions. Each round uses the evidence that was available then.",
			s.Candidate, s.Campaign, rounds)
	} else {
		evidence := fmt.Sprintf("Both use the current evidence, %s rows of %s.", humanize.Thousands(s.Rows), humanize.List(s.Models))
		if len(s.Models) == 0 {
			evidence = "No model is finished yet, so neither has evidence."
		}
		cmdutil.Paragraphf(w, "", "Simulation of policy %s on campaign %s for %s, compared with its current policy %s. %s",
			s.Candidate, s.Campaign, rounds, s.Current, evidence)
	}

	fmt.Fprintln(w)
	writeSimulatedTotal(w, s)
	writeSimulatedSignals(w, s)
	if len(s.Rounds) > 1 {
		writeSimulatedRounds(w, s)
	}

	writeSliceChanges(w, s)
	writeLevelChanges(w, s)
	for _, y := range yieldRound(s).Yields {
		writeYieldBasis(w, &y)
	}
	fmt.Fprint(w, "\nWhat this simulation cannot predict:\n")
	for _, n := range s.Unpredicted {
		cmdutil.Paragraph(w, "  ", n)
	}
}

// yieldRound returns the round whose yield is reported: the last replayed round, or else the next round, which is
// the only future round that will be decided from the current evidence.
func yieldRound(s *api.Simulation) *api.SimulatedRound {
	if s.Replay {
		return &s.Rounds[len(s.Rounds)-1]
	}
	return &s.Rounds[0]
}

// writeSimulatedTotal prints the totals of both policies side by side.
func writeSimulatedTotal(w io.Writer, s *api.Simulation) {
	total := &s.Total
	round := yieldRound(s)
	rows := append([][]string{changeRow("samples", total.Samples)}, causeRows(s)...)
	rows = append(rows, changeRow("effective sample size for deployment", total.Effective))

	if total.Seconds != nil {
		rows = append(rows, []string{
			"GPU time",
			humanize.Seconds(total.Seconds.From),
			humanize.Seconds(total.Seconds.To),
			formatRelativeChange(*total.Seconds),
		})
	}

	if total.Money != nil {
		rows = append(rows, []string{
			"cost",
			formatMoney(total.Money.From, s.Currency),
			formatMoney(total.Money.To, s.Currency),
			formatRelativeChange(*total.Money),
		})
	}

	for _, y := range round.Yields {
		label := fmt.Sprintf("yield of round %d: samples that are hard for %s", round.Round, y.ModelLine)
		label += humanize.Optional(" at %s", y.Task)
		change := ""
		if d := y.Difference; d != nil {
			change = fmt.Sprintf("%s (%+.1f to %+.1f)", cmdutil.Points(d.Expected), 100*d.Lower, 100*d.Upper)
		}
		rows = append(rows, []string{label, formatYield(y.From), formatYield(y.To), change})
	}

	if coverage := total.Coverage; coverage != nil {
		label := "pairs of levels with 5 samples, of " + humanize.Thousands(coverage.Possible)
		rows = append(rows, changeRow(label, coverage.Covered), changeRow("pairs of levels with none", coverage.Never))
	}

	currentHeader := s.Current
	if s.Replay {
		currentHeader = "THEN"
	}

	cmdutil.WriteTable(w, []string{"", currentHeader, s.Candidate, "CHANGE"}, rows)
	if len(round.Yields) > 0 {
		cmdutil.NewParagraph(w,
			"Yield is the share of the round's samples that today's model would get wrong. A higher yield means more samples to learn from; it says nothing of the accuracy of the next model.")
	}
}

// writeSimulatedSignals describes the round of the yield under each policy, as hone round explain does.
func writeSimulatedSignals(w io.Writer, s *api.Simulation) {
	round := yieldRound(s)
	current := "under " + s.Current
	if s.Replay {
		current = "as it was decided"
	}

	fmt.Fprintf(w, "\nRound %d %s:\n", round.Round, current)
	writeAttribution(w, "  ", round.Attribution.From)
	fmt.Fprintf(w, "Round %d under the candidate %s:\n", round.Round, s.Candidate)
	writeAttribution(w, "  ", round.Attribution.To)

	// The response has the notes of the last round only.
	if last := s.Rounds[len(s.Rounds)-1]; len(round.Attribution.To.Obstructed) > 0 {
		cmdutil.WriteSection(w, describe.List("notes", fmt.Sprintf("The candidate's notes on round %d", last.Round), s.Decision))
	}
}

func formatYield(y *api.Yield) string {
	if y == nil {
		return "not known"
	}
	return describe.Interval(&evidence.Interval{Lower: y.Lower, Expected: y.Expected, Upper: y.Upper})
}

// writeSimulatedRounds prints one line per round.
func writeSimulatedRounds(w io.Writer, s *api.Simulation) {
	fmt.Fprint(w,
		"\nRound by round (STEP: the step that the trust region allowed; KL: the divergence between the two mixtures, in nats):\n\n")

	header := []string{"ROUND", "SAMPLES", "STEERED", "WOULD BE", "STEP", "KL", "YIELD", "WOULD BE"}
	cmdutil.WriteList(w, header, s.Rounds, func(r api.SimulatedRound) []string {
		divergence := "infinite" // JSON has no infinity, so KL is nil in that case
		if r.KL != nil {
			divergence = fmt.Sprintf("%.3f", *r.KL)
		}

		// The two yield columns show the first estimate that exists for both policies.
		var currentYield, candidateYield string
		for _, y := range r.Yields {
			if y.From != nil && y.To != nil {
				currentYield = humanize.Percent(y.From.Expected)
				candidateYield = humanize.Percent(y.To.Expected)
				break
			}
		}

		return cmdutil.Row(r.Round, humanize.Thousands(uint64(r.Samples.To)),
			steeredShare(r.Attribution.From), steeredShare(r.Attribution.To),
			humanize.Percent(r.Step), divergence, currentYield, candidateYield)
	})
}

// writeSliceChanges lists the slices, largest change first.
func writeSliceChanges(w io.Writer, s *api.Simulation) {
	const maxShown = 15
	list := s.Total.Slices
	if len(list) == 0 {
		fmt.Fprint(w, "\nNeither policy boosts a slice.\n")
		return
	}

	model := "the newest model's failed outcomes in the slice"
	if s.Replay {
		model = "the failed outcomes when the slice was last boosted"
	}
	fmt.Fprintf(w, "\nSamples by slice (FAILS: %s; ALL: including samples from other components):\n\n", model)
	header := append([]string{"SLICE", "FAILS", "OWN", "WOULD BE", "CHANGE", "ALL", "WOULD BE"}, costHeader(s)...)
	cmdutil.WriteList(w, header, lists.Head(list, maxShown), func(slice api.SimulatedSlice) []string {
		fails := ""
		if slice.Rows != nil && slice.Failures != nil {
			fails = fmt.Sprintf("%d of %d", *slice.Failures, *slice.Rows)
		}
		row := []string{
			slice.Name,
			fails,
			cmdutil.FormatRounded(slice.Quota.From),
			cmdutil.FormatRounded(slice.Quota.To),
			formatChange(slice.Quota),
			cmdutil.FormatRounded(slice.Samples.From),
			cmdutil.FormatRounded(slice.Samples.To),
		}
		return append(row, costCells(s, slice.Seconds, slice.Money)...)
	})

	if omitted := len(list) - maxShown; omitted > 0 {
		fmt.Fprintf(w, "and %s (--output json has all)\n", cmdutil.CountNoun(omitted, "more slice"))
	}
}

// writeLevelChanges lists the levels that change most.
func writeLevelChanges(w io.Writer, s *api.Simulation) {
	const maxShown = 8
	levels := slices.Clone(s.Total.Levels)
	lists.SortByDescending(levels, func(s api.SimulatedLevel) float64 {
		return math.Abs(s.Samples.To - s.Samples.From)
	})

	var rows [][]string
	for _, l := range lists.Head(levels, maxShown) {
		// Skip changes below 1% of the samples.
		if math.Abs(l.Samples.To-l.Samples.From) >= .01*s.Total.Samples.To {
			rows = append(rows, append(changeRow(l.Factor+"="+l.Level, l.Samples),
				costCells(s, l.Seconds, l.Money)...))
		}
	}

	if len(rows) > 0 {
		fmt.Fprint(w, "\nThe levels that change most:\n\n")
		cmdutil.WriteTable(w, append([]string{"LEVEL", "SAMPLES", "WOULD BE", "CHANGE"}, costHeader(s)...), rows)
	}
}

// costHeader returns the headers for the columns of costCells, or nil if sample costs are unknown.
func costHeader(s *api.Simulation) []string {
	switch {
	case s.Total.Money != nil:
		return []string{"COST", "WOULD BE"}
	case s.Total.Seconds != nil:
		return []string{"GPU TIME", "WOULD BE"}
	}
	return nil
}

// costCells returns both policies' cost in money or else in GPU time, or nil if neither is known.
func costCells(s *api.Simulation, seconds, money *api.Move) []string {
	switch {
	case money != nil:
		return []string{formatMoney(money.From, s.Currency), formatMoney(money.To, s.Currency)}
	case seconds != nil:
		return []string{humanize.Seconds(seconds.From), humanize.Seconds(seconds.To)}
	}
	return nil
}

func formatMoney(money float64, currency string) string {
	price := loop.Price{Currency: currency}
	return price.Amount(money)
}

// writeYieldBasis explains which rows a yield estimate is based on, or why there is no estimate.
func writeYieldBasis(w io.Writer, y *api.SimulatedYield) {
	fmt.Fprintln(w)
	if y.To == nil {
		cmdutil.Paragraphf(w, "", "The yield for %s cannot be estimated: %s.", y.ModelLine, y.Refused)
		return
	}

	text := fmt.Sprintf(
		"The yield for %s is estimated from %s rows that it was evaluated on, with an effective sample size of %s for the mixture (95%% intervals)",
		y.ModelLine, humanize.Thousands(y.Rows.Used), cmdutil.FormatRounded(y.To.Effective))
	if selectionBias := y.To.Optimism; selectionBias > .0005 { // a smaller one would print as 0.0 points
		text += fmt.Sprintf("; %.1f points are subtracted, because the slices were selected on the same rows",
			100*selectionBias)
	}
	cmdutil.Paragraph(w, "", text+".")

	var exclusions []string
	exclude := func(rows int64, reason string) {
		if rows > 0 {
			exclusions = append(exclusions, humanize.Thousands(rows)+" "+reason)
		}
	}
	exclude(y.Rows.Unknown, "lack the level of some factor")
	exclude(y.Rows.Impossible, "have scenarios that the space never draws")
	exclude(y.Rows.Unplaced, "were not drawn from a mixture of this campaign")
	exclude(y.Rows.Probes, "come from probes")

	if len(exclusions) > 0 {
		cmdutil.Paragraph(w, "", "Rows left out: "+humanize.List(exclusions)+".")
	}
}

// formatChange formats the signed difference of two counts. It rounds them first, so that it matches the printed ones.
func formatChange(m api.Move) string {
	d := math.Round(m.To) - math.Round(m.From)
	if d == 0 {
		return "0"
	}
	if d > 0 {
		return "+" + cmdutil.FormatRounded(d)
	}
	return cmdutil.FormatRounded(d)
}

// formatRelativeChange formats a change as a percentage of From, or returns "" if From is 0.
func formatRelativeChange(m api.Move) string {
	if m.From == 0 {
		return ""
	}
	return fmt.Sprintf("%+.1f%%", 100*(m.To/m.From-1))
}

// changeRow returns a table's row for a count: its label, both values and their difference.
func changeRow(label string, m api.Move) []string {
	return []string{label, cmdutil.FormatRounded(m.From), cmdutil.FormatRounded(m.To), formatChange(m)}
}
