package gpuworker

import (
	"bytes"
	"context"
	"os"
	"strings"
	"sync/atomic"
	"testing"

	"hone/loop"
	"hone/loop/sample"
)

func TestSamplesThatArriveEarlyWaitOnDisk(t *testing.T) {
	spool, err := openSpool(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer spool.close()
	d, err := spool.draft(units(1, 4)[0])
	if err != nil {
		t.Fatal(err)
	}
	defer d.discard()

	content := func(index uint64) []byte { return bytes.Repeat([]byte{byte(index)}, maxReorderBytes/2) }
	for _, index := range []uint64{3, 1, 2, 0} {
		if err := d.emit(index, []loop.Member{{Ext: "bin", Bytes: content(index)}}); err != nil {
			t.Fatal(err)
		}
		if d.outOfOrderBytes > maxReorderBytes {
			t.Errorf("%d bytes are in memory", d.outOfOrderBytes)
		}
	}

	bundle, _ := os.ReadFile(d.dir + "/" + loop.Bundle)
	for _, row := range d.rows {
		if !bytes.HasSuffix(bundle[:row.Offset+row.Length], content(row.Index)) {
			t.Errorf("sample %d differs", row.Index)
		}
	}
	if left, _ := os.ReadDir(d.dir); d.complete() != nil || len(left) != 1 {
		t.Errorf("got the files %v (%v), want only the bundle", left, d.complete())
	}
}

// oversized makes samples above the size limit from an index on.
type oversized struct {
	echo
	from  uint64
	calls *atomic.Int64
}

func (g oversized) Make(_ context.Context, w Work, emit func(uint64, []loop.Member) error) error {
	large := make([]byte, sample.MaxSampleBytes)
	for _, s := range w.Samples {
		g.calls.Add(1)
		content := large
		if s.Name.Index < g.from {
			content = []byte(line(w.Space, s.Scenario, s.Seed))
		}
		if err := emit(s.Name.Index, []loop.Member{{Ext: "txt", Bytes: content}}); err != nil {
			return err
		}
	}
	return nil
}

func TestAnOversizedSampleFailsAloneUnlessTheFirstOnesAreAllOversized(t *testing.T) {
	for _, c := range []struct {
		from                    uint64
		calls, failed, rejected int
	}{
		{from: 0, calls: maxTooLarge, failed: 1},
		{from: 1, calls: 10, rejected: 9},
	} {
		d := newDesk(units(1, 10)...)
		d.dropsFailed = true
		g := oversized{from: c.from, calls: new(atomic.Int64)}
		work(t, serve(t, d, "127.0.0.1:0", nil).url(), func(o *AgentOptions) { o.Generators = []Generator{g} })

		var report string
		d.wait(t, "the failures", func() bool {
			report = strings.Join(d.failed, "") + strings.Join(d.rejected, "")
			return len(d.failed) == c.failed && len(d.rejected) == c.rejected
		})

		if calls := int(g.calls.Load()); calls != c.calls || !strings.Contains(report, sample.TooLarge) {
			t.Errorf("%+v: got %d calls and the report %q", c, calls, report)
		}
	}
}
