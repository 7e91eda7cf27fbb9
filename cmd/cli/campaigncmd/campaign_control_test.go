package campaigncmd

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"hone/api"
)

// The flags of extend: a number is what is asked for in all, one with a sign is
// added to that.
func TestChanged(t *testing.T) {
	for _, c := range []struct {
		flag string
		want uint64
		ok   bool
	}{
		{"", 100, true}, {"5", 5, true}, {"+5", 105, true}, {"-5", 95, true}, {"-101", 0, false}, {"+", 0, false},
		{"x", 0, false}, {"++5", 0, false}, {"1e3", 0, false}, {"5.0", 0, false}, {fmt.Sprint(uint64(1) << 41), 0, false},
	} {
		got, err := applyAdjustment("--samples", c.flag, 100)
		if (err == nil) != c.ok || got != c.want {
			t.Errorf("%q: %d, %v; want %d, %v", c.flag, got, err, c.want, c.ok)
		}
	}
}

func TestWatchCountsOnlySamplesThatAModelTrainsOn(t *testing.T) {
	for arm, hasCount := range map[string]bool{"hone": true, "before": false, "labels-alone": false} {
		campaign := &api.Campaign{Name: "c", State: api.CampaignClosed, Round: 2, Rounds: 3,
			Counts: api.Counts{Committed: 7, Requested: 9}, Membership: api.Membership{Arm: arm, ControlArm: "before"}}

		for _, text := range []string{WatchLine(time.Time{}, campaign), endedEarly(campaign).Error()} {
			if strings.Contains(text, "7 of 9") != hasCount {
				t.Errorf("the arm %s: %s", arm, text)
			}
		}
	}
}
