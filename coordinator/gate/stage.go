package gate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"runtime"
	"slices"
	"sync/atomic"
	"time"

	"hone/dataset/media/description"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
)

// Lake is what the stage needs of the lake.
type Lake interface {
	// OpenStaged opens a staged file and returns its size; the error is fs.ErrNotExist if it is missing.
	OpenStaged(ctx context.Context, worker, unitID, name string) (io.ReadCloser, int64, error)
	// PutPack durably stores the output of write as an object under a key of the epoch: the numbered period of the
	// lake in which the object is written.
	PutPack(ctx context.Context, epoch uint64, samples int64, write func(io.Writer) error) (loop.Object, error)
}

// Lookup finds the definition of a campaign's round, and the names of the gates
// of the campaign.
type Lookup func(campaign string, round int) (*loop.Definition, []string, error)

// Options configure a stage.
type Options struct {
	Lake Lake
	// Gates are those that campaigns may name. Default: BuiltIn.
	Gates []Gate
	// Workers is how many samples are hashed and judged in this process at a time, over all calls; [Slotted] gates
	// have their own limits. Default: GOMAXPROCS.
	Workers int
	// PackBytes closes a pack before it has sample.MaxUnit samples. Default 128 MiB; at most a sixteenth of Memory.
	PackBytes int64
	// Memory bounds the bytes of the samples and decoded images that the stage holds, over all calls and whatever the
	// size of a delivery. Each [Slotted] gate after the first may add an eighth. Default 2 GiB.
	Memory int64
	// References reads the datasets that gates' parameters name. Without it, gates with references fail to load.
	References References
	// LoadWait is how long after a gate began to load Judge still waits for it. Later, the gate's deliveries fail with
	// loop.ErrGateLoading, so that they do not delay other campaigns. Default: no limit.
	LoadWait time.Duration
}

// DefaultPackBytes is the default of Options.PackBytes.
const DefaultPackBytes = 128 << 20

// Stage judges deliveries: it verifies the samples that workers have staged, runs their campaign's gates, and writes
// the accepted samples into packs. It is safe for concurrent use.
type Stage struct {
	lake          Lake
	gates         map[string]Gate
	cpuSlots      chan struct{} // a semaphore of Options.Workers
	imageMemory   *memoryBudget // for decoded images
	parkedMemory  *memoryBudget // the same, of samples that wait for a slotted gate
	sampleMemory  *memoryBudget // for the bytes of samples, unless their campaign has a slotted gate
	recheckMemory *memoryBudget
	packBytes     int64
	chunkBytes    int64
	samplers      samplerCache
	slots         map[string]*slots // of the slotted gates
	latencies     latencies
	arrivals      atomic.Uint64 // numbers the deliveries, to order those of equal priority
	references    References
	loads         loadCache // the configured gates that are loaded or loading
	loadWait      time.Duration
	inspector     description.Inspector
}

// New returns a stage. It starts no goroutines.
func New(o Options) *Stage {
	if o.Gates == nil {
		o.Gates = BuiltIn()
	}

	o.Workers = cmp.Or(o.Workers, runtime.GOMAXPROCS(0))
	o.PackBytes = cmp.Or(o.PackBytes, DefaultPackBytes)
	o.Memory = cmp.Or(o.Memory, defaultMemory)
	s := &Stage{
		lake:          o.Lake,
		gates:         map[string]Gate{},
		cpuSlots:      make(chan struct{}, o.Workers),
		imageMemory:   newMemoryBudget(o.Memory / imageDivisor),
		parkedMemory:  newMemoryBudget(o.Memory / parkedDivisor),
		sampleMemory:  newMemoryBudget(o.Memory / sampleDivisor),
		recheckMemory: newMemoryBudget(o.Memory / recheckDivisor),
		packBytes:     min(o.PackBytes, o.Memory/packDivisor),
		chunkBytes:    min(o.Memory, defaultMemory) / chunkDivisor,
		slots:         map[string]*slots{},
		references:    o.References,
		loadWait:      o.LoadWait,
	}
	s.inspector.Workers = o.Workers / 2 // the other half is left to the gates
	s.inspector.Reserve = s.reserve
	s.inspector.Reference = s.likenessReference
	s.inspector.Read = s.readReference
	s.latencies.byGate = map[latencyKey]*latency{}
	s.loads.byKey = map[string]*gateLoad{}
	s.loads.ctx, s.loads.cancel = context.WithCancel(context.Background())

	for _, g := range o.Gates {
		s.gates[g.Name()] = g
		if slotted, ok := g.(Slotted); ok {
			s.slots[g.Name()] = &slots{
				size:   max(1, slotted.Slots()),
				batch:  batchSize(g),
				memory: newMemoryBudget(o.Memory / slottedDivisor),
			}
		}
	}
	return s
}

// CheckGates returns an error if names contains a duplicate or an unknown gate.
func (s *Stage) CheckGates(names []string) error {
	_, err := s.lookupGates(names)
	return err
}

// Members lists the stage's gates, each with the members (files) without which it rejects a sample. A gate declares
// these with a method like [Format.Members]. A * in a name matches any text.
func (s *Stage) Members() map[string][]string {
	all := make(map[string][]string, len(s.gates))
	for name, g := range s.gates {
		all[name] = nil
		if needs, ok := g.(interface{ Members() []string }); ok {
			all[name] = needs.Members()
		}
	}
	return all
}

// lookupGates returns the named gates in order. It rejects an unknown or repeated name.
func (s *Stage) lookupGates(names []string) ([]Gate, error) {
	gates := make([]Gate, len(names))
	for i, name := range names {
		g, ok := s.gates[name]
		if !ok || slices.Contains(names[:i], name) {
			known := lists.SortedKeys(s.gates)
			problem := fmt.Sprintf("there is no gate %q", name)
			if ok {
				problem = fmt.Sprintf("gate %q is named twice", name)
			}
			return nil, &loop.Error{
				Field:   invalid.Index("gates", i),
				Problem: problem,
				Remedy:  "the gates are " + humanize.List(known) + "; hone serve --gate-cmd adds one",
			}
		}
		gates[i] = g
	}

	return gates, nil
}

// Judge judges deliveries and returns their results in order, once all packs are durable. Deliveries share packs, but
// each pack has one campaign and domain, so a training job that streams whole packs never sees an evaluation sample. A
// delivery that cannot be judged has Err set and no verdicts, and does not affect the others. Judge itself fails only
// when ctx ends, and then no result is valid.
func (s *Stage) Judge(
	ctx context.Context, lookup Lookup, epoch uint64, deliveries []loop.Delivery,
) ([]loop.Judged, error) {
	judged := make([]loop.Judged, len(deliveries))
	p := &pipeline{stage: s, packer: s.newPacker(epoch, judged)}
	for i := 0; i < len(deliveries) && ctx.Err() == nil; i++ {
		judged[i].Delivery = deliveries[i]
		dj, err := s.prepare(ctx, lookup, &deliveries[i])
		if err != nil {
			fail(&judged[i], err)
			continue
		}
		p.add(ctx, i, dj)
	}

	p.finishUntilBelow(ctx, 0)
	p.packer.flush(ctx)
	if err := ctx.Err(); err != nil {
		return nil, fmt.Errorf("gate: judge: %w", err)
	}
	return judged, nil
}

// fail replaces a delivery's result with an error, unless it has failed already.
func fail(j *loop.Judged, err error) {
	if j.Err != nil {
		return
	}
	*j = loop.Judged{
		Delivery: j.Delivery,
		Usage:    j.Usage,
		Err:      fmt.Errorf("gate: judge %s of %s: %w", j.Delivery.Unit.ID(), j.Delivery.Worker, err),
	}
}

// prepare checks a delivery against its round, waits for the campaign's gates to load, and returns the delivery's
// judge.
func (s *Stage) prepare(ctx context.Context, lookup Lookup, d *loop.Delivery) (*deliveryJudge, error) {
	if err := d.Validate(); err != nil {
		return nil, err
	}

	definition, names, err := lookup(d.Unit.Campaign, d.Unit.Round)
	if err != nil {
		return nil, fmt.Errorf("look up: %w", err)
	}
	if d.Generator.Name != definition.Generator {
		return nil, invalid.Errorf("generator", "%q; the campaign is of generator %q",
			d.Generator.Name, definition.Generator)
	}

	loaded, err := s.loadWithin(ctx, &definition.Space, names, definition.Gating, s.loadWait)
	if errors.Is(err, loop.ErrGateLoading) {
		return nil, err
	} else if err != nil {
		// This is not the worker's fault, so do not wrap the *loop.Error.
		return nil, fmt.Errorf("the campaign's gates: %s", err.Error())
	}

	sampler, err := s.samplers.get(definition)
	if err != nil {
		return nil, fmt.Errorf("the campaign's round: %s", err.Error())
	}
	if definition.Round.Find(d.Unit.Domain, d.Unit.Component) == nil {
		return nil, invalid.Errorf("unit.component", "round %d has no %s component %d",
			d.Unit.Round, d.Unit.Domain, d.Unit.Component)
	}

	judge := &deliveryJudge{
		stage:      s,
		delivery:   d,
		definition: definition,
		sampler:    sampler,
		gates:      loaded.Gates,
		versions:   loaded.Versions,
		memory:     s.sampleMemory,
		rank:       rank{d.Priority, s.arrivals.Add(1)},
	}

	for _, name := range names {
		if slots := s.slots[name]; slots != nil {
			judge.slottedCapacity += slots.size * slots.batch
			judge.memory = slots.memory
		}
	}
	return judge, nil
}

// ownGates returns those of the names that are gates of this stage.
func (s *Stage) ownGates(names []string) []string {
	return lists.Filter(names, func(name string) bool { return s.gates[name] != nil })
}
