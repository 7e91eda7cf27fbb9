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
	"hone/cmd/cli/campaigncmd"
	"hone/cmd/cli/cmdutil"
	"hone/internal/humanize"
	"hone/internal/lists"
)

// StatusCommand returns `hone status`.
func StatusCommand() *cli.Command {
	return &cli.Command{
		Name:  "status",
		Usage: "show the status of the server, its campaigns and its workers",
		Description: `Begins with each nightly loop's model in production. In a project's folder, it needs no running server.
The lake is the object store for samples and results. docs/reference/operations.md explains the kinds
of disk use.

Example:
   hone status --server http://127.0.0.1:7070`,
		Action: cmdutil.NoArgs(func(ctx context.Context, cmd *cli.Command) error {
			s, err := cmdutil.NewClient(cmd).Status(ctx)
			if err != nil {
				return err
			}
			loops, _ := cmdutil.NewClient(cmd).Loops(ctx) // the status is still worth showing

			return cmdutil.Show(cmd, statusWithLoops{s, loops}, func(w io.Writer) {
				writeCampaigns := campaigncmd.WriteCampaignTable // the list of problems has the causes of stalls
				problems, err := cmdutil.NewClient(cmd).Attention(ctx)
				if err != nil {
					writeCampaigns = campaigncmd.WriteCampaigns
				}

				for _, l := range loops {
					cmdutil.WriteLoop(w, &l, "nightly loop", l.Name)
					fmt.Fprintln(w)
					problems.Items = slices.DeleteFunc(problems.Items, func(item api.Attention) bool { return item.Space == l.Name })
				}

				baselines := campaigncmd.LoadBaselines(ctx, cmd, s.Campaigns...)
				writeStatus(w, &s, func() { writeCampaigns(w, s.Campaigns, baselines) })
				writeAttention(w, problems.Items)
			})
		}),
	}
}

// statusWithLoops is the result of hone status.
type statusWithLoops struct {
	api.Status
	Loops []api.LoopSummary `json:"loops,omitempty"`
}

func writeStatus(w io.Writer, s *api.Status, writeCampaigns func()) {
	cmdutil.WriteFields(w, append([]string{
		"node", s.Node + " (" + s.Role + ")",
		"leader", s.Leader,
		"version", s.Version,
		"up", (time.Duration(s.UptimeSeconds) * time.Second).String(),
		"sequence", fmt.Sprintf("%d, visible to queries up to %d (%s)", s.Sequence, s.ViewSequence, cmdutil.SequenceMeaning),
	}, diskFields(s.Disk)...)...)

	if len(s.Campaigns) > 0 {
		fmt.Fprintln(w)
		writeCampaigns()
		for _, c := range s.Campaigns {
			if c.Partial != "" {
				fmt.Fprintf(w, "%s learns from a partial evaluation: %s\n", c.Name, humanize.Printable(c.Partial))
			}
		}
	}

	fmt.Fprintln(w)
	writeWorkers(w, s.Workers)
	for _, worker := range s.Workers {
		if worker.DiskFull {
			fmt.Fprintf(w, "%s waits: %s\n", worker.Name, humanize.Printable(worker.Idle))
		}
	}
	writeMixedReleases(w, s.Workers)
	writeAbsentWorkers(w, s.Absent)
}

// writeMixedReleases says if the workers have different releases, whose encoders may differ (I4).
func writeMixedReleases(w io.Writer, workers []api.Worker) {
	counts := map[string]int{}
	for i := range workers {
		counts[workers[i].Release]++
	}
	if len(counts) < 2 {
		return
	}

	groups := lists.Map(lists.SortedKeys(counts), func(release string) string {
		return cmdutil.CountNoun(counts[release], "worker") + " of Hone " + release
	})
	fmt.Fprintf(w, "The fleet is mixed: %s. One seed gives the same pixels on all, but PNG files may differ in their bytes.\n",
		humanize.List(groups))
}

// diskFields returns the labels and values of the lines about disk usage.
func diskFields(d *api.Disk) []string {
	if d == nil {
		return nil
	}

	lake := diskByKind(d.Lake)
	node := diskByKind(d.Node)
	if time.Since(d.MeasuredAt) > time.Minute {
		lake += ", as of " + humanize.UTC(d.MeasuredAt.Format(time.RFC3339))
	}
	if d.LakeCapacity > 0 {
		lake += ", " + humanize.Size(d.LakeFree) + " free"
	}
	if d.Capacity > 0 {
		node += ", " + humanize.Size(d.Free) + " free"
	}

	fields := []string{"lake", lake, "node disk", node}
	if !d.Snapshot.IsZero() {
		fields = append(fields, "snapshot", humanize.UTC(d.Snapshot.Format(time.RFC3339)))
	}
	return fields
}

// diskByKind formats a total, followed by its non-empty parts.
func diskByKind(uses []api.DiskUse) string {
	var total int64
	var parts []string
	for _, use := range uses {
		total += use.Bytes
		if use.Bytes > 0 {
			parts = append(parts, use.Kind+" "+humanize.Size(use.Bytes))
		}
	}

	if total == 0 {
		return "empty"
	}
	return humanize.Size(total) + " (" + humanize.List(parts) + ")"
}

// writeAttention lists the problems that need the user, each with the command to run next.
func writeAttention(w io.Writer, items []api.Attention) {
	if len(items) > 0 {
		fmt.Fprintln(w, "\nNeeds attention:")
	}
	for _, item := range items {
		line := humanize.Printable(item.Summary) + " → " + humanize.Printable(item.Command)
		line = humanize.Optional("Alert %s: ", item.Alert) + line
		fmt.Fprintln(w, "   "+strings.TrimSuffix(line, " → hone status")) // that is this command
	}
	if slices.ContainsFunc(items, func(item api.Attention) bool { return item.Alert != "" }) {
		fmt.Fprintln(w, "\nTo act on an alert: hone alert show|acknowledge|silence ID")
	}
}

func writeWorkers(w io.Writer, workers []api.Worker) {
	if len(workers) == 0 {
		fmt.Fprintln(w, "no worker is connected")
		return
	}

	header := []string{"WORKER", "TYPE", "BUSY", "GENERATORS", "COMMITTED", "REJECTED", "PER SECOND", "LOADING", "POOL"}
	anyLoading := slices.ContainsFunc(workers, func(w api.Worker) bool { return w.Loading > 0 })
	cmdutil.WriteList(w, header, workers, func(worker api.Worker) []string {
		loading := ""
		if anyLoading {
			loading = humanize.Seconds(worker.Loading)
		}
		return cmdutil.Row(worker.Name, worker.Type, fmt.Sprintf("%d of %d", worker.Busy, worker.Slots),
			strings.Join(worker.Generators, " "),
			worker.Committed, worker.Rejected, perSecond(worker.Rate), loading, poolName(worker.Pool))
	}, "LOADING", "POOL") // these columns are left out if they are empty
	writeWorkerStatuses(w, workers)
}

// writeAbsentWorkers lists the workers that are not connected, and that were lost or are held.
func writeAbsentWorkers(w io.Writer, absent []api.AbsentWorker) {
	if len(absent) == 0 {
		return
	}

	fmt.Fprintln(w)
	cmdutil.WriteList(w, []string{"NOT CONNECTED", "LOST", "HELD SINCE", "WHY"}, absent,
		func(a api.AbsentWorker) []string {
			return cmdutil.Row(a.Name, humanize.UTC(a.Lost), humanize.UTC(a.Held), a.Why)
		}, "LOST", "HELD SINCE", "WHY")
}

// writeWorkerStatuses lists the workers that do not get their full share of work, with the reason.
func writeWorkerStatuses(w io.Writer, workers []api.Worker) {
	for _, worker := range workers {
		if worker.Standing != "" {
			fmt.Fprintf(w, "\nWorker %s is %s%s: %s.\n", humanize.Printable(worker.Name), worker.Standing,
				statusPeriod(&worker), humanize.Printable(cmp.Or(worker.Why, "no reason given")))
		}
	}
}

// statusPeriod formats the start of a worker's status and, if known, its end.
func statusPeriod(worker *api.Worker) string {
	if worker.Since == "" {
		return ""
	}
	return " since " + humanize.UTC(worker.Since) +
		humanize.Optional(", probation starts at %s", humanize.UTC(worker.Until))
}
