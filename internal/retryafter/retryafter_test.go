package retryafter

import (
	"net/http"
	"testing"
	"testing/synctest"
	"time"
)

func TestDelayIsInSecondsOrADate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		in := func(d time.Duration) string { return time.Now().Add(d).UTC().Format(http.TimeFormat) }
		for name, c := range map[string]struct {
			retryAfter, date string
			want             time.Duration
		}{
			"seconds":               {"40", "", 40 * time.Second},
			"a date":                {in(40 * time.Second), "", 40 * time.Second},
			"a clock that is wrong": {in(-time.Hour + time.Minute), in(-time.Hour), time.Minute},
			"a past date":           {in(-time.Minute), "", 0},
			"a negative number":     {"-5", "", 0},
			"no header":             {"", "", 0},
		} {
			if got := Delay(http.Header{"Retry-After": {c.retryAfter}, "Date": {c.date}}); got != c.want {
				t.Errorf("%s: got %v, want %v", name, got, c.want)
			}
		}
	})
}
