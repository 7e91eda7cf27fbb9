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

// Server is the name of the server as a judge.
const Server = ""

const (
	// fullAuditRate is the probability that a batch is judged twice in full.
	fullAuditRate = 0.01
	// probationBatches is the last batch of a new machine that is checked in part; minChecked is the smallest such
	// part.
	probationBatches = 64
	minChecked       = 8
	// canaryInterval is how many samples a machine may judge without a rejection by a gate before it is shown a known
	// fault.
	canaryInterval = 1000
	// maxShown bounds the machines that are shown one known fault.
	maxShown = 16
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
	// Server says that the server has them too, and ServerLimit is how many samples it may check without a dispute.
	Server      bool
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
	seq      int
}

type machineRecord struct {
	batches, samples int
	// lastAsked orders machines by when they last gave a second opinion.
	lastAsked int
	// disputed means that the machine was party to an undecided dispute, so all its batches are checked.
	disputed bool
	gates    map[string]*gateRecord
}

// gateRecord holds a machine's rejections by one gate that another judge agreed with.
type gateRecord struct {
	// samples is the machine's sample count at its last such rejection, and times are those of the last few, oldest
	// first.
	samples int
	times   []time.Time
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
func (a *Auditor) Audit(b *Batch, ask JudgeFunc, now time.Time) (o Outcome) {
	if fault.Planted("trust every gate machine") {
		return o
	}

	questions := a.plan(b)
	if len(questions) == 0 {
		return o
	}

	answers := ask(questions)
	if first := questions[0]; answers[0] == nil && len(b.Peers) > 1 {
		// The judge that checks the rejections may just have died.
		peers := lists.Filter(b.Peers, func(p string) bool { return p != first.Judge })
		questions[0].Judge = peers[0]
		answers[0] = ask(questions[:1])[0]
	}

	for i, q := range questions {
		if answers[i] == nil || o.blames(q.Judge) {
			continue
		}

		o.Checked += len(q.Samples)
		if d := a.compare(b, q, answers[i], now); d != nil {
			o.Disputes++
			a.settle(d, ask, now, &o)
			if o.blames(b.Machine) || o.Undecided != "" {
				break
			}
		}
	}
	return o
}

func (o *Outcome) blames(machine string) bool {
	return slices.ContainsFunc(o.Wrong, func(f Finding) bool { return f.Machine == machine })
}

// plan chooses the second opinions on a batch. The first question has the rejections and the random sample.
func (a *Auditor) plan(b *Batch) []Request {
	a.mu.Lock()
	defer a.mu.Unlock()

	r := a.machineRecord(b.Machine)
	r.batches++
	r.samples += len(b.Verdicts)

	var rejected, accepted []int
	faults := map[string]int{} // a rejected sample of each gate
	for i, v := range b.Verdicts {
		if v.Accepted {
			accepted = append(accepted, i)
		} else if v.Gate != "" { // otherwise the generator failed, and there are no bytes
			rejected = append(rejected, i)
			faults[v.Gate] = i
		}
	}

	// n is the number of accepted samples to check: all of them, a part if the number of a new machine's batch is a
	// power of two, or none.
	n := 0
	switch {
	case r.disputed || a.random.Float64() < fullAuditRate:
		n = len(accepted)
	case r.batches <= probationBatches && r.batches&(r.batches-1) == 0:
		n = min(len(accepted), max(minChecked, len(accepted)/4))
	}

	if n > 0 {
		a.random.Shuffle(len(accepted), func(i, j int) { accepted[i], accepted[j] = accepted[j], accepted[i] })
	}

	if len(b.Peers) == 0 {
		// The limit is shared, so that neither many rejections nor a large sample hide the other.
		rejected = lists.Head(rejected, b.ServerLimit-min(n, b.ServerLimit/2))
		n = min(n, b.ServerLimit-len(rejected))
	}

	samples := slices.Concat(rejected, accepted[:n])
	slices.Sort(samples)
	if len(samples) == 0 {
		return nil
	}
	if len(b.Peers) == 0 {
		return []Request{{Server, samples}}
	}

	// The peer that was asked longest ago checks the samples. The others are shown the known faults that they are due.
	peers := slices.Clone(b.Peers)
	lists.SortBy(peers, func(s string) int { return a.machineRecord(s).lastAsked })

	questions := []Request{{peers[0], samples}}
	for _, peer := range peers[1:] {
		if shown := a.machineRecord(peer).overdueFaults(faults); len(shown) > 0 && len(questions) < maxShown {
			questions = append(questions, Request{peer, shown})
		}
	}

	for _, q := range questions {
		a.seq++
		a.machineRecord(q.Judge).lastAsked = a.seq
	}
	return questions
}

// overdueFaults returns the known faults of the gates with which the machine has not rejected a sample recently.
func (r *machineRecord) overdueFaults(faults map[string]int) (samples []int) {
	for _, gate := range lists.SortedKeys(faults) {
		if g := r.gates[gate]; g == nil || r.samples-g.samples >= canaryInterval {
			samples = append(samples, faults[gate])
		}
	}
	slices.Sort(samples)
	return samples
}

// compare records the rejections that a second opinion agrees with, and returns the dispute, if there is one.
func (a *Auditor) compare(b *Batch, q Request, second []loop.Verdict, now time.Time) *dispute {
	d := &dispute{batch: b, other: q.Judge}
	agreed := map[string]bool{}
	for i, at := range q.Samples {
		v := &b.Verdicts[at]
		w := &second[i]
		d.otherAccepts = d.otherAccepts || w.Accepted
		switch {
		case v.Accepted != w.Accepted && !isRoundingError(v, w) && len(d.samples) < maxDisputed:
			d.second = append(d.second, *w)
			d.samples = append(d.samples, at)
		case !v.Accepted && v.Gate == w.Gate:
			agreed[v.Gate] = true
		}
	}

	if len(d.samples) > 0 {
		return d
	}

	a.mu.Lock()
	defer a.mu.Unlock()

	// Both judges have shown that these gates work. Each record keeps the times of the last rejectionsForProof
	// rejections.
	for gate := range agreed {
		for _, judge := range [...]string{b.Machine, q.Judge} {
			r := a.machineRecord(judge)
			g := cmp.Or(r.gates[gate], new(gateRecord))
			g.samples, g.times = r.samples, append(g.times[max(0, len(g.times)+1-rejectionsForProof):], now)
			r.gates[gate] = g
			r.disputed = false
		}
	}
	return nil
}

// lastKnownGood returns when a machine's gate was last known to work.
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
