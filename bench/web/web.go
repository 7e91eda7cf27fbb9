package web

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"github.com/urfave/cli/v3"
	"golang.org/x/sync/errgroup"

	"hone/bench/measure"
	"hone/bench/testbed"
)

// webPage is a page of the web UI, with its name in the results.
type webPage struct{ name, path string }

// webViews are the pages that the part fleet measures.
var webViews = []webPage{
	{"overview", "/"}, {"campaign", "/campaigns/bench"}, {"fleet", "/fleet"}, {"worker", "/fleet/w0"},
	{"datasets", "/datasets"}, {"budgets", "/budgets"}, {"cluster", "/cluster"},
}

const (
	// webUnitsPerSecond is the work that keeps the pages changing.
	webUnitsPerSecond = 10
	// webWarmUp lets the interval between updates settle.
	webWarmUp = 8 * time.Second
)

// Command returns the command `web`.
func Command() *cli.Command {
	return &cli.Command{
		Name:  "web",
		Usage: "measure the web UI: first paint, bytes per view, and the leader's CPU time for open pages",
		Description: `Three local servers form a cluster. Simulated workers report eight GPUs each, and
commit ten units a second in all. Every campaign is running. Chromium loads each view
from the leader with an empty cache. Then the leader's CPU time is measured in
alternating periods with and without open pages, each of which has its own cookie.

The part examples imports images into one server, and posts the outcomes of ten models
on all of them. It loads pages of 60 examples with their images, which no cache has yet.

The part experiments finishes 1,000 experiments on one server, and loads the overview.`,
		UsageText: "bench web\nbench web --part fleet --workers 100 --campaigns 10\nbench web --part examples",
		Flags: []cli.Flag{
			&cli.StringSliceFlag{
				Name:  "part",
				Usage: "fleet, examples or experiments",
				Value: []string{"fleet", "examples", "experiments"},
			},
			&cli.IntFlag{Name: "samples", Usage: "imported images; there are ten outcomes for each", Value: 500_000},
			&cli.IntFlag{Name: "workers", Usage: "connected workers", Value: 10_000},
			&cli.IntFlag{Name: "campaigns", Usage: "running campaigns", Value: 1000},
			&cli.IntFlag{Name: "pages", Usage: "open pages, spread over the views", Value: 20},
			&cli.IntFlag{Name: "repeat", Usage: "loads of each view, and pairs of periods", Value: 5},
			&cli.DurationFlag{Name: "seconds", Usage: "the `TIME` of one period", Value: 30 * time.Second},
			&cli.StringFlag{
				Name:    "chromium",
				Usage:   "the browser's `COMMAND`",
				Value:   "chromium",
				Sources: cli.EnvVars("CHROMIUM"),
			},
			&cli.StringFlag{
				Name:        "hone",
				Usage:       "the `FILE` of the product's binary",
				DefaultText: "built from this tree",
			},
			&cli.StringFlag{Name: "output", Aliases: []string{"o"}, Usage: "table or json", Value: "table"},
		},
		Action: func(ctx context.Context, cmd *cli.Command) error {
			for _, name := range []string{"workers", "campaigns", "pages", "repeat", "samples"} {
				if cmd.Int(name) < 1 {
					return fmt.Errorf("--%s must be at least 1", name)
				}
			}

			var measures []measure.Measure
			var err error
			for _, name := range cmd.StringSlice("part") {
				var part func(context.Context, *cli.Command) ([]measure.Measure, error)
				switch name {
				case "fleet":
					part = measureWeb
				case "examples":
					part = measureExamples
				case "experiments":
					part = measureExperiments
				default:
					return fmt.Errorf("--part: %q is not fleet, examples or experiments", name)
				}

				found, partErr := part(ctx, cmd)
				measures = append(measures, found...)
				err = errors.Join(err, partErr)
			}

			if cmd.String("output") == "json" {
				return errors.Join(err, measure.WriteLines(os.Stdout, measures))
			}
			if len(measures) > 0 {
				measure.WriteTable(os.Stdout, measures)
			}
			return err
		},
	}
}

// fleetOptions are the settings of the part fleet.
type fleetOptions struct {
	dir      string        // holds the data of the nodes and of the browser
	repeat   int           // loads of each view, and pairs of periods
	duration time.Duration // of one period
}

// measureWeb runs the part fleet: it loads the pages of a busy cluster, and then keeps pages open.
func measureWeb(ctx context.Context, cmd *cli.Command) (measures []measure.Measure, err error) {
	o := &fleetOptions{repeat: cmd.Int("repeat"), duration: cmd.Duration("seconds")}
	o.dir, err = os.MkdirTemp("", "hone-web-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(o.dir)

	binary, err := testbed.Build(ctx, cmd.String("hone"), o.dir)
	if err != nil {
		return nil, err
	}
	cluster, err := testbed.StartCluster(ctx, testbed.Product, testbed.Options{Hone: binary, Dir: o.dir})
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, cluster.Stop()) }()

	if err := cluster.CreateCampaigns(ctx, cmd.Int("campaigns")); err != nil {
		return nil, err
	}
	const slots, closedLoop = 8, false // a worker requests a unit only when it is told to, below
	load, err := cluster.ConnectWorkers(ctx, cmd.Int("workers"), slots, 300 /* payload */, closedLoop)
	if err != nil {
		return nil, err
	}
	defer load.Close()

	// Keep the pages changing: every worker reports its GPUs, and the first 20 take turns to lease units.
	load.ReportGPUs()
	load.RequestInTurns(20, time.Second/webUnitsPerSecond)

	leader, err := cluster.Leader(ctx)
	if err != nil {
		return nil, err
	}

	// A server's first query makes its view catch up with the new campaigns, which takes seconds of CPU time, once.
	status, err := cluster.Client.Status(ctx)
	if err != nil {
		return nil, err
	}
	if _, err := cluster.Client.SQL(ctx, "SELECT count(*) FROM bench.samples", status.Sequence); err != nil {
		return nil, err
	}
	if err := load.Sleep(measure.OrQuick(webWarmUp, time.Second/2)); err != nil {
		return nil, err
	}

	measures, err = o.paints(ctx, cmd.String("chromium"), leader.URL)
	if err != nil {
		return measures, err
	}
	open, err := o.measureOpenPages(load, leader, cmd.Int("pages"))
	return append(measures, open...), err
}

// paints measures each view's first paint and size.
func (o *fleetOptions) paints(ctx context.Context, chromium, server string) (measures []measure.Measure, err error) {
	b, err := startBrowser(ctx, chromium, o.dir)
	if err != nil {
		return nil, err
	}
	defer b.stop()

	if _, err := b.load(server + "/login"); err != nil { // a new browser first starts its renderer and loads its fonts
		return nil, err
	}

	for _, view := range webViews {
		var paints []float64
		var last pageLoad
		for range o.repeat {
			last, err = b.load(server + view.path)
			if err != nil {
				return measures, err
			}
			paints = append(paints, last.Paint)
		}

		medianPaint := measure.Median(paints)
		name := "web/" + view.name
		measures = append(measures,
			measure.Measure{
				Name:  name + "/first paint",
				Value: medianPaint,
				Unit:  "ms",
				Note:  "the median first contentful paint, with an empty cache",
			}.WithGoal(medianPaint < 300, "< 300"),
			measure.Measure{
				Name:  name + "/transferred",
				Value: last.Transferred / 1000,
				Unit:  "kB",
				Note:  "the page with its styles, scripts and icons, compressed",
			}.WithGoal(last.Transferred < 100_000, "< 100"),
			measure.Measure{Name: name + "/uncompressed", Value: last.Decoded / 1000, Unit: "kB"})
	}

	return measures, nil
}

// webPeriod is what was measured in one period: the CPU time of the leader and of its SQL processes, in percent of a
// core, and the number of updates.
type webPeriod struct{ leader, queries, updates float64 }

// measurePeriod keeps some pages open, and measures after a warm-up.
func (o *fleetOptions) measurePeriod(load *testbed.LoadGenerator, leader *testbed.Node, pages int) (webPeriod, error) {
	ctx, closePages := context.WithCancel(load.Context())
	var events atomic.Int64
	var streams errgroup.Group
	for i := range pages {
		view := webViews[i%len(webViews)]
		page, err := openPage(ctx, leader.URL+view.path, i) //nolint:bodyclose // readUpdates closes it
		if err != nil {
			closePages()
			return webPeriod{}, errors.Join(err, streams.Wait())
		}
		streams.Go(func() error { return readUpdates(ctx, page, &events) })
	}

	warmUpErr := load.Sleep(measure.OrQuick(webWarmUp, time.Second/2))
	before, beforeErr := leader.Usage()
	events.Store(0)
	sleepErr := load.Sleep(o.duration)
	after, afterErr := leader.Usage()
	closePages()

	percent := func(d time.Duration) float64 { return 100 * d.Seconds() / o.duration.Seconds() }
	period := webPeriod{
		leader:  percent(after.CPU - before.CPU),
		queries: percent(after.Children - before.Children),
		updates: float64(events.Load()),
	}
	return period, errors.Join(warmUpErr, beforeErr, sleepErr, afterErr, streams.Wait())
}

// measureOpenPages measures the CPU time that open pages add to the leader's.
func (o *fleetOptions) measureOpenPages(
	load *testbed.LoadGenerator, leader *testbed.Node, pages int,
) ([]measure.Measure, error) {
	var without, added, queries []float64
	var updates float64
	for range o.repeat {
		closed, err := o.measurePeriod(load, leader, 0)
		if err != nil {
			return nil, err
		}

		open, err := o.measurePeriod(load, leader, pages)
		if err != nil {
			return nil, err
		}
		without = append(without, closed.leader)
		added = append(added, open.leader-closed.leader)
		queries = append(queries, open.queries-closed.queries)
		updates += open.updates
	}

	cpu := func(name string, values []float64, note string) measure.Measure {
		mean, lower, upper := measure.Interval(values)
		return measure.Measure{
			Name:  "web/leader/" + name,
			Value: mean,
			Unit:  "% of a core",
			Note:  note,
		}.Within(lower, upper)
	}
	byPages := cpu("added by pages", added, fmt.Sprintf("%d open pages", pages))
	return []measure.Measure{
		cpu("without pages", without, ""),
		byPages.WithGoal(byPages.Value < 2, "< 2"),
		cpu("added by queries", queries, "the SQL processes of the one open campaign, which keeps changing"),
		{
			Name:  "web/leader/update interval",
			Value: o.duration.Seconds() * float64(o.repeat*pages) / max(updates, 1),
			Unit:  "s",
		},
	}, nil
}

// openPage requests the stream of a page's updates.
func openPage(ctx context.Context, url string, visitor int) (*http.Response, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	r.Header.Set("Accept", "text/event-stream")
	r.Header.Set("Cookie", fmt.Sprintf("visitor=%d", visitor))
	return http.DefaultClient.Do(r)
}

// readUpdates counts a page's updates until ctx ends. An event that reports a problem is an error.
func readUpdates(ctx context.Context, resp *http.Response, events *atomic.Int64) error {
	defer resp.Body.Close()

	url := resp.Request.URL
	lines := bufio.NewScanner(resp.Body)
	lines.Buffer(nil, 1<<20)
	for lines.Scan() {
		kind, isEvent := strings.CutPrefix(lines.Text(), "event: ")
		if !isEvent {
			continue
		}
		if kind == "problem" && lines.Scan() { // the next line has the message
			return fmt.Errorf("%s: %s", url, lines.Text())
		}
		events.Add(1)
	}

	if ctx.Err() == nil {
		return errors.Join(fmt.Errorf("%s: the stream ended (%s)", url, resp.Status), lines.Err())
	}
	return nil
}
