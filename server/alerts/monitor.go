package alerts

import (
	"context"
	"errors"
	"log/slog"
	"maps"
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
	retryAfter = 30 * time.Second
)

// errIncomplete is returned by a Find whose inputs are still arriving. The monitor soon calls it again.
var errIncomplete = errors.New("the subject's inputs are incomplete")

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

// examination is the last look at a subject. Its revision is nil if it failed.
type examination struct {
	revision  *string
	notBefore time.Time
}

func (e examination) isDue(subject *Subject) bool {
	isCurrent := e.revision != nil && *e.revision == subject.Revision
	return !isCurrent && !time.Now().Before(e.notBefore)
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
			if !last[subject.Name].isDue(&subject) {
				continue
			}

			began := time.Now()
			err := m.examine(ctx, &subject, leadingSince)
			switch {
			case ctx.Err() != nil:
				return
			case errors.Is(err, errIncomplete):
				last[subject.Name] = examination{notBefore: time.Now().Add(pollInterval + time.Since(began))}
			case err != nil:
				m.options.Logger.Warn("cannot check for alerts; retrying", "subject", subject.Name, "error", err)
				last[subject.Name] = examination{notBefore: time.Now().Add(retryAfter)}
			case source.IsIncremental:
				last[subject.Name] = examination{revision: &subject.Revision}
			default:
				rest := min(restFactor*time.Since(began), maxRest)
				last[subject.Name] = examination{&subject.Revision, time.Now().Add(rest)}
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

// examine finds a subject's problems, and records what has changed.
func (m *Monitor) examine(ctx context.Context, subject *Subject, leadingSince int64) error {
	findings, err := subject.Find(ctx)
	if err != nil {
		return err
	}
	findings = lists.Map(findings, func(a state.Alert) state.Alert {
		a.Subject = subject.Name
		a.Key = subject.Name + "/" + a.Key
		return a
	})

	var stored []state.Alert
	m.options.Log.View(func(s *state.State) {
		stored = lists.Filter(s.Alerts(), func(a state.Alert) bool { return a.Subject == subject.Name })
	})

	changed := reconcile(stored, findings, leadingSince, time.Now().UnixMicro())
	if len(changed) == 0 {
		return nil
	}
	_, err = m.options.Log.Propose(ctx, state.Command{RecordAlerts: &state.RecordAlerts{Alerts: changed}})
	return err
}
