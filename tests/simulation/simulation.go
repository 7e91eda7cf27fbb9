package simulation

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"time"

	"hone/coordinator/leader"
	"hone/coordinator/state"
	"hone/loop"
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
		f.Broken, traced, f.Trace, f.Seed)
}

// broken is the panic value of a failed check.
type broken string

func violation(format string, args ...any) { panic(broken(fmt.Sprintf(format, args...))) }

// A run has between leastFaulty and mostFaulty steps with faults, then at most mostCalm fault-free steps in which the
// campaigns must finish.
const (
	leastFaulty = 300
	mostFaulty  = 2500
	mostCalm    = 30000
)

// Run simulates one seed. The error is a *Failure.
func Run(seed uint64) (outcome Outcome, err error) {
	w := newWorld(seed)
	defer func() {
		if r := recover(); r != nil {
			text := fmt.Sprint(r)
			if _, ours := r.(broken); !ours {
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
			Digest:    w.truth.Digest(),
			Met:       w.met,
		}
	}()
	w.play()
	return
}

// world is the whole state of a simulation.
type world struct {
	random *rand.Rand
	now    time.Duration
	events eventHeap
	order  uint64
	steps  int
	faults int
	odds   odds
	met    map[string]int
	// hung is the end of the gates' current outage. deadly makes the generator crash on some samples.
	hung   time.Duration
	deadly bool
	// bulk is how long it may take to read or write a whole dataset.
	bulk time.Duration

	trace   [traced]step
	current *step

	log     log
	nodes   []*node
	leader  *node // the only node whose proposals enter the log; nil if there is none
	terms   int
	joined  int
	lake    lake
	workers []*worker
	clients []*client
	pool    gatePool

	campaigns []*loop.Campaign
	// truth is the reference state: a fault-free replica that applies each entry as soon as it is committed.
	truth  *state.State
	ledger *ledger
	books  books
}

// begun is the wall-clock time at which a simulation starts.
var begun = time.Unix(1_800_000_000, 0).UTC()

func newWorld(seed uint64) *world {
	w := &world{
		random: rand.New(rand.NewPCG(seed, 0x686f6e65)),
		truth:  state.New("simulated"),
		lake:   newLake(),
		met:    make(map[string]int),
	}
	w.current = &w.trace[0]
	w.ledger = newLedger(w)
	w.books = newBooks()
	w.odds = w.draw()
	if w.chance(0.5) {
		w.bulk = w.between(0, 25*time.Second)
	}

	w.pool = drawGatePool(seed)
	w.deadly = w.chance(0.3)
	return w
}

// happens draws a fault with probability p, and counts it.
func (w *world) happens(p float64) bool {
	if p > 0 && w.random.Float64() < p {
		w.faults++
		return true
	}
	return false
}

// meet counts a situation that the simulation should cover.
func (w *world) meet(what string, is bool) {
	if is {
		w.met[what]++
	}
}

// chance is like happens, but does not count a fault.
func (w *world) chance(p float64) bool { return w.random.Float64() < p }

func (w *world) between(least, most time.Duration) time.Duration {
	if most <= least {
		return least
	}
	return least + time.Duration(w.random.Int64N(int64(most-least)))
}

func pick[T any](w *world, from []T) T { return from[w.random.IntN(len(from))] }

// odds are the probabilities of the faults.
type odds struct {
	// per message
	drop, duplicate, delay float64
	// per step of a party that can crash
	crash float64
	// per check on the leader
	elect, pause float64
	// per proposal, and per response to a proposal
	lose, late, twice, deaf float64
	// per worker crash, and per staged unit
	wiped, mislaid float64
	// per unit of a lying worker
	lie float64
	// per applied entry
	snapshot, stall, install float64
	// per wall-clock reading
	jump float64
	// per read of a view
	behind float64
	// per object write
	unput float64
	// per delivery at the gates, and per machine
	hang, faulty float64
}

// draw chooses a seed's faults. Each is usually disabled, because one fault can mask another (swarm testing).
func (w *world) draw() odds {
	some := func(most float64) float64 {
		if w.chance(0.55) {
			return 0
		}
		return most * (0.05 + 0.95*w.random.Float64())
	}
	return odds{
		drop:      some(0.2),
		duplicate: some(0.2),
		delay:     some(0.15),
		crash:     some(0.01),
		elect:     some(0.3),
		pause:     some(0.3),
		lose:      some(0.2),
		late:      some(0.3),
		twice:     some(0.2),
		deaf:      some(0.2),
		wiped:     some(0.5),
		mislaid:   some(0.1),
		lie:       some(0.6),
		snapshot:  0.02 + some(0.3),
		stall:     some(0.1),
		install:   some(0.15),
		jump:      some(0.1),
		behind:    some(0.2),
		unput:     some(0.1),
		hang:      some(0.03),
		faulty:    some(0.6),
	}
}

// play runs with faults for a while, then without faults until everything finishes.
func (w *world) play() {
	w.setUp()
	for faulty := leastFaulty + w.random.IntN(mostFaulty-leastFaulty); faulty > 0 && w.step(); faulty-- {
		w.look()
	}

	w.calm()
	for left := mostCalm; left%8 > 0 || !w.settled(); left-- {
		if left == 0 || !w.step() {
			violation("the campaigns do not end, %d steps after the last fault: %s", mostCalm, w.why())
		}
		w.look()
	}
	w.ledger.audit()
}

// lab and plain are the space and the policy of all campaigns.
var (
	lab = loop.Space{
		Name:    "lab",
		Version: 1,
		Factors: []loop.Factor{{
			Name:   "light",
			Kind:   loop.Categorical,
			Levels: []loop.Level{{Name: "low", Target: .25}, {Name: "high", Target: .75}},
		}},
	}
	plain = func() loop.Policy {
		p := loop.DefaultPolicy()
		p.Name = "plain"
		p.Version = 1
		p.Strategy = loop.StrategyUniform
		return p
	}()
)

// setUp creates the nodes, workers, clients and campaigns.
func (w *world) setUp() {
	for i := range pick(w, []int{1, 3, 3, 3, 5}) {
		w.nodes = append(w.nodes, newNode(w, fmt.Sprint("n", i+1)))
	}

	commands := []state.Command{
		{PutSpace: &state.PutSpace{Space: lab, Document: "name: lab"}},
		{PutPolicy: &state.PutPolicy{Policy: plain, Document: "name: plain"}},
	}
	for i := range 1 + w.random.IntN(2) {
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
		if w.chance(0.15) || (w.odds.faulty > 0 && w.chance(0.3)) { // more than the initial reservation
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
			c.Name = strict
			c.Rounds = 1
			c.MaxAttempts = 1 + w.random.IntN(2)
		}

		c.Price = loop.Price{GPUHour: 3600} // 1 for each second
		if c.Rounds > 1 && w.chance(0.4) {
			c.Money = float64(1 + w.random.IntN(2*int(c.Samples)*each/1000))
		}

		w.campaigns = append(w.campaigns, c)
		commands = append(commands, state.Command{CreateCampaign: &state.CreateCampaign{
			Campaign:      *c,
			SpaceVersion:  1,
			PolicyVersion: 1,
			Document:      "name: " + c.Name,
		}})
	}

	w.enter(encode(state.Entry{At: begun.UnixMicro(), Commands: commands}))
	for i := range 2 + w.random.IntN(4) {
		k := newWorker(w, fmt.Sprint("w", i+1))
		k.faulty = i == 1 && w.happens(w.odds.faulty)
		w.workers = append(w.workers, k)
	}
	w.startClients()
	w.elect()
}

// calm stops all faults, resumes paused nodes and repairs faulty workers.
func (w *world) calm() {
	w.odds = odds{}
	for _, n := range w.nodes {
		n.paused = min(n.paused, w.now)
	}
	for _, k := range w.workers {
		k.faulty = false
		k.elsewhere(nil) // a real connection that has lost a message is broken
	}
}

// settled reports whether all work is finished.
func (w *world) settled() bool { return w.why() == "" }

// why describes unfinished work, or returns "".
func (w *world) why() string {
	for _, c := range w.campaigns {
		now, _ := w.truth.Campaign(c.Name)
		switch {
		case (now.State != state.Done && now.State != state.DoneShort && now.State != state.Closed) ||
			now.Total.Pending > 0:
			return fmt.Sprintf("campaign %s is %s in round %d of %d: %+v",
				c.Name, now.State, now.Round, now.Campaign.Rounds, now.Total)
		case now.Round > 0 && now.Total.Committed > 0 && owes(w.truth, &now):
			return fmt.Sprintf("campaign %s has unpublished samples", c.Name)
		}
	}

	for _, k := range w.workers {
		if len(k.holds) > 0 {
			return fmt.Sprintf("worker %s holds %s, and has no verdict", k.name, k.holds[0].unit.ID())
		}
	}

	for _, c := range w.clients {
		if c.asks > 0 {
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

// owes reports whether a campaign's latest round is still to be published.
func owes(s *state.State, campaign *state.Campaign) bool {
	round, _ := s.Round(campaign.Campaign.Name, campaign.Round)
	return len(leader.Unpublished(s, campaign.Campaign.Name, &round)) > 0
}
