package lake

import (
	"testing"
	"time"

	"hone/dataset/lake/laketest"
	"hone/tests/long"
)

func TestAMarkInABucketIsWrittenAtMostOnceASecond(t *testing.T) {
	long.Medium(t)
	const name = "cluster.tenure"
	bucketURL, _ := laketest.Bucket(t)
	l := openNode(t, bucketURL)

	began := time.Now()
	must(t, l.PutMark(t.Context(), name, "1"))
	must(t, l.PutMark(t.Context(), name, "2"))
	elapsed := time.Since(began)

	if elapsed < time.Second {
		t.Errorf("two writes took %v, want at least 1s", elapsed)
	}
	got, err := l.ReadMark(t.Context(), name)
	if err != nil || got != "2" {
		t.Errorf("got the mark %q (%v), want the later one, 2", got, err)
	}
}
