package datacmd

import (
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/api/spec/usage"
	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/deletecmd"
	"hone/cmd/cli/runcmd"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
)

// ModelCommand returns `hone model`.
func ModelCommand() *cli.Command {
	return &cli.Command{
		Name:  "model",
		Usage: "promote, roll back, compare and seal model versions",
		Commands: append([]*cli.Command{{
			Name:      "seal",
			Usage:     "mark a model version's outcomes as complete",
			ArgsUsage: "LINE@VERSION",
			Flags: []cli.Flag{&cli.Int64Flag{
				Name:  "rows",
				Usage: "the number of rows posted; the command fails if the server counted a different number",
			}},
			Description: `Campaigns that learn from the model line can then decide their next round. The version's evaluation
sets accept only corrections and dated rows. Like a further set, these need no other seal. If examples
were posted more than once, for example by a restarted job, --rows may be the number of distinct
examples; the last row of each example is then used. A set that has only rows with an epoch gets its
final epoch as outcomes, which --rows need not count.

Example:
   hone model seal detector@7 --rows 3000`,
			Action: cmdutil.OneArg("LINE@VERSION", func(ctx context.Context, cmd *cli.Command, model string) error {
				line, version, err := cmdutil.ParseModelVersion(model)
				if err != nil {
					return err
				}
				if err := cmdutil.RequireFlags(cmd, "rows"); err != nil {
					return err
				}
				rows := cmd.Int64("rows")
				if rows < 0 {
					return usage.Errorf("--rows must be 0 or more, not %d", rows)
				}

				sealed, err := cmdutil.NewClient(cmd).SealModel(ctx, line, version, rows)
				if err != nil {
					return err
				}

				printWarnings(cmd, sealed.Warning)
				return cmdutil.Show(cmd, sealed, func(w io.Writer) {
					fmt.Fprintf(w, "%s@%s sealed with %d rows at sequence %d\n",
						sealed.ModelLine, sealed.Version, sealed.Rows, sealed.Sequence)
					cmdutil.WriteOptional(w, "It was evaluated on only part of its evaluation set: %s\n",
						sealed.Partial)
				})
			}),
		}, {
			Name:      "choose",
			Usage:     "make a sealed version the model of its round, and end the wait for other trials",
			ArgsUsage: "LINE@VERSION",
			Description: `By default, a round waits for its trainings, and the best of them steers.

Example:
   hone model choose detector@7-small`,
			Action: cmdutil.OneArg("LINE@VERSION", chooseModel),
		}, deletecmd.UnsealCommand(), modelCompareCommand(), {
			Name:      "trained-on",
			Usage:     "record the datasets that a model version was trained on",
			ArgsUsage: "LINE@VERSION DATASET[@VERSION]...",
			Description: `With this record, hone sample why lists the models trained on a sample, and hone dataset impact
compares the effect of two dataset versions. It can be added at any time. In Python, hone.Run
records it automatically.

Example:
   hone model trained-on detector@7 loop@3 real-train@1`,
			Action: func(ctx context.Context, cmd *cli.Command) error {
				if cmd.NArg() < 2 {
					return usage.Errorf(
						"a model and a dataset are required: hone model trained-on LINE@VERSION DATASET@VERSION")
				}

				line, version, err := cmdutil.ParseModelVersion(cmd.Args().First())
				if err != nil {
					return err
				}
				m, err := cmdutil.NewClient(cmd).NoteTraining(ctx, line, version, cmd.Args().Tail()...)
				return cmdutil.ShowResult(cmd, m, err, func(w io.Writer, m *api.Training) {
					fmt.Fprintf(w, "%s@%s was trained on %s\n", line, version, humanize.List(m.Datasets))
				})
			},
		}, {
			Name:        "list",
			Usage:       "list model versions, marking those evaluated on only part of their evaluation set",
			Description: "Example:\n   hone model list",
			Action:      cmdutil.QueryList((*api.Client).Models, writeModels),
		}, {
			Name:      "show",
			Usage:     "show a model version's rows, training data and state",
			ArgsUsage: "LINE[@VERSION]",
			Description: `VERSION defaults to the newest. hone outcomes show has its failure rates.

Example:
   hone model show detector@7`,
			Action: cmdutil.OneArg("LINE[@VERSION]", showModel),
		}, historyCommand()}, runcmd.ProductionCommands()...),
	}
}

func chooseModel(ctx context.Context, cmd *cli.Command, model string) error {
	line, version, err := cmdutil.ParseModelVersion(model)
	if err != nil {
		return err
	}
	choice, err := cmdutil.NewClient(cmd).ChooseModel(ctx, line, version)
	return cmdutil.ShowResult(cmd, choice, err, func(w io.Writer, choice *api.Choice) {
		for _, campaign := range lists.SortedKeys(choice.Rounds) {
			fmt.Fprintf(w, "%s is the model of round %d of campaign %s\n", model, choice.Rounds[campaign], campaign)
		}
	})
}

func showModel(ctx context.Context, cmd *cli.Command, name string) error {
	models, err := cmdutil.NewClient(cmd).Models(ctx)
	if err != nil {
		return err
	}

	// Search from the end, so that a line without a version finds its newest version.
	for _, m := range slices.Backward(models) {
		if name == m.ModelLine || name == m.ModelLine+"@"+m.Version {
			return cmdutil.Show(cmd, m, func(w io.Writer) {
				writeModels(w, []api.Model{m})
				for _, name := range lists.SortedKeys(m.Parameters) {
					fmt.Fprintln(w, humanize.Printable(fmt.Sprintf("%s: %v", name, m.Parameters[name])))
				}
				cmdutil.WriteOptional(w, "tracker: %s\n", humanize.Printable(m.Tracker))
			})
		}
	}
	return loop.NotFound("model", "there is no model %q (hone model list)", name)
}

func writeModels(w io.Writer, list []api.Model) {
	cmdutil.WriteList(w, []string{"MODEL", "ROWS", "TRAINED ON", "STATE"}, list, func(m api.Model) []string {
		state := "open"
		switch {
		case m.Partial != "":
			state = "sealed, partially evaluated: " + m.Partial
		case m.Sealed:
			state = "sealed"
		case m.WaitsFor != "" && m.State != loop.TrainingFailed:
			state = "waits for " + m.WaitsFor
		case m.State != "":
			state = string(m.State) + humanize.Optional(": %s", humanize.Printable(m.Problem))
		}

		if len(m.OutrankedBy) > 0 {
			state += ", outranked"
		} else if m.IsChosen {
			state += ", chosen"
		}
		if m.Scores > 0 {
			state += ", with " + cmdutil.CountNoun(m.Scores, "sample score")
		}
		return cmdutil.Row(m.ModelLine+"@"+m.Version, m.Rows, m.TrainedOn, state)
	})
}
