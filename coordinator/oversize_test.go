package coordinator_test

import (
	"strings"
	"testing"

	"hone/api"
	"hone/coordinator"
	"hone/loop/sample"
)

func TestOversizedSamplesPauseACampaignOnlyIfItHasNoOthers(t *testing.T) {
	for _, hasOthers := range []bool{false, true} {
		inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
			w.Campaign("name: c\nseed: 7\nsamples: 2000\n")
			session := w.Join("ann")
			units := w.Next(session, 2)
			if hasOthers {
				w.Accepted(session, "ann", units[0])
			}

			if err := w.Coord.Fail(t.Context(), session, units[1], sample.TooLargeError(70<<20).Error()); err != nil {
				t.Fatal(err)
			}
			w.Pass(2 * coordinator.ReportEvery)

			c := w.Show("c")
			isRefused := c.State == api.CampaignPaused && strings.Contains(c.Steered.Reason, "70.0 MiB or more")
			if isRefused == hasOthers {
				t.Errorf("with other samples: %t; got the state %s, %+v", hasOthers, c.State, c.Steered)
			}
		})
	}
}
