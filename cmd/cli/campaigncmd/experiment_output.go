package campaigncmd

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/urfave/cli/v3"

	"hone/analytics/verdicts"
	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop/arms"
	"hone/server/report/describe"
)

func listExperiments(ctx context.Context, cmd *cli.Command) error {
	list, err := cmdutil.NewClient(cmd).Experiments(ctx, api.ListQuery{Sort: "name"})
	for _, e := range list.Experiments {
		slices.Sort(e.Arms) // scripts rely on this order
	}
	campaigns, campaignsErr := cmdutil.NewClient(cmd).Campaigns(ctx)

	header := []string{"EXPERIMENT", "ARMS", "SEEDS", "VERDICT"}
	entries := withFurtherSeeds(list.Experiments, campaigns)
	return cmdutil.ShowList(cmd, entries, cmp.Or(err, campaignsErr), func(w io.Writer, _ []listEntry) {
		cmdutil.WriteList(w, header, list.Experiments, func(e api.ExperimentSummary) []string {
			return cmdutil.Row(e.Experiment, humanize.List(e.Arms), e.Seeds, listedVerdicts(&e))
		})
	})
}

// listEntry is an entry of the list in JSON: an experiment, or a further seed of the experiment SeedOf.
type listEntry struct {
	Experiment string   `json:"experiment"`
	Arms       []string `json:"arms"`
	SeedOf     string   `json:"seed_of,omitempty"`
	*api.ExperimentSummary
}

// withFurtherSeeds gives each further seed an entry of its own, because scripts reach all campaigns through the list.
func withFurtherSeeds(experiments []api.ExperimentSummary, campaigns []api.CampaignSummary) (entries []listEntry) {
	experimentOf := map[string]string{}
	for _, c := range campaigns {
		experimentOf[c.Name] = c.Membership.Experiment
	}

	for i, e := range experiments {
		entries = append(entries, listEntry{Experiment: e.Experiment, Arms: e.Arms, ExperimentSummary: &experiments[i]})
		for seed := 1; seed < verdicts.MaxSeeds; seed++ {
			isMember := func(arm string) bool { return experimentOf[arms.Campaign(e.Experiment, arm, seed)] == e.Experiment }
			if isMember(e.Arms[0]) {
				name := arms.SeedName(e.Experiment, seed)
				entries = append(entries, listEntry{Experiment: name, Arms: lists.Filter(e.Arms, isMember), SeedOf: e.Experiment})
			}
		}
	}
	lists.SortBy(entries, func(e listEntry) string { return e.Experiment })
	return entries
}

// listedVerdicts returns the conclusion and the gain of each arm, or the state of an experiment that is not done.
func listedVerdicts(e *api.ExperimentSummary) string {
	if e.State != api.ExperimentDone {
		return e.State
	}

	return strings.Join(lists.Map(e.Results, func(arm api.ArmSummary) string {
		text := arm.Arm + ": " + verdicts.Status(e, &arm)
		if arm.Seeds > 0 {
			text += " (" + verdicts.FormatGain(e.Criterion, arm.Gain) + ")"
		}
		return text
	}), "; ")
}

// writeSeeds prints an experiment over all its seeds: its state and cost, and the verdict on each arm.
func writeSeeds(w io.Writer, e *api.Experiment) {
	s := e.Summary
	fields := []string{
		"experiment", s.Experiment,
		"project", s.Project,
		"owner", s.Owner,
		"state", s.State,
		"planned seeds", strconv.Itoa(s.Seeds),
		"criterion", s.Criterion,
		"cost", fmt.Sprintf("%s (%s), %s",
			humanize.Count(s.Samples, "sample"), costText(&s.Cost), humanize.Count(s.Trainings, "training")),
	}
	for _, arm := range s.Results {
		fields = append(fields, "arm "+arm.Arm, humanize.Printable(strings.Join(arm.Differs, "; ")))
	}
	cmdutil.WriteFields(w, fields...)

	for _, v := range e.Verdicts {
		if rows := verdicts.RunRows(v.Metric, v.Runs); rows != nil {
			fmt.Fprintln(w)
			cmdutil.WriteTable(w, []string{"seed", verdicts.ArmTitle(v.Arm), verdicts.ControlArm(&v), "gain"}, rows)
		}
	}
	writeDeclaredSlices(w, e)
	notes := slices.Clone(e.Obstacles)
	for _, v := range e.Verdicts {
		if steering := verdicts.SteeringText(&v); steering != "" {
			notes = append(notes, "Arm "+v.Arm+": "+steering)
		}
		for _, note := range append([]string{v.Scope}, v.Warnings...) {
			notes = lists.AppendUnique(notes, note)
		}
	}
	for _, note := range notes {
		cmdutil.NewParagraph(w, note)
	}

	if s.State != api.ExperimentDone && len(e.Verdicts) > 0 {
		cmdutil.NewParagraph(w, "The experiment is not done. These are the figures so far:")
	}
	for _, v := range e.Verdicts {
		if s.Project != "" {
			v.Sentence = verdicts.LastLine(&v)
		}
		fmt.Fprintf(w, "\n%s\n", v.Sentence)
	}
}

// writeDeclaredSlices prints each arm's verdict in the risks and the pinned slices.
func writeDeclaredSlices(w io.Writer, e *api.Experiment) {
	const metric = "accuracy"
	var rows [][]string
	for _, v := range e.Verdicts {
		for _, s := range v.Declared {
			var accuracy, control, gain string
			if s.Examples > 0 {
				accuracy = verdicts.FormatValue(metric, s.Accuracy)
				control = verdicts.FormatValue(metric, s.Control)
				gain = verdicts.FormatGain(metric, s.Accuracy-s.Control)
			}
			if i := s.Interval; i != nil {
				gain += fmt.Sprintf(" (%s to %s)", verdicts.FormatGain(metric, i[0]), verdicts.FormatGain(metric, i[1]))
			}
			rows = append(rows, cmdutil.Row(v.Arm, s.Slice, s.Examples, accuracy, control, gain, s.Conclusion))
		}
	}

	if len(rows) > 0 {
		fmt.Fprint(w, "\nIn the risks and pinned slices:\n\n")
		cmdutil.WriteTable(w, []string{"ARM", "SLICE", "EXAMPLES", "ACCURACY", "CONTROL", "GAIN", "VERDICT"}, rows)
	}
}

// membershipOf returns an arm's place in an experiment, whose first arm is the control.
func membershipOf(experiment *api.Experiment, arm api.ExperimentArm) api.Membership {
	return api.Membership{Arm: arm.Arm, ControlArm: experiment.Arms[0].Arm}
}

// writeExperiment prints a table of the arms, how each arm differs from the control, and a table of their models.
func writeExperiment(w io.Writer, experiment *api.Experiment, baselines Baselines) {
	header := []string{
		"ARM", "POLICY", "STATE", "ROUND", "SAMPLES", "REJECTED", "FOR SLICES", "TRAINING COST", "TOTAL COST",
	}
	cmdutil.WriteList(w, header, experiment.Arms, func(arm api.ExperimentArm) []string {
		samples := humanize.Thousands(arm.Committed)
		if m := membershipOf(experiment, arm); verdicts.IsPlaceholder(m) {
			samples = verdicts.PlaceholderSamples(m, baselines[arm.Campaign])
		}
		return cmdutil.Row(arm.Arm, arm.Policy, arm.State, arm.Round, samples,
			humanize.Thousands(arm.Rejected), humanize.Percent(arm.Boosted),
			costText(&arm.Training), costText(&arm.Cost))
	})

	separator := "\n" // an empty line before the first difference
	for _, arm := range experiment.Arms {
		if len(arm.Differs) > 0 {
			fmt.Fprintf(w, "%s%s: %s\n", separator, arm.Arm, humanize.Printable(strings.Join(arm.Differs, "; ")))
			separator = ""
		}
	}

	if s := experiment.Summary; s != nil && s.State != api.ExperimentUnfinished {
		fmt.Fprintf(w, "\nState: %s\n", s.State)
	}
	writeArmModels(w, experiment)
	writeDeclaredSlices(w, experiment)

	for _, note := range experiment.Notes {
		cmdutil.NewParagraph(w, note)
	}
	for _, imbalance := range experiment.Uneven {
		fmt.Fprintf(w, "\nNot directly comparable: %s.\n", humanize.Printable(imbalance))
	}
}

// writeArmModels prints a table of the arms' newest models, and the verdict on each.
func writeArmModels(w io.Writer, experiment *api.Experiment) {
	var rows [][]string
	var comparisons string
	for _, arm := range experiment.Arms {
		for _, model := range arm.Models {
			gain := ""
			if model.Difference != nil {
				gain = cmdutil.Points(-model.Difference.Expected) // negated: a lower failure rate is a gain
			}
			rows = append(rows, []string{
				arm.Arm,
				joinWords(model.Model, model.Task, model.Metric),
				model.EvalSet,
				humanize.Thousands(model.Rows),
				describe.Interval(model.Accuracy),
				gain,
				describe.Interval(model.Yield),
			})

			if model.Verdict != "" {
				comparisons += "\n" + humanize.Optional("%s: ", model.Task) + model.Verdict
			}
		}
	}

	if len(rows) == 0 {
		fmt.Fprint(w, "\nNo arm has a sealed model version yet.\n")
	} else {
		fmt.Fprint(w,
			"\nThe newest models (YIELD: the failure rate on evaluation samples drawn from the arm's own mixture):\n\n")
		cmdutil.WriteTable(w, []string{
			"ARM", "MODEL", "EVALUATION SET", "ROWS", "ACCURACY", "GAIN OVER THE CONTROL", "YIELD",
		}, rows)
	}

	if comparisons != "" {
		fmt.Fprintln(w, comparisons)
	}
}

// joinWords joins the words of all parts with single spaces, so that an empty part leaves no gap.
func joinWords(parts ...string) string {
	words := strings.Fields(strings.Join(parts, " "))
	return strings.Join(words, " ")
}

// costText formats a cost as money or, without a price, as generator time.
func costText(c *api.Cost) string {
	if c.Money == nil {
		return humanize.Seconds(c.GPUSeconds)
	}
	return c.Text()
}

// isRepeated reports whether an experiment has several seeds, so that the campaigns of one would misrepresent it.
func isRepeated(e *api.Experiment) bool {
	hasSeeds := slices.ContainsFunc(e.Verdicts, func(v api.Verdict) bool { return v.Seeds > 1 })
	return e.Summary != nil && (e.Summary.Seeds > 1 || hasSeeds)
}
