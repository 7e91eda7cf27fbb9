package gpuworker

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"hone/loop"
)

// meteredDesk is a desk that charges by meters. It keeps the greatest readings.
type meteredDesk struct {
	*desk
	millis int64
	tokens uint64
}

func (d *meteredDesk) Metered(r *loop.Meter) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.millis, d.tokens = max(d.millis, r.Millis), max(d.tokens, r.Usage["tokens"])
	d.changed()
}

func (d *meteredDesk) Deliver(session string, deliveries []loop.Delivery, staged func(), answered func([]loop.Answer)) {
	for i := range deliveries {
		d.Metered(deliveries[i].Meter)
	}
	d.desk.Deliver(session, deliveries, staged, answered)
}

// C14: a worker's meter counts finished and failed units, and a new leader learns it without a delivery.
func TestWorkersKeepMetersC14(t *testing.T) {
	var calls atomic.Int64
	generator := echo{before: func(_ context.Context, w Work, _ func(uint64, []loop.Member) error) error {
		w.Use(loop.Usage{"tokens": 100})
		w.onWorkTime(time.Second)
		if calls.Add(1) == 3 {
			return errors.New("it crashed")
		}
		return nil
	}}

	addr := "127.0.0.1:0"
	for term, d := range []*meteredDesk{{desk: newDesk(units(3, 2)...)}, {desk: newDesk()}} {
		d.dropsFailed = true
		s := serve(t, d.desk, addr, func(o *HubOptions) { o.Receiver = d })
		if addr = s.addr; term == 0 {
			work(t, s.url(), func(o *AgentOptions) { o.Generators = []Generator{generator} })
		}
		d.wait(t, "the readings of three units", func() bool { return d.millis == 3000 && d.tokens == 300 && (term > 0 || len(d.standings) == 2) })
		s.stop()
	}
}
