package promotion

import (
	"fmt"
	"testing"
	"time"

	"hone/api"
)

// backdated returns three nights of March 2025, which have ended at 10:01, 10:02 and 10:03 of a day in 2026.
func backdated(changed int) *Standing {
	h := history{}.promoted(.9, .9, .9)
	for i := range h {
		h[i].At = minuteOfRun(i+1, 0).Format(time.RFC3339)
		h[i].Night.Day = fmt.Sprint("2025-03-0", i+1)
		h[i].Night.Photographs = &api.NightPhotographs{Changed: i+1 == changed}
	}
	return Replay(h)
}

func minuteOfRun(minute int, further time.Duration) time.Time {
	return time.Date(2026, time.January, 1, 10, minute, 0, 0, time.UTC).Add(further)
}

func TestAChangeHasTheDayOfTheNightThatNoticedIt(t *testing.T) {
	for name, c := range map[string]struct {
		alerted time.Time
		changed int
		want    string
	}{
		"during the night":            {minuteOfRun(1, 30*time.Second), 2, "2025-03-02"},
		"in its last second":          {minuteOfRun(2, time.Second/2), 2, "2025-03-02"},
		"too late for the same night": {minuteOfRun(1, 59*time.Second), 3, "2025-03-03"},
		"after the last night":        {minuteOfRun(4, 0), 2, ""},
	} {
		if got := backdated(c.changed).ChangeDay(c.alerted); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestOnlyATimeOfANightThatWasRunLaterIsBackdated(t *testing.T) {
	onTime := time.Date(2025, time.March, 1, 2, 0, 0, 0, time.UTC)
	for at, want := range map[time.Time]time.Time{
		minuteOfRun(1, time.Second): time.Date(2025, time.March, 2, 0, 0, 0, 0, time.UTC),
		minuteOfRun(4, 0):           minuteOfRun(4, 0),
		onTime:                      onTime,
	} {
		if got := backdated(0).Backdate(at); !got.Equal(want) {
			t.Errorf("%v has become %v, want %v", at, got, want)
		}
	}
}
