package audit

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"hone/internal/fault"
	"hone/internal/lists"
	"hone/loop"
)

// A gate machine that is broken may accept bad samples or reject good ones. This file chooses which verdicts of a batch
// a second judge (another machine, or the server) repeats, and compares the two; dispute.go settles disagreements. A
// canary is a sample that one machine rejected: other machines prove that their gate works by rejecting it too. To
// hold a machine is to stop using it. See the package comment for the policy.

// Server is the name of the server as a judge.
const Server = ""

const (
	// fullAuditRate is the probability that a batch is judged twice in full.
	fullAuditRate = 0.01
	// A new machine's batches 1, 2, 4 and so on, up to number probationBatches, are checked in part: a quarter of the
	// accepted samples, but at least minChecked.
	probationBatches = 64
	minChecked       = 8
	// canaryInterval is how many samples a machine may judge without a rejection by a gate before it is sent a canary.
	canaryInterval = 1000
	// maxCanaryJudges bounds the machines that are sent one canary.
	maxCanaryJudges = 16
	// rejectionsForProof is how many consecutive agreed rejections show that a gate worked at the time of the first.
	// One is not enough, because only some of a machine's processes may be broken.
	rejectionsForProof = 8
	// Lookback is the longest period whose samples are withdrawn when a machine is held.
	Lookback = 24 * time.Hour
)

// Batch is a machine's verdicts on samples of one campaign.
type Batch struct {
	Machine  string
	Verdicts []loop.Verdict
	// Peers are the other machines that have the same versions of the campaign's gates.
	Peers []string
	// Server says that the server has those gates too.
	Server bool
	// ServerLimit is how many samples the server checks at most if there are no peers; a dispute may take more.
	ServerLimit int
}

// Request asks a judge for its verdicts on samples, given as ascending positions in [Batch.Verdicts].
type Request struct {
	Judge   string
	Samples []int
}

// JudgeFunc sends requests to judges, and returns one list of verdicts for each; nil if the judge did not answer.
type JudgeFunc func([]Request) [][]loop.Verdict

// Finding says that a machine gave a wrong verdict.
type Finding struct {
	Machine, Gate, Reason string
	// Since is when the machine's gate was last known to work.
	Since time.Time
}

// Outcome is the result of an audit.
type Outcome struct {
	// Checked counts the second opinions on samples, and Disputes the judges that disagreed with the batch.
	Checked, Disputes int
	// Wrong lists the machines to hold. If the batch's machine is among them, its verdicts must be discarded.
	Wrong []Finding
	// Undecided describes a dispute that no judge could settle. The batch's verdicts must then be discarded.
	Undecided string
	// Unstable describes a gate that gave different verdicts on one sample on one judge.
	Unstable string
}

// Auditor remembers what each machine has shown. It is soft state, and safe for concurrent use.
type Auditor struct {
	mu       sync.Mutex
	random   *rand.Rand
	machines map[string]*machineRecord
	// seq counts the requests so far; see machineRecord.lastAsked.
	seq int
}

// machineRecord is what the auditor knows about one machine.
type machineRecord struct {
	// batches and samples count what it has judged as the first judge.
	batches, samples int
	// lastAsked orders machines by when they last gave a second opinion.
	lastAsked int
	// disputed means that the machine was party to an undecided dispute, so all its batches are checked.
	disputed bool
	gates    map[string]*gateRecord
}

// gateRecord holds a machine's rejections by one gate that another judge agreed with.
type gateRecord struct {
	samplesAtLastRejection int         // a value of machineRecord.samples
	times                  []time.Time // of the last rejectionsForProof rejections, oldest first
}

// New returns an auditor that draws batches from the seed.
func New(seed uint64) *Auditor {
	return &Auditor{random: rand.New(rand.NewPCG(seed, 0x6175646974)), machines: map[string]*machineRecord{}}
}

// Forget discards what is known about a machine, which is then treated as new.
func (a *Auditor) Forget(machine string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.machines, machine)
}

func (a *Auditor) machineRecord(machine string) *machineRecord {
	r := a.machines[machine]
	if r == nil {
		r = &machineRecord{gates: map[string]*gateRecord{}}
		a.machines[machine] = r
	}
	return r
}

// Audit checks a batch before it is committed. It calls ask without holding a lock.
func (a *Auditor) Audit(b *Batch, ask JudgeFunc, now time.Time) (outcome Outcome) {
	if fault.Planted("trust every gate machine") {
		return outcome
	}

	requests := a.plan(b)
	if len(requests) == 0 {
		return outcome
	}

	responses := ask(requests)
	if first := requests[0]; responses[0] == nil && len(b.Peers) > 1 {
		// The judge that checks the rejections did not respond, and may just have died. Try another peer.
		peers := lists.Filter(b.Peers, func(p string) bool { return p != first.Judge })
		requests[0].Judge = peers[0]
		responses[0] = ask(requests[:1])[0]
	}

	for i, request := range requests {
		if responses[i] == nil || outcome.blames(request.Judge) {
			continue
		}

		outcome.Checked += len(request.Samples)
		if d := a.compare(b, request, responses[i], now); d != nil {
			outcome.Disputes++
			a.settle(d, ask, now, &outcome)
			if outcome.blames(b.Machine) || outcome.Undecided != "" {
				break
			}
		}
	}
	return outcome
}

func (o *Outcome) blames(machine string) bool {
	return slices.ContainsFunc(o.Wrong, func(f Finding) bool { return f.Machine == machine })
}

// plan chooses the second opinions on a batch. The first request has the rejections and a random sample of the accepted
// samples. Any further requests send canaries to other machines.
func (a *Auditor) plan(b *Batch) []Request {
	a.mu.Lock()
	defer a.mu.Unlock()

	record := a.machineRecord(b.Machine)
	record.batches++
	record.samples += len(b.Verdicts)

	var rejected, accepted []int
	canaryOfGate := map[string]int{} // a rejected sample of each gate
	for i, v := range b.Verdicts {
		if v.Accepted {
			accepted = append(accepted, i)
		} else if v.Gate != "" { // otherwise the generator failed, and there are no bytes
			rejected = append(rejected, i)
			canaryOfGate[v.Gate] = i
		}
	}

	// Choose how many accepted samples to check: all, a part in batches 1, 2, 4 and so on of a new machine, or none.
	sampleSize := 0
	isPowerOfTwo := record.batches&(record.batches-1) == 0
	switch {
	case record.disputed || a.random.Float64() < fullAuditRate:
		sampleSize = len(accepted)
	case record.batches <= probationBatches && isPowerOfTwo:
		sampleSize = min(len(accepted), max(minChecked, len(accepted)/4))
	}

	if sampleSize > 0 {
		a.random.Shuffle(len(accepted), func(i, j int) { accepted[i], accepted[j] = accepted[j], accepted[i] })
	}

	if len(b.Peers) == 0 {
		// The server checks at most ServerLimit samples. Up to half of them are reserved for the accepted ones: with a
		// limit of 10 and 20 rejections, it checks 5 + 5 if 8 accepted samples are wanted, and 8 + 2 if 2 are.
		rejected = lists.Head(rejected, b.ServerLimit-min(sampleSize, b.ServerLimit/2))
		sampleSize = min(sampleSize, b.ServerLimit-len(rejected))
	}

	samples := slices.Concat(rejected, accepted[:sampleSize])
	slices.Sort(samples)
	if len(samples) == 0 {
		return nil
	}
	if len(b.Peers) == 0 {
		return []Request{{Server, samples}}
	}

	// The peer that was asked longest ago checks the samples. The others are sent the canaries that they are due.
	peers := slices.Clone(b.Peers)
	lists.SortBy(peers, func(s string) int { return a.machineRecord(s).lastAsked })

	requests := []Request{{peers[0], samples}}
	for _, peer := range peers[1:] {
		canaries := a.machineRecord(peer).overdueCanaries(canaryOfGate)
		if len(canaries) > 0 && len(requests) < maxCanaryJudges {
			requests = append(requests, Request{peer, canaries})
		}
	}

	for _, q := range requests {
		a.seq++
		a.machineRecord(q.Judge).lastAsked = a.seq
	}
	return requests
}

// overdueCanaries returns the canaries of the gates with which the machine has not rejected a sample recently.
func (r *machineRecord) overdueCanaries(canaryOfGate map[string]int) (samples []int) {
	for _, gate := range lists.SortedKeys(canaryOfGate) {
		if g := r.gates[gate]; g == nil || r.samples-g.samplesAtLastRejection >= canaryInterval {
			samples = append(samples, canaryOfGate[gate])
		}
	}
	slices.Sort(samples)
	return samples
}

// compare returns the dispute between a batch and a second opinion, which has one verdict per sample of the request. If
// there is none, it records the rejections on which the two agree, and returns nil.
func (a *Auditor) compare(b *Batch, request Request, second []loop.Verdict, now time.Time) *dispute {
	d := &dispute{batch: b, other: request.Judge}
	agreed := map[string]bool{}
	for i, at := range request.Samples {
		first := &b.Verdicts[at]
		other := &second[i]
		d.otherAccepts = d.otherAccepts || other.Accepted
		switch {
		case first.Accepted != other.Accepted && !isRoundingError(first, other) && len(d.samples) < maxDisputed:
			d.second = append(d.second, *other)
			d.samples = append(d.samples, at)
		case !first.Accepted && first.Gate == other.Gate:
			agreed[first.Gate] = true
		}
	}

	if len(d.samples) > 0 {
		return d
	}

	a.mu.Lock()
	defer a.mu.Unlock()

	// Both judges have shown that these gates work, so one that was party to an undecided dispute is no longer checked
	// in full.
	for gate := range agreed {
		for _, judge := range [...]string{b.Machine, request.Judge} {
			r := a.machineRecord(judge)
			g := cmp.Or(r.gates[gate], new(gateRecord))
			g.samplesAtLastRejection = r.samples
			g.times = append(g.times, now)
			if len(g.times) > rejectionsForProof {
				g.times = g.times[1:]
			}
			r.gates[gate] = g
			r.disputed = false
		}
	}
	return nil
}

// lastKnownGood returns when a machine's gate was last known to work: at the first of its last rejectionsForProof
// agreed rejections, but no longer ago than Lookback.
func (a *Auditor) lastKnownGood(machine, gate string, now time.Time) time.Time {
	a.mu.Lock()
	defer a.mu.Unlock()
	earliest := now.Add(-Lookback)
	g := a.machineRecord(machine).gates[gate]
	if g != nil && len(g.times) == rejectionsForProof && g.times[0].After(earliest) {
		return g.times[0]
	}
	return earliest
}
