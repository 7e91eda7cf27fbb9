package leader

import (
	"slices"
	"strings"
	"testing"
	"time"

	"hone/coordinator/state"
	"hone/dataset/media/mediafile"
	"hone/loop"
)

// New memory errors of a card speak against its worker; those from before it connected do not,
// nor does a card that did not answer in between.
func TestMemoryErrorsAreCounted(t *testing.T) {
	l, now := New(Options{}), time.Unix(0, 0)
	l.Join(state.New("cluster"), "s", loop.Worker{Name: "ann", Slots: 1, Generators: []loop.Generator{{Name: "g", Version: "1"}}}, now)
	l.TakeActions()

	for _, c := range []struct {
		errors int64
		told   bool
	}{{2, false}, {2, false}, {-1, false}, {2, false}, {3, true}, {3, false}} {
		l.RecordGPUs(state.New("cluster"), "s", []loop.Card{{ID: "GPU-a", Errors: c.errors}}, now)
		told := slices.ContainsFunc(l.TakeActions().LogLines, func(n LogLine) bool { return n.Text == "GPU has uncorrected memory errors" })
		if told != c.told {
			t.Errorf("%d errors: told %v", c.errors, told)
		}
	}
}

// So do faults that the driver reports, each once; a card that two workers use is pointed out.
func TestGPUFaultsAreCounted(t *testing.T) {
	l, now := New(Options{}), time.Unix(0, 0)
	for _, name := range []string{"ann", "ben"} {
		l.Join(state.New("cluster"), name, loop.Worker{Name: name, Slots: 1, Generators: []loop.Generator{{Name: "g", Version: "1"}}}, now)
	}

	l.TakeActions()
	for i, c := range []struct{ worker, fault, note string }{
		{"ann", "Xid 63, 1h", ""}, {"ann", "Xid 79, 2h", "GPU has a fault"}, {"ann", "Xid 79, 2h", ""}, {"ann", "Xid 79, 3h", "GPU has a fault"},
		{"ben", "", "two workers share a GPU: stop one of them, or give each its own GPUs with --gpus"}, {"ben", "", ""},
	} {
		l.RecordGPUs(state.New("cluster"), c.worker, []loop.Card{{ID: "GPU-a", Fault: c.fault}}, now)
		told := ""
		for _, n := range l.TakeActions().LogLines {
			told += n.Text
		}
		if told != c.note {
			t.Errorf("%d: told %q, want %q", i, told, c.note)
		}
	}
}

// The GPU history is bounded, and has one reading per minute plus every change.
func TestReadingsAreFew(t *testing.T) {
	l, now := New(Options{}), time.Unix(0, 0)
	l.Join(state.New("cluster"), "s", loop.Worker{Name: "ann", Slots: 1}, now)
	for i := range 60 { // ten minutes
		slowed := ""
		if i == 31 {
			slowed = "heat"
		}
		l.RecordGPUs(state.New("cluster"), "s", []loop.Card{{ID: "GPU-a", Slowed: slowed}}, now.Add(time.Duration(i)*10*time.Second))
	}

	if got := l.Readings(); len(got) < 11 || len(got) > 13 || !slices.IsSortedFunc(got, func(a, b loop.Reading) int { return a.At.Compare(b.At) }) {
		t.Errorf("%d readings of ten minutes", len(got))
	}

	cards := make([]loop.Card, 100)
	for i := range 2 * maxGPUReadings / len(cards) {
		l.RecordGPUs(state.New("cluster"), "s", cards, now.Add(time.Duration(i+10)*time.Minute))
	}
	if got := l.Readings(); len(got) != maxGPUReadings || !slices.IsSortedFunc(got, func(a, b loop.Reading) int { return a.At.Compare(b.At) }) {
		t.Errorf("%d readings in all", len(got))
	}
}

// raised is a state in which workers can be held.
func raised(t *testing.T, commands ...state.Command) *state.State {
	t.Helper()
	s := state.New("cluster")
	for i, c := range append([]state.Command{{RaiseVersion: &state.RaiseVersion{To: state.Halting}}}, commands...) {
		if r, refused := s.Apply(state.Entry{At: int64(i + 1), Commands: []state.Command{c}})[0].(state.Refused); refused {
			t.Fatal(r.Err)
		}
	}
	return s
}

// A worker that the previous leader held stays held until its pause is over, whether it connects before or after the
// term has read the state. Nothing is logged twice.
func TestHoldsOutliveTheLeader(t *testing.T) {
	now := time.UnixMicro(1000)
	s := raised(t, state.Command{HoldWorker: &state.HoldWorker{Worker: "ann", Generator: "g", Until: 5000, Reason: "its disk is gone"}})
	ann := loop.Worker{Name: "ann", Slots: 1, Generators: []loop.Generator{{Name: "g", Version: "1"}}}
	for _, early := range []bool{true, false} {
		l := New(Options{})
		if early {
			l.Join(s, "s", ann, now)
		}
		if holds := l.HoldCommands(s, now); len(holds) > 0 {
			t.Fatalf("before it has looked: %+v", holds)
		}

		l.Begin(s, now)
		if !early {
			l.Join(s, "s", ann, now)
		}
		if w := l.Workers()[0]; w.Health != "held" || w.HealthReason != "its disk is gone" || len(l.HoldCommands(s, now)) > 0 {
			t.Errorf("early %v: %+v, to be noted: %+v", early, w, l.HoldCommands(s, now))
		}

		l.Tick(s, time.UnixMicro(5000))
		if w := l.Workers()[0]; w.Health != "on trial" || len(l.HoldCommands(s, time.UnixMicro(5000))) > 0 {
			t.Errorf("early %v: after its pause %+v", early, w)
		}
	}
}

// Units that were in flight when their worker was held are generated again by others (C4), even if the gates had
// accepted them. The rows give the reason.
func TestNothingCountsFromAHeldWorker(t *testing.T) {
	now := time.UnixMicro(1000)
	s := raised(t, state.Command{HoldWorker: &state.HoldWorker{Worker: "ann", Generator: "g", Until: 5000, Reason: "its disk is gone"}})
	l := New(Options{})
	l.Begin(s, now)
	l.campaignInfos["c"] = &campaignInfo{campaign: &loop.Campaign{Name: "c", Generator: "g"}}
	delivery := func(worker string) *Delivery {
		u := loop.Unit{Campaign: "c", Round: 1, Count: 3}
		return &Delivery{Delivery: loop.Delivery{Worker: worker, Unit: u}, Judged: loop.Judged{
			Verdicts: []loop.Verdict{{Index: 0, Accepted: true}, {Index: 1, Gate: "blank", Reason: "one colour"}, {Index: 2, Accepted: true}},
			Samples:  []loop.SampleRow{{Name: u.Name(0)}, {Name: u.Name(2)}}, Rejected: []loop.VerdictRow{{Name: u.Name(1), Gate: "blank"}},
			Packs: []loop.Object{{Key: "pack"}}}}
	}
	ann, ben := delivery("ann"), delivery("ben")
	l.RecordVerdicts(s, []*Delivery{ann, ben}, now)
	b := BatchOf([]*Delivery{ann, ben})
	if len(b.Samples) != 2 || len(b.Verdicts) != 4 || len(b.Commit.Deliveries[0].Rejected) != 3 || b.Commit.Deliveries[0].Accepted.Count() != 0 || b.Commit.Deliveries[1].Accepted.Count() != 2 {
		t.Fatalf("%+v", b)
	}

	for i, row := range b.Verdicts[:3] {
		if row.Name.Index != uint64(i) || (row.Gate == "") != strings.Contains(row.Reason, "its worker is held: its disk is gone") {
			t.Errorf("row %d: %+v", i, row)
		}
	}
	if l.FillCommit(s, &b.Commit, []*Delivery{ann, ben}, now); !b.Commit.Deliveries[0].Doubted || b.Commit.Deliveries[1].Doubted {
		t.Errorf("the samples of a held worker cost an attempt: %+v", b.Commit.Deliveries)
	}
}

// A worker that claims to make samples in no time is pointed out beside others, however good they are.
func TestImpossibleSpeedIsPointedOut(t *testing.T) {
	s, l, now := raised(t), New(Options{}), time.Unix(0, 0)
	millis := map[string]int64{"ann": 8000, "ben": 7000, "eve": 0}
	for name := range millis {
		l.Join(s, name, loop.Worker{Name: name, Slots: 1, Type: "L4"}, now)
	}

	for n := range 5 {
		for name, took := range millis {
			d := &Delivery{Delivery: loop.Delivery{Worker: name, Unit: loop.Unit{Campaign: "c", Round: 1, First: uint64(8 * n), Count: 8}, Millis: took}, Session: name}
			d.Judged.Verdicts = make([]loop.Verdict, 8)
			l.RecordVerdicts(s, []*Delivery{d}, now)
		}
	}

	for _, w := range l.Workers() {
		if (w.Name == "eve") != strings.Contains(w.HealthReason, "more than 20 times as fast") {
			t.Errorf("%s is %q: %s", w.Name, w.Health, w.HealthReason)
		}
	}
}

func TestAWorkerWhoseFirstSamplesWereRejectedWaitsForItsNextVerdict(t *testing.T) {
	for name, c := range map[string]struct {
		committed, rejected uint64
		limit               int
	}{
		"its only sample was rejected": {rejected: 1, limit: 0},
		"its only sample was accepted": {committed: 1, limit: 60},
		"its samples are hard":         {committed: minProven, rejected: 100, limit: 60},
	} {
		fast := &session{requested: 60, hasVerdict: true, committed: c.committed, rejected: c.rejected}
		fast.judging = map[loop.Unit]bool{{Campaign: "c", Count: 50}: true}
		if got := New(Options{}).leaseLimit(fast); got != c.limit {
			t.Errorf("%s: it may take %d units", name, got)
		}
	}
}

func TestAStatedUnitSizeIsALimit(t *testing.T) {
	for document, want := range map[string]bool{
		"samples: 9\n# unit_size: 50": true,
		"samples: 9\nunit_size: 50":   false,
		`{"unit_size": 50}`:           false,
	} {
		c := state.Campaign{Campaign: &loop.Campaign{UnitSize: loop.DefaultUnitSize}, Document: document}
		if got := newCampaignInfo(&c).hasAdaptiveUnits; got != want {
			t.Errorf("%q: its units may grow: %v", document, got)
		}
	}
}

func TestOneDumpInPlaceOfAnImagePausesNoCampaign(t *testing.T) {
	l, info := New(Options{}), &campaignInfo{}
	l.campaignInfos["c"] = info
	d := &Delivery{}
	d.Unit.Campaign = "c"
	d.Judged.Verdicts = []loop.Verdict{{Gate: "blank", Reason: mediafile.CannotRead + "core.dump"}}

	for _, wantsPause := range []bool{false, false, true} {
		l.pauseIfUnreadable(state.New("cluster"), d)
		if (info.pauseReason != "") != wantsPause {
			t.Errorf("after %d units, the reason to pause is %q", info.unreadableUnits, info.pauseReason)
		}
	}
}
