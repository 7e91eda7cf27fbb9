package gpuworker

import (
	"os"
	"path/filepath"
	"testing"

	"hone/loop"
	"hone/tests/await"
)

// A worker reports its past throughput to the leader on its next connection, and after a restart. A corrupt file loses
// only that history.
func TestWorkersTellTheirPace(t *testing.T) {
	d := newDesk(units(4, 50)...)
	said := make(chan loop.Paces, 8)
	d.join = func(w loop.Worker) error {
		said <- w.Paces
		return nil
	}
	s := serve(t, d, "127.0.0.1:0", nil)
	dir := t.TempDir()
	start := func() *working { return work(t, s.url(), func(o *AgentOptions) { o.Dir = dir }) }
	w := start()
	if first := await.Receive(t, said); len(first) > 0 {
		t.Errorf("a worker that has made nothing says %+v", first)
	}

	d.wait(t, "all committed", func() bool { return len(d.committed) == 200 })
	s.stop()
	s = serve(t, d, s.addr, nil)
	if again := await.Receive(t, said); len(again) != 1 || again[0].Generator != "echo" || again[0].Samples < 50 {
		t.Errorf("to the next leader it says %+v", again)
	}

	for _, damaged := range []bool{false, true} {
		if err := w.stop(); err != nil {
			t.Fatal(err)
		}

		if damaged {
			if err := os.WriteFile(filepath.Join(dir, pacesFile), []byte(`[{"generator":"echo","samp`), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		w = start()
		if after := await.Receive(t, said); (len(after) == 0) != damaged {
			t.Errorf("damaged: %v; after a restart it says %+v", damaged, after)
		}
	}
}
