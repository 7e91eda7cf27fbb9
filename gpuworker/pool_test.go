package gpuworker

import (
	"testing"

	"hone/loop"
	"hone/tests/await"
)

// A worker reports its price and preemption rate to the leader. One that reports none has no
// pool.
func TestPoolIsTold(t *testing.T) {
	for _, want := range []loop.Pool{{}, {Name: "spot", Price: 1.25, Preemptions: .05}} {
		d := newDesk()
		heard := make(chan loop.Pool, 1)
		d.join = func(w loop.Worker) error {
			heard <- w.Pool
			return nil
		}
		w := work(t, serve(t, d, "127.0.0.1:0", nil).url(), func(o *AgentOptions) { o.Pool = want })
		if got := await.Receive(t, heard); got != want {
			t.Errorf("%+v, want %+v", got, want)
		}
		if err := w.stop(); err != nil {
			t.Error(err)
		}
	}
}
