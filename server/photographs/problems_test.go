package photographs

import (
	"testing"
	"time"

	"hone/coordinator/state"
	"hone/internal/lists"
)

func TestPhotographsAreOverdueByTheirUsualIntervalC48(t *testing.T) {
	now := time.Date(2027, 3, 1, 0, 0, 0, 0, time.UTC)
	for name, c := range map[string]struct {
		hoursAgo []int
		want     bool
	}{
		"a daily import is a little late":  {[]int{30, 54, 78}, false},
		"a daily import has stopped":       {[]int{37, 61, 85}, true},
		"no imports at weekends":           {[]int{70, 94, 118, 142, 166, 238}, false},
		"a weekly import is not yet due":   {[]int{160, 328}, false},
		"a weekly import has stopped":      {[]int{260, 428}, true},
		"an hourly import pauses at night": {[]int{12, 13, 14}, false},
		"all versions have expired":        {nil, true},
	} {
		versions := lists.Map(c.hoursAgo, func(hours int) state.DatasetVersion {
			return state.DatasetVersion{At: now.Add(-time.Duration(hours) * time.Hour).UnixMicro()}
		})
		if p := overdue("photographs", versions, now); (p.Summary != "") != c.want {
			t.Errorf("%s: got %q", name, p.Summary)
		}
	}
}
