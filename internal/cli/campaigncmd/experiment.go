package campaigncmd

import (
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"hone/api"
	"hone/internal/cli/cmdutil"
	"hone/internal/humanize"
	"hone/loop"
	"hone/spec"
)

// controlArm names the arm that uses the base document's policy.
const controlArm = "control"

// ExperimentCommand returns `hone experiment`.
func ExperimentCommand() *cli.Command {
	return &cli.Command{
		Name:  "experiment",
		Usage: "compare policies in campaigns that are otherwise identical",
		Subcommands: []*cli.Command{
			{
				Name:      "create",
				Usage:     "create one campaign per arm: the control from FILE, the others with a different policy",
				ArgsUsage: "FILE|-",
				Flags: []cli.Flag{
					&cli.StringSliceFlag{Name: "arm", Usage: "add an arm as `ARM=POLICY`, where POLICY is a policy name or a file to submit; repeatable"},
					&cli.StringFlag{Name: "name", Usage: "the experiment's `NAME`, instead of the campaign name in FILE"},
				},
				Description: `FILE is a campaign document. Each arm becomes the campaign NAME.ARM, with its own dataset NAME.ARM,
evaluation set NAME.ARM.eval and model lines (line L in FILE becomes L.ARM). All arms share the
budget, rounds, seed and evaluation settings, so any difference is due to the policies. No arm tries
a canary. Repeating the command has no effect.

Example:
   hone experiment create campaign.yaml --arm hone=hone --arm bolder=bolder.yaml`,
				Action: createExperiment,
			},
			{
				Name:      "show",
				Usage:     "compare the arms' samples and model results",
				ArgsUsage: "NAME",
				Description: `Compares each arm's newest sealed model version on the evaluation samples drawn from the target
distribution. The 95% confidence intervals account for correlation within groups. Differences are
relative to the control.

Example:
   hone experiment show shapes-first`,
				Action: func(c *cli.Context) error {
					args, err := cmdutil.Arguments(c, "NAME")
					if err != nil {
						return err
					}
					e, err := cmdutil.NewClient(c).Experiment(c.Context, args[0])
					if err != nil {
						return err
					}
					return cmdutil.Show(c, e, func(w io.Writer) { writeExperiment(w, &e) })
				},
			},
		},
	}
}

// plannedArm is an arm before it is created.
type plannedArm struct {
	spec.Arm
	policy   []byte // the document to submit; nil if the policy is given by name
	document []byte
}

func createExperiment(c *cli.Context) error {
	args, err := cmdutil.Arguments(c, "FILE")
	if err != nil {
		return err
	}
	if err := cmdutil.RequireFlags(c, "arm"); err != nil {
		return err
	}
	text, err := cmdutil.ReadDocument(c, args[0])
	if err != nil {
		return err
	}
	client := cmdutil.NewClient(c)
	lookup := func(name string) (*loop.Space, error) {
		d, err := client.ShowSpace(c.Context, name, 0)
		if err != nil {
			return nil, err
		}
		space, err := spec.ParseSpace([]byte(d.Document))
		return &space, err
	}
	base, err := spec.ParseCampaign(text, lookup)
	if err != nil {
		return cmdutil.InFile(args[0], err)
	}
	if len(base.Make) > 0 || base.Samples == 0 {
		return fmt.Errorf("%s: the campaign generates a fixed list of samples and uses no policy, so there is nothing to compare", args[0])
	}
	arms, err := planArms(c, &base)
	if err != nil {
		return err
	}
	// Validate every arm before creating any.
	for i := range arms {
		if arms[i].document, err = arms[i].Document(text, &base); err != nil {
			return err
		}
		if _, err := spec.ParseCampaign(arms[i].document, lookup); err != nil {
			return fmt.Errorf("arm %s: %w", arms[i].Name, err)
		}
		if arms[i].policy == nil {
			if _, err := client.ShowPolicy(c.Context, arms[i].Policy, 0); err != nil {
				return fmt.Errorf("arm %s: %w", arms[i].Name, err)
			}
		}
	}
	var made []api.Put
	for _, arm := range arms {
		if arm.policy != nil {
			if _, err := client.PutPolicy(c.Context, arm.policy, api.Because{}); err != nil {
				return fmt.Errorf("arm %s: %w", arm.Name, err)
			}
		}
		put, err := client.CreateCampaign(c.Context, arm.document)
		if err != nil {
			return fmt.Errorf("arm %s: %w", arm.Name, err)
		}
		made = append(made, put)
	}
	return cmdutil.Show(c, made, func(w io.Writer) {
		for i, put := range made {
			change := "created"
			if !put.Created {
				change = "unchanged"
			}
			fmt.Fprintf(w, "campaign %s %s: policy %s, %s samples in %s\n", put.Name, change, arms[i].Policy, humanize.Thousands(base.Samples), cmdutil.Counted(base.Rounds, "round"))
			for _, l := range base.LearnFrom {
				fmt.Fprintf(w, "   train %s.%s on %s@ROUND, evaluate it on %s@ROUND\n", l.ModelLine, arms[i].Name, put.Name, loop.EvaluationSet(put.Name))
			}
		}
		fmt.Fprintf(w, "\nCompare them: hone experiment show %s\n", arms[0].Experiment)
	})
}

// planArms reads --arm; the control comes first.
func planArms(c *cli.Context, base *loop.Campaign) ([]plannedArm, error) {
	name := base.Name
	if c.IsSet("name") {
		name = c.String("name")
	}
	arms := []plannedArm{{Arm: spec.Arm{Experiment: name, Name: controlArm, Policy: base.Policy}}}
	for _, flag := range c.StringSlice("arm") {
		arm, policy, ok := strings.Cut(flag, "=")
		switch {
		case !ok || policy == "" || !loop.ValidName(arm) || strings.Contains(arm, "."):
			return nil, cmdutil.UsageError("--arm %q is not ARM=POLICY, with an ARM of letters, digits, '_' and '-'", flag)
		case arm == "eval":
			return nil, cmdutil.UsageError("--arm: %s.eval would be an evaluation set; choose another name for the arm", name)
		case slices.ContainsFunc(arms, func(a plannedArm) bool { return a.Name == arm }):
			return nil, cmdutil.UsageError("--arm: there are two arms %s (%s is the unchanged campaign from FILE)", arm, controlArm)
		}
		planned := plannedArm{Arm: spec.Arm{Experiment: name, Name: arm, Policy: policy}}
		if ext := filepath.Ext(policy); ext == ".yaml" || ext == ".yml" || ext == ".json" {
			text, err := cmdutil.ReadDocument(c, policy)
			if err != nil {
				return nil, err
			}
			parsed, err := spec.ParsePolicy(text)
			if err != nil {
				return nil, cmdutil.InFile(policy, err)
			}
			planned.policy, planned.Policy = text, parsed.Name
		}
		arms = append(arms, planned)
	}
	return arms, nil
}

func writeExperiment(w io.Writer, e *api.Experiment) {
	rows := [][]string{}
	for _, a := range e.Arms {
		rows = append(rows, []string{a.Arm, a.Policy, a.State, cmdutil.Digits(a.Round), humanize.Thousands(a.Committed), humanize.Thousands(a.Rejected), humanize.Percent(a.Boosted)})
	}
	cmdutil.WriteTable(w, []string{"ARM", "POLICY", "STATE", "ROUND", "SAMPLES", "REJECTED", "FOR SLICES"}, rows)
	rows = [][]string{}
	for _, a := range e.Arms {
		for _, m := range a.Models {
			row := []string{a.Arm, strings.Join(strings.Fields(m.Model+" "+m.Task+" "+m.Metric), " "), humanize.Thousands(m.Rows), "", "", ""}
			for i, of := range []*loop.Interval{m.Fails, nil, m.Yield} {
				if of != nil {
					row[3+i] = cmdutil.Interval(of.Expected, of.Lower, of.Upper)
				}
			}
			if d := m.Difference; d != nil {
				row[4] = fmt.Sprintf("%s (%+.1f to %+.1f)", cmdutil.Points(d.Expected), 100*d.Lower, 100*d.Upper)
				if m.Paired > 0 {
					row[4] += ", paired"
				}
			}
			rows = append(rows, row)
		}
	}
	if len(rows) == 0 {
		fmt.Fprint(w, "\nNo arm has a sealed model version yet.\n")
	} else {
		fmt.Fprint(w, "\nFailure rates of the newest models (YIELD: on the evaluation samples drawn from the arm's own mixture):\n\n")
		cmdutil.WriteTable(w, []string{"ARM", "MODEL", "ROWS", "FAILS IN DEPLOYMENT", "TO THE CONTROL", "YIELD"}, rows)
	}
	for _, u := range e.Uneven {
		fmt.Fprintf(w, "\nNot directly comparable: %s.\n", humanize.Printable(u))
	}
}
