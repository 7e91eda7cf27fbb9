package export

import "testing"

// The reference is an export that downloads all samples in one request.
func TestConcurrentRequestsGiveTheSameFilesAlsoAfterAnInterruption(t *testing.T) {
	for _, format := range sharded {
		s := newFakeServer(t, 120, 70, 300)
		o := Options{Format: format, ShardSamples: 10, ShardBytes: 1 << 20, Dir: newDir(t)}
		if _, err := s.export(t, o); err != nil {
			t.Fatal(err)
		}
		want := files(t, o.Dir)

		s.firstRequest = 3
		o.Dir = newDir(t)
		s.limit(50)
		if _, err := s.export(t, o); err == nil {
			t.Fatalf("%s: no error", format)
		}
		s.limit(-1)
		if _, err := s.export(t, o); err != nil {
			t.Fatal(err)
		}

		equalFiles(t, format, o.Dir, want)
	}
}
