package campaigncmd

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/cli/cmdutil"
	"hone/cli/flags"
	"hone/coordinator/leader"
	"hone/internal/humanize"
	"hone/loop"
	"hone/loop/decide"
	"hone/spec"
	"hone/spec/usage"
)

// policyDocument is a parsed policy with its source text and a label for output.
type policyDocument struct {
	decide.Policy
	label, text string
}

func readPolicy(cmd *cli.Command, path string) (policyDocument, error) {
	return cmdutil.ParseFile(cmd, path, func(text []byte) (policyDocument, error) {
		policy, err := spec.ParsePolicy(text)
		return policyDocument{policy, path, string(text)}, err
	})
}

// storedPolicy fetches NAME[@VERSION].
func storedPolicy(ctx context.Context, cmd *cli.Command, versioned string) (policyDocument, error) {
	name, version, err := usage.ParseVersioned(versioned)
	if err != nil {
		return policyDocument{}, err
	}

	stored, err := cmdutil.NewClient(cmd).ShowPolicy(ctx, name, version)
	if err != nil {
		return policyDocument{}, err
	}
	policy, err := spec.ParsePolicy([]byte(stored.Document))
	policy.Version = stored.Version
	return policyDocument{policy, humanize.Versioned(stored.Name, stored.Version), stored.Document}, err
}

// isPolicyFile reports whether an argument is a file rather than a name or version. A number is a version, and - or a
// path with a directory is a file. Any other argument is a file if it exists or has a known extension. mayBeName says
// that the argument could also be a policy's name; it is then a file only if it both exists and has such an extension.
func isPolicyFile(arg string, mayBeName bool) bool {
	if _, err := strconv.Atoi(arg); err == nil {
		return false
	}
	if arg == "-" || strings.ContainsRune(arg, filepath.Separator) {
		return true
	}

	_, err := os.Stat(arg)
	exists := err == nil
	if mayBeName {
		return hasDocumentExtension(arg) && exists
	}
	return hasDocumentExtension(arg) || exists
}

func hasDocumentExtension(path string) bool {
	return slices.Contains([]string{".yaml", ".yml", ".json"}, filepath.Ext(path))
}

// diffPolicyFile compares the file that the last argument names with a stored version or another file.
func diffPolicyFile(ctx context.Context, cmd *cli.Command, args []string) error {
	to, err := readPolicy(cmd, args[len(args)-1])
	if err != nil {
		return err
	}

	var from policyDocument
	switch {
	case len(args) == 1:
		from, err = storedPolicy(ctx, cmd, to.Name)
	case isPolicyFile(args[0], true):
		from, err = readPolicy(cmd, args[0])
	default:
		from, err = storedPolicy(ctx, cmd, args[0])
	}
	if err != nil {
		return err
	}

	diff := api.PolicyDiff{
		Name:    to.Name,
		From:    from.Version,
		Changes: cmdutil.OrEmpty(from.Changes(&to.Policy)),
		Text:    spec.Unified(from.label, to.label, from.text, to.text),
	}
	return showDiff(cmd, diff, from.label, to.label)
}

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
		Usage:     "validate a policy, and list the settings that differ from the defaults; needs no server",
		ArgsUsage: "FILE|-",
		Flags: []cli.Flag{
			flags.String("space",
				"also decide a first round with the space in `FILE`, to validate pins, bans and coverage"),
		},
		Description: `Validation errors include the line and column.

Example:
   hone policy check examples/shapes/policy.yaml --space examples/shapes/space.yaml`,
		Action: cmdutil.OneArg("FILE", func(_ context.Context, cmd *cli.Command, file string) error {
			policy, err := readPolicy(cmd, file)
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
					return fmt.Errorf("%s does not fit %s: %w", file, path, err)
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
				writeChanges(w, out.Changes, "the defaults", file)
			})
		}),
	}
}
