package state

import (
	"fmt"
	"math"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// C29: a gate machine's hold survives a snapshot and any number of other holds, and only a user ends it.
func TestHoldGateMachine(t *testing.T) {
	s := populated(t)
	hold := Command{HoldWorker: &HoldWorker{Worker: "cpu-1", Gate: "sharp", Since: 1, Until: Indefinitely, Reason: "it passes everything"}}
	answer[WorkerHeldBack](t, s, hold)
	if again := answer[WorkerHeldBack](t, s, hold); !again.Duplicate {
		t.Errorf("%+v", again)
	}

	refusedAs(t, s, Invalid, Command{HoldWorker: &HoldWorker{Worker: "cpu-1", Gate: "sharp", Generator: "g", Until: Indefinitely}})
	s.holds = append(s.holds, slices.Repeat([]Hold{{Worker: "gpu-1", Generator: "g", At: s.Time(), Until: 1}}, maxHolds-len(s.holds))...)
	answer[WorkerHeldBack](t, s, Command{HoldWorker: &HoldWorker{Worker: "gpu-2", Generator: "g", Until: Indefinitely}})
	if h, held := restored(t, s).GateHold("cpu-1"); !held || h.Gate != "sharp" || len(s.holds) != maxHolds {
		t.Errorf("%+v among %d holds", h, len(s.holds))
	}
	if _, held := s.GateHold("gpu-2"); held {
		t.Error("a worker's hold counts as a gate machine's")
	}

	answer[WorkerSteered](t, s, Command{SteerWorker: &SteerWorker{Worker: "cpu-1", To: WorkerFree}})
	if _, held := s.GateHold("cpu-1"); held {
		t.Error("a released machine is held")
	}
}

// worker proposes what people decide about workers.
func (m *machine) worker(t *rapid.T) {
	name := rapid.SampledFrom([]string{"w", "v"}).Draw(t, "worker")
	if rapid.IntRange(0, 2).Draw(t, "by hone") == 0 {
		until := rapid.SampledFrom([]int64{0, 1, math.MaxInt64}).Draw(t, "until")
		m.propose(Command{HoldWorker: &HoldWorker{Worker: name, Generator: "g", Until: until}})
		return
	}

	c := SteerWorker{Worker: name, To: WorkerState(rapid.IntRange(0, 2).Draw(t, "to")), Author: fmt.Sprint("author ", m.proposed),
		Version: m.state.SteeredWorker(name).Version - rapid.SampledFrom([]int{0, 0, 0, 1}).Draw(t, "late")}
	if c.To == WorkerDraining {
		c.Process = rapid.SampledFrom([]string{"first", "second"}).Draw(t, "process")
	}
	m.propose(Command{SteerWorker: &c})
}

func (w *twin) steerWorker(c *SteerWorker) (Event, bool) {
	now := w.workers[c.Worker]
	same := now.To == c.To && now.Process == c.Process && !(w.held[c.Worker] && c.To == WorkerFree)
	if !same && c.Version != now.Version {
		return nil, true
	}

	if !same {
		w.workers[c.Worker] = SteeredWorker{To: c.To, Process: c.Process, Version: now.Version + 1}
		if c.To == WorkerFree {
			w.held[c.Worker] = false
		}
	}
	return WorkerSteered{Name: c.Worker, Duplicate: same}, false
}

func (w *twin) holdWorker(c *HoldWorker) Event {
	was := w.held[c.Worker]
	if was == (c.Until == 0) {
		w.held[c.Worker] = c.Until == math.MaxInt64 // else it is over by now
	}
	return WorkerHeldBack{Name: c.Worker, Duplicate: was != (c.Until == 0)}
}

// A worker is held over restarts, with who did it and why; one that drains is free again when
// another process has its name.
func TestSteerWorker(t *testing.T) {
	s := populated(t)
	steer := func(to WorkerState, process string, version int) Command {
		return Command{SteerWorker: &SteerWorker{Worker: "gpu-7", To: to, Process: process, Author: "ann", Reason: "its fan is loud", Version: version}}
	}
	answer[WorkerSteered](t, s, steer(WorkerHeld, "", 0))
	if got := answer[WorkerSteered](t, s, steer(WorkerHeld, "", 0)); !got.Duplicate {
		t.Errorf("%+v", got)
	}

	held := restored(t, s).SteeredWorker("gpu-7")
	if !held.Blocks("a") || held.Author != "ann" || held.Reason != "its fan is loud" || held.At == 0 {
		t.Errorf("%+v", held)
	}

	refusedAs(t, s, Stale, steer(WorkerFree, "", 0)) // who proposed it has not seen that it is held
	answer[WorkerSteered](t, s, steer(WorkerDraining, "a", 1))
	if drains := s.SteeredWorker("gpu-7"); !drains.Blocks("a") || drains.Blocks("b") {
		t.Errorf("%+v", drains)
	}

	answer[WorkerSteered](t, s, steer(WorkerFree, "", 2))
	if free := s.SteeredWorker("gpu-7"); free.Blocks("a") || len(s.SteeredWorkers()) != 1 {
		t.Errorf("%+v", free)
	}
	refusedAs(t, s, Invalid, steer(WorkerDraining, "", 3))
	refusedAs(t, s, Invalid, Command{SteerWorker: &SteerWorker{Worker: "a b", To: WorkerHeld}})
}

// A worker's hold survives a failover: the next leader keeps it, and users can see which samples are suspect. An
// operator's decision ends it.
func TestHoldWorker(t *testing.T) {
	s := populated(t)
	hold := func(generator string, until int64) Command {
		return Command{HoldWorker: &HoldWorker{Worker: "gpu-7", Generator: generator, Since: 1, Until: until, Reason: "all sent back"}}
	}
	later := s.Time() + 1e9
	for _, c := range []struct {
		command   Command
		duplicate bool
		holds     int
	}{{hold("a", later), false, 1}, {hold("a", later), true, 1}, {hold("b", later), false, 2}, {hold("b", 0), false, 1}, {hold("b", 0), true, 1}} {
		if got := answer[WorkerHeldBack](t, s, c.command); got.Duplicate != c.duplicate || len(s.Holds()) != c.holds {
			t.Errorf("%+v: %+v, %+v", c.command.HoldWorker, got, s.Holds())
		}
	}

	held := restored(t, s).Holds()
	if len(held) != 1 || held[0].Since != 1 || held[0].Until != later || held[0].At <= 1 || held[0].Reason != "all sent back" {
		t.Errorf("%+v", held)
	}

	free := Command{SteerWorker: &SteerWorker{Worker: "gpu-7", To: WorkerFree, Author: "ann"}}
	if got := answer[WorkerSteered](t, s, free); got.Duplicate || s.SteeredWorker("gpu-7").Author != "ann" {
		t.Errorf("%+v", got)
	}
	if over := s.Holds(); len(over) != 1 || over[0].Until > s.Time() {
		t.Errorf("%+v", over)
	}
}
