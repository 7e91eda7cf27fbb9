package program

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"runtime/pprof"
	"strings"
	"sync"
	"testing"
	"time"

	"hone/loop"
	"hone/tests/long"
)

// erratic is a generator that asks for units far ahead. A unit's ID is the mode in which it is made.
func erratic() {
	say := func(format string, args ...any) { fmt.Printf(format+"\n", args...) }
	for in := bufio.NewScanner(os.Stdin); in.Scan(); {
		var q question
		if err := json.Unmarshal(in.Bytes(), &q); err != nil {
			panic(err)
		}
		if q.Type == "describe" {
			say(`{"type":"description","protocol":1,"version":"1","memory":1}`)
			continue
		}
		say(`{"type":"more","samples":16}`)
		makeAs(q.ID, &q, say)
	}
}

// For any behaviour of the processes, and whenever callers or the pool give up, every unit ends, Close returns, and no
// goroutine, file or process is left.
func TestEveryUnitEnds(t *testing.T) {
	long.Medium(t)
	for seed := range uint64(12) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			p := newProgram(t, "erratic").always()
			p.options.Processes = 1 + random.IntN(2)
			p.options.grace, p.options.linger, p.options.maxBackoff = 10*time.Millisecond, 20*time.Millisecond, time.Millisecond
			p.options.UnitTimeout = 150 * time.Millisecond
			if seed%3 == 0 {
				p.options.Room = NewRoom(threeCards{})
			}
			g := open(t, p)

			const units = 16
			closeAfter := units
			if seed%2 == 0 {
				closeAfter = random.IntN(units)
			}
			ended := make(chan struct{}, units)
			var callers sync.WaitGroup
			for i := range uint64(units) {
				u := someUnit(4*i, 4)
				modes := []string{"right", "right", "right", "right", "right", "failed", "failed", "one sample fails", "every sample fails", "dies", "twice", "hangs"}
				u.ID = modes[random.IntN(len(modes))]
				caller := random.IntN(10)
				callers.Go(func() {
					defer func() { ended <- struct{}{} }()
					call(t, g, u, caller)
				})
			}
			endsSoon(t, func() {
				for range closeAfter {
					<-ended
				}
				if err := g.Close(); err != nil {
					t.Error(err)
				}
				callers.Wait()
			})
			p.gone(t)
		})
	}
}

// call has a unit made, by a caller that may give up at some point, and checks the result.
func call(t *testing.T, g *Generator, u Unit, caller int) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()

	var refusal error
	switch caller {
	case 0:
		cancel()
	case 1:
		u.Taken = cancel
	case 2:
		u.Begun = func(time.Duration) { cancel() }
	case 3:
		refusal = errors.New("the disk is full")
	}

	answered := 0
	u.Failed = func(uint64, error) error {
		answered++
		return refusal
	}

	err := g.Make(ctx, u, func(index uint64, members []loop.Member) error {
		if want := fmt.Sprint("seed ", 1<<63+index); string(members[0].Bytes) != want {
			t.Errorf("sample %d is %q, want %q", index, members[0].Bytes, want)
		}
		answered++
		return refusal
	})
	breach, _ := errors.AsType[*ProtocolViolation](err)
	switch {
	case err == nil:
		if u.ID != "right" && !strings.HasSuffix(u.ID, "sample fails") || answered != len(u.Samples) {
			t.Errorf("a unit in mode %q succeeded with %d samples", u.ID, answered)
		}
	case u.ID == "right" && breach != nil && breach.Rule != RuleTime: // a busy machine may be too slow
		t.Errorf("a sound unit was blamed for another's failure: %v", err)
	}
}

// endsSoon fails with a goroutine dump if run hangs.
func endsSoon(t *testing.T, run func()) {
	t.Helper()
	done := make(chan struct{})
	go func() {
		defer close(done)
		run()
	}()

	select {
	case <-done:
	case <-time.After(time.Minute):
		var dump strings.Builder
		_ = pprof.Lookup("goroutine").WriteTo(&dump, 1)
		t.Fatalf("it hangs:\n%s", &dump)
	}
}

// A room may hand out a process that Close has taken in the meantime.
func TestPickAfterClose(t *testing.T) {
	p := newProgram(t, "right")
	g := open(t, p)
	idle := g.pool.idle[0]
	if err := g.Close(); err != nil {
		t.Error(err)
	}

	endsSoon(t, func() {
		if g.pool.claimIfIdle(idle) {
			t.Error("a process that has ended was picked")
		}
	})
	p.gone(t)
}

// StopWithin overrides the time that a program otherwise has before each signal, here an hour.
func TestStopWithin(t *testing.T) {
	for _, mode := range []string{"hangs", "hangs and ignores SIGTERM", "ignores the end"} {
		t.Run(mode, func(t *testing.T) {
			p := newProgram(t, mode)
			p.options.grace, p.options.StopWithin = time.Hour, 50*time.Millisecond
			g := open(t, p)
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()

			u := someUnit(0, 4)
			u.Begun = func(time.Duration) { cancel() }
			_, _ = makeUnit(ctx, g, u) // the process has the unit
			endsSoon(t, func() {
				if err := g.Close(); err != nil {
					t.Error(err)
				}
			})
			p.gone(t)
		})
	}
}

// A unit may come to a room just after its pool was closed.
func TestRoomAfterClose(t *testing.T) {
	p := newProgram(t, "right")
	p.options.Room = NewRoom(threeCards{})
	g := open(t, p)
	if err := g.Close(); err != nil {
		t.Error(err)
	}
	if _, err := g.pool.acquire(t.Context()); !errors.Is(err, errClosed) {
		t.Error(err)
	}
	p.gone(t)
}
