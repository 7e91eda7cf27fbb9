package campaigncmd

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"hone/analytics/verdicts"
	"hone/api"
	"hone/api/spec"
	"hone/api/spec/usage"
	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/deletecmd"
	"hone/cmd/cli/flags"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/arms"
	"hone/loop/sample"
)

// An experiment is a set of campaigns named EXPERIMENT.ARM. Each arm is a copy of one base campaign with a change:
// another policy, other generator settings, or a factor held at one level. The control arm has no change.

// controlArm names the arm that uses the base document's policy.
const controlArm = arms.Control

// ExperimentCommand returns `hone experiment`.
func ExperimentCommand() *cli.Command {
	return &cli.Command{
		Name:  "experiment",
		Usage: "compare policies, generator settings or held factors in otherwise identical campaigns",
		Commands: []*cli.Command{
			{
				Name:      "create",
				Usage:     "create one campaign per arm: the control from FILE, the others with a change",
				ArgsUsage: "FILE|-",
				Flags: []cli.Flag{
					flags.Strings("arm",
						"add an arm as `ARM=POLICY`, where POLICY is a file, a name or NAME@VERSION; repeatable"),
					flags.Strings("set",
						"give an arm's training samples a generator setting, as `ARM:NAME=VALUE`; repeatable"),
					flags.Strings("where", "limit an arm's --set to a slice, as `ARM:SLICE`; repeatable"),
					flags.Strings("hold",
						"keep a factor at one level in an arm's training samples, as `ARM:FACTOR=LEVEL`; repeatable"),
					flags.String("name", "the experiment's `NAME`, instead of the campaign name in FILE"),
					&cli.IntFlag{Name: "seeds", Value: 1, Usage: "repeat all arms with `N` seeds; a conclusion needs 3"},
				},
				Description: `The usual way to an experiment is hone run, which also trains the models.

FILE is a campaign document. Each arm becomes the campaign NAME.ARM, with its own dataset NAME.ARM,
evaluation set NAME.ARM.eval and model lines (line L in FILE becomes L.ARM). All arms share the
budget, rounds, seed and evaluation settings, so only the arm's change and chance set them apart. An arm
that only --set or --hold names keeps the control's policy. A file that differs from the stored
policy of its name is stored under another name. No canary, promotion or rollback changes an arm. Further
seeds are named NAME-seed2.ARM, with the line L-seed2.ARM, and so on. Repeating the command has no effect.

Examples:
   hone experiment create campaign.yaml --arm hone=hone --arm bolder=bolder.yaml
   hone experiment create campaign.yaml --set final:fidelity=final --hold day:light=day`,
				Action: cmdutil.OneArg("FILE", createExperiment),
			},
			{
				Name:  "list",
				Usage: "list the experiments, with their arms and verdicts",
				Description: `Lists the experiments of hone run and of hone experiment create. One that is not done has its state
in place of a verdict. In JSON, each further seed also has an entry, with the key seed_of.

Example:
   hone experiment list`,
				Action: cmdutil.NoArgs(listExperiments),
			},
			{
				Name:      "show",
				Usage:     "compare the arms' samples, cost and accuracy",
				ArgsUsage: "NAME",
				Flags:     []cli.Flag{cmdutil.EvalSetFlag("a held-out set, if there is one")},
				Description: `Compares each arm's models with the control's, on the same examples of one evaluation set. A positive
gain means that the arm is the better one. The verdict covers all finished seeds. With one seed, the
command also shows each arm's newest sealed model, with intervals that leave out the training seed.
In a project, NAME defaults to the latest run.

Example:
   hone experiment show shapes-first`,
				Action: func(ctx context.Context, cmd *cli.Command) error {
					if latest := cmdutil.LatestRun(ctx); latest != "" && cmd.NArg() == 0 {
						return showExperiment(ctx, cmd, latest)
					}
					return cmdutil.OneArg("NAME", showExperiment)(ctx, cmd)
				},
			},
			deletecmd.ExperimentCommand(),
		},
	}
}

func showExperiment(ctx context.Context, cmd *cli.Command, name string) error {
	e, err := cmdutil.NewClient(cmd).Experiment(ctx, name, cmd.String("eval-set"))
	return cmdutil.ShowResult(cmd, e, err, func(w io.Writer, e *api.Experiment) {
		if isRepeated(e) {
			writeSeeds(w, e)
			return
		}

		campaigns := lists.Map(e.Arms, func(arm api.ExperimentArm) api.CampaignSummary {
			return api.CampaignSummary{Name: arm.Campaign, Membership: membershipOf(e, arm)}
		})
		writeExperiment(w, e, LoadBaselines(ctx, cmd, campaigns...))
	})
}

// plannedArm is an arm before it is created. Arm has its names and policy. Variation has the maps Settings (--set),
// Where (--where) and Hold (--hold).
type plannedArm struct {
	spec.Arm
	spec.Variation
	base             loop.Campaign // with the seed and the model lines of the arm's repetition
	campaignDocument []byte
}

// createExperiment creates one campaign for each arm, from the base campaign document at path.
func createExperiment(ctx context.Context, cmd *cli.Command, path string) error {
	if !cmd.IsSet("arm") && !cmd.IsSet("set") && !cmd.IsSet("hold") {
		return cmdutil.Misusef(cmd, "needs --arm, --set or --hold")
	}

	seeds := cmd.Int("seeds")
	if seeds < 1 || seeds > verdicts.MaxSeeds {
		return usage.Errorf("--seeds %d: 1 to %d", seeds, verdicts.MaxSeeds)
	}

	text, err := cmdutil.ReadDocument(cmd, path)
	if err != nil {
		return err
	}

	base, err := parseCampaign(ctx, cmd, path, text)
	if err != nil {
		return err
	}
	if base.SamplesPerRound > 0 {
		return fmt.Errorf("%s: an experiment needs a last round: replace samples_per_round with samples and rounds", path)
	}
	if len(base.Make) > 0 || base.Samples == 0 {
		return fmt.Errorf(
			"%s: the campaign generates a fixed list of samples and uses no policy, so there is nothing to compare", path)
	}

	arms, err := planArms(cmd, &base, policyOfCampaign(path, text))
	if err != nil {
		return err
	}
	arms, err = varyArms(cmd, arms)
	if err != nil {
		return err
	}

	store := policyStore{cmd: cmd, user: arms[0].Experiment, owner: base.Owner}
	if err := choosePolicies(ctx, cmd, arms, &store); err != nil {
		return err
	}

	plan := api.ExperimentPlan{
		Experiment: arms[0].Experiment,
		Owner:      base.Owner,
		Space:      base.Space,
		Arms:       lists.Map(arms, func(arm plannedArm) string { return arm.Name }),
		Seeds:      seeds,
	}
	arms = repeatArms(arms, &base, seeds)

	// Derive and validate every arm's document before creating any campaign.
	for i := range arms {
		// Document gives the base document the arm's names and policy, and Apply adds the arm's variation.
		arm := &arms[i]
		arm.campaignDocument, err = arm.Document(text, &arm.base)
		if err != nil {
			return err
		}

		arm.campaignDocument, err = arm.Apply(arm.campaignDocument)
		if err != nil {
			return err
		}
		if _, err := spec.ParseCampaign(arm.campaignDocument, spaceLookup(ctx, cmd)); err != nil {
			return fmt.Errorf("arm %s: %w", arm.Name, err)
		}
	}
	if err := store.put(ctx); err != nil {
		return err
	}

	// Only the server knows which settings the workers offer, so it may reject an arm. The control is created last, so
	// that it never runs alone.
	client := cmdutil.NewClient(cmd)
	created := make([]api.Put, len(arms))
	for i, arm := range slices.Backward(arms) {
		created[i], err = client.CreateCampaign(ctx, arm.campaignDocument)
		if err != nil {
			return fmt.Errorf("arm %s: %w", arm.Name, err)
		}
	}

	if err := client.PutExperiment(ctx, plan); err != nil {
		return err
	}
	return cmdutil.Show(cmd, created, func(w io.Writer) { writeCreatedArms(w, &base, arms, created) })
}

// repeatArms returns the arms of each seed in turn.
func repeatArms(first []plannedArm, base *loop.Campaign, seeds int) (all []plannedArm) {
	for seed := range seeds {
		repeated := *base
		repeated.Seed += uint64(seed)
		repeated.LearnFrom = lists.Map(base.LearnFrom, func(from loop.LearnFrom) loop.LearnFrom {
			from.ModelLine = arms.SeedName(from.ModelLine, seed)
			return from
		})

		for _, arm := range first {
			arm.Experiment = arms.SeedName(arm.Experiment, seed)
			arm.base = repeated
			all = append(all, arm)
		}
	}
	return all
}

// writeCreatedArms prints each arm's campaign, and what to train on it. arms and created correspond by index.
func writeCreatedArms(w io.Writer, base *loop.Campaign, arms []plannedArm, created []api.Put) {
	for i, put := range created {
		fmt.Fprintf(w, "campaign %s %s: policy %s, %s in %s\n", put.Name, cmdutil.Change(&put),
			arms[i].Policy, humanize.Count(base.Samples, "sample"), cmdutil.CountNoun(base.Rounds, "round"))
		for _, l := range arms[i].base.LearnFrom {
			fmt.Fprintf(w, "   train %s.%s on %s@ROUND, evaluate it on %s@ROUND\n",
				l.ModelLine, arms[i].Name, put.Name, loop.EvaluationSet(put.Name))
		}
	}
	fmt.Fprintf(w, "\nCompare them: hone experiment show %s\n", arms[0].Experiment)
}

// planArms reads --arm. The control comes first, with the reference controlPolicy.
func planArms(cmd *cli.Command, base *loop.Campaign, controlPolicy string) ([]plannedArm, error) {
	name := base.Name
	if cmd.IsSet("name") {
		name = cmd.String("name")
	}

	arms := []plannedArm{{Arm: spec.Arm{Experiment: name, Name: controlArm, Policy: controlPolicy}}}
	for _, flag := range cmd.StringSlice("arm") {
		arm, policy, ok := strings.Cut(flag, "=")
		switch {
		case !ok || policy == "" || !validArmName(arm):
			return nil, usage.Errorf("--arm %q is not ARM=POLICY, with an ARM of letters, digits, '_' and '-'", flag)
		case arm == "eval":
			return nil, usage.Errorf("--arm: %s.eval would be an evaluation set; choose another name for the arm", name)
		case slices.ContainsFunc(arms, func(a plannedArm) bool { return a.Name == arm }):
			return nil, usage.Errorf("--arm: there are two arms %s (%s is the unchanged campaign from FILE)",
				arm, controlArm)
		}

		arms = append(arms, plannedArm{Arm: spec.Arm{Experiment: name, Name: arm, Policy: policy}})
	}

	return arms, nil
}

// validArmName reports whether name can follow the dot in EXPERIMENT.ARM.
func validArmName(name string) bool { return sample.ValidName(name) && !strings.Contains(name, ".") }

// varyArms reads --set, --hold and --where into the arms' variations. An arm that only they name is added, with the
// policy of the control, arms[0]. --where is read after --set, which it requires.
//
//	--set   ARM:NAME=VALUE  one setting of the generator
//	--hold  ARM:SLICE       FACTOR=LEVEL, for one or more factors
//	--where ARM:SLICE       likewise
func varyArms(cmd *cli.Command, arms []plannedArm) ([]plannedArm, error) {
	for _, flag := range []string{"set", "hold", "where"} {
		for _, argument := range cmd.StringSlice(flag) {
			name, text, _ := strings.Cut(argument, ":")
			isReserved := name == "eval" || name == controlArm
			if !strings.Contains(text, "=") || !validArmName(name) || isReserved {
				return nil, usage.Errorf(
					"--%s %q is not ARM:NAME=VALUE, with an ARM of letters, digits, '_' and '-' other than eval and %s",
					flag, argument, controlArm)
			}

			i := slices.IndexFunc(arms, func(a plannedArm) bool { return a.Name == name })
			if i < 0 {
				i = len(arms)
				arms = append(arms, plannedArm{Arm: spec.Arm{
					Experiment: arms[0].Experiment,
					Name:       name,
					Policy:     arms[0].Policy,
				}})
			}
			if err := arms[i].vary(flag, argument, text); err != nil {
				return nil, err
			}
		}
	}

	return arms, nil
}

// vary adds one argument of --set, --hold or --where to the arm's variation. text is the argument without "ARM:".
func (a *plannedArm) vary(flag, argument, text string) error {
	// Parse text into pairs, and choose the map of the arm that they belong in.
	setting, value, _ := strings.Cut(text, "=")
	armMap, pairs := &a.Settings, map[string]string{setting: value}
	if flag != "set" {
		var err error
		if pairs, err = spec.ParsePredicates(text); err != nil {
			return usage.Errorf("--%s %q: %v", flag, argument, err)
		}
		armMap = &a.Hold
	}
	if flag == "where" {
		if len(a.Settings) == 0 {
			return usage.Errorf("--where %q limits a setting, but arm %s has no --set", argument, a.Name)
		}
		armMap = &a.Where
	}

	// Merge them with what earlier arguments put there.
	for key, earlier := range *armMap {
		if _, duplicate := pairs[key]; duplicate {
			return usage.Errorf("--%s gives arm %s two values for %s", flag, a.Name, key)
		}
		pairs[key] = earlier
	}
	*armMap = pairs
	return nil
}
