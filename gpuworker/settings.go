package gpuworker

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"hone/loop"
)

// paceSettings returns the settings under which the leader keeps the throughput of a unit's component.
func (e *expander) paceSettings(u loop.Unit) loop.Settings {
	return e.definition.SettingsFor.Within(e.definition.Settings, e.definition.Round.Find(u.Domain, u.Component))
}

// bySettings splits work into parts whose samples have equal settings.
func bySettings(w *Work, rules loop.SettingsRules) (parts []Work) {
	for _, s := range w.Samples {
		settings := rules.Of(w.Settings, s.Name.Domain, s.Scenario.Codes)
		at := slices.IndexFunc(parts, func(part Work) bool { return maps.Equal(part.Settings, settings) })
		if at < 0 {
			at = len(parts)
			parts = append(parts, *w)
			parts[at].Settings = settings
			parts[at].Samples = nil
		}
		parts[at].Samples = append(parts[at].Samples, s)
	}
	return parts
}

// makeParts has the generator make the parts of a unit in turn, so that it never sees mixed settings. The unit is
// charged the sum of their working times, without the waits between them. acquire, unless nil, provides the assets of
// each part.
func makeParts(
	ctx context.Context,
	g Generator,
	parts []Work,
	acquire func(i int) (release func(), err error),
	timer *unitTimer,
	emit func(index uint64, members []loop.Member) error,
) error {
	_, pipelined := g.(Ahead)
	var worked time.Duration
	for i, part := range parts {
		// Time each part separately. The generator may call back from any goroutine, hence the atomics.
		var began atomic.Pointer[time.Time]
		var reported atomic.Int64
		began.Store(new(time.Now()))
		part.onBegin = func(loading time.Duration) {
			began.Store(new(time.Now()))
			timer.begin(loading)
		}
		part.onWorkTime = func(elapsed time.Duration) { reported.Store(int64(max(1, elapsed))) }

		// Only the first part reports that the unit has been taken.
		if pipelined && i > 0 {
			part.onAccepted = nil
			timer.suspend() // it may wait behind the next unit
		}

		// The closure releases the part's assets before the next part acquires its own.
		err := func() error {
			if acquire != nil {
				release, err := acquire(i)
				if err != nil {
					return err
				}
				defer release()
				if !pipelined { // the wait for assets counts as loading; a pipelined generator has not waited
					part.Begin(time.Since(*began.Load()))
				}
			}
			return makeWork(ctx, g, part, emit)
		}()
		if err != nil {
			return err
		}

		// Prefer the time that the generator reported to the measured one.
		worked += cmp.Or(time.Duration(reported.Load()), time.Since(*began.Load()))
	}

	timer.report(worked)
	return nil
}
