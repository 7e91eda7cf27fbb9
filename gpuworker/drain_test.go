package gpuworker

import (
	"context"
	"testing"
	"time"

	"hone/loop"
)

// paced makes one sample after the other, or all of them in the end.
type paced struct {
	echo
	each   func(loop.Unit) time.Duration // what a sample takes
	atOnce bool
	begun  chan loop.Unit
}

func (p paced) Make(ctx context.Context, w Work, emit func(uint64, []loop.Member) error) error {
	p.begun <- w.Unit
	parts := []Work{w}
	if !p.atOnce {
		parts = nil
		for i := range w.Samples {
			part := w
			part.Samples = w.Samples[i : i+1]
			parts = append(parts, part)
		}
	}

	for _, part := range parts {
		select {
		case <-time.After(p.each(w.Unit) * time.Duration(len(part.Samples))):
		case <-ctx.Done():
			return ctx.Err()
		}
		if err := p.echo.Make(ctx, part, emit); err != nil {
			return err
		}
	}
	return nil
}

// A stopping worker finishes what its grace has room for. The rest it gives back as soon as it
// knows, by the samples that there are or by the unit before, so that others begin it at once;
// where it knows nothing, while there is time left to say so. Their finished samples are delivered.
func TestDrainGivesBackWhatWouldBeLate(t *testing.T) {
	for name, c := range map[string]struct {
		each     time.Duration
		atOnce   bool
		before   time.Duration // what a sample of the unit before took, if there was one
		stop     time.Duration // after the unit was begun
		finishes bool
		kept     int           // samples of the unit that does not finish
		within   time.Duration // the worker is gone
	}{
		"in time":                  {each: 4 * time.Second, stop: 5 * time.Second, finishes: true, within: 16 * time.Second},
		"late by its first sample": {each: 20 * time.Second, stop: 21 * time.Second, kept: 1, within: 2 * time.Second},
		"late by the unit before":  {each: 20 * time.Second, before: 20 * time.Second, atOnce: true, stop: time.Second, within: 2 * time.Second},
		"nothing is known":         {each: 20 * time.Second, atOnce: true, stop: time.Second, within: 26 * time.Second},
		"slower than before":       {each: 20 * time.Second, before: time.Second, atOnce: true, stop: time.Second, within: 26 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			all := units(2, 5)
			if c.before == 0 {
				all = all[1:]
			}

			inEnsemble(t, all, func(e *ensemble) {
				begun := make(chan loop.Unit, 2)
				stop := e.worker("w", func(o *AgentOptions) {
					o.Grace = 30 * time.Second
					o.Generators = []Generator{paced{atOnce: c.atOnce, begun: begun, each: func(u loop.Unit) time.Duration {
						if u.First == 0 {
							return c.before
						}
						return c.each
					}}}
				})

				for range all {
					<-begun
				}

				<-time.After(c.stop)
				since := time.Now()
				stop()
				if took := time.Since(since); took > c.within {
					t.Errorf("gone after %v, want %v at most", took, c.within)
				}

				e.desk.mu.Lock()
				defer e.desk.mu.Unlock()

				committed, back := 5*len(all), 0
				if !c.finishes {
					committed, back = committed-5+c.kept, 1
				}
				if len(e.desk.committed) != committed || e.desk.unmade != back || len(e.desk.failed) > 0 {
					t.Errorf("%d samples committed, want %d; %d units given back, want %d; failed: %v", len(e.desk.committed), committed, e.desk.unmade, back, e.desk.failed)
				}
			})
		})
	}
}

// Grace holds though the server never answers the goodbye.
func TestGraceHoldsBeforeAStoppedServer(t *testing.T) {
	const grace = 300 * time.Millisecond
	inEnsemble(t, nil, func(e *ensemble) {
		stop := e.worker("w", func(o *AgentOptions) { o.Grace = grace })
		e.joined(1, 5*time.Second)
		e.freeze(e.members["n1"], false)
		defer e.back(e.members["n1"])
		since := time.Now()
		stop()
		if took := time.Since(since); took > grace {
			t.Errorf("gone after %v, want %v at most", took, grace)
		}
	})
}
