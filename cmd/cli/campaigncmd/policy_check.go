package campaigncmd

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/urfave/cli/v3"

	"hone/api/spec"
	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/flags"
	"hone/coordinator/leader"
	"hone/loop"
	"hone/loop/decide"
)

// checkedPolicy is what hone policy check prints.
type checkedPolicy struct {
	Name     string `json:"name"`
	Strategy string `json:"strategy"`
	// Changes are the settings that differ from the defaults.
	Changes []decide.PolicyChange `json:"changes"`
}

func policyCheckCommand() *cli.Command {
	return &cli.Command{
		Name:      "check",
		Usage:     "validate a policy, and list the settings that differ from the defaults; a file needs no server",
		ArgsUsage: "POLICY",
		Flags: []cli.Flag{
			flags.String("space",
				"also decide a first round with the space in `FILE`, to validate pins, bans and coverage"),
		},
		Description: policyHelp + ` Validation errors include the line and column.

Example:
   hone policy check examples/shapes/policy.yaml --space examples/shapes/space.yaml`,
		Action: cmdutil.OneArg("POLICY", func(ctx context.Context, cmd *cli.Command, reference string) error {
			policy, err := findPolicy(ctx, cmd, preferFile(reference))
			if err != nil {
				return err
			}

			if path := cmd.String("space"); path != "" {
				space, err := cmdutil.ParseFile(cmd, path, spec.ParseSpace)
				if err != nil {
					return err
				}

				campaign := loop.Campaign{Name: "check", Samples: 10_000, Rounds: 1} // its size is arbitrary
				budget := leader.NewPlanner(&campaign, &space, time.Now()).Next()

				// Decide a first round, without a previous round or evidence and with the seed 1, only to see whether
				// that fails.
				if _, err := decide.Decide(&space, &policy.Policy, nil, nil, budget, 1); err != nil {
					return fmt.Errorf("%s does not fit %s: %w", reference, path, err)
				}
			}

			// A policy with only a name has all the defaults. The name and the owner do not count as changes.
			defaults, err := spec.ParsePolicy([]byte("name: default"))
			if err != nil {
				return err
			}

			defaults.Name = policy.Name
			defaults.Owner = policy.Owner
			out := checkedPolicy{policy.Name, policy.Strategy, cmdutil.OrEmpty(defaults.Changes(&policy.Policy))}
			return cmdutil.Show(cmd, out, func(w io.Writer) {
				fmt.Fprintf(w, "policy %s is valid; strategy %s\n", policy.Name, policy.Strategy)
				if len(policy.Pins)+len(policy.Bans) > 0 && cmd.String("space") == "" {
					fmt.Fprintln(w, "Its pins and bans were not compared with a space; --space does that.")
				}
				writeChanges(w, out.Changes, "the defaults", reference)
			})
		}),
	}
}
