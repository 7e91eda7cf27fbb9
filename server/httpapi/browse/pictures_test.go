package browse

import (
	"testing"

	"hone/server/report"
)

func TestThumbnailsStayWithinTheirMemory(t *testing.T) {
	p, megabyte := newRenderCache(), &picture{encoded: make([]byte, 1<<20)}
	key := func(i int) renderKey { return renderKey{drawing: report.Drawing{Size: i}} }
	for i := range 200 {
		p.put(key(i), megabyte)
		if p.get(key(0)) == nil {
			t.Fatalf("the thumbnail in use was dropped after %d others", i)
		}
	}

	if kept := len(p.young) + len(p.old); kept > 2*generationBytes>>20 || p.get(key(1)) != nil {
		t.Errorf("%d MiB are kept", kept)
	}
}
