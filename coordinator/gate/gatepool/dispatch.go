package gatepool

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"hone/internal/lists"
	"hone/internal/wait"
	"hone/loop"
	"hone/loop/sample"
)

// This file routes work to judges. A judge is a gate machine, represented by its session, or the server's own stage,
// represented by serverJudge. A job, or batch, goes through three layers:
//
//   - run gives the deliveries that failed on one judge a second chance on another;
//   - race finds a judge that returns a result, with retries and hedged requests;
//   - runOnJudge runs the job on one judge, and verifies and audits the result.

// serverJudge stands for the server where a judge is expected. It is nil, since the server has no session.
var serverJudge *session

const (
	// maxJudgeFailures is how many judges may fail a whole batch. The batch itself may be what crashes them.
	maxJudgeFailures = 4
	// avoidFor is how long other machines are preferred to one that failed. It doubles with each consecutive failure,
	// up to maxDoublings times.
	avoidFor     = 10 * time.Second
	maxDoublings = 6
)

// Judge judges deliveries, each campaign's on a machine or else on the server, and returns their results in order. A
// result has loop.ErrRerouted if the campaign's capacity changed so that the caller must queue it again. Judge itself
// fails only when ctx ends.
func (p *Pool) Judge(
	ctx context.Context,
	lookup func(string, int) (*loop.Definition, []string, error),
	epoch uint64,
	deliveries []loop.Delivery,
) ([]loop.Judged, error) {
	// Group the deliveries into one job per campaign that has machines. The other campaigns get a nil job, and their
	// deliveries are judged locally. positions and local are indices into deliveries.
	jobs := map[string]*job{}
	positions := map[string][]int{}
	var local []int
	for i := range deliveries {
		d := &deliveries[i]
		definition, gates, err := lookup(d.Unit.Campaign, d.Unit.Round)
		j, known := jobs[d.Unit.Campaign]
		if err == nil && !known {
			if p.Capacity(gates, definition.Generator).Pooled() {
				j = &job{epoch: epoch, gates: gates}
			}
			jobs[d.Unit.Campaign] = j
		}

		if hasMachines := j != nil; err != nil || !hasMachines { // the stage repeats a failed lookup, and reports it
			local = append(local, i)
			continue
		}
		if j.definition(d.Unit.Round) == nil {
			j.rounds = append(j.rounds, definition)
		}

		j.deliveries = append(j.deliveries, toWire(d))
		positions[d.Unit.Campaign] = append(positions[d.Unit.Campaign], i)
	}

	if len(local) == len(deliveries) {
		return p.Stage.Judge(ctx, lookup, epoch, deliveries)
	}

	judged := make([]loop.Judged, len(deliveries))
	var running sync.WaitGroup
	for campaign, at := range positions {
		running.Go(func() { scatter(judged, at, p.run(ctx, jobs[campaign])) })
	}

	results, err := p.Stage.Judge(ctx, lookup, epoch, lists.Map(local, func(at int) loop.Delivery {
		return deliveries[at]
	}))
	scatter(judged, local, results)
	running.Wait()
	if err != nil || ctx.Err() != nil {
		return nil, fmt.Errorf("gate pool: judge: %w", ctx.Err())
	}
	return judged, nil
}

// scatter copies each result to its position in into.
func scatter(into []loop.Judged, positions []int, results []loop.Judged) {
	for i := range results {
		into[positions[i]] = results[i]
	}
}

// Repack writes the packs of judged deliveries again under another epoch, on any machine or else on the server.
func (p *Pool) Repack(ctx context.Context, epoch uint64, before []loop.Judged) ([]loop.Judged, error) {
	// Split the deliveries into parts of at most sample.MaxUnit samples, one job each.
	var parts [][]loop.Judged
	samples := 0
	first := 0
	for i := range before {
		samples += before[i].Delivery.Unit.Count
		if i+1 == len(before) || samples+before[i+1].Delivery.Unit.Count > sample.MaxUnit {
			parts = append(parts, before[first:i+1])
			samples = 0
			first = i + 1
		}
	}

	var running sync.WaitGroup
	for i, part := range parts {
		j := &job{epoch: epoch, repack: true, deliveries: make([]wireDelivery, len(part))}
		for k := range part {
			j.deliveries[k] = toWire(&part[k].Delivery)
			j.deliveries[k].Judged = new(resultOf(&part[k]))
		}
		running.Go(func() { parts[i] = p.run(ctx, j) })
	}

	running.Wait()
	if err := ctx.Err(); err != nil {
		return nil, fmt.Errorf("gate pool: repack: %w", err)
	}
	return slices.Concat(parts...), nil
}

// jobHistory tracks which judges have had a job, and how many failed it.
type jobHistory struct {
	tried    []*session
	failures int
}

// run returns one result per delivery of a job. Deliveries with an error go to a second judge, whose result is final.
func (p *Pool) run(ctx context.Context, j *job) []loop.Judged {
	var history jobHistory
	first := p.race(ctx, j, &history, false /* secondOpinion */)
	if first.err != nil {
		return lists.Map(j.deliveries, func(d wireDelivery) loop.Judged {
			return loop.Judged{Delivery: d.delivery(), Err: first.err}
		})
	}

	failed := lists.Filter(lists.Indices(len(first.judged)), func(i int) bool { return first.judged[i].Err != nil })

	if len(failed) == 0 || first.judge == serverJudge { // the server's errors are final
		return first.judged
	}

	// A gate that is still loading is no reason to pass the bytes through the server, so mark the server as tried.
	if errors.Is(first.judged[failed[0]].Err, loop.ErrGateLoading) {
		history.tried = append(history.tried, serverJudge)
	}

	second := p.race(ctx, j.subset(failed), &history, true /* secondOpinion */)
	if second.err != nil {
		return first.judged
	}

	// If the second judge succeeded where the first failed, the fault was the first judge's.
	i := slices.IndexFunc(second.judged, func(j loop.Judged) bool { return j.Err == nil })
	if i >= 0 {
		p.avoid(first.judge, first.judged[failed[i]].Err)
	}

	// The campaign is charged for what both judges used of outside services.
	for i, at := range failed {
		second.judged[i].Usage = second.judged[i].Usage.Plus(first.judged[at].Usage)
	}
	scatter(first.judged, failed, second.judged)
	return first.judged
}

// judgeResult is the result of a job on one judge.
type judgeResult struct {
	judge  *session
	judged []loop.Judged
	err    error
}

// errNoJudge means that every judge has had the job.
var errNoJudge = errors.New("no other judge has the gates")

// race returns the first valid result of a job. It starts another judge when one fails or takes too long. The server
// is the last resort, and only while the campaign has machines: otherwise the caller's queue for the server applies
// its own limits. secondOpinion, which is set for deliveries that failed on a first judge, waives that condition.
func (p *Pool) race(ctx context.Context, j *job, history *jobHistory, secondOpinion bool) judgeResult {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	results := make(chan judgeResult)
	var running []*session
	lastErr := errNoJudge
	for {
		// The number of machines does not depend on the generator, so none is named.
		needsMachines := !secondOpinion && !j.repack
		if len(running) == 0 && needsMachines && p.Capacity(j.gates, "").Machines == 0 {
			return judgeResult{err: loop.ErrRerouted}
		}

		// Start one more judge, if any is left. Without one, wait for those that are running.
		s, timeout, ok := p.choose(j, history)
		if ok {
			running = append(running, s)
			// A cancelled attempt may outlive the race, but only until its judge notices.
			go func() {
				judged, err := p.runOnJudge(ctx, s, j)
				wait.Send(ctx, results, judgeResult{s, judged, err})
			}()
		} else if len(running) == 0 {
			return judgeResult{err: lastErr}
		}

		select {
		case r := <-results:
			at := slices.Index(running, r.judge)
			if r.err == nil {
				slower, backups := running[:at], running[at+1:] // running is in starting order
				p.recordSuccess(r)
				for _, slow := range slower {
					p.avoid(slow, errors.New("another judge finished its batch first"))
				}

				// Backups that are cancelled now have given no opinion, so they remain available for a second one.
				history.tried = slices.DeleteFunc(history.tried, func(s *session) bool {
					return slices.Contains(backups, s)
				})
				return r
			}

			// The audit has already asked the other judges. They disagree, and none is known to be at fault.
			if errors.Is(r.err, errUndecided) {
				return r
			}
			running = slices.Delete(running, at, at+1)
			lastErr = r.err
			history.failures++
			p.avoid(r.judge, r.err)
		case <-time.After(timeout): // hedge with another judge
		case <-ctx.Done():
			return judgeResult{err: ctx.Err()}
		}
	}
}

// recordSuccess stops avoiding a machine that has judged every delivery of a job without an error.
func (p *Pool) recordSuccess(r judgeResult) {
	if r.judge == serverJudge || slices.ContainsFunc(r.judged, func(j loop.Judged) bool { return j.Err != nil }) {
		return
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	r.judge.failures = 0
	r.judge.avoidUntil = time.Time{}
}

// choose picks the next judge for a job, and returns how long to wait for it. It picks the least loaded machine that
// has not had the job, avoided ones last, or else the server. ok is false if no judge is left. The job is added to a
// machine's batches and load, so the caller must pass it to runOnJudge, which removes it from both.
func (p *Pool) choose(j *job, history *jobHistory) (best *session, timeout time.Duration, ok bool) {
	if history.failures >= maxJudgeFailures {
		return nil, p.o.HedgeDelay, false
	}

	p.mu.Lock()
	defer p.mu.Unlock()

	// A machine's rank is its samples per slot, including half of this job, so that larger machines get large jobs. An
	// avoided machine ranks after all others.
	now := time.Now()
	n := j.samples()
	rank := func(s *session) float64 {
		busy := (float64(s.load.samples) + float64(n)/2) / float64(s.Slots)
		if now.Before(s.avoidUntil) {
			return busy + 1e9
		}
		return busy
	}

	for _, s := range p.eligible(j.gates) {
		if slices.Contains(history.tried, s) {
			continue
		}
		// Among equal ranks, prefer the machine that has judged fewer samples.
		if best == nil || rank(s) < rank(best) || (rank(s) == rank(best) && s.judged < best.judged) {
			best = s
		}
	}

	if best != nil {
		history.tried = append(history.tried, best)
		best.batches++
		return best, p.assign(best, j), true
	}

	// Only the server is left, unless it has had the job or lacks a gate.
	if slices.Contains(history.tried, serverJudge) || len(p.missingOnServer(j.gates)) > 0 {
		return nil, p.o.HedgeDelay, false
	}
	history.tried = append(history.tried, serverJudge)
	return serverJudge, p.o.HedgeDelay, true
}

// assign adds a job to a machine's load, and returns how long to wait for its response. The caller holds the lock.
func (p *Pool) assign(s *session, j *job) time.Duration {
	s.load.advance(time.Now(), s.Slots)
	s.load.samples += j.samples()
	if cost := p.costs[keyOf(j.gates, j.generator())]; cost != nil {
		// Wait four times as long as the machine should need for all of its load.
		expected := cost.perSample * time.Duration(1+s.load.samples/s.Slots)
		return max(p.o.HedgeDelay, 4*expected)
	}
	return p.o.HedgeDelay
}

// avoid makes choose prefer other machines to one that failed, for a period that grows with its failures. A gate that
// is still loading starts such a period too, but does not count as a failure.
func (p *Pool) avoid(s *session, cause error) {
	if s == serverJudge {
		return
	}

	p.mu.Lock()
	now := time.Now()
	newlyAvoided := !now.Before(s.avoidUntil)
	s.lastError = cause.Error()

	if newlyAvoided {
		s.avoidUntil = now.Add(avoidFor << min(s.failures, maxDoublings))
		if !errors.Is(cause, loop.ErrGateLoading) {
			s.failures++
		}
	}
	p.mu.Unlock()

	if newlyAvoided && !errors.Is(cause, loop.ErrGateLoading) {
		p.o.Logger.Warn("a gate machine failed; its batch goes to another judge", "machine", s.Name, "error", cause)
	}
}

// runOnJudge runs a job on one judge, and verifies and audits a machine's result.
func (p *Pool) runOnJudge(ctx context.Context, s *session, j *job) ([]loop.Judged, error) {
	if s == serverJudge {
		if !wait.Send(ctx, p.serverJobs, struct{}{}) { // a semaphore
			return nil, ctx.Err()
		}
		defer func() { <-p.serverJobs }()
		out, err := j.runOn(ctx, p.Stage)
		return out.judged, err
	}

	defer func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		s.batches--
		s.closeIfDrained()
	}()

	p.mu.Lock()
	warm := s.warm[keyOf(j.gates, j.generator())] // the machine has finished a batch of this kind before
	p.mu.Unlock()

	r, perSample, err := p.call(ctx, s, j)
	var judged []loop.Judged
	if err == nil {
		judged, err = p.verify(ctx, s, j, r)
	}
	if err == nil && !j.repack {
		p.account(s, j, judged, perSample, warm)
		err = p.audit(ctx, s, j, judged)
	}

	switch {
	case errors.Is(err, errUndecided):
		return nil, err
	case err != nil: // not wrapped, because a *loop.Error would blame the worker
		return nil, fmt.Errorf("gate machine %s: %s", s.Name, err.Error())
	}
	return judged, nil
}
