package alerts

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"hone/coordinator/state"
	"hone/internal/lists"
	"hone/internal/wait"
)

// Source lists the subjects of some rules. The monitor calls one source, and its subjects, from one goroutine.
type Source struct {
	// Name is unique, and has no slash.
	Name string
	// Subjects is called every few seconds under the state's lock, so it must be quick. The alerts of a subject that it
	// no longer lists end.
	Subjects func(s *state.State, now time.Time) []Subject
	// IsIncremental is set if Find does its costly work only once for each input. Its subjects then need no rest.
	IsIncremental bool
}

// Subject is something that rules examine.
type Subject struct {
	// Name is unique within the source.
	Name string
	// Revision changes whenever Find may have another result.
	Revision string
	// Title names the subject in a sentence. The alert that says that it cannot be examined has the other names.
	Title                     string
	Space, ModelLine, Dataset string
	// Find returns the problems that last, and any ended ones that it knows, oldest first. It runs without the state's
	// lock. An alert needs no Subject, and its Key must only be unique within the subject. Since may be 0, if unknown.
	Find func(ctx context.Context) ([]state.Alert, error)
}

// Options holds a monitor's dependencies.
type Options struct {
	// Leader bounds a context by this node's term, as a coordinator does.
	Leader interface {
		WhileLeading(ctx context.Context) (bounded context.Context, end func(), leads bool)
	}
	// Log is the Raft node.
	Log interface {
		View(read func(*state.State))
		Propose(ctx context.Context, c state.Command) (state.Event, error)
	}
	Sources []Source
	Logger  *slog.Logger
}

const (
	pollInterval = time.Second
	// After examining a subject, the monitor leaves it alone for restFactor times as long as that took. A subject that
	// changes all the time then takes a bounded share of the CPU.
	restFactor = 4
	maxRest    = 20 * time.Second
	// A failed examination is repeated at once. If that fails too, it raises an alert, and waits for retryAfter.
	retryAfter = 30 * time.Second
	// maxRecorded bounds the alerts of one command.
	maxRecorded = 200
)

// partialError is returned by a Find whose findings cover only a part of its subject.
type partialError struct {
	// covers reports whether a stored alert is on that part. The others stay as they are.
	covers func(*state.Alert) bool
	// cause says why a part cannot be examined, or is nil.
	cause error
	// isUnfinished asks the monitor to call Find again soon.
	isUnfinished bool
}

func (e *partialError) Error() string { return fmt.Sprint("a part was not examined: ", e.cause) }

// Monitor keeps the stored alerts up to date while its node leads.
type Monitor struct{ options Options }

// New returns a monitor; Run starts it.
func New(o Options) *Monitor { return &Monitor{o} }

// Run examines the subjects in every term of this node, until ctx ends.
func (m *Monitor) Run(ctx context.Context) error {
	for wait.Sleep(ctx, pollInterval) {
		term, end, leads := m.options.Leader.WhileLeading(ctx)
		if !leads {
			continue
		}

		// A slow source, such as one that decodes images, must not delay the others.
		var sources sync.WaitGroup
		for _, source := range m.options.Sources {
			sources.Go(func() { m.watch(term, source) })
		}
		sources.Wait()
		end()
	}
	return ctx.Err()
}

// examination is the last look at a subject. Its revision is nil unless it was complete.
type examination struct {
	revision  *string
	notBefore time.Time
	hasFailed bool
	// Until busyUntil, a change is examined only once it has lasted from one poll to the next, because one look at many
	// posts costs much less than one at each. polled is the revision at the last poll.
	busyUntil time.Time
	polled    string
}

func (e examination) isDue(subject *Subject) bool {
	isCurrent := e.revision != nil && *e.revision == subject.Revision
	isChanging := e.polled != subject.Revision && time.Now().Before(e.busyUntil)
	return !isCurrent && !isChanging && !time.Now().Before(e.notBefore)
}

// watch examines the subjects of one source until the term ends.
func (m *Monitor) watch(ctx context.Context, source Source) {
	leadingSince := time.Now().UnixMicro()
	last := map[string]examination{}
	for alive := true; alive; alive = wait.Sleep(ctx, pollInterval) {
		subjects := m.subjects(source)
		names := lists.Set(lists.Map(subjects, func(s Subject) string { return s.Name }))
		maps.DeleteFunc(last, func(name string, _ examination) bool { return !names[name] })

		for _, subject := range subjects {
			e := last[subject.Name]
			if e.isDue(&subject) {
				e = m.examine(ctx, &source, &subject, e, leadingSince)
			}
			e.polled = subject.Revision
			last[subject.Name] = e
			if ctx.Err() != nil {
				return
			}
		}
	}
}

// subjects returns the subjects of a source under their full names. It adds one without findings for each subject that
// is gone, but still has open alerts.
func (m *Monitor) subjects(source Source) (all []Subject) {
	prefix := source.Name + "/"
	m.options.Log.View(func(s *state.State) {
		listed := map[string]bool{}
		for _, subject := range source.Subjects(s, time.Now()) {
			subject.Name = prefix + subject.Name
			listed[subject.Name] = true
			all = append(all, subject)
		}

		for _, a := range s.Alerts() {
			if a.IsOpen() && strings.HasPrefix(a.Subject, prefix) && !listed[a.Subject] {
				listed[a.Subject] = true
				all = append(all, Subject{Name: a.Subject, Revision: "gone", Find: found(nil)})
			}
		}
	})
	return all
}

// whenChanged calls a source's function again only if the state has changed, or after a minute. The function holds the
// state's lock, so it gets at most a hundredth of the time.
func whenChanged(list func(*state.State, time.Time) []Subject) func(*state.State, time.Time) []Subject {
	var subjects []Subject
	var logTime int64
	var listedAt time.Time
	var took time.Duration
	return func(s *state.State, now time.Time) []Subject {
		age := now.Sub(listedAt)
		if age >= time.Minute || (s.Time() != logTime && age >= 100*took) {
			subjects = list(s, now)
			logTime = s.Time()
			listedAt = now
			took = time.Since(now)
		}
		return subjects
	}
}

// found returns a Find for alerts that are already known.
func found(alerts []state.Alert) func(context.Context) ([]state.Alert, error) {
	return func(context.Context) ([]state.Alert, error) { return alerts, nil }
}

// examine finds a subject's problems, and records what has changed. That includes whether it can be examined.
func (m *Monitor) examine(
	ctx context.Context, source *Source, subject *Subject, last examination, leadingSince int64,
) (next examination) {
	began := time.Now()
	var findings []state.Alert
	err := recovering(func() (err error) {
		findings, err = subject.Find(ctx)
		return err
	})

	outcome, isPartial := errors.AsType[*partialError](err)
	if !isPartial {
		outcome = &partialError{covers: func(*state.Alert) bool { return err == nil }, cause: err}
	}
	if isPartial || err == nil {
		isCovered := func(a *state.Alert) bool { return !isUnchecked(a) && outcome.covers(a) }
		outcome.cause = cmp.Or(outcome.cause, m.record(ctx, subject, findings, isCovered, leadingSince))
	}
	if ctx.Err() != nil {
		return next
	}

	next.hasFailed = outcome.cause != nil
	if next.hasFailed {
		m.options.Logger.Warn("cannot check for alerts; retrying", "subject", subject.Name, "error", outcome.cause)
	}
	if !next.hasFailed || last.hasFailed {
		if err := m.record(ctx, subject, unchecked(subject, outcome.cause), isUnchecked, leadingSince); err != nil {
			m.options.Logger.Warn("cannot record alerts; retrying", "subject", subject.Name, "error", err)
			next.hasFailed = true
		}
	}

	took := time.Since(began)
	var rest time.Duration
	switch {
	case outcome.isUnfinished:
		rest = min(took, maxRest)
	case next.hasFailed && last.hasFailed:
		rest = retryAfter
	case next.hasFailed:
	case source.IsIncremental:
		next.revision = &subject.Revision
	default:
		next.revision = &subject.Revision
		rest = min(restFactor*took, maxRest)
		next.busyUntil = time.Now().Add(maxRest)
	}
	next.notBefore = time.Now().Add(rest)
	return next
}

// record makes those stored alerts of a subject that some findings cover agree with them.
func (m *Monitor) record(
	ctx context.Context, subject *Subject, findings []state.Alert, covers func(*state.Alert) bool, leadingSince int64,
) error {
	findings = lists.Map(findings, func(a state.Alert) state.Alert {
		a.Subject = subject.Name
		a.Key = subject.Name + "/" + a.Key
		return a
	})

	var all []state.Alert
	m.options.Log.View(func(s *state.State) { all = s.Alerts() })
	stored := lists.Filter(all, func(a state.Alert) bool { return a.Subject == subject.Name && covers(&a) })

	for changed := range slices.Chunk(reconcile(stored, findings, leadingSince, time.Now().UnixMicro()), maxRecorded) {
		command := state.Command{RecordAlerts: &state.RecordAlerts{Alerts: changed}}
		if _, err := m.options.Log.Propose(ctx, command); err != nil {
			return err
		}
	}
	return nil
}
