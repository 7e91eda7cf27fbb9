package gatepool

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"strings"
	"sync"
	"time"

	"hone/coordinator/gate"
	"hone/coordinator/gate/gatepool/audit"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/sample"
)

// Leader is what the pool needs of the coordinator. The pool never calls it while it holds its lock.
type Leader interface {
	// AdmitGateMachine returns a context that ends with the term, or an error if this node accepts no machine now.
	AdmitGateMachine() (term context.Context, err error)
	// GateMachineStatus returns "held" (cordoned) or "draining", and the reason, if the machine must get no batches.
	GateMachineStatus(name, process string) (standing, reason string)
	// HoldGateMachine durably holds a machine, and has the samples that it passed since the given time withdrawn.
	HoldGateMachine(name, gate, reason string, since time.Time) error
	// GatesChanged reports that [Pool.Capacity] may have changed.
	GatesChanged()
	// UsedGates returns the gates that existing campaigns name.
	UsedGates() []string
	// Epoch returns the open lake epoch.
	Epoch() uint64
}

// Lake tells the size of an object, to confirm that a machine's packs are in the leader's lake.
type Lake interface {
	Size(ctx context.Context, key string) (int64, error)
}

// Options configure a pool.
type Options struct {
	// Stage is the server's own.
	Stage   *gate.Stage
	Lake    Lake
	Leader  Leader
	Cluster string
	// CompactPacks lets machines write the compact forms of packs.
	CompactPacks bool
	// HedgeDelay is the least time for which a machine may work on a batch before a second judge gets it too. Default
	// 30 s.
	HedgeDelay time.Duration
	// Authorise, if set, returns an error unless the request with this context may use a machine's name (C33).
	Authorise func(ctx context.Context, name string) error
	Logger    *slog.Logger
}

// Pool judges deliveries on gate machines or on the server's stage. Methods that it does not override, such as Import,
// Slots and Interval, are those of the stage. It is safe for concurrent use, and has goroutines only during calls.
type Pool struct {
	*gate.Stage
	o           Options
	serverGates map[string]gate.Declaration
	auditor     *audit.Auditor
	// serverJobs bounds the batches that the server takes over from machines.
	serverJobs chan struct{}

	// mu guards the remaining fields.
	mu sync.Mutex
	// sessions has the connected machines.
	sessions map[string]*session
	// declared has the gates that any machine has declared since the server started.
	declared      map[string]gate.Declaration
	lastRequestID uint64
	// pendingHolds counts the holds of each machine that are not durable yet, and finishedHolds all that have ended.
	pendingHolds  map[string]int
	finishedHolds int
	// costs has the measured time per sample, by gates and generator.
	costs map[costKey]*cost
	// allowance is how many staged bytes the server may read for routine audits.
	allowance          float64
	serverAuditRunning bool
	// checked and disputes are the totals of all audits.
	checked, disputes uint64
	// lastWarning is when a gate was last logged as not deterministic.
	lastWarning time.Time
}

// New returns a pool without machines.
func New(o Options) *Pool {
	o.HedgeDelay = cmp.Or(o.HedgeDelay, 30*time.Second)
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))

	return &Pool{
		Stage:        o.Stage,
		o:            o,
		serverGates:  o.Stage.Declarations(),
		auditor:      audit.New(rand.Uint64()),
		serverJobs:   make(chan struct{}, 2),
		sessions:     map[string]*session{},
		declared:     map[string]gate.Declaration{},
		pendingHolds: map[string]int{},
		costs:        map[costKey]*cost{},
		allowance:    firstAllowance,
	}
}

// maxDeclared bounds the remembered gates.
const maxDeclared = 4096

// declare remembers a machine's gates. The caller holds the lock.
func (p *Pool) declare(gates map[string]gate.Declaration) {
	for name, g := range gates {
		if _, known := p.declared[name]; known || len(p.declared) < maxDeclared {
			p.declared[name] = g
		}
	}
}

// serves reports whether a machine has all the gates, in the server's version of those that the server has.
func (p *Pool) serves(s *session, gates []string) bool {
	for _, name := range gates {
		g, has := s.Gates[name]
		onServer, serverHas := p.serverGates[name]
		if !has || (serverHas && onServer.Version != g.Version) {
			return false
		}
	}
	return true
}

// mismatch lists the gates of a machine whose version differs from the server's.
func (p *Pool) mismatch(s *session) string {
	var all []string
	for _, name := range lists.SortedKeys(s.Gates) {
		if !p.serves(s, []string{name}) {
			all = append(all, fmt.Sprintf("it has %s@%s, but the server has %[1]s@%[3]s",
				name, s.Gates[name].Version, p.serverGates[name].Version))
		}
	}
	return strings.Join(all, "; ")
}

// missingOnServer returns the gates that the server does not have.
func (p *Pool) missingOnServer(gates []string) []string {
	return lists.Filter(gates, func(name string) bool {
		_, has := p.serverGates[name]
		return !has
	})
}

// eligible returns the machines that may get batches with the gates, in no particular order. The caller holds the
// lock.
func (p *Pool) eligible(gates []string) (all []*session) {
	for _, s := range p.sessions {
		if s.isActive() && p.serves(s, gates) {
			all = append(all, s)
		}
	}
	return all
}

// Capacity reports where a campaign's samples are judged now, and how fast.
func (p *Pool) Capacity(gates []string, generator string) (c loop.GateCapacity) {
	p.mu.Lock()
	defer p.mu.Unlock()

	// c.Slots counts the samples that the machines judge at a time, which is more than their slots if a gate takes
	// batches. c.Team, the lowest name of a machine, is equal for campaigns that compete for the same machines.
	slots := 0
	for _, s := range p.eligible(gates) {
		batch := 1
		for _, name := range gates {
			batch = max(batch, min(s.Gates[name].Batch, sample.MaxUnit))
		}

		if c.Machines == 0 || s.Name < c.Team {
			c.Team = s.Name
		}
		c.Machines++
		c.Slots += s.Slots * batch
		slots += s.Slots
	}

	if cost := p.costs[keyOf(gates, generator)]; cost != nil && c.Slots > 0 {
		c.Interval = cost.perSample / time.Duration(slots)
	}

	if missing := p.missingOnServer(gates); c.Machines == 0 && len(missing) > 0 {
		c.Missing = fmt.Sprintf(
			"the server has no gate %q, and no active gate machine has all of %s (run hone gate work --gate-cmd %[1]s=CMD, or see hone gate list)",
			missing[0], humanize.List(gates))
	}
	return c
}
