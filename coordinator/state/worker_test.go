package state

import (
	"slices"
	"testing"
)

func steerWorker(to WorkerState, process string, version int) Command {
	return Command{SteerWorker: &SteerWorker{
		Worker:  "gpu-7",
		To:      to,
		Process: process,
		Author:  "ann",
		Reason:  "its fan is loud",
		Version: version,
	}}
}

// withCordonedWorker returns a state in which a user holds the worker, whose version is then 1.
func withCordonedWorker(t *testing.T) *State {
	t.Helper()
	s := populated(t)
	mustApply[WorkerSteered](t, s, steerWorker(WorkerHeld, "", 0))
	return s
}

func TestACordonedWorkerStaysBlockedAfterARetryAndARestore(t *testing.T) {
	s := withCordonedWorker(t)

	again := mustApply[WorkerSteered](t, s, steerWorker(WorkerHeld, "", 0))

	wantEqual(t, "a retry is a duplicate", again.Duplicate, true)
	w := restored(t, s).SteeredWorker("gpu-7")
	wantEqual(t, "blocked", w.Blocks("a"), true)
	wantEqual(t, "author", w.Author, "ann")
	wantEqual(t, "reason", w.Reason, "its fan is loud")
	wantEqual(t, "the time is recorded", w.At != 0, true)
}

func TestDrainingBlocksOnlyTheNamedProcessOfAWorker(t *testing.T) {
	s := withCordonedWorker(t)

	mustApply[WorkerSteered](t, s, steerWorker(WorkerDraining, "a", 1))

	w := s.SteeredWorker("gpu-7")
	wantEqual(t, "the named process is blocked", w.Blocks("a"), true)
	wantEqual(t, "another process is blocked", w.Blocks("b"), false)
}

func TestAReleasedWorkerIsUnblockedButStaysListed(t *testing.T) {
	s := withCordonedWorker(t)
	mustApply[WorkerSteered](t, s, steerWorker(WorkerDraining, "a", 1))

	mustApply[WorkerSteered](t, s, steerWorker(WorkerFree, "", 2))

	w := s.SteeredWorker("gpu-7")
	wantEqual(t, "blocked", w.Blocks("a"), false)
	wantEqual(t, "steered workers", len(s.SteeredWorkers()), 1)
}

func TestStaleOrInvalidSteeringOfAWorkerIsRejected(t *testing.T) {
	wantAllRefused(t, withCordonedWorker(t), []badCommand{
		{"a release that missed the hold", Stale, steerWorker(WorkerFree, "", 0)},
		{"draining without a process", Invalid, steerWorker(WorkerDraining, "", 1)},
		{"an invalid name", Invalid, Command{SteerWorker: &SteerWorker{Worker: "a b", To: WorkerHeld}}},
	})
}

// farFuture is later than any entry of a test.
const farFuture = 1e9

// holdWorker holds the worker for a generator, as the leader would. With until 0, it cancels the hold.
func holdWorker(generator string, until int64) Command {
	c := &HoldWorker{Worker: "gpu-7", Generator: generator, Since: 1, Until: until, Reason: "all rejected"}
	return Command{HoldWorker: c}
}

func release(worker string) Command {
	return Command{SteerWorker: &SteerWorker{Worker: worker, To: WorkerFree, Author: "ann"}}
}

func TestAWorkerHasAtMostOneHoldPerGenerator(t *testing.T) {
	s := populated(t)

	for _, step := range []struct {
		name          string
		command       Command
		wantDuplicate bool
		wantHolds     int
	}{
		{"a hold", holdWorker("a", farFuture), false, 1},
		{"its retry", holdWorker("a", farFuture), true, 1},
		{"another generator", holdWorker("b", farFuture), false, 2},
		{"its cancellation", holdWorker("b", 0), false, 1},
		{"a retried cancellation", holdWorker("b", 0), true, 1},
	} {
		got := mustApply[WorkerHeldBack](t, s, step.command)

		wantEqual(t, step.name+": duplicate", got.Duplicate, step.wantDuplicate)
		wantEqual(t, step.name+": holds", len(s.Holds()), step.wantHolds)
	}
	wantEqual(t, "generator of the remaining hold", s.Holds()[0].Generator, "a")
}

// The next leader must keep the hold, and users must see which samples are suspect.
func TestAWorkersHoldSurvivesARestore(t *testing.T) {
	s := populated(t)
	mustApply[WorkerHeldBack](t, s, holdWorker("a", farFuture))

	got := restored(t, s).Holds()

	wantSlice(t, "holds", got, []Hold{{
		Worker:    "gpu-7",
		Generator: "a",
		Since:     1,
		At:        s.Time(),
		Until:     farFuture,
		Reason:    "all rejected",
	}})
}

func TestAUsersReleaseEndsAHoldButKeepsItsRecord(t *testing.T) {
	s := populated(t)
	mustApply[WorkerHeldBack](t, s, holdWorker("a", farFuture))

	got := mustApply[WorkerSteered](t, s, release("gpu-7"))

	wantEqual(t, "duplicate", got.Duplicate, false)
	wantEqual(t, "author", s.SteeredWorker("gpu-7").Author, "ann")
	wantEqual(t, "holds", len(s.Holds()), 1)
	wantEqual(t, "the hold has ended", s.Holds()[0].Until <= s.Time(), true)
}

func holdGateMachine() Command {
	c := &HoldWorker{Worker: "cpu-1", Gate: "sharp", Since: 1, Until: Indefinitely, Reason: "it passes everything"}
	return Command{HoldWorker: c}
}

func withHeldGateMachine(t *testing.T) *State {
	t.Helper()
	s := populated(t)
	mustApply[WorkerHeldBack](t, s, holdGateMachine())
	return s
}

func TestARetriedHoldOfAGateMachineIsADuplicate(t *testing.T) {
	again := mustApply[WorkerHeldBack](t, withHeldGateMachine(t), holdGateMachine())

	wantEqual(t, "duplicate", again.Duplicate, true)
}

func TestAHoldCannotNameBothAGateAndAGenerator(t *testing.T) {
	c := holdGateMachine()
	c.HoldWorker.Generator = "g"

	wantRefused(t, withHeldGateMachine(t), Invalid, c)
}

func TestAWorkersHoldIsNotAGateMachinesHold(t *testing.T) {
	s := withHeldGateMachine(t)
	mustApply[WorkerHeldBack](t, s, holdWorker("g", Indefinitely))

	_, held := s.GateHold("gpu-7")

	wantEqual(t, "held as a gate machine", held, false)
}

// C29: neither a restore nor the limit on holds ends it.
func TestAGateMachineStaysHeldUntilAUserReleasesIt(t *testing.T) {
	s := withHeldGateMachine(t)
	expired := Hold{Worker: "gpu-1", Generator: "g", At: s.Time(), Until: 1}
	s.holds = append(s.holds, slices.Repeat([]Hold{expired}, maxHolds-len(s.holds))...)

	mustApply[WorkerHeldBack](t, s, holdWorker("g", Indefinitely))

	hold, held := restored(t, s).GateHold("cpu-1")
	wantEqual(t, "held", held, true)
	wantEqual(t, "gate", hold.Gate, "sharp")
	wantEqual(t, "holds", len(s.holds), maxHolds)

	mustApply[WorkerSteered](t, s, release("cpu-1"))
	_, held = s.GateHold("cpu-1")
	wantEqual(t, "held after the release", held, false)
}
