package coordinator_test

import (
	"context"
	"strings"
	"sync"
	"testing"
	"time"

	"hone/api"
	"hone/coordinator"
	"hone/loop"
	"hone/tests/long"
)

// pool stands for gate machines of 16 slots, which take one second for a sample. The server has no gate.
type pool struct {
	*realStage

	mu       sync.Mutex
	machines int
	// free is when the machines have judged all that they have.
	free time.Time
	// inFlight counts samples, and most is its maximum.
	inFlight, most int
}

func (p *pool) Capacity(gates []string, _ string) loop.GateCapacity {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case len(gates) == 0:
		return loop.GateCapacity{}
	case p.machines == 0:
		return loop.GateCapacity{Missing: "nobody has gate blank"}
	}
	return loop.GateCapacity{Machines: p.machines, Slots: 16 * p.machines, Interval: time.Second / time.Duration(16*p.machines)}
}

func (p *pool) Judge(ctx context.Context, lookup func(string, int) (*loop.Definition, []string, error), epoch uint64, deliveries []loop.Delivery) ([]loop.Judged, error) {
	_, gates, _ := lookup(deliveries[0].Unit.Campaign, deliveries[0].Unit.Round)
	samples := 0
	for i := range deliveries {
		samples += deliveries[i].Unit.Count
	}

	interval := p.Capacity(gates, "").Interval
	p.mu.Lock()
	p.inFlight += samples
	p.most = max(p.most, p.inFlight)
	wait := max(0, time.Until(p.free)) + time.Duration(samples)*interval
	p.free = time.Now().Add(wait)
	p.mu.Unlock()

	select {
	case <-time.After(wait):
	case <-ctx.Done():
	}

	p.mu.Lock()
	p.inFlight -= samples
	p.mu.Unlock()

	judged, err := p.realStage.Judge(ctx, lookup, epoch, deliveries)
	if p.Capacity(gates, "").Missing != "" {
		for i := range judged {
			judged[i] = loop.Judged{Delivery: deliveries[i], Err: loop.ErrRerouted}
		}
	}
	return judged, err
}

func withPool(t *testing.T, test func(w *world, p *pool, resize func(machines int))) {
	p := &pool{realStage: stageOf(new(realStage), &slowGate{slots: 1, latency: constant(0)})}
	withStage(t, coordinator.Options{Gates: p}, p.realStage, 2, time.Millisecond, func(w *world) {
		test(w, p, func(machines int) {
			p.mu.Lock()
			p.machines, p.most = machines, 0
			p.mu.Unlock()
			w.Coord.GatesChanged()
			w.Settle()
		})
	})
}

// C29: throughput, batches in flight, backpressure and the ETA follow the pool's slots as they change.
func TestPoolChangesSize(t *testing.T) {
	long.Medium(t)
	withPool(t, func(w *world, p *pool, resize func(int)) {
		w.Must("POST", "/v1/campaigns", document("c", 100_000, 16, "gates: [blank]"))
		for _, machines := range []int{1, 8, 2} {
			resize(machines)
			w.Pass(40 * time.Second) // the queue of a larger pool drains
			resize(machines)
			before := w.Show("c")
			w.Pass(10 * time.Second)
			now, slots := w.Show("c"), 16*machines
			if rate := float64(now.Committed-before.Committed) / 10; rate < 0.8*float64(slots) || p.most > 6*slots || now.InFlight > uint64(13*slots+100) {
				t.Errorf("%d slots judge %v samples a second, up to %d at once, and %d are in flight", slots, rate, p.most, now.InFlight)
			}

			eta, _ := time.Parse(time.RFC3339, now.Completion.Expected)
			if ratio := time.Until(eta).Seconds() * float64(slots) / float64(100_000-now.Committed); ratio < 0.9 || ratio > 1.1 || now.Completion.Limit != api.LimitGates {
				t.Errorf("%d slots: the ETA is %.2f times the time that they need: %+v", slots, ratio, now.Completion)
			}
		}

		w.Refused(409, "cannot be kept", "POST", "/v1/campaigns", document("hasty", 20_000, 16, "gates: [blank], deadline: 5m"))
		resize(40)
		w.Must("POST", "/v1/campaigns", document("hasty", 20_000, 16, "gates: [blank], deadline: 5m"))
	})
}

// C29: a campaign whose gates nobody has waits without losing or regenerating a unit, and delays no other. It resumes
// when a machine joins or its gates change, and can be closed.
func TestCampaignWaitsForAGateMachine(t *testing.T) {
	for ending, do := range map[string]func(w *world, resize func(int)){
		api.CampaignDone:           func(_ *world, resize func(int)) { resize(1) },
		api.CampaignDone + " also": func(w *world, _ func(int)) { w.Must("POST", "/v1/campaigns/c/gates", `{"gates": []}`) },
		api.CampaignClosed:         func(w *world, _ func(int)) { w.Must("POST", "/v1/campaigns/c/close", "{}") },
	} {
		withPool(t, func(w *world, _ *pool, resize func(int)) {
			resize(1)
			w.Must("POST", "/v1/campaigns", document("c", 600, 16, "gates: [blank]"))
			w.Pass(3 * time.Second)
			resize(0)
			w.Pass(time.Minute)
			waiting := w.Show("c")
			if waiting.Waiting != "a gate machine: nobody has gate blank" || waiting.InFlight == 0 {
				t.Errorf("it waits for %q with %+v", waiting.Waiting, waiting.Counts)
			}
			if took := w.takes("plain", 40, 10, "gates: []"); took > 3*time.Second {
				t.Errorf("a campaign without gates takes %s", took)
			}

			do(w, resize)
			w.Pass(time.Minute)
			if now := w.Show("c"); now.State != strings.TrimSuffix(ending, " also") || now.InFlight+now.Pending+now.Rejected > 0 || now.Spent > 0.61 {
				t.Errorf("%s: it is %s with %+v after %v s of generating", ending, now.State, now.Counts, now.Spent)
			}
		})
	}
}
