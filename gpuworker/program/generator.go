package program

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"hone/gpuworker/program/child"
	"hone/gpuworker/program/isolation"
	"hone/gpuworker/program/placeholder"
	"hone/gpuworker/program/warm"
	"hone/internal/fulldisk"
	"hone/loop"
)

// Generator is a program that makes samples.
type Generator struct {
	pool   *pool
	script *script // nil if the program speaks the protocol
	// hasMade is set by each sample, and cleared when processes stop at one sample after another.
	hasMade atomic.Bool
	decay   decayWatch
}

// emitFunc takes a finished sample.
type emitFunc = func(index uint64, members []loop.Member) error

// Unit is a batch of samples for a generator to make.
type Unit struct {
	// ID names the unit in the program's own log.
	ID       string
	Campaign string
	// CampaignSeed seeds randomness that the whole campaign shares.
	CampaignSeed uint64
	// Settings are the campaign's values for the settings that the program declares.
	Settings loop.Settings
	Space    *loop.Space
	Samples  []Sample
	// Block is the size of the campaign's blocks. A command with {count} makes the consecutive samples of a block in one
	// call. 0 counts as 1.
	Block int
	// Offset plus a sample's index is its position in the campaign, which selects its line of {lines=FILE}.
	Offset uint64
	// IsRetry means that an earlier attempt at these samples was rejected.
	IsRetry bool

	// The remaining fields are optional callbacks.

	// Taken, if set, is called when the unit has been assigned to a process.
	Taken func()
	// Begun, if set, is called when a process begins the unit; earlier time is not charged to the unit. loading is
	// the startup time of that process, reported only with its first unit. It is called again for each further process
	// that continues the unit.
	Begun func(loading time.Duration)
	// Paused, if set, is called when the unit waits for such a process.
	Paused func()
	// Took, if set, is called with the working time that the program reports for the unit. A program may batch
	// samples of several units together.
	Took func(time.Duration)
	// Failed, if it is set, is called in place of emit for a sample that the program could not make.
	// If it is not set, or returns an error, the unit fails.
	Failed func(index uint64, cause error) error
	// Used, if set, is called with each report of usage, and Waits whenever the program says that it is rate limited,
	// or without a reason when a long call makes progress.
	// Both are called from any goroutine, and must not block.
	Used  func(loop.Usage)
	Waits func(reason string)

	// keepsCallFiles is set by Make: see child.WithCallFiles.
	keepsCallFiles bool
	// hadWarmCall is set by the calls of a script.
	hadWarmCall bool
}

// Sample is one sample of a unit.
type Sample struct {
	Index    uint64
	Scenario loop.Scenario
	// Seed is the source of all randomness in the sample.
	Seed uint64
	// Assets holds the asset that each factor has drawn.
	Assets map[string]loop.LocalAsset
}

// AssetSource supplies assets to a generator that runs without a worker.
type AssetSource interface {
	// Assets returns the assets of a scenario, by factor.
	Assets(ctx context.Context, scenario loop.Scenario) (map[string]loop.LocalAsset, error)
}

// OpenGenerator starts the program's first process and waits for its description. The caller must close the
// Generator.
//
// A command with the placeholder {dir} or {scenarios} is called for each sample or unit instead, as
// docs/generators.md describes.
func OpenGenerator(ctx context.Context, o Options) (*Generator, error) {
	o.isGenerator = true
	folder := child.FolderOf(ctx)
	g := &Generator{decay: decayWatch{openedAt: time.Now()}}
	command, isCold := placeholder.CutColdMark(o.Command) // the mark does not count towards the version
	var err error
	g.script, o.Command, err = parseScript(command, folder)
	if err != nil {
		return nil, fmt.Errorf("generator %s: %w", o.Name, err)
	}

	o.isScript = g.script != nil
	g.pool, err = openPool(ctx, o)
	// A program that ends without a description may be a script that lacks a placeholder.
	if violation, ok := errors.AsType[*ProtocolViolation](err); ok && violation.Rule == RuleAlive {
		violation.Remedy += "; a script that takes flags needs the placeholder {dir} for its output folder"
	}
	if err != nil {
		return nil, fmt.Errorf("generator %s: %w", o.Name, err)
	}
	if g.script != nil {
		g.script.log = g.pool.o.Logger
		open := isolation.Open
		if isolation.TrialOf(ctx) != nil {
			open = isolation.OpenForTrials
		}
		g.script.project, err = open(folder.Dir, g.pool.scratch.dir, command, g.script.notify, isolation.UnsurveyedOf(ctx)...)
	}
	if g.script != nil && err == nil && !isCold {
		g.script.starter, err = warm.Open(g.pool.scratch.dir, command, g.script.project, g.script.log)
	}
	if err != nil {
		return nil, errors.Join(err, g.Close())
	}
	return g, nil
}

// Close stops all processes and waits until they are gone.
func (g *Generator) Close() error {
	if g.script != nil && g.script.project != nil {
		defer g.script.project.Close()
	}
	if g.script != nil && g.script.starter != nil {
		defer g.script.starter.Close()
	}
	return g.pool.close()
}

// Describe returns the generator's name in campaigns, with the version and determinism that it declares.
func (g *Generator) Describe() loop.Generator {
	d := g.pool.description
	return loop.Generator{Name: g.pool.o.Name, Version: d.Version, Deterministic: d.Deterministic}
}

// Outputs returns the members that every sample has, or nil if the program declares none.
func (g *Generator) Outputs() []string { return slices.Clone(g.pool.description.Outputs) }

// Need returns the program's declared requirements, with the measured memory use if that is higher.
func (g *Generator) Need() loop.Need {
	need := g.pool.description.need()
	need.Memory = max(need.Memory, g.pool.o.Room.peakMemory(g.pool.tenant))
	return need
}

// Concurrency returns how many samples a process works on at a time, across units; 0 if the program declares none.
func (g *Generator) Concurrency() int { return g.pool.description.Concurrency }

// Settings returns the settings that the program declares.
func (g *Generator) Settings() loop.Choices { return g.pool.description.Settings }

// DownUntil returns the end of the restart backoff if all processes have failed, and the zero time otherwise.
func (g *Generator) DownUntil() time.Time {
	p := g.pool
	p.mu.Lock()
	defer p.mu.Unlock()

	for _, process := range slices.Concat(p.slots...) {
		if !process.broken && !process.isGone() {
			return time.Time{}
		}
	}
	return p.nextStart
}

// Make has a process make the unit, and emits each sample once, in response order, from the calling goroutine.
// It may be called concurrently, and blocks while all processes are busy. If emit fails, Make returns that error and
// emits no more. A *ProtocolViolation means that the program is at fault.
func (g *Generator) Make(ctx context.Context, u Unit, emit func(index uint64, members []loop.Member) error) error {
	u.keepsCallFiles = child.KeepsCallFiles(ctx)
	if source := g.pool.o.Assets; source != nil {
		u.Samples = slices.Clone(u.Samples)
		for i := range u.Samples {
			var err error
			u.Samples[i].Assets, err = source.Assets(ctx, u.Samples[i].Scenario)
			if err != nil {
				return fmt.Errorf("generator %s: %w", g.pool.o.Name, err)
			}
		}
	}

	if g.script != nil {
		g.script.warnOnce(&u)
	}
	err := g.makeWithRestarts(ctx, &u, emit)
	mayBeDelivered := err == nil || ctx.Err() != nil || isStop(err)
	if mayBeDelivered && g.script != nil && g.script.starter != nil {
		err = cmp.Or(g.script.starter.FinishUnit(u.ID, u.hadWarmCall), err)
	}
	if err != nil {
		return fmt.Errorf("generator %s: %w", g.pool.o.Name, err)
	}
	return nil
}

// request has one process make the samples of u. It returns a stopError if that process ends or hangs meanwhile.
func (g *Generator) request(ctx context.Context, u *Unit, lifetime int, isAlone bool, emit emitFunc) error {
	encode := encodeUnit
	if g.script != nil {
		encode = func(string, *Unit) ([]byte, error) { return nil, nil } // the calls are sent one by one
	}
	return g.pool.do(ctx, request{
		id:           u.ID,
		samples:      len(u.Samples),
		lifetime:     lifetime,
		noPipelining: isAlone,
		onSent:       u.Taken,
		onUsage:      u.Used,
		onWaiting:    u.Waits,
		encode:       func(dir string) ([]byte, error) { return encode(dir, u) },
		receive: func(ctx context.Context, x *exchange, dir string) error {
			err := g.receive(ctx, x, dir, u, emit)
			if err != nil && !fulldisk.IsNamedIn(err.Error()) {
				if full := fulldisk.Check(dir); full != nil {
					return fmt.Errorf("%w; %w", full, err)
				}
			}
			if isStop(err) {
				return stopError{err}
			}
			if err == nil && g.script == nil {
				g.decay.await(madeRequest{unit: u.ID, process: x.process, samples: len(u.Samples)})
			}
			return err
		},
	})
}

// encodeUnit returns the "unit" message.
func encodeUnit(dir string, u *Unit) ([]byte, error) {
	message := unit{
		Type:         "unit",
		ID:           u.ID,
		Dir:          dir,
		Campaign:     u.Campaign,
		CampaignSeed: seedText(u.CampaignSeed),
		Settings:     u.Settings,
	}

	for i := range u.Samples {
		s := &u.Samples[i]
		c, err := conditionsOf(u.Space, s.Scenario)
		if err != nil {
			return nil, fmt.Errorf("sample %d: %w", s.Index, err)
		}
		message.Samples = append(message.Samples, requestedSample{s.Index, seedText(s.Seed), c, s.Assets})
	}
	return encodeLine(message)
}
