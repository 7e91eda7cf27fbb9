package fleetcmd

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/api/spec"
	"hone/api/spec/usage"
	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/flags"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
)

func fleetRentCommand() *cli.Command {
	return &cli.Command{
		Name:      "rent",
		Usage:     "recommend the number of machines for each on-demand pool (autoscaling)",
		ArgsUsage: "FILE|-",
		Flags: []cli.Flag{
			flags.StringWithDefault("within", "1h", "the `TIME` allowed for campaigns that have no deadline"),
			flags.Bool("url", "print the URL that returns the same result, for use by an autoscaler"),
		},
		Description: `Recommends the fewest and cheapest machines that meet all deadlines, and only while there is enough
work to justify them. FILE lists the pools and their maximum sizes; on-demand pools have "rented:
true". Start their workers with --pool. Poll every minute and scale to the result.

Example:
   hone fleet rent fleet.yaml --within 2h
   hone fleet rent fleet.yaml --output json`,
		Action: cmdutil.OneArg("FILE", func(ctx context.Context, cmd *cli.Command, path string) error {
			// A deadline is either a time or a duration. Only a duration sets Within.
			within, err := loop.ParseDeadline(cmd.String("within"))
			if err != nil || within.Within == 0 {
				return usage.Errorf("--within %q is not a duration: for example 1h, 30m or 2d", cmd.String("within"))
			}

			timeLimit := time.Duration(within.Within) * time.Microsecond
			pools, err := cmdutil.ParseFile(cmd, path, spec.ParsePools)
			if err != nil {
				return err
			}

			pools = slices.DeleteFunc(pools, func(p spec.FleetPool) bool { return !p.Rented })
			if len(pools) == 0 {
				return fmt.Errorf("%s: no pool is rented: add \"rented: true\" to the on-demand pools", path)
			}

			rentable := lists.Map(pools, func(p spec.FleetPool) api.Rentable {
				return api.Rentable{
					Name:        p.Name,
					Type:        p.Type,
					Count:       p.Count,
					Price:       p.Price,
					Preemptions: p.Preemptions,
				}
			})

			if cmd.Bool("url") {
				server := firstURL(cmp.Or(flags.Servers(cmd), flags.Client(cmd).Servers.String()))
				_, err := fmt.Fprintln(cmd.Writer, api.MachinesURL(server, rentable, timeLimit))
				return err
			}

			m, err := cmdutil.NewClient(cmd).Machines(ctx, rentable, timeLimit)
			return cmdutil.ShowResult(cmd, m, err, func(w io.Writer, m *api.Machines) { writeMachines(w, rentable, m) })
		}),
	}
}

// firstURL returns the first of a list of servers, with a scheme. It keeps any password, which the autoscaler needs.
func firstURL(servers string) string {
	first, _, _ := strings.Cut(strings.TrimLeft(servers, ", "), ",")
	first = strings.TrimSpace(first)
	if !strings.Contains(first, "://") {
		return "http://" + first
	}
	return first
}

func writeMachines(w io.Writer, pools []api.Rentable, m *api.Machines) {
	cmdutil.WriteList(w, []string{"POOL", "TYPE", "PRICE", "THERE", "WANTED", ""},
		pools, func(p api.Rentable) []string {
			return cmdutil.Row(p.Name, p.Type, humanize.Decimal(p.Price), m.There[p.Name], m.Wanted[p.Name],
				"of "+cmdutil.Digits(p.Count))
		})
	fmt.Fprintf(w, "\nThe recommended machines cost %.2f an hour.\n", m.Cost)
}
