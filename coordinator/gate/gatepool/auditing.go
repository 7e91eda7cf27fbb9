package gatepool

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"hone/coordinator/gate/gatepool/audit"
	"hone/loop"
)

// This file connects the pool to package audit, which decides which verdicts of a gate machine a second judge repeats
// (a recheck), and who is wrong if they differ. The pool sends the rechecks, limits those that run on the server, and
// holds (cordons) the machines that are found wrong. A routine audit rechecks a sample of a batch's verdicts; a dispute
// between two judges may need further rechecks.

const (
	// The server reads at most firstAllowance staged bytes for routine audits, plus allowanceShare of those that
	// machines judge, and saves up at most maxAllowance. So Pool.allowance is a token bucket of bytes.
	firstAllowance = 2 << 20
	allowanceShare = 0.0025
	maxAllowance   = 256 << 20
	// serverAuditTime is how long a routine audit on the server should take; minServerAudit samples are allowed anyway.
	serverAuditTime = time.Second
	minServerAudit  = 4
	// minRecheckTimeout is the least time allowed for a second opinion.
	minRecheckTimeout = 5 * time.Second
	// recheckPriority is above every campaign's, because a batch waits for its audit.
	recheckPriority = 100
)

// errUndecided marks the error of a batch whose judges disagree.
var errUndecided = errors.New("the judgements are disputed")

// batchAudit runs the audit of one batch.
type batchAudit struct {
	pool *Pool
	ctx  context.Context
	job  *job
	// judges has the batch's machine, its peers and the server, by name.
	judges map[string]*session
	// positions locates each sample of the batch in the job.
	positions []samplePosition
	// serverBytes counts the staged bytes that the server has read.
	serverBytes int64
}

// samplePosition is the index of a delivery in its job, and of a sample in that delivery.
type samplePosition struct{ delivery, offset int }

// audit has other judges check the result of machine s, and holds the machines that are wrong. An error means that the
// result must be discarded.
func (p *Pool) audit(ctx context.Context, s *session, j *job, judged []loop.Judged) error {
	a := &batchAudit{pool: p, ctx: ctx, job: j, judges: map[string]*session{s.Name: s, audit.Server: serverJudge}}
	serverHasGates := len(p.missingOnServer(j.gates)) == 0
	batch := &audit.Batch{Machine: s.Name, Server: serverHasGates}

	// Flatten the deliveries' verdicts into one batch.
	var stagedBytes int64
	for i := range judged {
		for offset, v := range judged[i].Verdicts {
			batch.Verdicts = append(batch.Verdicts, v)
			a.positions = append(a.positions, samplePosition{i, offset})
			stagedBytes += a.stagedBytes(len(a.positions) - 1)
		}
	}
	if len(batch.Verdicts) == 0 {
		return nil
	}

	onServer := a.chooseSecondJudges(s, batch, stagedBytes)
	outcome := p.auditor.Audit(batch, a.recheckAll, time.Now())

	// Free the server if the audit reserved it, charge its allowance, and update the statistics.
	p.mu.Lock()
	if onServer {
		p.serverAuditRunning = false
	}
	p.allowance = max(0, p.allowance-float64(a.serverBytes))
	p.checked += uint64(outcome.Checked)
	p.disputes += uint64(outcome.Disputes)
	warn := outcome.Unstable != "" && time.Since(p.lastWarning) >= time.Minute
	if warn {
		p.lastWarning = time.Now()
	}
	p.mu.Unlock()

	if warn {
		p.o.Logger.Warn("a gate is not deterministic, so its machines cannot be audited", "why", outcome.Unstable)
	}
	if err := ctx.Err(); err != nil { // the audit is incomplete
		return err
	}

	for _, finding := range outcome.Wrong {
		p.hold(a.judges[finding.Machine], finding)
	}
	if outcome.Undecided != "" {
		return fmt.Errorf("%w: %s", errUndecided, outcome.Undecided)
	}

	// The machine may have been held by this audit, or by a concurrent one.
	p.mu.Lock()
	defer p.mu.Unlock()
	if s.status == statusHeld {
		return fmt.Errorf("it is held: %s", s.reason)
	}
	return nil
}

// chooseSecondJudges fills in the batch's peers: the other healthy machines with the gate versions of s. Without any,
// it reserves the server, which runs one routine audit at a time and only within its allowance. If the server is not
// reserved, batch.ServerLimit stays 0, and a batch without peers is not checked.
func (a *batchAudit) chooseSecondJudges(s *session, batch *audit.Batch, stagedBytes int64) (onServer bool) {
	p, j := a.pool, a.job
	p.mu.Lock()
	defer p.mu.Unlock()

	p.allowance = min(p.allowance+allowanceShare*float64(stagedBytes), maxAllowance)
	for _, peer := range p.eligible(j.gates) {
		sameVersions := !slices.ContainsFunc(j.gates, func(name string) bool {
			return peer.Gates[name].Version != s.Gates[name].Version
		})
		if peer.Name != s.Name && sameVersions && !time.Now().Before(peer.avoidUntil) {
			batch.Peers = append(batch.Peers, peer.Name)
			a.judges[peer.Name] = peer
		}
	}

	slices.Sort(batch.Peers)

	onServer = len(batch.Peers) == 0 && batch.Server && !p.serverAuditRunning
	if onServer {
		p.serverAuditRunning = true
		batch.ServerLimit = p.serverLimit(j, float64(stagedBytes)/float64(len(batch.Verdicts)))
	}
	return onServer
}

// serverLimit returns how many samples of the given mean staged size the server may check. The caller holds the lock.
func (p *Pool) serverLimit(j *job, size float64) int {
	limit := minServerAudit
	if interval := p.serverInterval(j.gates, j.generator()); interval > 0 {
		limit = max(limit, int(serverAuditTime/interval))
	}
	return int(min(float64(limit), p.allowance/max(size, 1)))
}

// stagedBytes returns the size of a sample, or 0 if its bytes came with the delivery.
func (a *batchAudit) stagedBytes(sample int) int64 {
	at := a.positions[sample]
	d := &a.job.deliveries[at.delivery]
	if d.Bytes != nil {
		return 0
	}
	return d.Delivery.Samples[at.offset].Length
}

// recheckAll implements audit.JudgeFunc: it sends the requests concurrently. A judge that fails has a nil result.
func (a *batchAudit) recheckAll(requests []audit.Request) [][]loop.Verdict {
	verdictLists := make([][]loop.Verdict, len(requests))
	var running sync.WaitGroup
	for i, asked := range requests {
		// Build a job with only the requested samples, grouped by delivery.
		j := *a.job
		j.recheck = true
		j.deliveries = nil
		lastDelivery := -1
		for _, sample := range asked.Samples {
			at := a.positions[sample]
			if at.delivery != lastDelivery {
				j.deliveries = append(j.deliveries, a.job.deliveries[at.delivery])
				lastDelivery = at.delivery
			}

			d := &j.deliveries[len(j.deliveries)-1]
			d.Offsets = append(d.Offsets, at.offset)
			d.Priority = recheckPriority
			if asked.Judge == audit.Server {
				a.serverBytes += a.stagedBytes(sample)
			}
		}

		running.Go(func() {
			s := a.judges[asked.Judge]
			verdicts, err := a.pool.recheck(a.ctx, s, &j)
			if err == nil {
				verdictLists[i] = verdicts
			} else if a.ctx.Err() == nil {
				a.pool.avoid(s, fmt.Errorf("second opinion: %w", err))
			}
		})
	}

	running.Wait()
	return verdictLists
}

// recheck returns a judge's verdicts on the samples that j selects.
func (p *Pool) recheck(ctx context.Context, s *session, j *job) ([]loop.Verdict, error) {
	if s == serverJudge {
		out, err := j.runOn(ctx, p.Stage)
		return out.verdicts, err
	}

	p.mu.Lock()
	timeout := p.assign(s, j) // call removes this load again

	// Another batch waits for this second opinion, which skips the machine's queue, so use a shorter timeout. Keep the
	// long one for a machine that may still have to load the gates, unless it has failed before.
	key := keyOf(j.gates, j.generator())
	hasLoadedGates := s.warm[key] // it has finished such a batch before
	if p.costs[key] != nil && (hasLoadedGates || s.failures > 0) {
		const margin = 8 // the multiple of the expected time that is allowed
		samplesPerSlot := 1 + j.samples()/s.Slots
		timeout = max(minRecheckTimeout, margin*p.costs[key].perSample*time.Duration(samplesPerSlot))
	}
	p.mu.Unlock()

	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	r, _, err := p.call(ctx, s, j)
	if err != nil {
		return nil, err
	}

	// The response must have exactly one verdict for each requested sample, in order.
	var indices []uint64
	for i := range j.deliveries {
		for _, offset := range j.deliveries[i].Offsets {
			indices = append(indices, j.deliveries[i].Delivery.Samples[offset].Index)
		}
	}
	if !slices.EqualFunc(r.Verdicts, indices, func(v loop.Verdict, index uint64) bool { return v.Index == index }) {
		return nil, errors.New("invalid response: the judgements are for other samples")
	}
	return r.Verdicts, nil
}
