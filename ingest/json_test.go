package ingest

import (
	"strings"
	"testing"
	"time"
)

// A string is searched for lone surrogates once, not once per replacement character, which took minutes.
func TestUnescapeManyReplacementCharacters(t *testing.T) {
	text := strings.Repeat("\uFFFD", 300_000)
	start := time.Now()
	got, err := unescape([]byte(`"\n`+text+`"`), 0)
	if err != nil || string(got) != "\n"+text {
		t.Fatalf("got %d bytes, error %v", len(got), err)
	}
	if took := time.Since(start); took > 20*time.Second {
		t.Errorf("took %v", took)
	}
}
