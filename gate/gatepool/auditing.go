package gatepool

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"hone/gate/gatepool/audit"
	"hone/loop"
)

const (
	// The server reads at most firstAllowance staged bytes for routine audits, plus allowanceShare of those that
	// machines judge, and saves up at most maxAllowance.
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
var errUndecided = errors.New("the verdicts are disputed")

// batchAudit runs the audit of one batch.
type batchAudit struct {
	pool *Pool
	ctx  context.Context
	job  *job
	// judges has the machines by name, and positions the delivery and offset of each sample.
	judges    map[string]*session
	positions [][2]int
	// serverBytes counts the staged bytes that the server has read.
	serverBytes int64
}

// audit has other judges check a machine's result, and holds the machines that are wrong. An error means that the
// result must be discarded.
func (p *Pool) audit(ctx context.Context, s *session, j *job, judged []loop.Judged) error {
	a := &batchAudit{pool: p, ctx: ctx, job: j, judges: map[string]*session{s.Name: s}}
	b := &audit.Batch{Machine: s.Name, Server: len(p.missingOnServer(j.gates)) == 0}
	// Flatten the deliveries' verdicts into one batch.
	var staged int64
	for i := range judged {
		for offset, v := range judged[i].Verdicts {
			b.Verdicts = append(b.Verdicts, v)
			a.positions = append(a.positions, [2]int{i, offset})
			staged += a.stagedBytes(len(a.positions) - 1)
		}
	}
	if len(b.Verdicts) == 0 {
		return nil
	}
	// Choose the second judges: other healthy machines with the same gate versions or, without any, the server, which
	// runs one routine audit at a time and only within its allowance.
	p.mu.Lock()
	p.allowance = min(p.allowance+allowanceShare*float64(staged), maxAllowance)
	for _, peer := range p.eligibleFor(j) {
		sameVersions := !slices.ContainsFunc(j.gates, func(name string) bool {
			return peer.Gates[name].Version != s.Gates[name].Version
		})
		if peer.Name != s.Name && sameVersions && !time.Now().Before(peer.avoidUntil) {
			b.Peers = append(b.Peers, peer.Name)
			a.judges[peer.Name] = peer
		}
	}
	onServer := len(b.Peers) == 0 && b.Server && !p.auditing
	if onServer {
		p.auditing = true
		b.ServerLimit = p.serverLimit(j, float64(staged)/float64(len(b.Verdicts)))
	}
	p.mu.Unlock()
	slices.Sort(b.Peers)

	o := p.auditor.Audit(b, a.recheckAll, time.Now())

	// Charge the allowance and update the statistics.
	p.mu.Lock()
	p.auditing = p.auditing && !onServer
	p.allowance = max(0, p.allowance-float64(a.serverBytes))
	p.checked = p.checked + uint64(o.Checked)
	p.disputes = p.disputes + uint64(o.Disputes)
	warn := o.Unstable != "" && time.Since(p.lastWarning) >= time.Minute
	if warn {
		p.lastWarning = time.Now()
	}
	p.mu.Unlock()
	if warn {
		p.o.Logger.Warn("a gate is not deterministic, so its machines cannot be audited", "why", o.Unstable)
	}
	if err := ctx.Err(); err != nil { // the audit is incomplete
		return err
	}
	for _, f := range o.Wrong {
		p.hold(a.judges[f.Machine], f)
	}
	if o.Undecided != "" {
		return fmt.Errorf("%w: %s", errUndecided, o.Undecided)
	}
	// The machine may have been held by this audit, or by a concurrent one.
	p.mu.Lock()
	defer p.mu.Unlock()
	if s.status == statusHeld {
		return fmt.Errorf("it is held: %s", s.reason)
	}
	return nil
}

// statusHeld is the status of a held (cordoned) machine, whose results do not count.
const statusHeld = "held"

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
	p := &a.job.deliveries[a.positions[sample][0]]
	if p.Bytes != nil {
		return 0
	}
	return p.Delivery.Samples[a.positions[sample][1]].Length
}

// recheckAll implements audit.JudgeFunc.
func (a *batchAudit) recheckAll(questions []audit.Request) [][]loop.Verdict {
	verdictLists := make([][]loop.Verdict, len(questions))
	var running sync.WaitGroup
	for i, q := range questions {
		// Build a job with only the requested samples, grouped by delivery.
		j := *a.job
		last := -1
		j.recheck = true

		j.deliveries = nil
		for _, sample := range q.Samples {
			delivery := a.positions[sample][0]
			offset := a.positions[sample][1]
			if delivery != last {
				j.deliveries = append(j.deliveries, a.job.deliveries[delivery])
				last = delivery
			}

			p := &j.deliveries[len(j.deliveries)-1]
			p.Offsets = append(p.Offsets, offset)
			p.Priority = recheckPriority
			if q.Judge == audit.Server {
				a.serverBytes += a.stagedBytes(sample)
			}
		}

		running.Go(func() {
			s := a.judges[q.Judge]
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

// recheck returns the verdicts of a machine, or of the server if s is nil.
func (p *Pool) recheck(ctx context.Context, s *session, j *job) ([]loop.Verdict, error) {
	if s == nil {
		out, err := j.runOn(ctx, p.Stage)
		return out.verdicts, err
	}

	p.mu.Lock()
	timeout := p.assign(s, j)

	// A second opinion skips the machine's queue, and another batch waits for it. Only loading may take long.
	key := keyOf(j.gates, j.generator())
	if p.costs[key] != nil && (s.warm[key] || s.failures > 0) {
		timeout = max(minRecheckTimeout, 8*p.costs[key].perSample*time.Duration(1+j.samples()/s.Slots))
	}
	p.mu.Unlock()

	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	r, _, err := p.call(ctx, s, j)
	if err != nil {
		return nil, err
	}

	var indices []uint64
	for i := range j.deliveries {
		for _, offset := range j.deliveries[i].Offsets {
			indices = append(indices, j.deliveries[i].Delivery.Samples[offset].Index)
		}
	}
	if !slices.EqualFunc(r.Verdicts, indices, func(v loop.Verdict, index uint64) bool { return v.Index == index }) {
		return nil, errors.New("invalid response: the verdicts are for other samples")
	}
	return r.Verdicts, nil
}

// hold stops using a machine at once, and returns when the hold is durable or the term has ended.
func (p *Pool) hold(s *session, f audit.Finding) {
	p.mu.Lock()
	newlyHeld := s.status != statusHeld
	s.status = statusHeld
	s.reason = f.Reason
	p.pendingHolds[s.Name]++
	p.mu.Unlock()

	p.auditor.Forget(s.Name)
	p.o.Leader.GatesChanged()
	err := p.o.Leader.HoldGateMachine(s.Name, f.Gate, f.Reason, f.Since)
	p.mu.Lock()
	p.pendingHolds[s.Name]--
	if p.pendingHolds[s.Name] == 0 {
		delete(p.pendingHolds, s.Name)
	}

	p.finishedHolds++
	p.mu.Unlock()

	if err != nil {
		p.o.Logger.Error("cannot record the hold of a gate machine; the next leader audits it as a new one",
			"machine", s.Name, "why", f.Reason, "error", err)
	} else if newlyHeld {
		p.o.Logger.Warn("gate machine held: the samples that it passed are withdrawn",
			"machine", s.Name, "why", f.Reason,
			"since", f.Since.UTC().Format(time.RFC3339), "remedy", "repair it, then: hone worker release "+s.Name)
		s.notifyStatus(statusHeld, f.Reason)
	}
}
