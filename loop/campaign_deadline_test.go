package loop

import (
	"testing"
	"time"
)

// A deadline is a moment that says its zone, or a time from the campaign's creation.
func TestParseDeadline(t *testing.T) {
	created := time.Date(2027, 1, 30, 6, 0, 0, 0, time.UTC)
	for text, want := range map[string]string{
		"2027-01-31T18:00Z":         "2027-01-31T18:00:00Z",
		"2027-01-31T18:00:30Z":      "2027-01-31T18:00:30Z",
		"2027-01-31 18:00+01:00":    "2027-01-31T17:00:00Z",
		"2027-01-31T18:00:00-08:00": "2027-02-01T02:00:00Z",
		"2h":                        "2027-01-30T08:00:00Z",
		"1h30m":                     "2027-01-30T07:30:00Z",
		" 3d ":                      "2027-02-02T06:00:00Z",
		"1d12h":                     "2027-01-31T18:00:00Z",
		"1971-01-01T00:00Z":         "1971-01-01T00:00:00Z",
	} {
		d, err := ParseDeadline(text)
		if got := time.UnixMicro(d.By(created.UnixMicro())).UTC().Format(time.RFC3339); err != nil || got != want {
			t.Errorf("%q is %s (%v), want %s", text, got, err, want)
		}
	}

	for _, text := range []string{"", "d", "3 days", "-1d", "0d", "2h-3h", "1d-25h", "0.5s", "11y", "3651d", "2027-01-31T18:00 CET", "2027-02-30T18:00Z", "1969-01-01T00:00Z", "1e3h"} {
		if d, err := ParseDeadline(text); err == nil {
			t.Errorf("%q is taken for %+v", text, d)
		}
	}
	if d := (Deadline{}); d.By(created.UnixMicro()) != 0 {
		t.Error("no deadline is a moment")
	}
}

func TestPriorities(t *testing.T) {
	for _, p := range []Priority{PriorityLow, PriorityNormal, PriorityHigh} {
		if got, err := ParsePriority(p.String()); got != p || err != nil {
			t.Errorf("%s is read as %s (%v)", p, got, err)
		}
	}
	for _, name := range []string{"", "High", "0", "urgent"} {
		if _, err := ParsePriority(name); err == nil {
			t.Errorf("%q is taken for a priority", name)
		}
	}
}

// Days and hours that each fit a Duration may overflow it together.
func TestParseSpanRejectsOverflow(t *testing.T) {
	if span, err := ParseSpan("4095d2562047h"); err == nil {
		t.Errorf("got %v, want an error", span)
	}
}
