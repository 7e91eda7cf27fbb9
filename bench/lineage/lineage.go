package lineage

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/bench/measure"
	"hone/bench/testbed"
	"hone/coordinator/replica"
	"hone/coordinator/state"
	"hone/dataset/lake"
	"hone/loop"
	"hone/loop/sample"
	loopspace "hone/loop/space"
)

// Command returns the command `lineage`.
func Command() *cli.Command {
	return &cli.Command{
		Name:  "lineage",
		Usage: "measure the latency of lineage queries in a large lake",
		Description: "A server decides a round from outcomes. The round's sample rows are then committed without sample bytes,\n" +
			"and the restarted server is asked for the lineage of some samples.",
		Flags: []cli.Flag{
			&cli.Uint64Flag{Name: "samples", Value: 10_000_000, Usage: "how many `SAMPLES` there are"},
			&cli.StringFlag{
				Name:        "data",
				Usage:       "keep the server's data in `DIR`, and reuse existing data",
				DefaultText: "a new one, removed at the end",
			},
			&cli.StringFlag{Name: "hone", Usage: "measure this `BINARY`", DefaultText: "one built from this checkout"},
			&cli.StringFlag{Name: "output", Aliases: []string{"o"}, Value: "table", Usage: "table or json"},
		},
		Action: func(ctx context.Context, cmd *cli.Command) error {
			measures, err := measureLineage(ctx, cmd.String("hone"), cmd.String("data"), cmd.Uint64("samples"))
			if cmd.String("output") == "json" {
				return errors.Join(err, measure.WriteLines(os.Stdout, measures))
			}
			measure.WriteTable(os.Stdout, measures)
			return err
		},
	}
}

// tracedCampaign is the campaign whose samples are traced. A sample's lineage leads from it to the round that requested
// it, and to the outcomes that caused that decision.
const tracedCampaign = "traced"

// measureLineage fills a lake in dir with samples, and times lineage queries on it. An empty binary is built first, and
// an empty dir stands for a temporary one.
func measureLineage(ctx context.Context, binary, dir string, samples uint64) (all []measure.Measure, err error) {
	if dir == "" {
		dir, err = os.MkdirTemp("", "hone-lineage-")
		if err != nil {
			return nil, err
		}
		defer os.RemoveAll(dir)
	}

	binary, err = testbed.Build(ctx, binary, dir)
	if err != nil {
		return nil, err
	}

	data := filepath.Join(dir, "server")

	// Fill the lake, unless an earlier run has. The samples are committed directly, while the server is stopped.
	if _, err := os.Stat(filepath.Join(dir, "complete")); err != nil {
		open := func(client *api.Client, _ *os.Process) error { return openRound(ctx, client, samples) }
		if err := withServer(ctx, binary, data, open); err != nil {
			return nil, err
		}
		if err := commitSamples(ctx, data, samples); err != nil {
			return nil, err
		}
		if err := os.WriteFile(filepath.Join(dir, "complete"), nil, 0o600); err != nil {
			return nil, err
		}
	}

	err = withServer(ctx, binary, data, func(client *api.Client, server *os.Process) error {
		all, err = traceSamples(ctx, binary, client, server, samples)
		return err
	})
	return all, err
}

// withServer starts a server, and ends it when f has returned.
func withServer(ctx context.Context, binary, data string, f func(*api.Client, *os.Process) error) error {
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}

	address := listener.Addr().String()
	listener.Close()
	server := exec.CommandContext(ctx, binary, "serve", "--data", data, "--listen", address)
	server.Stderr = os.Stderr
	if err := server.Start(); err != nil {
		return err
	}

	defer func() {
		_ = server.Process.Signal(os.Interrupt)
		_ = server.Wait() // it was interrupted above
	}()

	client := api.New("http://" + address)
	client.Patience = 10 * time.Minute
	return f(client, server.Process)
}

// openRound has the server decide a round from the outcomes of a model that fails in one slice.
func openRound(ctx context.Context, client *api.Client, samples uint64) error {
	if _, err := client.PutSpace(ctx, testbed.SpaceDocument()); err != nil {
		return err
	}
	if _, err := client.PutPolicy(ctx, []byte("name: follows\nstrategy: hone\n"), api.Because{}); err != nil {
		return err
	}

	var rows strings.Builder
	const outcomes = 50_000
	for i := range outcomes {
		// The model fails one row in 20, and also one in three in the slice f0=a, f1=b.
		inSlice := testbed.Level(i, 0) == "a" && testbed.Level(i, 1) == "b"
		fails := i%20 == 0 || (inSlice && i%3 == 0)
		fmt.Fprintf(&rows, `{"example":"e%d","correct":%v,"scenario":{`, i, !fails)
		for f := range testbed.Factors {
			if f > 0 {
				rows.WriteByte(',')
			}
			fmt.Fprintf(&rows, `"f%d":%q`, f, testbed.Level(i, f))
		}
		rows.WriteString("}}\n")
	}

	_, err := client.PostOutcomes(ctx, api.OutcomesOptions{Space: testbed.Space, Model: "net@1", Key: "all"},
		strings.NewReader(rows.String()))
	if err != nil {
		return err
	}
	if _, err := client.SealModel(ctx, "net", "1", outcomes); err != nil {
		return err
	}

	campaign := fmt.Sprintf(
		"name: %s\nspace: %s\npolicy: follows\ngenerator: none\nsamples: %d\nrounds: 1\nlearn_from: [{model_line: net}]\n",
		tracedCampaign, testbed.Space, samples)
	if _, err := client.CreateCampaign(ctx, []byte(campaign)); err != nil {
		return err
	}

	for {
		c, err := client.Campaign(ctx, tracedCampaign)
		if err != nil || c.Round == 1 {
			return err
		}
		time.Sleep(100 * time.Millisecond)
	}
}

// commitSamples commits all but the last sample of the round, so that the campaign stays open, and publishes them.
func commitSamples(ctx context.Context, data string, samples uint64) (err error) {
	node, err := replica.New(replica.Options{Dir: filepath.Join(data, "raft")})
	if err != nil {
		return err
	}

	store, err := lake.Open(lake.Options{Dir: filepath.Join(data, "lake")})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, store.Close()) }()

	runCtx, stop := context.WithCancel(ctx)
	defer stop()

	// Run the stopped server's Raft node in this process, and wait until it leads.
	isLeader := make(chan struct{})
	runErr := make(chan error, 1)
	go func() {
		runErr <- node.Run(runCtx, func(ctx context.Context) error {
			close(isLeader)
			<-ctx.Done()
			return nil
		})
	}()

	select {
	case <-isLeader:
	case err := <-runErr:
		return err
	}
	c := sampleCommitter{node: node, store: store, remaining: samples - 1}
	err = c.run(ctx)
	stop()
	return errors.Join(err, <-runErr)
}

// sampleCommitter commits sample rows as a server does, in parts of up to a million rows.
type sampleCommitter struct {
	node      *replica.Node
	store     *lake.Lake
	remaining uint64
}

// run commits c.remaining training samples of the campaign's first round, and publishes them.
func (c *sampleCommitter) run(ctx context.Context) error {
	var round state.Round
	var space *loop.Space
	c.node.View(func(s *state.State) {
		round, _ = s.Round(tracedCampaign, 1)
		v, _ := s.Space(testbed.Space, 0)
		space = v.Space
	})

	if round.Decided == nil {
		return errors.New("the campaign has no round")
	}
	sampler, err := loopspace.NewSampler(space, &round.Decided.Round)
	if err != nil {
		return err
	}

	// Propose what the coordinator would: reserve the indices of every component, commit rows for those of the training
	// components, and publish them as a dataset version.
	var reserve state.Commit
	for i := range round.Decided.Round.Components {
		component := &round.Decided.Round.Components[i]
		reserve.Extensions = append(reserve.Extensions, state.Extension{
			Campaign:  tracedCampaign,
			Round:     1,
			Domain:    component.Domain,
			Component: component.Number,
			Reserved:  component.Quota,
		})
	}

	if _, err := c.node.Propose(ctx, state.Command{Commit: &reserve}); err != nil {
		return err
	}

	for i := range round.Decided.Round.Components {
		component := &round.Decided.Round.Components[i]
		if component.Domain != sample.Train {
			continue
		}

		for first := uint64(0); first < component.Quota && c.remaining > 0; {
			n := min(1_000_000, component.Quota-first, c.remaining)
			if err := c.commit(ctx, space, sampler, component.Number, first, n); err != nil {
				return err
			}
			first += n
			c.remaining -= n
		}
	}
	return c.publish(ctx)
}

// commit writes the rows of n samples of a component, from the index first on, as one part. It commits the part as
// deliveries of 512 samples.
func (c *sampleCommitter) commit(
	ctx context.Context, space *loop.Space, sampler *loopspace.Sampler, component int, first, n uint64,
) error {
	const unitSize = 512
	const fakeWorkers = 100
	const sampleBytes = 16 << 10 // only claimed: the pack has no such bytes
	rows := make([]loop.SampleRow, n)
	for i := range rows {
		name := loop.Name{Domain: sample.Train, Round: 1, Component: component, Index: first + uint64(i)}
		scenario, err := sampler.Scenario(name.Domain, name.Component, name.Index)
		if err != nil {
			return err
		}

		rows[i] = loop.SampleRow{
			Campaign: tracedCampaign,
			Name:     name,
			Seed:     sample.SampleSeed(1, name),
			Scenario: scenario,
			Weight:   1,
			Digest:   tracedDigest(component, name.Index),
			Address: loop.Address{
				Key:    testbed.PlaceholderPack,
				Offset: int64(i%unitSize) * sampleBytes,
				Length: sampleBytes,
			},
			Worker:    fmt.Sprint("gpu-", i/unitSize%fakeWorkers),
			Generator: "none@1",
			Millis:    250,
		}
	}

	_, err := c.node.ProposePut(ctx, func(epoch uint64) (state.Command, error) {
		part, err := c.store.WriteSamples(ctx, epoch, space, rows)
		command := state.Commit{Samples: &part}
		for firstRow := uint64(0); firstRow < n; firstRow += unitSize {
			count := int(min(unitSize, n-firstRow))
			command.Deliveries = append(command.Deliveries, state.Delivered{
				Worker:   "gpu",
				FirstRow: uint32(firstRow),
				Accepted: state.FirstOffsets(count),
				Unit: loop.Unit{
					Campaign:  tracedCampaign,
					Domain:    sample.Train,
					Round:     1,
					Component: component,
					First:     first + firstRow,
					Count:     count,
				},
			})
		}

		return state.Command{Commit: &command}, err
	})

	return err
}

// tracedDigest returns the fake digest of a sample.
func tracedDigest(component int, index uint64) (d loop.Digest) {
	r := rand.New(rand.NewPCG(uint64(component), index))
	for i := range len(d) / 8 {
		binary.BigEndian.PutUint64(d[8*i:], r.Uint64())
	}
	return d
}

// publish creates a dataset version with a placeholder manifest, which the benchmark never reads.
func (c *sampleCommitter) publish(ctx context.Context) error {
	_, err := c.node.ProposePut(ctx, func(epoch uint64) (state.Command, error) {
		p := state.Publish{Name: "half", Version: 1, Campaign: tracedCampaign}
		c.node.View(func(s *state.State) {
			p.Selection = s.Select(tracedCampaign, sample.Train, 1, 1)
			p.Sequence = s.Sequence()
		})
		rows := int64(0)
		for _, x := range p.Selection {
			rows += int64(x.Indices.Count())
		}

		var err error
		p.Manifest, err = c.store.PutEvidence(ctx, epoch, rows, []byte("none\n"))
		if err == nil {
			p.Addresses, err = c.store.PutEvidence(ctx, epoch, rows, []byte("nowhere\n"))
		}
		return state.Command{Publish: &p}, err
	})

	return err
}

// queryTimer times lineage queries, and collects the measures.
type queryTimer struct {
	samples  uint64
	measures []measure.Measure
}

// noGoal is the goal of a query whose latency is only reported.
const noGoal = 0

// add adds the median latency of a query over different samples. goal is in milliseconds.
func (t *queryTimer) add(name string, times int, goal float64, query func(loop.Digest) error) error {
	var latencies []float64
	for i := range times {
		// Spread the indices over a quarter of the samples, so that the base component, the largest, has them all.
		digest := tracedDigest(0, uint64(i)*t.samples/uint64(4*times))
		began := time.Now()
		if err := query(digest); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		latencies = append(latencies, measure.Milliseconds(time.Since(began)))
	}

	slices.Sort(latencies)
	m := measure.Measure{
		Name:  "lineage/" + name,
		Value: latencies[len(latencies)/2],
		Unit:  "ms",
		Note:  fmt.Sprintf("the median of %d; %.0f to %.0f", times, latencies[0], latencies[len(latencies)-1]),
	}
	if goal != noGoal {
		m = m.WithGoal(m.Value < goal, "below %.0f", goal)
	}

	t.measures = append(t.measures, m)
	return nil
}

// traceSamples times lineage queries through the API, the command line and SQL.
func traceSamples(
	ctx context.Context, binary string, client *api.Client, server *os.Process, samples uint64,
) ([]measure.Measure, error) {
	began := time.Now()
	digest := tracedDigest(0, 0)
	if _, err := client.Why(ctx, digest); err != nil { // waits for the view
		return nil, err
	}

	all := []measure.Measure{{
		Name:  "lineage/view",
		Value: time.Since(began).Seconds(),
		Unit:  "s",
		Note:  "from server start until the view is ready",
	}}

	if _, err := client.SQL(ctx, "SELECT 1", 0); err != nil { // waits for the query copy of the view
		return nil, err
	}

	timer := queryTimer{samples: samples, measures: all}
	command := func(args ...string) error {
		if out, err := exec.CommandContext(ctx, binary, args...).CombinedOutput(); err != nil {
			return fmt.Errorf("%w: %s", err, out)
		}
		return nil
	}

	// sql returns a query that fails unless it counts some rows. format takes the space and the digest.
	sql := func(format string) func(loop.Digest) error {
		return func(d loop.Digest) error {
			table, err := client.SQL(ctx, fmt.Sprintf(format, testbed.Space, d), 0)
			if err == nil && (len(table.Rows) != 1 || fmt.Sprint(table.Rows[0][0]) == "0") {
				err = fmt.Errorf("%s has no lineage", d)
			}
			return err
		}
	}

	queryCount := measure.OrQuick(50, 1)
	before, err := testbed.UsageOf(server)
	if err != nil {
		return nil, err
	}

	err = timer.add("why", queryCount, 100, func(d loop.Digest) error {
		_, err := client.Why(ctx, d)
		return err
	})
	after, usageErr := testbed.UsageOf(server)
	if err = errors.Join(err, usageErr); err != nil {
		return timer.measures, err
	}

	timer.measures = append(timer.measures, measure.Measure{
		Name:  "lineage/why/cpu",
		Value: 1000 * (after.CPU - before.CPU).Seconds() / float64(queryCount),
		Unit:  "ms",
		Note:  "server CPU time per query: the latency on an idle machine",
	})
	err = errors.Join(
		timer.add("command", measure.OrQuick(20, 1), noGoal, func(d loop.Digest) error {
			return command("sample", "why", d.String(), "--server", client.Servers.Turn()[0])
		}),
		// hone version makes no request, so it shows how much of the figure above is the start of the process.
		timer.add("command/version", measure.OrQuick(20, 1), noGoal,
			func(loop.Digest) error { return command("version") }),
		timer.add("sql/literal", measure.OrQuick(5, 1), noGoal, sql("SELECT count(*) FROM %s.lineage_of('%s')")),
		// Here the digest is not a literal. The last condition only uses up the format's second argument.
		timer.add("sql/subselect", measure.OrQuick(5, 1), noGoal,
			sql("SELECT count(*) FROM %[1]s.lineage_of((SELECT any_value(digest) FROM %[1]s.samples WHERE component = 0 AND \"index\" = 7 AND '%[2]s' <> ''))")),
	)
	return timer.measures, err
}
