package leader

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"hone/coordinator/state"
	"hone/internal/discard"
	"hone/internal/fault"
	"hone/internal/fulldisk"
	"hone/internal/humanize"
	"hone/loop"
	"hone/loop/space"
)

// Fail records that a session's worker could not generate a unit. An empty problem means that the worker is stopping
// and returns the unit. ok is false if the session has ended. If the unit is a poison sample, Fail returns a delivery
// that rejects it, for the caller to commit.
func (l *Leader) Fail(
	s *state.State, sessionID string, u loop.Unit, problem string, now time.Time,
) (rejection *Delivery, ok bool) {
	sess := l.sessions[sessionID]
	if sess == nil {
		return nil, false
	}

	l.wants.Dispatch = true
	// If the worker is stopping, or a user must act, neither the unit nor the worker is at fault.
	if problem == "" || l.pauseIfUserMustAct(u.Campaign, problem) || l.pauseIfTooLarge(s, u.Campaign, problem) {
		delete(sess.leased, u)
		l.schedule.Returned(u, sess.worker.Name, now)
		return nil, true
	}

	l.logLine("unit failed", "worker", sess.worker.Name, "unit", u.ID(), "problem", problem)
	l.recordFailure(u, problem, now)
	if fulldisk.IsNamedIn(problem) { // which says nothing about the generator or the samples (C19)
		delete(sess.leased, u)
		l.schedule.LackedRoom(u, sess.worker.Name, now)
		return nil, true
	}

	isDiscarded := strings.Contains(problem, discard.FilesChanged)
	if !isDiscarded {
		l.extendFailureStreak(sess, u.Campaign, now)
	}
	delete(sess.leased, u)
	if isDiscarded { // the time is spent, but an edit says nothing about the worker or the samples
		l.schedule.Returned(u, sess.worker.Name, now)
		return nil, true
	}

	l.applyHealthChanges(l.health.Failed(sess.worker.Name, l.generatorOf(u.Campaign), now))
	if d := l.rejectPoison(s, sess, u, problem); d != nil {
		// Keep the unit in flight until the rejection is committed. There is no worker or duration to learn from.
		l.schedule.Staged(u, "", 0, now)
		return d, true
	}

	l.schedule.Failed(u, sess.worker.Name, now)
	return nil, true
}

// rejectPoison returns a delivery that rejects a poison sample: one that its generator fails on, for example by
// crashing, while it produces others. Like a sample rejected by a gate, it gets a limited number of attempts, each
// with a fresh seed, and is then abandoned with the generator's error as the reason (C4).
func (l *Leader) rejectPoison(s *state.State, sess *session, u loop.Unit, problem string) *Delivery {
	// Until some sample of the campaign has a final result, the generator itself may be broken.
	if !s.AnyJudged(u.Campaign) || !l.schedule.IsPoison(u, sess.worker.Name) ||
		fault.Planted("try for ever what nobody can make") {
		return nil
	}

	// The verdict's row needs the sample's scenario. No worker has delivered it, so it is drawn here.
	definition, ok := s.Definition(u.Campaign, u.Round)
	if !ok {
		return nil
	}
	sampler, err := space.NewSampler(&definition.Space, &definition.Round)
	if err != nil {
		return nil
	}

	name := u.Name(0) // a poison unit has a single sample
	scenario, err := sampler.Scenario(name.Domain, name.Component, name.Index)
	if err != nil {
		return nil
	}

	generator := loop.Generator{Name: definition.Generator}
	i := slices.IndexFunc(sess.worker.Generators, func(g loop.Generator) bool { return g.Name == generator.Name })
	if i >= 0 {
		generator = sess.worker.Generators[i]
	}

	// Build the delivery as if the gates had judged and rejected it.
	reason := fmt.Sprintf("%s fails at index %d: %s", generator.Name, name.Index, summarise(problem))
	d := &Delivery{
		Delivery: loop.Delivery{Worker: sess.worker.Name, Unit: u, Generator: generator},
		Session:  sess.id,
		Epoch:    s.Epoch(),
		poison:   true,
	}
	_, d.GateChanges = s.Gates(u.Campaign)
	d.Judged = loop.Judged{
		Delivery: d.Delivery,
		Verdicts: []loop.Verdict{{Index: name.Index, Reason: reason}},
		Rejected: []loop.VerdictRow{{
			Campaign:  u.Campaign,
			Name:      name,
			Worker:    sess.worker.Name,
			Generator: generator.Name + "@" + generator.Version,
			Reason:    reason,
			Scenario:  scenario,
		}},
	}

	l.logLine("sample rejected: its generator keeps failing on it",
		"unit", u.ID(), "worker", sess.worker.Name, "problem", problem)
	return d
}

// summarise shortens a problem to fit a reason: the program's last line of output, and how it exited.
func summarise(problem string) string {
	const maxBytes = 100 // bytes of each
	truncate := func(text string) string { return humanize.Truncate(strings.TrimSpace(text), maxBytes, "…") }

	// The first line says what went wrong, as in "want X, got Y (details)", of which Y is kept. Any further lines are
	// the program's output.

	first, rest, more := strings.Cut(strings.TrimSpace(problem), "\n")
	if !more {
		return truncate(first)
	}
	if _, got, ok := strings.Cut(first, ", got "); ok {
		first, _, _ = strings.Cut(got, " (")
	}
	lastLine := rest[strings.LastIndexByte(rest, '\n')+1:]
	return truncate(lastLine) + " (" + truncate(first) + ")"
}
