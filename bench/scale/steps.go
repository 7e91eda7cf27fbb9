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
		check: func(r *scaleRun, ctx context.Context) error {
			return errors.Join(r.checkCounts(ctx), r.checkPlanted(ctx))
		},
	},
	{
		name:      "gc",
		operation: "`lake gc`, which deletes merged parts",
		needs:     "generate",
		do:        func(r *scaleRun, ctx context.Context) error { return r.cli(ctx, "lake", "gc") },
	},
	{name: "restart", operation: "restart and first query", needs: "generate", do: (*scaleRun).restart},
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
	{
		name:      "digest",
		operation: "the first request for that version, which computes its digest",
		needs:     "reject",
		do:        (*scaleRun).lookUpLatest,
	},
	// This step scores the sample that "reject" has withdrawn. It must come before "erase".
	{
		name:      "withdrawn",
		operation: "a score for a withdrawn sample",
		needs:     "reject",
		do: func(r *scaleRun, ctx context.Context) error {
			r.digests = []loop.Digest{r.Sample}
			return r.postScores(ctx)
		},
	},
	{
		name:      "erase",
		operation: "erasing a sample, with the revised version",
		needs:     "generate",
		prepare:   lookUpSample(erasedSample),
		do: func(r *scaleRun, ctx context.Context) error {
			return r.revise(ctx, "sample", "erase", r.Sample.String(), "--reason", "benchmark", "--yes")
		},
	},
	{
		name:      "purge",
		operation: "the purge after it, and a query",
		needs:     "erase",
		check:     (*scaleRun).checkCounts,
		do: func(r *scaleRun, ctx context.Context) error {
			if err := r.cli(ctx, "lake", "gc"); err != nil {
				return err
			}
			return r.query(ctx) // which waits for the view's new file
		},
	},
	{
		name:      "last-round",
		operation: "a round of 100, after the purge",
		needs:     "purge",
		do:        (*scaleRun).runExtraRound,
		check:     (*scaleRun).checkCounts,
	},
	{name: "manifest", operation: "reading the last manifest", needs: "generate", do: (*scaleRun).readManifest},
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
seed: %d
samples: %d
rounds: %d
unit_size: 512
gates: [duplicates]
learn_from: [{model_line: m}]
`
	scaleSeed   = 1
	scaleRounds = 10
	// extraSamples is the size of each later round.
	extraSamples = 100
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
	document := fmt.Appendf(nil, scaleCampaign, scaleSeed, r.size, scaleRounds)
	if _, err := r.client.CreateCampaign(ctx, document); err != nil {
		return err
	}

	for r.Rounds < scaleRounds {
		if err := r.evaluate(ctx); err != nil {
			return err
		}

		if r.Rounds == scaleRounds/2 && !r.Killed { // five and a half of ten rounds are 11/20 of the samples
			if err := r.killLeader(ctx, uint64(r.size)*11/20); err != nil {
				return err
			}
		}

		// Like a training job, ask for each version, and with it for its digest.
		if err := r.waitForRound(ctx); err != nil {
			return err
		}
		if err := r.lookUpLatest(ctx); err != nil {
			return err
		}
		fmt.Fprintf(r.log, "%d samples: round %d is published\n", r.size, r.Rounds)
	}

	return r.waitForView(ctx)
}

// evaluate seals a model version with one outcome, which the next round waits for. It may be repeated.
func (r *scaleRun) evaluate(ctx context.Context) error {
	if r.Rounds == 0 {
		return nil
	}

	version := "c." + strconv.Itoa(r.Rounds)
	options := api.OutcomesOptions{Space: "s", Model: "m@" + version, Run: "bench", ContentType: jsonLines}
	outcome := strings.NewReader(`{"example":"a","scenario":{"light":"low"},"correct":true}`)
	if _, err := r.client.PostOutcomes(ctx, options, outcome); err != nil {
		return err
	}

	_, err := r.client.SealModel(ctx, "m", version, 1)
	return err
}

// killLeader kills the leader once that many samples are committed, and starts it again.
func (r *scaleRun) killLeader(ctx context.Context, committed uint64) error {
	err := r.retry(ctx, "half of the round is not committed", func() error {
		all, err := r.client.Campaigns(ctx)
		if err == nil && all[0].Committed < committed {
			err = fmt.Errorf("%d samples are", all[0].Committed)
		}
		return err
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
	if err := r.update(func() { r.Killed = true }); err != nil {
		return err
	}
	return r.startAgain(ctx, leader)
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

	// Forget the old process's memory, so that the peak is that of the restart.
	r.sample(false /* exact */)
	err = r.update(func() {
		r.servers.reset()
		r.current.Peak.Memory = 0
	})
	if err != nil {
		return err
	}
	if err := r.startAgain(ctx, leader); err != nil {
		return err
	}
	return r.query(ctx)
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

// runExtraRound extends the campaign by a small round, and waits until that is published.
func (r *scaleRun) runExtraRound(ctx context.Context) error {
	if r.current.Published {
		return nil
	}
	campaign, err := r.client.Campaign(ctx, "c")
	if err != nil {
		return err
	}

	if campaign.Rounds == r.Rounds { // otherwise an interrupted attempt has extended it
		if err := r.evaluate(ctx); err != nil {
			return err
		}
		err := r.cli(ctx, "campaign", "extend", "c", "--samples", "+"+strconv.Itoa(extraSamples), "--rounds", "+1")
		if err != nil {
			return err
		}
	}
	return r.waitForRound(ctx)
}

// revise runs a command that withdraws a sample, and waits for the version with its replacement.
func (r *scaleRun) revise(ctx context.Context, args ...string) error {
	if r.current.Published {
		return nil
	}
	if !r.current.Withdrawn {
		// An interruption must not leave it unknown whether the command has run.
		if err := r.cli(context.WithoutCancel(ctx), args...); err != nil {
			return err
		}
		if err := r.update(func() { r.current.Withdrawn = true }); err != nil {
			return err
		}
	}
	return r.waitForRevision(ctx)
}

// lookUpSample returns a preparation that finds a sample's digest.
func lookUpSample(name string) func(*scaleRun, context.Context) error {
	return func(r *scaleRun, ctx context.Context) error {
		// waitForRevision polls this version, so its digest is computed now.
		if _, err := r.client.Dataset(ctx, "c", r.Rounds); err != nil {
			return err
		}

		item, err := r.client.ReviewItem(ctx, "c", name)
		if err != nil {
			return err
		}
		return r.update(func() { r.Sample = item.Digest })
	}
}

func (r *scaleRun) listSamples(ctx context.Context) error {
	r.digests = make([]loop.Digest, 0, r.Samples)
	for row, err := range r.client.Manifest(ctx, "c", r.Rounds) {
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
		return []string{r.python, "-c", scaleScript, name, strconv.Itoa(r.Samples)}
	}
}
