package scale

import (
	"bytes"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"hone/api"
	"hone/bench/testbed"
	"hone/loop"
)

//go:embed scale.py
var scaleScript string

// scaleStep is one operation of bench scale. The steps share the space s, the campaign c and its dataset of that name,
// and the model line m: see scaleSpace and scaleCampaign.
type scaleStep struct {
	// name selects the step in --skip, and operation is its row in the table. needs names a step that must have
	// succeeded.
	name, operation, needs string
	// Either do or the command that client returns is measured. prepare and check are optional, and not measured.
	prepare, do, check func(*scaleRun, context.Context) error
	client             func(*scaleRun) []string
}

// scaleSteps are run in this order.
var scaleSteps = []scaleStep{
	{name: "generate", operation: "generating", do: (*scaleRun).generate},
	{
		name:      "sql",
		operation: "the first SQL query, which copies the view",
		needs:     "generate",
		do:        (*scaleRun).query,
		check:     (*scaleRun).checkCounts,
	},
	{name: "restart", operation: "restart and first query", needs: "generate", do: (*scaleRun).restart},
	// The first round after a restart also loads the duplicates index.
	{
		name:      "first-round",
		operation: "a round of 100, after the restart",
		needs:     "restart",
		do:        (*scaleRun).runExtraRound,
	},
	{
		name:      "round",
		operation: "a further round of 100",
		needs:     "generate",
		do:        (*scaleRun).runExtraRound,
		check:     (*scaleRun).checkCounts,
	},
	{
		name:      "show",
		operation: "`campaign show`",
		needs:     "generate",
		do:        func(r *scaleRun, ctx context.Context) error { return r.cli(ctx, "campaign", "show", "c") },
	},
	{
		name:      "status",
		operation: "`status`",
		needs:     "generate",
		do:        func(r *scaleRun, ctx context.Context) error { return r.cli(ctx, "status") },
	},
	{
		name:      "scores",
		operation: "posting scores for all samples",
		needs:     "generate",
		prepare:   (*scaleRun).listSamples,
		do:        (*scaleRun).postScores,
	},
	{name: "open", operation: "Python, opening", needs: "generate", client: pythonStep("open")},
	{name: "scenario", operation: "Python, opening and `.scenario`", needs: "generate", client: pythonStep("scenario")},
	{
		name:      "log_scores",
		operation: "Python, opening and `log_scores`",
		needs:     "generate",
		client:    pythonStep("log_scores"),
	},
	{
		name:      "export",
		operation: "export",
		needs:     "generate",
		client: func(r *scaleRun) []string {
			return []string{
				r.hone, "dataset", "export", "c", "--format", r.format, "--to", filepath.Join(r.exportDir(), "c"),
			}
		},
	},
	{
		name:      "reject",
		operation: "rejecting a sample, with the revised version",
		needs:     "generate",
		prepare:   lookUpSample(rejectedSample),
		do: func(r *scaleRun, ctx context.Context) error {
			return r.revise(ctx, "review", "c", rejectedSample, "--verdict", "reject", "--reason", "benchmark")
		},
	},
	// This step scores r.digests, in which "reject" has left only the rejected sample. It must come directly after.
	{name: "withdrawn", operation: "a score for a withdrawn sample", needs: "reject", do: (*scaleRun).postScores},
	{
		name:      "erase",
		operation: "erasing a sample, with the revised version",
		needs:     "generate",
		prepare:   lookUpSample(erasedSample),
		do: func(r *scaleRun, ctx context.Context) error {
			return r.revise(ctx, "sample", "erase", r.digests[0].String(), "--reason", "benchmark", "--yes")
		},
	},
	{
		name:      "purge",
		operation: "the purge after it",
		needs:     "erase",
		check:     (*scaleRun).checkCounts,
		do: func(r *scaleRun, ctx context.Context) error {
			if err := r.cli(ctx, "lake", "gc"); err != nil {
				return err
			}
			return r.waitForView(ctx)
		},
	},
}

const (
	scaleSpace = `name: s
factors:
  - {name: part, levels: {nut: 0.4, washer: 0.35, bolt: 0.25}}
  - {name: light, levels: {low: 0.2, dusk: 0.25, day: 0.55}}
  - {name: ground, levels: {plain: 0.75, metal: 0.25}}
`
	scaleCampaign = `name: c
space: s
generator: bench
seed: 1
samples: %d
rounds: %d
unit_size: 512
gates: [duplicates]
learn_from: [{model_line: m}]
`
	scaleRounds = 10
	// Samples of the first round are in every version.
	rejectedSample = "r1-t0-i0-a0"
	erasedSample   = "r1-t0-i1-a0"
	jsonLines      = "application/x-ndjson"
)

// generate runs the campaign, and kills the leader when half of the sixth round is committed.
func (r *scaleRun) generate(ctx context.Context) error {
	if _, err := r.client.PutSpace(ctx, []byte(scaleSpace)); err != nil {
		return err
	}
	if _, err := r.client.CreateCampaign(ctx, fmt.Appendf(nil, scaleCampaign, r.size, scaleRounds)); err != nil {
		return err
	}

	for r.rounds < scaleRounds {
		if err := r.evaluate(ctx); err != nil {
			return err
		}

		if r.rounds == scaleRounds/2 { // five and a half of ten rounds are 11/20 of the samples
			if err := r.killLeader(ctx, uint64(r.size)*11/20); err != nil {
				return err
			}
		}

		r.rounds++
		if err := r.waitAndRecordSize(ctx, "c", r.rounds); err != nil {
			return err
		}
		fmt.Fprintf(r.log, "%d samples: round %d is published\n", r.size, r.rounds)
	}

	if r.samples != r.size {
		return fmt.Errorf("the last version has %d samples", r.samples)
	}
	return r.waitForView(ctx)
}

// evaluate seals a model version with one outcome, which the next round waits for.
func (r *scaleRun) evaluate(ctx context.Context) error {
	if r.rounds == 0 {
		return nil
	}

	version := "c." + strconv.Itoa(r.rounds)
	options := api.OutcomesOptions{Space: "s", Model: "m@" + version, ContentType: jsonLines}
	outcome := strings.NewReader(`{"example":"a","scenario":{"light":"low"},"correct":true}`)
	if _, err := r.client.PostOutcomes(ctx, options, outcome); err != nil {
		return err
	}

	_, err := r.client.SealModel(ctx, "m", version, 1)
	return err
}

// killLeader kills the leader once that many samples are committed, and starts it again.
func (r *scaleRun) killLeader(ctx context.Context, committed uint64) error {
	err := testbed.WaitUntil(ctx, r.timeout, "half of the round is committed", func() bool {
		all, err := r.client.Campaigns(ctx)
		return err == nil && all[0].Committed >= committed
	})
	if err != nil {
		return err
	}

	leader, err := r.cluster.Leader(ctx)
	if err != nil {
		return err
	}

	// Take a last reading of the leader's CPU time, which /proc forgets when it exits.
	r.servers.read()
	leader.Kill()
	return r.startAgain(ctx, leader)
}

func (r *scaleRun) startAgain(ctx context.Context, n *testbed.Node) error {
	if err := n.Start(ctx); err != nil {
		return err
	}
	r.servers.add(n.Process.Process.Pid)
	return r.cluster.WaitHealthy(ctx)
}

// restart stops the leader gracefully, and starts it again.
func (r *scaleRun) restart(ctx context.Context) error {
	leader, err := r.cluster.Leader(ctx)
	if err != nil {
		return err
	}
	if err := leader.Process.Process.Signal(syscall.SIGINT); err != nil {
		return err
	}

	for stopped := false; !stopped; {
		// Keep reading, so that the CPU time of the shutdown is counted.
		r.servers.read()
		select {
		case <-leader.Exited:
			stopped = true
		case <-time.After(10 * time.Millisecond):
		case <-ctx.Done():
			return ctx.Err()
		}
	}

	r.servers.reset() // forgets only the peak memory, so that the peak is that of the restart
	if err := r.startAgain(ctx, leader); err != nil {
		return err
	}
	return r.query(ctx)
}

// waitAndRecordSize waits for a dataset version, and sets r.samples to its size, which later steps read.
func (r *scaleRun) waitAndRecordSize(ctx context.Context, name string, version int) error {
	return r.retry(ctx, fmt.Sprintf("%s@%d is not published", name, version), func() error {
		d, err := r.client.Dataset(ctx, name, version)
		if err == nil {
			r.samples = int(d.Samples)
		}
		return err
	})
}

// retry retries until try succeeds. It polls slowly, because its requests count towards the servers' CPU time.
func (r *scaleRun) retry(ctx context.Context, problem string, try func() error) error {
	for {
		err := try()
		if err == nil {
			return nil
		}
		select {
		case <-time.After(250 * time.Millisecond):
		case <-ctx.Done():
			return fmt.Errorf("%s: %w", problem, err)
		}
	}
}

// waitForView waits until the leader's view has applied every change.
func (r *scaleRun) waitForView(ctx context.Context) error {
	return r.retry(ctx, "the view does not catch up", func() error {
		status, err := r.client.Status(ctx)
		if err == nil && status.ViewSequence < status.Sequence {
			err = fmt.Errorf("it has applied %d of %d changes", status.ViewSequence, status.Sequence)
		}
		return err
	})
}

func (r *scaleRun) query(ctx context.Context) error {
	_, err := r.sql(ctx, "SELECT count(*) FROM s.samples")
	return err
}

// sql returns the first row of a query on the latest state. It retries while the view catches up.
func (r *scaleRun) sql(ctx context.Context, query string) ([]any, error) {
	for {
		status, err := r.client.Status(ctx)
		if err != nil {
			return nil, err
		}

		table, err := r.client.SQL(ctx, query, status.Sequence)
		if err == nil {
			return table.Rows[0], nil
		}
		if ctx.Err() != nil || !errors.Is(err, loop.ErrUnavailable) {
			return nil, err
		}
	}
}

// checkCounts checks that the state, the latest version and the view agree on the requested number of samples, and that
// no two samples have the same content.
func (r *scaleRun) checkCounts(ctx context.Context) error {
	want := r.size + 100*(r.rounds-scaleRounds) // see runExtraRound
	all, err := r.client.Campaigns(ctx)
	if err != nil {
		return err
	}

	// Millions of whole digests exceed the memory of a query. _digest is a prefix, and distinct prefixes imply distinct
	// digests.
	row, err := r.sql(ctx, "SELECT count(*)::VARCHAR, count(DISTINCT _digest)::VARCHAR FROM s.samples")
	if err != nil {
		return err
	}

	for what, got := range map[string]any{
		"requested":   all[0].Requested,
		"committed":   all[0].Committed,
		"published":   r.samples,
		"in the view": row[0],
		"distinct":    row[1],
	} {
		if fmt.Sprint(got) != strconv.Itoa(want) {
			err = errors.Join(err, fmt.Errorf("%v samples are %s, not %d", got, what, want))
		}
	}
	return err
}

// runExtraRound extends the campaign by a round of 100 samples, and waits until that is published.
func (r *scaleRun) runExtraRound(ctx context.Context) error {
	if err := r.evaluate(ctx); err != nil {
		return err
	}
	if err := r.cli(ctx, "campaign", "extend", "c", "--samples", "+100", "--rounds", "+1"); err != nil {
		return err
	}
	r.rounds++
	return r.waitAndRecordSize(ctx, "c", r.rounds)
}

// revise runs a command that withdraws a sample, and waits for the version with its replacement.
func (r *scaleRun) revise(ctx context.Context, args ...string) error {
	if err := r.cli(ctx, args...); err != nil {
		return err
	}
	r.revisions++
	return r.waitAndRecordSize(ctx, "c.revised", r.revisions)
}

// lookUpSample returns a preparation that finds a sample's digest.
func lookUpSample(name string) func(*scaleRun, context.Context) error {
	return func(r *scaleRun, ctx context.Context) error {
		item, err := r.client.ReviewItem(ctx, "c", name)
		r.digests = []loop.Digest{item.Digest}
		return err
	}
}

func (r *scaleRun) listSamples(ctx context.Context) error {
	r.digests = make([]loop.Digest, 0, r.samples)
	for row, err := range r.client.Manifest(ctx, "c", r.rounds) {
		if err != nil {
			return err
		}
		r.digests = append(r.digests, row.Digest)
	}
	return nil
}

// postScores posts a score for each of r.digests, 50,000 at a time, for a model that the campaign does not learn from.
func (r *scaleRun) postScores(ctx context.Context) error {
	model := fmt.Sprintf("posted@%d", len(r.digests)) // so steps of different sizes post for different versions
	for digests := range slices.Chunk(r.digests, 50_000) {
		var body []byte
		for i, d := range digests {
			body = fmt.Appendf(body, "{\"sample\":\"%s\",\"score\":%d}\n", d, i)
		}

		_, err := r.client.PostScores(ctx, api.OutcomesOptions{
			Space:       "s",
			Model:       model,
			ContentType: jsonLines,
		}, bytes.NewReader(body))
		if err != nil {
			return err
		}
	}

	return r.waitForView(ctx)
}

func pythonStep(name string) func(*scaleRun) []string {
	return func(r *scaleRun) []string {
		return []string{r.python, "-c", scaleScript, name, strconv.Itoa(r.samples)}
	}
}
