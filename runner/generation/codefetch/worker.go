package codefetch

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"hone/api"
	"hone/api/code"
	"hone/gpuworker"
	"hone/gpuworker/program"
	"hone/internal/lists"
	"hone/internal/wait"
	"hone/runner/project"
)

const (
	// retryAfter is when a failed installation is repeated without a new run.
	retryAfter  = 5 * time.Minute
	pollTimeout = 10 * time.Second
)

// Worker decides what a worker offers.
type Worker struct {
	Name   string
	Client *api.Client
	Locals []*Local
	// BuiltIn generators are always offered.
	BuiltIn []gpuworker.Generator
	// Host runs the code that is sent. It is nil unless the operator has named owners.
	Host *Host
	// Options are those of the worker's programs.
	Options program.Options

	// One goroutine at a time uses these.
	identities map[string]*identity
	offered    []gpuworker.Generator
	agent      *gpuworker.Agent
}

// identity is a wanted generator.
type identity struct {
	code.WantedCode
	manifest code.Manifest
	// local is the worker's own generator of that name, if it has one, and files compares its folder.
	local *Local
	files *code.Watch
	// offer is set while that folder matches, and difference otherwise.
	offer      *offer
	difference string
	fetched    *fetched
}

// Generators returns what a new agent offers.
func (w *Worker) Generators() []gpuworker.Generator {
	w.offered = w.current()
	return w.offered
}

func (w *Worker) current() (generators []gpuworker.Generator) {
	offers := lists.Map(w.Locals, func(l *Local) *offer { return l.offer })
	for _, id := range lists.SortedValues(w.identities) {
		o, _ := id.state()
		offers = append(offers, o)
	}

	isOnlyProgram := len(w.Locals) == 1 && w.Host == nil
	for _, o := range offers {
		switch {
		case o == nil:
		case isOnlyProgram || w.Options.Room != nil || o.Concurrency() > 0:
			generators = append(generators, prefetching{o})
		default:
			generators = append(generators, o)
		}
	}
	return append(generators, w.BuiltIn...)
}

// Run runs an agent that has the worker's generators, and keeps those current. It may be called again afterwards. The
// programs live as long as lifetime, or until [Worker.Close].
func (w *Worker) Run(ctx, lifetime context.Context, agent *gpuworker.Agent) error {
	var following sync.WaitGroup
	defer following.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	w.agent = agent
	if len(w.Locals) > 0 || w.Host != nil {
		following.Go(func() { w.follow(ctx, lifetime) })
	}
	return agent.Run(ctx)
}

func (w *Worker) follow(ctx, lifetime context.Context) {
	var nextPoll time.Time
	var reported []code.Readiness
	for isRunning := true; isRunning; isRunning = wait.Sleep(ctx, 200*time.Millisecond) {
		for _, l := range lists.Filter(w.Locals, (*Local).needsRestart) {
			w.restart(lifetime, l)
		}

		reports := w.reports()
		w.announce()
		if time.Now().After(nextPoll) || !slices.Equal(reports, reported) {
			nextPoll = time.Now().Add(w.poll(ctx, reports))
			reported = reports
			for _, id := range w.identities {
				w.prepare(lifetime, id)
			}
		}
	}
}

// Close stops the programs that were fetched.
func (w *Worker) Close() {
	var closing sync.WaitGroup
	for _, id := range w.identities {
		closing.Go(id.fetched.close)
	}
	closing.Wait()
}

func (w *Worker) announce() {
	generators := w.current()
	if slices.Equal(generators, w.offered) {
		return
	}
	w.offered = generators
	if err := w.agent.SetGenerators(generators); err != nil {
		w.Options.Logger.Warn("the generators cannot be offered", "error", err)
	}
}

// restart withdraws all offers of a generator, and starts it with its present files.
func (w *Worker) restart(ctx context.Context, l *Local) {
	former := l.offer
	l.offer = nil
	for _, id := range w.identities {
		if id.local == l {
			id.offer.withdraw()
			id.offer = nil
		}
	}
	w.announce()
	if former != nil {
		l.outputs.NoteRestart(former.change.Load(), l.started)
		former.withdraw()
		_ = former.Close() // its exit status no longer matters
	}

	log := w.Options.Logger.With("generator", l.options.Name)
	l.failure = l.start(ctx)
	if l.failure != nil {
		log.Warn("the generator's files have changed, and it does not start", "error", l.failure)
	} else {
		log.Warn("the generator's files have changed, so it has started again", "version", l.description.Version)
	}
}

// poll updates the identities, and returns the time until the next poll.
func (w *Worker) poll(ctx context.Context, reports []code.Readiness) time.Duration {
	ctx, cancel := context.WithTimeout(ctx, pollTimeout)
	defer cancel()

	result, err := w.Client.PollCode(ctx, w.Name, code.Poll{
		Generators: lists.Map(w.Locals, func(l *Local) string { return l.options.Name }),
		Owners:     w.Host.owners(),
		Reports:    reports,
	})
	if err != nil { // the agent reports an outage
		return 2 * time.Second
	}

	former := w.identities
	w.identities = map[string]*identity{}
	for _, wanted := range result.Wanted {
		id, err := w.update(ctx, former[wanted.Generator], wanted)
		if err != nil {
			w.Options.Logger.Warn("a generator's manifest cannot be read", "generator", wanted.Generator, "error", err)
			continue
		}
		w.identities[wanted.Generator] = id
	}

	w.announce()
	for name, id := range former {
		if w.identities[name] != id {
			id.fetched.close()
		}
	}
	return time.Duration(result.Millis) * time.Millisecond
}

// update returns the known identity, or a new one if that is nil or is to be retried.
func (w *Worker) update(ctx context.Context, known *identity, wanted code.WantedCode) (*identity, error) {
	if known != nil {
		_, readiness := known.state()
		isRetried := readiness.Problem != "" && (known.WantedCode != wanted || known.fetched.isDueForRetry())
		if !isRetried {
			known.WantedCode = wanted
			return known, nil
		}
	}

	manifest, err := w.Client.Code(ctx, wanted.Space, wanted.Generator)
	if err != nil {
		return nil, err
	}
	if !manifest.Identifies(wanted.Space, wanted.Generator) {
		return nil, errors.New("it has another digest")
	}

	id := &identity{WantedCode: wanted, manifest: manifest, files: code.NewWatch(manifest.Compared(), ".")}
	id.files.IsOutput = project.IsGeneratorOutput
	id.local, _ = lists.First(w.Locals, func(l *Local) bool { return code.IsNamed(wanted.Generator, l.options.Name) })
	return id, manifest.Validate()
}

// prepare offers an identity from the worker's own folder, or else begins to fetch it.
func (w *Worker) prepare(ctx context.Context, id *identity) {
	if id.fetched != nil || (id.offer != nil && !id.offer.hasChanged()) {
		return
	}

	id.offer = nil
	if id.local != nil {
		w.offerLocal(ctx, id)
	}
	if id.offer == nil && slices.Contains(w.Host.owners(), id.Owner) {
		id.fetched = w.Host.fetch(ctx, id.WantedCode, &id.manifest, w.Options)
	}
}

func (w *Worker) offerLocal(ctx context.Context, id *identity) {
	l := id.local
	id.difference = l.difference(&id.manifest, id.files)
	if id.difference != "" {
		return
	}

	if l.offer != nil && l.predates(id.manifest.Compared()) {
		w.restart(ctx, l)
	}
	if l.offer == nil {
		id.difference = l.failure.Error()
		return
	}
	id.offer = &offer{Program: l.Program, description: l.Program.Describe(), watch: id.files}
	id.offer.keepsCallFiles = id.manifest.KeepsCallFiles()
	id.offer.description.Name = id.Generator
}

func (w *Worker) reports() []code.Readiness {
	return lists.Map(lists.SortedValues(w.identities), func(id *identity) code.Readiness {
		_, readiness := id.state()
		return readiness
	})
}

// state returns the identity's offer, or nil, and its report.
func (id *identity) state() (*offer, code.Readiness) {
	r := code.Readiness{Generator: id.Generator, Attempt: id.Attempt, State: code.Preparing}
	o := id.offer
	var failure error
	if id.fetched != nil {
		o, failure = id.fetched.result()
	}

	switch {
	case failure != nil:
		r.State = code.Failed
		r.Problem = failure.Error()
	case o != nil && o.hasChanged():
		o = nil
	case o != nil:
		r.State = code.Ready
		r.Problem = o.caveat()
	case id.fetched == nil && id.difference != "":
		r.State = code.Differs
		r.Problem = id.difference
	}
	r.Problem = strings.ToValidUTF8(r.Problem[max(0, len(r.Problem)-code.MaxProblem):], "")
	return o, r
}
