package spacecmd

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"hone/api"
	"hone/internal/cli/cmdutil"
)

func gateListCommand() *cli.Command {
	return &cli.Command{
		Name:  "list",
		Usage: "list the gates, the files that each requires in a sample, their parameters, and the gate machines",
		Description: "A campaign selects gates by name in its gates key. A campaign is rejected if its generator declares\n" +
			"that its samples lack a file that one of its gates requires. If there are gate machines (hone gate work),\n" +
			"the list also shows who serves each gate, and the machines.\n\n" +
			"Examples:\n   hone gate list\n   hone gate list --machines --output json",
		Flags: []cli.Flag{&cli.BoolFlag{Name: "machines", Usage: "show only the gate machines and the slots that are wanted"}},
		Action: cmdutil.NoArgs(func(c *cli.Context) error {
			list, err := cmdutil.NewClient(c).GateList(c.Context)
			if err != nil {
				return err
			}
			if c.Bool("machines") {
				return cmdutil.Show(c, list.Pool, func(w io.Writer) { writeGatePool(w, &list.Pool) })
			}
			return cmdutil.Show(c, cmdutil.OrEmpty(list.Gates), func(w io.Writer) { writeGates(w, &list) })
		}),
	}
}

func writeGates(w io.Writer, list *api.GateList) {
	// An older server reports no gate as its own.
	pooled := len(list.Pool.Machines) > 0 || list.Pool.Machines != nil && slices.ContainsFunc(list.Gates, func(g api.Gate) bool { return !g.Server })
	header, rows := []string{"GATE", "NEEDS", "PARAMETERS"}, make([][]string, len(list.Gates))
	for i := range list.Gates {
		g := &list.Gates[i]
		var parameters []string
		for _, p := range g.Parameters {
			parameters = append(parameters, p.Name)
		}
		if rows[i] = []string{g.Name, strings.Join(g.Members, ", "), strings.Join(parameters, ", ")}; pooled {
			rows[i] = append(rows[i], servedBy(g))
		}
	}
	if !pooled {
		cmdutil.WriteTable(w, header, rows)
		return
	}
	cmdutil.WriteTable(w, append(header, "SERVED BY"), rows)
	fmt.Fprintln(w)
	writeGatePool(w, &list.Pool)
}

func servedBy(g *api.Gate) string {
	var by []string
	if g.Machines > 0 {
		by = append(by, cmdutil.Counted(g.Machines, "machine"))
	}
	if g.Server {
		by = append(by, "server")
	}
	return cmp.Or(strings.Join(by, ", "), "none")
}

func writeGatePool(w io.Writer, pool *api.GatePool) {
	rows := make([][]string, len(pool.Machines))
	for i := range pool.Machines {
		m := &pool.Machines[i]
		rows[i] = []string{m.Name, cmp.Or(m.Standing, "active"), cmdutil.Digits(m.Slots), cmdutil.Digits(m.Busy), cmdutil.Digits(m.Judged), cmdutil.Digits(m.Rejected), m.Why}
	}
	if len(rows) > 0 {
		cmdutil.WriteTable(w, []string{"MACHINE", "STATE", "SLOTS", "BUSY", "JUDGED", "REJECTED", "WHY"}, rows)
		fmt.Fprintln(w)
	}
	fmt.Fprintf(w, "Gate slots: %d active, %d wanted. Samples at the gates: %d.\n", pool.Slots, pool.Wanted, pool.Queued)
}
