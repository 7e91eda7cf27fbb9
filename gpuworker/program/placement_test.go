package program

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

// play plays a room with programs that load and make units in no real time.
type play struct {
	placement
	now    time.Time
	events []event
	log    []string
}

// event is the end of a load or a unit.
type event struct {
	at       time.Time
	resident *resident
}

// tenant adds a program that takes so much memory and takes so long to load.
func (p *play) tenant(slots int, memory int64, load time.Duration) *tenant {
	t := &tenant{slots: slots, memory: memory, loadTime: load}
	p.tenants = append(p.tenants, t)
	return t
}

func (p *play) wait(of *tenant, units int) {
	for range units {
		p.queue = append(p.queue, &ticket{tenant: of, queuedAt: p.now})
	}
}

// name is the letter of a program.
func (p *play) name(of *tenant) string { return string(rune('A' + slices.Index(p.tenants, of))) }

// run plays until nothing happens any more, or for some time. A unit takes 10 s; then calls done,
// which may bring more.
func (p *play) run(until time.Duration, done func(of *tenant)) {
	end := p.now.Add(until)
	for {
		for _, m := range p.decide(p.now) {
			said, takes := p.name(m.resident.tenant), 10*time.Second
			if m.ticket == nil {
				said, takes = "load "+said, m.resident.tenant.loadTime
				for _, g := range m.victims {
					said = "end " + p.name(g.tenant) + ", " + said
				}
			}
			p.log = append(p.log, fmt.Sprintf("%s on %d", said, p.gpuOf(m.resident.slot)))
			p.events = append(p.events, event{p.now.Add(takes), m.resident})
		}

		if len(p.events) == 0 {
			return
		}

		slices.SortStableFunc(p.events, func(a, b event) int { return a.at.Compare(b.at) })
		next := p.events[0]
		if next.at.After(end) {
			p.now = end
			return
		}

		p.now, p.events = next.at, p.events[1:]
		made := next.resident.state == stateBusy
		if next.resident.state = stateIdle; made {
			next.resident.lastUsed = p.now
			if done != nil {
				done(next.resident.tenant)
			}
		}
	}
}

// told is the log, with what repeats itself counted.
func (p *play) told() string {
	var out []string
	for i := 0; i < len(p.log); {
		n := i
		for n < len(p.log) && p.log[n] == p.log[i] {
			n++
		}
		if n-i > 1 {
			out = append(out, fmt.Sprintf("%d x %s", n-i, p.log[i]))
		} else {
			out = append(out, p.log[i])
		}
		i = n
	}
	return strings.Join(out, "; ")
}

func newPlay(sizes ...int64) *play {
	return &play{placement: placement{sizes: sizes}, now: time.Unix(1e9, 0)}
}

// Two models that do not fit together take turns: a model's queued units run before it is evicted, in whatever order
// they arrived.
func TestLargeModelsTakeTurns(t *testing.T) {
	p := newPlay(80_000)
	a, b := p.tenant(1, 50_000, time.Minute), p.tenant(1, 60_000, time.Minute)
	for range 5 {
		p.wait(a, 1)
		p.wait(b, 1)
	}
	p.run(time.Hour, nil)
	if got, want := p.told(), "load A on 0; 5 x A on 0; end A, load B on 0; 5 x B on 0"; got != want {
		t.Errorf("%s\nwant %s", got, want)
	}
}

// A model whose work never ends does not keep another one out, and no more than a tenth of the
// time goes into changes.
func TestNoStarvation(t *testing.T) {
	p := newPlay(80_000)
	a, b := p.tenant(1, 50_000, 20*time.Second), p.tenant(1, 60_000, 20*time.Second)
	p.wait(a, 2)
	p.wait(b, 2)
	made := map[*tenant]int{}
	p.run(10*time.Hour, func(of *tenant) {
		made[of]++
		p.wait(of, 1)
	})
	units := 10 * 360
	if total := made[a] + made[b]; total < units*9/10 || made[a] < units/3 || made[b] < units/3 {
		t.Errorf("A made %d units, B %d, of %d that there was time for", made[a], made[b], units)
	}
}

// Two small models share a card, each is loaded once, and a model is loaded while the other one
// works.
func TestSmallModelsShareAGPU(t *testing.T) {
	p := newPlay(80_000)
	a, b := p.tenant(1, 30_000, time.Second), p.tenant(1, 40_000, time.Second)
	p.wait(a, 3)
	p.run(5*time.Second, nil)
	p.wait(b, 1)
	p.wait(a, 1)
	p.run(time.Hour, nil)
	if got, want := p.told(), "load A on 0; A on 0; load B on 0; 2 x A on 0; B on 0; A on 0"; got != want {
		t.Errorf("%s\nwant %s", got, want)
	}
}

// With two lanes on a card both work at the same time.
func TestSideBySide(t *testing.T) {
	p := newPlay(80_000)
	a, b := p.tenant(2, 30_000, time.Second), p.tenant(2, 40_000, time.Second)
	p.wait(a, 1)
	p.wait(b, 1)
	p.run(5*time.Second, nil)
	if got, want := p.told(), "load A on 0; load B on 0; A on 0; B on 0"; got != want {
		t.Errorf("%s\nwant %s", got, want)
	}
}

// Of several cards each has one unit at a time, whichever program makes it, and a model goes where
// it costs the others least.
func TestModelsSpreadOverGPUs(t *testing.T) {
	p := newPlay(80_000, 80_000)
	a, b := p.tenant(2, 50_000, time.Second), p.tenant(2, 60_000, time.Second)
	p.wait(a, 1)
	p.wait(b, 1)
	p.run(time.Minute, nil)
	p.wait(b, 1)
	p.run(time.Minute, nil)
	p.wait(a, 2) // all that is there is for A
	p.run(time.Minute, nil)
	if got, want := p.told(), "load A on 0; load B on 1; A on 0; B on 1; B on 1; A on 0; end B, load A on 1; A on 1"; !strings.HasPrefix(got, strings.ReplaceAll(want, "B on 1; B on 1", "2 x B on 1")) {
		t.Errorf("%s\nwant %s", got, want)
	}
}

// Programs with unknown memory use are loaded one at a time, so that each is measured before the next.
func TestUnmeasuredProgramsLoadOneByOne(t *testing.T) {
	p := newPlay(80_000)
	a, b := p.tenant(1, 0, time.Minute), p.tenant(1, 0, time.Minute)
	p.wait(a, 1)
	p.wait(b, 1)
	p.run(30*time.Second, nil)
	if got, want := p.told(), "load A on 0"; got != want {
		t.Errorf("%s\nwant %s", got, want)
	}
}

// An unmeasured program is assumed to need as much memory as another, so it does not load beside that one.
func TestUnknownMemory(t *testing.T) {
	for memory, want := range map[int64]string{30_000: "load B on 0; B on 0", 50_000: "end A, load B on 0; B on 0", 0: "load B on 0; B on 0"} {
		p := newPlay(80_000)
		a, b := p.tenant(1, memory, time.Second), p.tenant(1, 0, time.Second)
		p.wait(a, 1)
		p.run(time.Minute, nil)
		p.log = nil
		p.wait(b, 1)
		p.run(time.Minute, nil)
		if got := p.told(); got != want {
			t.Errorf("beside %d MiB: %s, want %s", memory, got, want)
		}
	}
}

// A unit that is overdue claims a GPU that works, though a lost one is less busy.
func TestLostGPUIsNotClaimed(t *testing.T) {
	p := newPlay(80_000, 80_000)
	a, b := p.tenant(2, 50_000, time.Second), p.tenant(2, 60_000, time.Second)
	a.lostSlots, b.lostSlots = []int{0}, []int{0}
	p.wait(a, 2)
	p.run(15*time.Second, nil)
	p.wait(b, 1)
	cards, _, _ := p.utilisation()
	if p.reserveGPU(b, cards); cards[0].reserved || !cards[1].reserved {
		t.Errorf("%+v", cards)
	}
}

// A process that has never made a unit is not evicted while another GPU is empty.
func TestEmptyGPUBeatsEvictingAnUnusedProcess(t *testing.T) {
	a, b := &tenant{slots: 2, memory: 50_000}, &tenant{slots: 2, memory: 50_000}
	p := placement{
		sizes:     []int64{80_000, 80_000},
		tenants:   []*tenant{a, b},
		residents: []*resident{{tenant: a, state: stateIdle}},
	}
	gpus, _, spare := p.utilisation()
	if got, ok := p.findVacancy(b, gpus, spare, false); !ok || got.slot != 1 || len(got.victims) > 0 {
		t.Errorf("slot %d with %d victims, want slot 1 with none", got.slot, len(got.victims))
	}
}
