package worker

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// A rate is computed from complete turns; a turn with missing images has none.
func TestCallsOfThePainter(t *testing.T) {
	s := &workerBench{dir: t.TempDir(), batches: 3}
	for calls, want := range map[string]string{
		"10 11 32\n11.5 12 32\n12 13 32\n": "32 a second, 250ms between <nil>",
		"10 11 32\n11 12 32\n":             "64 images were generated in 2 calls, not 96",
	} {
		if err := os.WriteFile(filepath.Join(s.dir, "hone.calls"), []byte(calls), 0o600); err != nil {
			t.Fatal(err)
		}
		rate, between, err := s.calls("hone")
		if got := fmt.Sprintf("%.4g a second, %v between %v", rate, between.Round(time.Millisecond), err); !strings.HasSuffix(got, want) {
			t.Errorf("%s, not %s", got, want)
		}
	}
}
