package gatepool

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"

	"hone/coordinator/gate"
	"hone/coordinator/gate/gatepool/audit"
	"hone/loop"
	"hone/loop/space"
	"hone/tests/await"
)

// A machine gives the result that the server would, for staged and inline bundles, and its rows name it (C29).
func TestMachineJudgesLikeTheServer(t *testing.T) {
	w := newWorld(t, 0, &textGate{})
	staged, inline := w.deliver("a bad c"), w.deliver("bad e")
	in, _, err := w.lake.OpenStaged(t.Context(), "w1", inline.Unit.ID(), loop.Bundle)
	if err != nil {
		t.Fatal(err)
	}

	inline.Bytes, err = io.ReadAll(in)
	if err := errors.Join(err, in.Close(), w.lake.Sweep(t.Context(), "w1", inline.Unit.ID())); err != nil {
		t.Fatal(err)
	}

	want := w.judge(staged, inline)
	for _, j := range want {
		for i := range j.Samples {
			j.Samples[i].Judge = "m1"
		}
		j.Rejected[0].Judge = "m1"
	}

	w.start("m1", 2, &textGate{})
	if got := w.judge(staged, inline); !reflect.DeepEqual(got, want) { //nolint:govet // all errors are nil
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
}

func TestWhereSamplesAreJudged(t *testing.T) {
	w := newWorld(t, 0, &textGate{version: "2"})
	w.start("old", 8, &textGate{version: "1"})
	w.expect("1+0 by ", w.deliver("a"))
	if why := w.Describe(nil).Pool.Machines[0].Why; why != "it has text@1, but the server has text@2" {
		t.Errorf("the mismatch is shown as %q", why)
	}

	stop := w.start("new", 3, &textGate{version: "2"})
	w.expect("1+0 by new", w.deliver("a"))
	if c := w.Capacity([]string{"text"}, "g"); c.Machines != 1 || c.Slots != 3 || c.Interval <= 0 || c.Missing != "" {
		t.Errorf("%+v", c)
	}
	stop()
	w.await("new", "absent")
	w.expect("1+0 by ", w.deliver("a"))
}

func TestAMachineWeightsTheSamplesOfAShapedRound(t *testing.T) {
	w := newWorld(t, 0)
	shaped := *definition
	shaped.Round.Seed++ // samplers are cached by the identity of their round
	shaped.Round.Tilt = &space.Tilt{Factors: []space.TiltedFactor{{Odds: [][]float64{{1, 1}}, Shape: [][]float64{{1, 3, 1, 3}}}}}
	lookupShaped := func(string, int) (*loop.Definition, []string, error) { return &shaped, []string{"text"}, nil }
	judgeShaped := func() loop.Judged {
		judged, err := w.Judge(t.Context(), lookupShaped, epoch, []loop.Delivery{w.deliver("a")})
		if err != nil {
			t.Fatal(err)
		}
		return judged[0]
	}

	w.start("new", 1, &textGate{})
	got := judgeShaped()
	if summary(got) != "1+0 by new" {
		t.Fatal(summary(got))
	}
	if weight := got.Samples[0].Weight; weight == .5 || weight == 1.5 {
		t.Errorf("the stored weight, %v, is that of the whole bin", weight)
	}
}

// C28: a running campaign keeps its fingerprints.
func TestAMachineUsesTheCampaignsVersionOfDuplicates(t *testing.T) {
	w := newWorld(t, 0)
	judge := func(gating *loop.Gating) loop.Judged {
		gated := *definition
		gated.Gating = gating
		lookup := func(string, int) (*loop.Definition, []string, error) {
			return &gated, []string{"text", "duplicates"}, nil
		}
		judged, err := w.Judge(t.Context(), lookup, epoch, []loop.Delivery{w.deliver("a")})
		if err != nil {
			t.Fatal(err)
		}
		return judged[0]
	}

	w.run(w.newMachine("m", 1, w.lake, &textGate{}, gate.Duplicates{}))
	for want, gating := range map[string]*loop.Gating{"duplicates@2": nil, "duplicates@3": {FastFingerprints: true}} {
		if got := judge(gating); summary(got) != "1+0 by m" || !strings.HasSuffix(got.Samples[0].Gates, want) {
			t.Errorf("got %s, %+v, want %s", summary(got), got.Samples, want)
		}
	}
}

// configurable is a gate with a parameter.
type configurable struct{ textGate }

func (*configurable) Parameters() []loop.GateParameter {
	return []loop.GateParameter{{Name: "limit", Type: loop.ParameterNumber}}
}

func (g *configurable) Configure(*loop.Space, json.RawMessage) (gate.Plan, error) {
	return gate.Plan{Load: func(context.Context, *gate.Data) (gate.Gate, error) { return &g.textGate, nil }}, nil
}

func TestGateThatOnlyMachinesHave(t *testing.T) {
	w, text := newWorld(t, 0), []string{"text"}
	pin := func(parameters string) error {
		_, err := w.Pin(t.Context(), &definition.Space, text, loop.GateSetups{"text": {Parameters: json.RawMessage(parameters)}}, nil)
		return err
	}
	if err := w.CheckGates(text); err == nil {
		t.Error("an unknown gate can be named")
	}

	w.used = text
	if err, pinned := w.CheckGates(text), pin(`{"limit":1}`); err != nil || pinned == nil {
		t.Errorf("a gate that another campaign names: %v; with parameters that nobody declared: %v", err, pinned)
	}

	w.used = nil
	w.start("m1", 1, &configurable{})()
	w.await("m1", "absent")
	if err := errors.Join(w.CheckGates(text), pin(`{"limit":1}`)); err != nil {
		t.Errorf("a gate whose machine has left: %v", err)
	}
	if err := pin(`{"limt":1}`); err == nil || !strings.Contains(err.Error(), "limit") {
		t.Errorf("a misspelt parameter: %v", err)
	}
	if c, j := w.Capacity(text, "g"), w.judge(w.deliver("a"))[0]; c.Missing == "" || !errors.Is(j.Err, loop.ErrRerouted) {
		t.Errorf("%+v, %v", c, j.Err)
	}
	if list := w.Describe([]loop.GateQueue{{Gates: text, Generator: "g"}}); list.Pool.Wanted != 1 || list.Gates[0].Wanted != 1 || list.Gates[0].Server {
		t.Errorf("a waiting campaign wants no machine: %+v", list)
	}
}

// A response that does not match its request is discarded, and another machine judges the batch (C16, C18, C29).
func TestInvalidResponses(t *testing.T) {
	rekey := func(j *loop.Judged, from, to string) {
		j.Packs[0].Key = strings.Replace(j.Packs[0].Key, from, to, 1)
		for i := range j.Samples {
			j.Samples[i].Address.Key = j.Packs[0].Key
		}
	}

	for name, tamper := range map[string]func(j *loop.Judged){
		"a missing verdict":        func(j *loop.Judged) { j.Verdicts = j.Verdicts[1:] },
		"another sample's verdict": func(j *loop.Judged) { j.Verdicts[0].Index += 9 },
		"a verdict without a row":  func(j *loop.Judged) { j.Verdicts[1].Accepted = true },
		"another sample's row":     func(j *loop.Judged) { j.Samples[0].Name.Attempt++ },
		"another campaign":         func(j *loop.Judged) { j.Rejected[0].Campaign = "other" },
		"another digest":           func(j *loop.Judged) { j.Samples[0].Digest[0]++ },
		"another scenario":         func(j *loop.Judged) { j.Samples[0].Scenario.Codes[0] ^= 1 },
		"another weight":           func(j *loop.Judged) { j.Samples[0].Weight *= 2 },
		"an unknown gate":          func(j *loop.Judged) { j.Verdicts[1].Gate, j.Rejected[0].Gate = "other", "other" },
		"an address beyond a pack": func(j *loop.Judged) { j.Samples[0].Address.Offset = j.Packs[0].Bytes },
		"no pack":                  func(j *loop.Judged) { j.Packs = nil },
		"another epoch":            func(j *loop.Judged) { rekey(j, "/3/", "/2/") },
		"another kind of key":      func(j *loop.Judged) { rekey(j, "packs/", "staging/") },
		"another size":             func(j *loop.Judged) { j.Packs[0].Bytes++ },
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, 0)
			w.startFaulty("faulty", func(r *response) bool { tamper(&r.Results[0].Judged); return true })
			if j := w.judge(w.deliver("a bad c"))[0]; j.Err == nil || errors.As(j.Err, new(*loop.Error)) || errors.Is(j.Err, loop.ErrRerouted) {
				t.Errorf("alone, the machine gives %q; want an error that blames no worker", summary(j))
			}
			w.start("sound", 1, &textGate{})
			w.expect("2+1 by sound", w.deliver("a bad c"))
		})
	}
}

// packsElsewhere reads staged bundles from one lake and writes packs to another.
type packsElsewhere struct {
	gate.Lake
	packs gate.Lake
}

func (l packsElsewhere) PutPack(ctx context.Context, epoch uint64, samples int64, write func(io.Writer) error) (loop.Object, error) {
	return l.packs.PutPack(ctx, epoch, samples, write)
}

// C17: a pack in a copy of the lake is never proposed.
func TestMachineWithACopyOfTheLake(t *testing.T) {
	w := newWorld(t, 0)
	w.run(w.newMachine("copy", 1, packsElsewhere{w.lake, openLake(t)}, &textGate{}))
	if got := summary(w.judge(w.deliver("a"))[0]); !strings.Contains(got, "its --lake may be a copy") {
		t.Error(got)
	}
}

// C18: garbage collection may delete a pack before the leader looks for it. That is not the machine's fault.
func TestCollectedPackIsNotBlamedOnTheMachine(t *testing.T) {
	w := newWorld(t, 0)
	w.collections = 1
	w.run(w.newMachine("m1", 1, packsElsewhere{w.lake, openLake(t)}, &textGate{}))
	w.expect("1+0 by m1", w.deliver("a"))
}

func TestMachineWithAnotherClustersLake(t *testing.T) {
	w := newWorld(t, 0)
	m := w.newMachine("m1", 1, w.lake, &textGate{})
	m.o.CheckLake = func(_ context.Context, cluster string) error {
		return loop.Conflict("--lake", "not that of %s", cluster)
	}
	if err := m.Run(t.Context()); err == nil || !strings.Contains(err.Error(), "not that of c1") || len(w.Members()) > 0 {
		t.Errorf("%v, and it declared %v", err, w.Members())
	}
}

// C9, C29: whatever happens to a machine, another judges its batch, and the worker is not blamed.
func TestBatchGoesToAnotherMachine(t *testing.T) {
	for name, start := range map[string]func(w *world){
		"it dies": func(w *world) { w.startFaulty("faulty", func(*response) bool { return false }) },
		"it blames the worker": func(w *world) {
			w.startFaulty("faulty", func(r *response) bool {
				r.Results[0] = resultOf(&loop.Judged{Err: &loop.Error{Problem: "the digest is wrong"}})
				return true
			})
		},
		"it misses the bytes": func(w *world) { w.run(w.newMachine("faulty", 64, openLake(w.t), &textGate{})) },
		"its gate fails": func(w *world) {
			w.start("faulty", 64, &textGate{before: func(context.Context) (bool, error) { return false, errors.New("no model") }})
		},
		"its gate hangs": func(w *world) {
			w.start("faulty", 64, &textGate{before: func(ctx context.Context) (bool, error) { <-ctx.Done(); return false, ctx.Err() }})
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, 50*time.Millisecond)
			start(w)
			w.start("sound", 1, &textGate{})
			w.expect("2+1 by sound", w.deliver("a bad c"))
			if got := w.standing("faulty"); got != "failing" && got != "absent" || len(w.held) > 0 {
				t.Errorf("the machine is %q, and %v are held", got, w.held)
			}
		})
	}
}

// An error on which two judges agree reaches the coordinator with its kind (C9, C16).
func TestErrorsKeepTheirKind(t *testing.T) {
	w := newWorld(t, 0)
	w.start("m1", 1, &textGate{})
	w.start("m2", 1, &textGate{})
	good, lie, gone := w.deliver("a"), w.deliver("b"), w.deliver("c")
	lie.Samples[0].Digest[0]++
	if err := w.lake.Sweep(t.Context(), "w1", gone.Unit.ID()); err != nil {
		t.Fatal(err)
	}
	if j := w.judge(good, lie, gone); j[0].Err != nil || !errors.As(j[1].Err, new(*loop.Error)) || !errors.Is(j[2].Err, loop.ErrStagingGone) {
		t.Errorf("%v; %v; %v", j[0].Err, j[1].Err, j[2].Err)
	}
}

// C29: the first fault that another machine finds, here one among 2,000 samples, exposes a machine that passes
// everything.
func TestLenientMachineIsHeld(t *testing.T) {
	w := newWorld(t, 0)
	w.start("lenient", 4, lenient())
	for range 4 {
		w.expect("500+0 by lenient", w.deliver(strings.Repeat("a ", 500)))
	}

	w.start("m1", 8, &textGate{})
	w.start("m2", 6, &textGate{})
	w.expect("2+1 by m1", w.deliver("a bad c"))
	if len(w.held) != 1 || w.held["lenient"] != "its gate text accepted a sample that m1 rejected" || w.Capacity([]string{"text"}, "g").Slots != 14 {
		t.Errorf("held are %v", w.held)
	}
}

// A second opinion on a rejection costs one sample, however far into the bundle that is.
func TestRejectionIsJudgedTwice(t *testing.T) {
	w, second := newWorld(t, 0), &textGate{}
	w.auditor = audit.New(1)
	w.start("m1", 64, &textGate{})
	w.start("m2", 1, second)
	w.judge(w.deliver("a")) // the first two batches are checked anyway
	w.judge(w.deliver("a"))
	second.calls.Store(0)
	w.expect("2+1 by m1", w.deliver(strings.Repeat("x", 300<<10)+" bad c"))
	if pool := w.Describe(nil).Pool; second.calls.Load() != 1 || pool.Checked != 3 || pool.Disputes != 0 {
		t.Errorf("the second machine judged %d samples: %+v", second.calls.Load(), pool)
	}
}

// C29: a machine's verdicts are discarded with its hold, so its rejections cost no attempt. The server decides.
func TestWrongVerdictsAreDiscarded(t *testing.T) {
	w := newWorld(t, 0, &textGate{})
	w.start("lenient", 1, lenient())
	if j := w.judge(w.deliver("a bad c"))[0]; !errors.Is(j.Err, loop.ErrRerouted) || !strings.Contains(w.held["lenient"], "the server rejected") {
		t.Errorf("%s; held are %v", summary(j), w.held)
	}
	w.expect("2+1 by ", w.deliver("a bad c"))
}

func TestStoppingMachineFinishesItsBatch(t *testing.T) {
	w, entered, proceed := newWorld(t, 0), make(chan struct{}), make(chan struct{})
	stop := w.start("m1", 1, &textGate{before: func(context.Context) (bool, error) { close(entered); <-proceed; return false, nil }})
	var running sync.WaitGroup
	d := w.deliver("a")
	running.Go(func() { w.expect("1+0 by m1", d) })
	await.Receive(t, entered)
	running.Go(stop)
	w.await("m1", "draining")
	if c := w.Capacity([]string{"text"}, "g"); c.Slots > 0 {
		t.Errorf("a draining machine counts: %+v", c)
	}

	close(proceed)
	running.Wait()
}

// C18: after a closed epoch a machine repacks, without running a gate and without the server reading a byte.
func TestRepack(t *testing.T) {
	w, g := newWorld(t, 0), &textGate{}
	w.Stage = gate.New(gate.Options{Lake: openLake(t)})
	w.start("m1", 4, g)
	before := w.judge(w.deliver(strings.Repeat("a bad ", 200)))
	before = append(before, w.judge(w.deliver(strings.Repeat("b ", 300)))...)
	calls := g.calls.Load()
	after, err := w.Repack(t.Context(), epoch+1, before)
	if err != nil || g.calls.Load() != calls {
		t.Fatalf("%v, after %d more calls of the gate", err, g.calls.Load()-calls)
	}

	for i, j := range after {
		if summary(j) != summary(before[i]) || !strings.HasPrefix(j.Samples[0].Address.Key, "packs/4/") {
			t.Errorf("%s in %v, want %s", summary(j), j.Packs, summary(before[i]))
		}
	}
}

// The wanted slots are those in use, with a margin, plus those that drain the queue in 15 s.
func TestWantedSlots(t *testing.T) {
	w, text := newWorld(t, 0), []string{"text"}
	w.start("m1", 4, &textGate{})

	now := time.Now()
	w.costs[keyOf(text, "g")] = &cost{gates: text, perSample: 200 * time.Millisecond, batches: 1, busy: 4, at: now}
	for _, c := range []struct {
		queued int
		after  time.Duration
		want   float64
	}{{0, 0, 5}, {750, 0, 15}, {0, 5 * time.Minute, 0}} {
		if got, byGate := w.wantedSlots([]loop.GateQueue{{Gates: text, Generator: "g", Samples: c.queued}}, now.Add(c.after)); got != c.want || byGate["text"] != got {
			t.Errorf("%+v: %v", c, got)
		}
	}

	// A first batch that waited a minute for its gate to load does not inflate the demand of the queue.
	w.account(w.sessions["m1"], &job{gates: text}, []loop.Judged{{Verdicts: make([]loop.Verdict, 1)}}, time.Minute, false)
	if got, _ := w.wantedSlots([]loop.GateQueue{{Gates: text, Samples: 750}}, now.Add(10*time.Minute)); got != 0 {
		t.Errorf("%v slots are wanted", got)
	}
}

// A sample's slot time excludes its wait for a slot.
func TestLoad(t *testing.T) {
	at, l := time.Unix(0, 0), load{}
	l.advance(at, 4)
	l.samples = 2
	first := l.advance(at.Add(time.Second), 4)
	l.samples = 40
	if second := l.advance(at.Add(11*time.Second), 4) - first; first != time.Second || second != time.Second {
		t.Errorf("%v with idle slots, %v with a queue", first, second)
	}
}

func TestSlotsOfAnotherVersionCountOnlyIfACampaignCanUseThem(t *testing.T) {
	w := newWorld(t, 0, &textGate{version: "2"})
	w.start("old", 8, &textGate{version: "1"})
	w.start("new", 1, &textGate{version: "2"})

	if got := w.Describe([]loop.GateQueue{{Gates: []string{"text"}}}).Pool.Slots; got != 1 {
		t.Errorf("%d slots for a campaign with the gate, want 1", got)
	}
	if got := w.Describe([]loop.GateQueue{{}}).Pool.Slots; got != 9 {
		t.Errorf("%d slots for a campaign without the gate, want 9", got)
	}
}

func TestTimePerSampleIsReportedOnceMeasured(t *testing.T) {
	w := newWorld(t, 0, &textGate{})
	queues := []loop.GateQueue{{Gates: []string{"text"}, Generator: "g"}}

	before := w.Describe(queues).Pool.SampleSeconds
	w.judge(w.deliver("a b c"))
	if after := w.Describe(queues).Pool.SampleSeconds; before != 0 || after <= 0 {
		t.Errorf("%v s before the first batch, and %v s after it", before, after)
	}
}

func TestAMachineWritesCompactPacksOnlyIfTheLeaderAllowsThem(t *testing.T) {
	for allowed, want := range map[bool]string{false: ".tar", true: ".tar.zst"} {
		w := newWorld(t, 0)
		w.o.CompactPacks = allowed
		m := w.newMachine("m1", 1, w.lake, &textGate{})
		m.o.SetCompactPacks = w.lake.SetCompactPacks
		w.run(m)

		j := w.judge(w.deliver("a b c d e f"))[0]
		if j.Err != nil || j.Samples[0].Judge != "m1" || !strings.HasSuffix(j.Samples[0].Address.Key, want) {
			t.Fatalf("got %v (%v), want a %s", j.Packs, j.Err, want)
		}
	}
}

// C25.
func TestThePoolAdmitsOnlyMachinesOfThePreviousReleaseOrLater(t *testing.T) {
	w := newWorld(t, 0)
	m := w.newMachine("m", 1, w.lake, &textGate{})
	m.hello.Release -= 2

	if err := m.connect(t.Context()); err == nil || !strings.Contains(err.Error(), "upgrade Hone on this machine") {
		t.Errorf("a machine that is older than the previous release: %v", err)
	}

	m.hello.Release++
	w.run(m)
	w.expect("1+0 by m", w.deliver("a"))
}
