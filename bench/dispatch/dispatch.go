package dispatch

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v3"

	"hone/bench/measure"
	"hone/bench/testbed"
)

// dispatchPart is one part of the dispatch benchmark.
type dispatchPart interface {
	name() string
	run(ctx context.Context, o *options) ([]measure.Measure, error)
}

// dispatchParts are run in this order. --part selects them by name:
//
//	gate      pacedPart     latency at a fixed rate of units (unrelated to the gates that check samples)
//	peak      peakPart      the highest throughput
//	failover  failoverPart  the time to recover after the leader is killed
//	idle      idlePart      the memory and CPU time that idle workers cost
var dispatchParts = []dispatchPart{pacedPart{}, peakPart{}, failoverPart{}, idlePart{}}

// options are shared by all parts.
type options struct {
	log io.Writer
	// dir holds the data directories of nodes and peers.
	dir string
	// hone is the product's binary.
	hone string
	// variants of the server to measure (--cycle): product, core or secure. The command's description has them.
	variants []testbed.Cycle
	// nodes is the size of a cluster; 0 means three. The part failover sets it to each of clusterSizes in turn.
	nodes int
	// unitSize is the number of samples per unit, and payload the bytes per sample.
	unitSize, payload int
	duration          time.Duration // of one run of the parts gate and peak
	rate              int           // units per second in the part gate
	connections       []int         // the numbers of workers in the part peak
	window            int           // units in flight in the part peak
	repeat            int           // runs of each configuration in the part peak
	failovers         int           // how often the leader is killed
	// clusterSizes are the numbers of nodes in the part failover.
	clusterSizes []int
	idle         int // the number of workers in the part idle
	// idleFor is how long workers idle before memory is read, and how long CPU time is then measured.
	idleFor time.Duration
	// competitorBinary is the binary of bench/peers, and competitors are the other job queues that it runs.
	competitorBinary string
	competitors      []string
	// profile is a directory for a CPU profile of each core node, and of this process;
	// empty for none.
	profile string
}

// Command returns the command `dispatch`.
func Command() *cli.Command {
	return &cli.Command{
		Name:  "dispatch",
		Usage: "measure the cycle of a unit: leased, delivered, committed on three nodes, acknowledged",
		Description: `Three local processes form a cluster and sync their logs to one disk. The workers run
in this process and generate nothing: they answer each lease with a delivery
immediately. Two cycles are measured:

   product   three "hone serve" as they ship: samples are sent, hashed, judged
             and packed, and each node keeps its DuckDB view
   core      the same coordinator, log, socket and parts of rows, but samples' bytes
             are neither transferred nor inspected, as in a job queue

On request, the cycle secure is the product with TLS and tokens. If both run, the part
peak compares it with the cycle product.

The disk's fsync rate is measured before and after each part.`,
		UsageText: "bench dispatch --part gate --rate 1000 --seconds 30\n" +
			"bench dispatch --part peak --connections 8,1000 --repeat 5 --output json\n" +
			"bench dispatch --part failover --nodes 3,5 --times 100",
		Flags: []cli.Flag{
			&cli.StringSliceFlag{
				Name:  "part",
				Usage: "a `PART` to run, repeatable: " + strings.Join(dispatchNames(), ", ") + " (default: all)",
			},
			&cli.StringSliceFlag{
				Name:  "cycle",
				Usage: "a `CYCLE` to measure, repeatable: product, core, secure (default: the first two)",
			},
			&cli.StringFlag{Name: "output", Aliases: []string{"o"}, Usage: "table or json", Value: "table"},
			&cli.StringFlag{
				Name:        "dir",
				Usage:       "keep the data of nodes and peers in `DIR`, on the disk to be measured",
				DefaultText: "a temporary directory",
			},
			&cli.StringFlag{
				Name:        "hone",
				Usage:       "the `FILE` of the product's binary",
				DefaultText: "built from this tree",
			},
			&cli.IntFlag{Name: "unit-size", Usage: "samples per unit", Value: 1},
			&cli.IntFlag{Name: "payload", Usage: "bytes per sample", Value: 300},
			&cli.DurationFlag{
				Name:  "seconds",
				Usage: "the `TIME` of one run of the parts gate and peak, such as 30s",
				Value: 30 * time.Second,
			},
			&cli.IntFlag{Name: "rate", Usage: "units per second in the part gate", Value: 1000},
			&cli.IntSliceFlag{
				Name:  "connections",
				Usage: "workers in the part peak, repeatable",
				Value: []int{8, 1000},
			},
			&cli.IntFlag{Name: "window", Usage: "units in flight across all workers in the part peak", Value: 4000},
			&cli.IntFlag{Name: "repeat", Usage: "interleaved runs of each configuration in the part peak", Value: 3},
			&cli.IntFlag{Name: "times", Usage: "how often the leader is killed", Value: 100},
			&cli.IntSliceFlag{
				Name:  "nodes",
				Usage: "nodes of the cluster in the part failover, repeatable",
				Value: []int{3, 5},
			},
			&cli.IntFlag{Name: "idle", Usage: "how many workers are idle", Value: 10_000},
			&cli.DurationFlag{
				Name:  "idle-for",
				Usage: "idle `TIME` before memory is read; stacks shrink at garbage collection, which runs at least every 2 minutes",
				Value: 10 * time.Second,
			},
			&cli.StringFlag{
				Name:  "peers",
				Usage: "also run the program of bench/peers, built to `FILE`: its runs are interleaved with Hone's",
			},
			&cli.StringSliceFlag{
				Name:  "peer",
				Usage: "a `PEER` to run, repeatable (default: all that can be started here)",
			},
			&cli.StringFlag{
				Name:  "profile",
				Usage: "write a CPU profile of each core node, and of the workers, into `DIR`",
			},
		},
		Action: func(ctx context.Context, cmd *cli.Command) error {
			o, chosen, err := readDispatch(cmd)
			if err != nil {
				return err
			}
			return dispatch(ctx, cmd, o, chosen)
		},
	}
}

func dispatchNames() []string {
	var names []string
	for _, p := range dispatchParts {
		names = append(names, p.name())
	}
	return names
}

// readDispatch validates the flags, and returns the options and the parts to run.
func readDispatch(cmd *cli.Command) (*options, []dispatchPart, error) {
	if cmd.NArg() > 0 {
		return nil, nil, fmt.Errorf("dispatch takes no argument, got %q", cmd.Args().First())
	}
	if out := cmd.String("output"); out != "table" && out != "json" {
		return nil, nil, fmt.Errorf("--output %q: table or json", out)
	}

	for _, name := range []string{"unit-size", "payload", "rate", "window", "repeat", "times", "idle"} {
		if cmd.Int(name) < 1 {
			return nil, nil, fmt.Errorf("--%s must be at least 1", name)
		}
	}

	if cmd.Duration("seconds") < time.Second {
		return nil, nil, errors.New("--seconds must be at least 1s")
	}

	for _, n := range cmd.IntSlice("connections") {
		if n < 1 || n > 10_000 {
			return nil, nil, fmt.Errorf("--connections %d: 1 to 10000", n)
		}
	}

	if n := slices.Min(cmd.IntSlice("nodes")); n < 3 {
		return nil, nil, fmt.Errorf("--nodes %d: a failover needs at least 3", n)
	}

	o := &options{
		log:              os.Stderr,
		dir:              cmd.String("dir"),
		hone:             cmd.String("hone"),
		unitSize:         cmd.Int("unit-size"),
		payload:          cmd.Int("payload"),
		duration:         cmd.Duration("seconds"),
		rate:             cmd.Int("rate"),
		connections:      cmd.IntSlice("connections"),
		window:           cmd.Int("window"),
		repeat:           cmd.Int("repeat"),
		failovers:        cmd.Int("times"),
		idle:             cmd.Int("idle"),
		idleFor:          cmd.Duration("idle-for"),
		profile:          cmd.String("profile"),
		competitorBinary: cmd.String("peers"),
		competitors:      cmd.StringSlice("peer"),
		clusterSizes:     cmd.IntSlice("nodes"),
	}

	names, err := measure.ChosenOf("cycle", cmd.StringSlice("cycle"), []string{
		string(testbed.Product), string(testbed.Core), string(testbed.Secure),
	})
	if err != nil {
		return nil, nil, err
	}
	if !cmd.IsSet("cycle") {
		names = []string{string(testbed.Product), string(testbed.Core)}
	}

	for _, name := range names {
		o.variants = append(o.variants, testbed.Cycle(name))
	}

	names, err = measure.ChosenOf("part", cmd.StringSlice("part"), dispatchNames())
	if err != nil {
		return nil, nil, err
	}

	var chosen []dispatchPart
	for _, p := range dispatchParts {
		if slices.Contains(names, p.name()) {
			chosen = append(chosen, p)
		}
	}
	return o, chosen, nil
}

// dispatch runs the parts and prints their measures, even if a part fails.
func dispatch(ctx context.Context, cmd *cli.Command, o *options, chosen []dispatchPart) (err error) {
	if o.dir == "" {
		o.dir, err = os.MkdirTemp("", "hone-dispatch-")
		if err != nil {
			return err
		}
		defer os.RemoveAll(o.dir)
		// PostgreSQL runs as a different user.
		if err := os.Chmod(o.dir, 0o755); err != nil {
			return err
		}
	}

	// Core nodes run from this binary, so the parts peak and gate may not need the product's.
	cycleNeedsProduct := slices.Contains(o.variants, testbed.Product) || slices.Contains(o.variants, testbed.Secure)
	partNeedsProduct := slices.ContainsFunc(chosen, func(p dispatchPart) bool {
		return p != peakPart{} && p != pacedPart{}
	})
	if cycleNeedsProduct || partNeedsProduct {
		o.hone, err = testbed.Build(ctx, o.hone, o.dir)
		if err != nil {
			return err
		}
	}

	if o.profile != "" {
		stopProfile, err := startProfile(filepath.Join(o.profile, "workers.pprof"))
		if err != nil {
			return err
		}
		defer stopProfile()
	}

	var measures []measure.Measure
	var partErrs error
	for _, p := range chosen {
		for _, step := range []func() ([]measure.Measure, error){
			func() ([]measure.Measure, error) { return o.measureFsync(p.name() + "/fsync/before") },
			func() ([]measure.Measure, error) { return p.run(ctx, o) },
			func() ([]measure.Measure, error) { return o.measureFsync(p.name() + "/fsync/after") },
		} {
			found, err := step()
			measures = append(measures, found...)
			if err != nil {
				partErrs = errors.Join(partErrs, fmt.Errorf("%s: %w", p.name(), err))
			}
		}

		if ctx.Err() != nil {
			break
		}
	}

	if cmd.String("output") == "json" {
		return errors.Join(partErrs, measure.WriteLines(os.Stdout, measures))
	}
	if len(measures) > 0 {
		measure.WriteTable(os.Stdout, measures)
	}
	return partErrs
}

// start starts a new cluster.
func (o *options) start(ctx context.Context, mode testbed.Cycle) (*testbed.Cluster, error) {
	cluster := testbed.Options{Hone: o.hone, Dir: o.dir, Nodes: o.nodes, Profile: o.profile}
	return testbed.StartCluster(ctx, mode, cluster)
}
