package spacecmd

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/flags"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
)

func gateListCommand() *cli.Command {
	return &cli.Command{
		Name:  "list",
		Usage: "list the gates, the files that each requires in a sample, their parameters, and the gate machines",
		Description: `A campaign selects gates by name in its gates key. A campaign is rejected if its generator declares
that its samples lack a file that one of its gates requires. If there are gate machines (hone gate work),
the list also shows who serves each gate, and the machines.

Examples:
   hone gate list
   hone gate list --machines --output json`,
		Flags: []cli.Flag{flags.Bool("machines", "show only the gate machines and the slots that are wanted")},
		Action: cmdutil.NoArgs(func(ctx context.Context, cmd *cli.Command) error {
			list, err := cmdutil.NewClient(cmd).GateList(ctx)
			if err != nil {
				return err
			}
			if cmd.Bool("machines") {
				return cmdutil.Show(cmd, list.Pool, func(w io.Writer) { writeGatePool(w, &list.Pool) })
			}
			return cmdutil.Show(cmd, cmdutil.OrEmpty(list.Gates), func(w io.Writer) { writeGates(w, &list) })
		}),
	}
}

func writeGates(w io.Writer, list *api.GateList) {
	// Show the pool if there are gate machines, or if some gate needs one.
	needsMachine := slices.ContainsFunc(list.Gates, func(g api.Gate) bool { return !g.Server })
	pooled := len(list.Pool.Machines) > 0 || needsMachine

	cmdutil.WriteList(w, []string{"GATE", "NEEDS", "PARAMETERS", "SERVED BY"}, list.Gates, func(g api.Gate) []string {
		parameters := lists.Map(g.Parameters, func(p loop.GateParameter) string { return p.Name })
		providers := ""
		if pooled {
			providers = servedBy(&g)
		}
		return []string{g.Name, humanize.List(g.Members), humanize.List(parameters), providers}
	}, "SERVED BY") // this column is left out if it is empty

	if pooled {
		fmt.Fprintln(w)
		writeGatePool(w, &list.Pool)
	}
}

func servedBy(g *api.Gate) string {
	var providers []string
	if g.Machines > 0 {
		providers = append(providers, cmdutil.CountNoun(g.Machines, "machine"))
	}
	if g.Server {
		providers = append(providers, "server")
	}
	return cmp.Or(humanize.List(providers), "none")
}

// writeGatePool prints the gate machines, which run gates in place of the server, and the demand for their slots.
func writeGatePool(w io.Writer, pool *api.GatePool) {
	if len(pool.Machines) > 0 {
		header := []string{"MACHINE", "STATE", "SLOTS", "BUSY", "JUDGED", "REJECTED", "WHY"}
		cmdutil.WriteList(w, header, pool.Machines, func(m api.GateMachine) []string {
			// Standing is empty for a healthy machine. If such a machine has a Why, it lists the gates of which the
			// server has another version.
			state := "active"
			if m.Why != "" {
				state = "other version"
			}
			return cmdutil.Row(m.Name, cmp.Or(m.Standing, state), m.Slots, m.Busy, m.Judged, m.Rejected, m.Why)
		})
		fmt.Fprintln(w)
	}

	fmt.Fprintf(w, "Gate slots: %d active, %d wanted. Samples at the gates: %d.\n",
		pool.Slots, pool.Wanted, pool.Queued)
}
