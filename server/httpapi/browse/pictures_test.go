package browse

import (
	"testing"

	"hone/server/report"
)

func TestThumbnailsStayWithinTheirMemory(t *testing.T) {
	p, megabyte := newRenderCache(), &picture{encoded: make([]byte, 1<<20)}
	key := func(i int) renderKey { return renderKey{drawing: report.Drawing{Size: i}} }
	for i := range 200 {
		p.Put(key(i), megabyte, sizeOf(megabyte))
		if _, ok := p.Get(key(0)); !ok {
			t.Fatalf("the thumbnail in use was dropped after %d others", i)
		}
	}

	if _, ok := p.Get(key(199 - maxCacheBytes>>20)); ok {
		t.Errorf("more than %d MiB are kept", maxCacheBytes>>20)
	}
}
