package fleetcmd

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/goccy/go-yaml"
	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/api/spec"
	"hone/api/spec/usage"
	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/flags"
	"hone/cmd/cli/spacedraft"
	"hone/coordinator/fleet"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
)

// FleetCommand returns `hone fleet`.
func FleetCommand() *cli.Command {
	return &cli.Command{
		Name:     "fleet",
		Usage:    "plan GPU capacity and autoscaling",
		Commands: []*cli.Command{fleetSimulateCommand(), fleetDraftCommand(), fleetRentCommand()},
	}
}

func fleetDraftCommand() *cli.Command {
	return &cli.Command{
		Name:  "draft",
		Usage: "print a fleet file for hone fleet simulate from the connected workers and the remaining work",
		Description: `The file uses each worker's measured throughput. Edit it to try more GPUs, other prices or another
campaign.

Example:
   hone fleet draft > fleet.yaml`,
		Action: cmdutil.NoArgs(func(ctx context.Context, cmd *cli.Command) error {
			client := cmdutil.NewClient(cmd)
			s, err := client.Status(ctx)
			if err != nil {
				return err
			}
			if len(s.Workers) == 0 {
				return fmt.Errorf("no worker is connected: %w", loop.ErrNotFound)
			}

			// The list has only summaries, so fetch each running campaign.
			list, err := client.Campaigns(ctx)
			if err != nil {
				return err
			}

			var running []api.Campaign
			for _, summary := range list {
				if summary.State != api.CampaignRunning {
					continue
				}
				campaign, err := client.Campaign(ctx, summary.Name)
				if err != nil {
					return err
				}
				running = append(running, campaign)
			}

			gates, err := client.GateList(ctx)
			if err != nil {
				return err
			}

			document := []byte(spacedraft.Fleet(s.Workers, running, gates.Pool.SampleSeconds, time.Now()))
			if cmd.String("output") == cmdutil.OutputJSON {
				document, err = yaml.YAMLToJSON(document)
				if err != nil {
					return err
				}
			}

			_, err = cmd.Writer.Write(document)
			return err
		}),
	}
}

func fleetSimulateCommand() *cli.Command {
	return &cli.Command{
		Name:      "simulate",
		Usage:     "estimate campaign completion times and costs for a fleet and its variants",
		ArgsUsage: "FILE|-",
		Flags: []cli.Flag{
			flags.Strings("more",
				"compare with a fleet that has N more GPUs (fewer if negative): `POOL=N`, comma-separated; repeatable"),
			&cli.Uint64Flag{Name: "seed", Usage: "the random `SEED` for simulated slowdowns and preemptions", Value: 1},
		},
		Description: `Simulates the fleet in FILE in virtual time, using the server's real scheduler. GPU speeds vary
slightly, some units are stragglers, and spot machines are preempted. Shows when each campaign
finishes, what it costs, and GPU utilization over time. Needs no server. hone schema fleet describes
FILE.

Example:
   hone fleet simulate examples/fleet.yaml
   hone fleet simulate examples/fleet.yaml --more h100=200 --more h100=-50,h100-spot=50`,
		Action: cmdutil.OneArg("FILE", func(ctx context.Context, cmd *cli.Command, path string) error {
			f, err := cmdutil.ParseFile(cmd, path, spec.ParseFleet)
			if err != nil {
				return err
			}

			for _, value := range cmd.StringSlice("more") {
				change, err := parseFleetChange(value)
				if err != nil {
					return err
				}
				f.WhatIf = append(f.WhatIf, change)
			}

			results, err := simulateFleets(ctx, cmd, &f)
			return cmdutil.ShowList(cmd, results, err, writeFleets)
		}),
	}
}

// parseFleetChange parses a --more value such as h100=200 or h100=-50,spot=50.
func parseFleetChange(value string) (spec.FleetChange, error) {
	change := spec.FleetChange{Name: value, More: make(map[string]int)}
	for part := range strings.SplitSeq(value, ",") {
		pool, number, found := strings.Cut(part, "=")
		n, err := strconv.Atoi(strings.TrimSpace(number))
		pool = strings.TrimSpace(pool)
		if !found || err != nil || pool == "" {
			return change, usage.Errorf("--more %q is not POOL=N, as in h100=200 or h100=-50", value)
		}
		change.More[pool] += n
	}
	return change, nil
}

// simulateFleets simulates the fleet as given and with each change.
func simulateFleets(ctx context.Context, cmd *cli.Command, f *spec.Fleet) (results []fleet.Result, err error) {
	fleets := []spec.Fleet{*f}
	names := []string{"as it is"}
	for _, change := range f.WhatIf {
		changed, err := f.With(&change)
		if fieldErr, ok := invalid.As(err); ok { // With returns no other kind of error
			return nil, usage.Errorf("--more %s: %s", change.Name, fieldErr.Problem)
		}
		fleets = append(fleets, changed)
		names = append(names, change.Name)
	}

	err = cmdutil.WithElapsed(ctx, cmd, "simulating", func(ctx context.Context) error {
		for i := range fleets {
			result, err := fleet.SimulateSpec(names[i], &fleets[i], cmd.Uint64("seed"), ctx.Err)
			if err != nil {
				return fmt.Errorf("%s: %w", names[i], err)
			}
			results = append(results, result)
		}
		return nil
	})
	return results, err
}

// chartCells is the width of the utilisation chart, in characters.
const chartCells = 60

// writeFleets compares the simulated fleets: a summary with one column for each, the campaigns' completion times, and
// a chart of each pool's utilisation over time.
func writeFleets(w io.Writer, results []fleet.Result) {
	header := []string{""}
	longest := 0.0

	// Each row starts with its label, and gets one cell per fleet from summariseFleet.
	summary := [][]string{
		{"all campaigns end after"},
		{"deadlines missed"},
		{"cost"},
		{"longest wait for gates"},
		{"GPUs generating"},
		{"GPUs loading models"},
		{"GPUs idle"},
	}

	for _, result := range results {
		header = append(header, result.Name)
		longest = max(longest, result.Seconds)
		for j, cell := range summariseFleet(&result) {
			summary[j] = append(summary[j], cell)
		}
	}

	// Drop the rows that are empty for every fleet: the greatest string is empty only if all are.
	summary = slices.DeleteFunc(summary, func(row []string) bool { return slices.Max(row[1:]) == "" })
	cmdutil.WriteTable(w, header, summary)
	writeGateCPU(w, results)
	writeCompletionTimes(w, results)

	// All charts have the time axis of the slowest fleet. A fleet's name appears only beside its first pool.
	fmt.Fprintf(w, "\nShare of each pool's GPUs that are generating, over %s:\n\n", roughDuration(longest))

	var rows [][]string
	for _, result := range results {
		name := result.Name
		for _, p := range result.Pools {
			if p.Count > 0 {
				rows = append(rows, []string{
					name,
					p.Name,
					sparkline(&p, result.Step, longest/chartCells),
					"of " + cmdutil.Digits(p.Count),
				})
				name = ""
			}
		}
	}
	cmdutil.WriteTable(w, []string{"", "POOL", "", ""}, rows)
}

// summariseFleet returns one fleet's column of the summary, in the order of the labels in writeFleets.
func summariseFleet(result *fleet.Result) []string {
	// Sum the GPU time over all pools and time steps.
	var available, loading, generating float64
	for _, p := range result.Pools {
		available += lists.Sum(p.Online)
		loading += lists.Sum(p.Loading)
		generating += lists.Sum(p.Generating)
	}

	missed := ""
	withDeadline := lists.Count(result.Campaigns, func(c fleet.CampaignResult) bool { return c.Deadline > 0 })
	if withDeadline > 0 {
		missed = fmt.Sprintf("%d of %d", result.Missed, withDeadline)
	}

	cost := ""
	if result.Cost > 0 {
		cost = cmdutil.FormatRounded(result.Cost)
		if result.Cost < 100 {
			cost = fmt.Sprintf("%.2f", result.Cost)
		}
	}

	return []string{
		roughDuration(result.Seconds),
		missed,
		cost,
		roughDuration(result.Gates),
		humanize.Percent(generating / available),
		humanize.Percent(loading / available),
		humanize.Percent(max(0, 1-(generating+loading)/available)),
	}
}

// writeGateCPU prints the gates' CPU time, which is the same for all fleets, and the cores that it occupies in each.
func writeGateCPU(w io.Writer, results []fleet.Result) {
	seconds := results[0].GateCPU
	if seconds == 0 {
		fmt.Fprintf(w, "\nThe gates' CPU is not counted: set gates.seconds (%s).\n", spacedraft.GateCostHint)
		return
	}

	cores := lists.Map(results, func(r fleet.Result) string {
		return fmt.Sprintf("%.1f (%s)", seconds/r.Seconds, r.Name)
	})
	fmt.Fprintf(w, "\nThe gates need %.1f CPU hours. Cores busy on average: %s.\n", seconds/3600, humanize.List(cores))
}

// writeCompletionTimes prints each campaign's completion time, campaigns with a deadline first.
func writeCompletionTimes(w io.Writer, results []fleet.Result) {
	const maxShown = 20
	campaigns := results[0].Campaigns
	var order, undated []int // indices of campaigns, which are the same in every result
	for i := range campaigns {
		if campaigns[i].Deadline > 0 {
			order = append(order, i)
		} else {
			undated = append(undated, i)
		}
	}

	order = append(order, undated...)
	header := []string{"CAMPAIGN", "DUE"}
	for _, result := range results {
		header = append(header, result.Name)
	}

	var rows [][]string
	for _, i := range lists.Head(order, maxShown) {
		row := []string{campaigns[i].Name, ""}
		if campaigns[i].Deadline > 0 {
			row[1] = roughDuration(campaigns[i].Deadline)
		}

		for _, result := range results {
			c := result.Campaigns[i]
			cell := roughDuration(c.Ends)
			if c.Late {
				cell += " LATE"
			}
			row = append(row, cell)
		}
		rows = append(rows, row)
	}

	fmt.Fprint(w, "\nWhen campaigns end:\n\n")
	cmdutil.WriteTable(w, header, rows)
	if omitted := len(order) - maxShown; omitted > 0 {
		fmt.Fprintf(w, "and %s (--output json has all)\n", cmdutil.CountNoun(omitted, "more campaign"))
	}
}

// sparkline draws a pool's busy GPUs over time. The pool has one measurement per step seconds, and the chart one
// character per cellSeconds.
func sparkline(p *fleet.PoolResult, step, cellSeconds float64) string {
	levels := []rune(" ▁▂▃▄▅▆▇█")
	var b strings.Builder
	for i := range chartCells {
		from := float64(i) * cellSeconds
		to := float64(i+1) * cellSeconds
		busy := 0.0

		// Average the measurements that overlap this character's interval, weighted by the overlap.
		for j := int(from / step); j < len(p.Generating) && float64(j)*step < to; j++ {
			busy += p.Generating[j] * (min(to, float64(j+1)*step) - max(from, float64(j)*step)) / cellSeconds
		}

		// Scale the busy share to the levels 0 to 8. With 8.5 instead of 8, a pool that is at least about 94% busy gets
		// the full block. Any activity at all is visible.
		level := int(busy / float64(p.Count) * 8.5)
		if level == 0 && busy > 0 {
			level = 1
		}
		b.WriteRune(levels[min(8, level)])
	}

	return b.String()
}

// roughDuration formats a duration in days, minutes or seconds, depending on its length.
func roughDuration(seconds float64) string {
	d := time.Duration(seconds * float64(time.Second))
	switch {
	case d >= 48*time.Hour:
		return fmt.Sprintf("%.1f days", d.Hours()/24)
	case d >= 10*time.Minute:
		return strings.TrimSuffix(d.Round(time.Minute).String(), "0s")
	}
	return d.Round(time.Second).String()
}
