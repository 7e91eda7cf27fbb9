package ingest

import (
	"strings"
	"testing"
	"time"
)

func TestCaptureTimesAreReadAsPeopleSaveThem(t *testing.T) {
	for want, texts := range map[string][]string{
		"2024-03-04 00:00:00": {"2024-03-04", "2024/3/4", "20240304", " 2024.03.04 "},
		"2024-03-04 08:30:00": {
			"2024-03-04T08:30:00Z", "2024-03-04 8:30", "2024:03:04 08:30:00", "2024-03-04 17:30:00+09",
			"2024-03-04T09:30:00.000+0100", "2024-03-04 08:30:00 UTC", "20240304T083000Z",
		},
	} {
		for _, text := range texts {
			micros, err := parseCaptureTime(text)
			if got := time.UnixMicro(micros).UTC().Format(time.DateTime); got != want || err != nil {
				t.Errorf("%q: got %s, want %s; %v", text, got, want, err)
			}
		}
	}
}

func TestTheLocalDateIsNowhereInTheFuture(t *testing.T) {
	today := time.Now().In(time.FixedZone("Kiritimati", 14*3600)).Format(time.DateOnly)
	if _, err := parseCaptureTime(today); err != nil {
		t.Error(err)
	}
}

func TestDoubtfulCaptureTimesAreRejected(t *testing.T) {
	for text, want := range map[string]string{"03/04/2024": "ambiguous", "2999-01-01": "future", "1970-01-01": "never set"} {
		if _, err := parseCaptureTime(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}
