package leader

import (
	"fmt"
	"testing"

	"hone/coordinator/schedule"
)

// C2: a few campaigns each reserve for the whole fleet, and many share a bounded total.
func TestReservationsOfManyCampaignsAreBounded(t *testing.T) {
	const slots, block = 80_000, 4 * 80_000
	for campaigns, want := range map[int]uint64{1: block, 16: 16 * block, 1000: 16 * block} {
		l := New(Options{})
		l.slots = slots
		for i := range campaigns {
			at := schedule.Place{Campaign: fmt.Sprint(i), Round: 1}
			l.places[at] = &place{run: schedule.Run{UnitSize: 1}, quota: 1 << 30}
		}

		var reserved uint64
		for _, e := range l.Extensions() {
			reserved += e.Reserved
		}
		if reserved != want {
			t.Errorf("%d campaigns reserve %d indices, want %d", campaigns, reserved, want)
		}
	}
}
