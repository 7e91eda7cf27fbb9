package simulation

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"time"

	"hone/coordinator/leader"
	"hone/coordinator/state"
	"hone/loop"
	"hone/loop/decide"
	"hone/loop/space"
)

// Outcome summarises the run of one seed.
type Outcome struct {
	Seed    uint64
	Steps   int
	Entries int
	// Faults counts crashes, pauses, losses and lies.
	Faults int
	// Committed, Revoked and Posted count samples and posts.
	Committed, Revoked, Posted int
	// Time is the elapsed virtual time.
	Time time.Duration
	// Digest is the digest of the final state; equal seeds give equal digests.
	Digest loop.Digest
	// Met counts how often each situation of interest occurred.
	Met map[string]int
}

// Failure is an invariant violation. Its text says how to reproduce it.
type Failure struct {
	Seed uint64
	// Broken describes the violation.
	Broken string
	// Trace holds the last steps before it.
	Trace string
}

func (f *Failure) Error() string {
	return fmt.Sprintf(
		"%s\nthe last %d steps:\n%s\nto reproduce: HONE_SIMULATION_SEED=%d go test -run 'TestSimulation$' -v ./tests/simulation",
		f.Broken, traceLength, f.Trace, f.Seed)
}

// violationPanic is the panic value of a failed check.
type violationPanic string

func violation(format string, args ...any) { panic(violationPanic(fmt.Sprintf(format, args...))) }

// A run has between minFaultSteps and maxFaultSteps steps with faults, then at most maxRecoverySteps fault-free steps
// in which the campaigns must finish.
const (
	minFaultSteps    = 300
	maxFaultSteps    = 2500
	maxRecoverySteps = 30000
)

// Run simulates one seed. The error is a *Failure.
func Run(seed uint64) (outcome Outcome, err error) {
	w := newWorld(seed)
	defer func() {
		if r := recover(); r != nil {
			text := fmt.Sprint(r)
			if _, ours := r.(violationPanic); !ours {
				text = "panic: " + text + "\n" + stack()
			}
			err = &Failure{seed, text, w.traceText()}
		}

		outcome = Outcome{
			Seed:      seed,
			Steps:     w.steps,
			Entries:   len(w.log.entries),
			Faults:    w.faults,
			Committed: w.ledger.committed,
			Revoked:   len(w.ledger.revoked),
			Posted:    len(w.ledger.counted),
			Time:      w.now,
			Digest:    w.reference.Digest(),
			Met:       w.covered,
		}
	}()
	w.run()
	return
}

// world is the whole state of a simulation. It runs on one goroutine in virtual time: each step takes the earliest of
// the scheduled events. All chance comes from the seed, so the order of the random draws must not change by accident.
type world struct {
	random  *rand.Rand
	now     time.Duration
	events  eventHeap
	order   uint64
	steps   int
	faults  int
	rates   faultRates
	covered map[string]int
	// gateOutageUntil is the end of the gates' current outage.
	gateOutageUntil time.Duration
	// generatorCrashes makes the generator crash on some samples.
	generatorCrashes bool
	// maxBulkTime is how long it may take to read or write a whole dataset.
	maxBulkTime time.Duration

	trace   [traceLength]step
	current *step

	log          log
	nodes        []*node
	leader       *node // the only node whose proposals enter the log; nil if there is none
	terms        int   // the number of elections so far
	sessionCount int   // the number of worker sessions so far
	lake         lake
	workers      []*worker
	clients      []*client
	pool         gatePool

	campaigns []*loop.Campaign
	// reference is the reference state: a fault-free replica that applies each entry as soon as it is committed.
	reference *state.State
	ledger    *ledger
	books     books
}

// startTime is the wall-clock time at which a simulation starts.
var startTime = time.Unix(1_800_000_000, 0).UTC()

func newWorld(seed uint64) *world {
	w := &world{
		random:    rand.New(rand.NewPCG(seed, 0x686f6e65)),
		reference: state.New("simulated"),
		lake:      newLake(),
		covered:   make(map[string]int),
	}
	w.current = &w.trace[0]
	w.ledger = newLedger(w)
	w.books = newBooks()
	w.rates = w.drawFaultRates()
	if w.chance(0.5) {
		w.maxBulkTime = w.between(0, 25*time.Second)
	}

	w.pool = drawGatePool(seed)
	w.generatorCrashes = w.chance(0.3)
	return w
}

// injectFault draws a fault with probability p, and counts it.
func (w *world) injectFault(p float64) bool {
	if p > 0 && w.random.Float64() < p {
		w.faults++
		return true
	}
	return false
}

// cover counts a situation that the simulation should cover.
func (w *world) cover(situation string, occurred bool) {
	if occurred {
		w.covered[situation]++
	}
}

// chance is like injectFault, but does not count a fault.
func (w *world) chance(p float64) bool { return w.random.Float64() < p }

// between draws a duration from a range.
func (w *world) between(low, high time.Duration) time.Duration {
	if high <= low {
		return low
	}
	return low + time.Duration(w.random.Int64N(int64(high-low)))
}

func pick[T any](w *world, from []T) T { return from[w.random.IntN(len(from))] }

// faultRates are the probabilities of the faults.
type faultRates struct {
	// per message
	drop, duplicate, delay float64
	// per step of an actor that can crash
	crash float64
	// per check on the leader
	elect, pause float64
	// per proposal
	loseEntry, delayEntry, duplicateEntry, loseResult float64
	// per worker crash
	wipeDisk float64
	// per staged unit
	loseStaging float64
	// per unit of a lying worker
	lie float64
	// per applied entry
	snapshot, stall, installSnapshot float64
	// per wall-clock reading
	clockJump float64
	// per read of a view
	staleEvidence float64
	// per object write
	failWrite float64
	// per delivery at the gates
	gateOutage float64
	// per run
	faultyWorker float64
}

// drawFaultRates chooses a seed's faults. Each is usually disabled, because one fault can mask another (swarm testing).
func (w *world) drawFaultRates() faultRates {
	zeroOrUpTo := func(limit float64) float64 {
		if w.chance(0.55) {
			return 0
		}
		return limit * (0.05 + 0.95*w.random.Float64())
	}
	return faultRates{
		drop:            zeroOrUpTo(0.2),
		duplicate:       zeroOrUpTo(0.2),
		delay:           zeroOrUpTo(0.15),
		crash:           zeroOrUpTo(0.01),
		elect:           zeroOrUpTo(0.3),
		pause:           zeroOrUpTo(0.3),
		loseEntry:       zeroOrUpTo(0.2),
		delayEntry:      zeroOrUpTo(0.3),
		duplicateEntry:  zeroOrUpTo(0.2),
		loseResult:      zeroOrUpTo(0.2),
		wipeDisk:        zeroOrUpTo(0.5),
		loseStaging:     zeroOrUpTo(0.1),
		lie:             zeroOrUpTo(0.6),
		snapshot:        0.02 + zeroOrUpTo(0.3),
		stall:           zeroOrUpTo(0.1),
		installSnapshot: zeroOrUpTo(0.15),
		clockJump:       zeroOrUpTo(0.1),
		staleEvidence:   zeroOrUpTo(0.2),
		failWrite:       zeroOrUpTo(0.1),
		gateOutage:      zeroOrUpTo(0.03),
		faultyWorker:    zeroOrUpTo(0.6),
	}
}

// run runs with faults for a while, then without faults until everything finishes.
func (w *world) run() {
	w.setUp()
	faultSteps := minFaultSteps + w.random.IntN(maxFaultSteps-minFaultSteps)
	for stepsLeft := faultSteps; stepsLeft > 0 && w.step(); stepsLeft-- {
		w.checkOpenIndices()
	}

	w.stopFaults()

	// To save time, look for the end only at every eighth step.
	for stepsLeft := maxRecoverySteps; stepsLeft%8 > 0 || !w.finished(); stepsLeft-- {
		if stepsLeft == 0 || !w.step() {
			violation("the campaigns do not end, %d steps after the last fault: %s",
				maxRecoverySteps, w.unfinishedWork())
		}
		w.checkOpenIndices()
	}
	w.ledger.checkFinalState()
}

// labSpace and plainPolicy are the space and the policy of all campaigns.
var (
	labSpace = loop.Space{
		Name:    "lab",
		Version: 1,
		Factors: []loop.Factor{{
			Name:   "light",
			Kind:   space.Categorical,
			Levels: []loop.Level{{Name: "low", Target: .25}, {Name: "high", Target: .75}},
		}},
	}
	plainPolicy = func() decide.Policy {
		p := decide.DefaultPolicy()
		p.Name = "plain"
		p.Version = 1
		p.Strategy = decide.StrategyUniform
		return p
	}()
)

// setUp creates the nodes, workers, clients and campaigns.
func (w *world) setUp() {
	for i := range pick(w, []int{1, 3, 3, 3, 5}) { // the size of the cluster, most often three
		w.nodes = append(w.nodes, newNode(w, fmt.Sprint("n", i+1)))
	}

	// The first entry creates the space, the policy, and one or two small campaigns with random settings.
	commands := []state.Command{
		{PutSpace: &state.PutSpace{Space: labSpace, Document: "name: lab"}},
		{PutPolicy: &state.PutPolicy{Policy: plainPolicy, Document: "name: plain"}},
	}
	followsDeployment := w.chance(0.2)
	raise := state.Command{RaiseVersion: &state.RaiseVersion{To: state.MinimumVersion}} // as a leader does first (C25)
	w.commitEntry(encode(state.Entry{At: startTime.UnixMicro(), Commands: []state.Command{raise}}))
	for i := range 1 + w.random.IntN(2) {
		c := w.drawCampaign(i)
		if followsDeployment {
			c.FollowDeployment = true
			c.Hold = loop.Slice{{Factor: 0, Level: 0}}
		}
		w.campaigns = append(w.campaigns, c)
		commands = append(commands, state.Command{CreateCampaign: &state.CreateCampaign{
			Campaign:      *c,
			SpaceVersion:  1,
			PolicyVersion: 1,
			Document:      "name: " + c.Name,
		}})
	}

	w.commitEntry(encode(state.Entry{At: startTime.UnixMicro(), Commands: commands}))

	// Only the second worker may be faulty.
	for i := range 2 + w.random.IntN(4) {
		k := newWorker(w, fmt.Sprint("w", i+1))
		k.faulty = i == 1 && w.injectFault(w.rates.faultyWorker)
		w.workers = append(w.workers, k)
	}
	w.startClients()
	w.elect()
}

// drawCampaign returns the small campaign number i, from 0, with random settings.
func (w *world) drawCampaign(i int) *loop.Campaign {
	c := &loop.Campaign{
		Name:        string(rune('a' + i)),
		Space:       "lab",
		Policy:      "plain",
		Generator:   generator.Name,
		Seed:        uint64(1000*i) + w.random.Uint64N(1000),
		Rounds:      1 + w.random.IntN(3),
		UnitSize:    2 + w.random.IntN(5),
		MaxAttempts: 1 + w.random.IntN(3),
		LearnFrom:   []loop.LearnFrom{{ModelLine: fmt.Sprint("net-", i)}},
		Advance:     loop.AdvanceSealed,
		Decide:      loop.DecideAuto,
	}
	c.Samples = uint64(c.Rounds * (4 + w.random.IntN(20)))

	// Some campaigns have many small units, and so need more than their initial reservation.
	if w.chance(0.15) || (w.rates.faultyWorker > 0 && w.chance(0.3)) {
		c.UnitSize = 1 + w.random.IntN(2)
		c.Samples = 3 * c.Samples
	}

	if w.chance(0.5) {
		c.Evaluation.Target = uint64(1 + w.random.IntN(6))
	}
	if w.chance(0.25) {
		c.Decide = loop.DecidePropose
	}

	if i == 0 && w.chance(0.1) {
		c.Name = strictCampaign
		c.Rounds = 1
		c.MaxAttempts = 1 + w.random.IntN(2)
	}

	c.Price = loop.Price{GPUHour: 3600} // 1 for each second
	if c.Rounds > 1 && w.chance(0.4) {
		// A limit of up to twice the cost of the samples, so that some campaigns run out of money.
		c.Money = float64(1 + w.random.IntN(2*int(c.Samples)*millisPerSample/1000))
	}
	return c
}

// stopFaults stops all faults, resumes paused nodes and repairs faulty workers.
func (w *world) stopFaults() {
	w.rates = faultRates{}
	for _, n := range w.nodes {
		n.pausedUntil = min(n.pausedUntil, w.now)
	}
	for _, k := range w.workers {
		k.faulty = false
		k.reconnect(nil) // a real connection that has lost a message is broken
	}
}

// faultsStopped reports whether the run has reached its fault-free phase.
func (w *world) faultsStopped() bool { return w.rates == faultRates{} }

// finished reports whether all work is finished.
func (w *world) finished() bool { return w.unfinishedWork() == "" }

// unfinishedWork describes unfinished work, or returns "".
func (w *world) unfinishedWork() string {
	for _, c := range w.campaigns {
		campaign, _ := w.reference.Campaign(c.Name)
		hasEnded := campaign.State == state.Done || campaign.State == state.DoneShort || campaign.State == state.Closed
		switch {
		case !hasEnded || campaign.Total.Pending > 0:
			return fmt.Sprintf("campaign %s is %s in round %d of %d: %+v",
				c.Name, campaign.State, campaign.Round, campaign.Campaign.Rounds, campaign.Total)
		case campaign.Round > 0 && campaign.Total.Committed > 0 && hasUnpublished(w.reference, &campaign):
			return fmt.Sprintf("campaign %s has unpublished samples", c.Name)
		}
	}

	for _, k := range w.workers {
		if len(k.units) > 0 {
			return fmt.Sprintf("worker %s holds %s, and has no verdict", k.name, k.units[0].unit.ID())
		}
	}

	for _, c := range w.clients {
		if c.pending > 0 {
			return fmt.Sprintf("%s waits for an answer", c.name)
		}
	}

	for _, n := range w.nodes {
		if n.down || n.applied < len(w.log.entries) || n.view.sequence < n.state.Sequence() {
			return fmt.Sprintf("node %s has applied %d of %d entries, and shows %d changes",
				n.name, n.applied, len(w.log.entries), n.view.sequence)
		}
	}
	return cmp.Or(w.unwithdrawn(), w.uncharged())
}

// hasUnpublished reports whether a campaign's latest round is still to be published.
func hasUnpublished(s *state.State, campaign *state.Campaign) bool {
	round, _ := s.Round(campaign.Campaign.Name, campaign.Round)
	return len(leader.Unpublished(s, campaign.Campaign.Name, &round)) > 0
}
