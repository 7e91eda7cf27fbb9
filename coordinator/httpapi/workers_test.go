package httpapi_test

import (
	"strings"
	"testing"
	"time"

	"hone/coordinator"
	"hone/coordinator/coordinatortest"
)

// A person holds a worker for as long as she likes, over restarts of either side; one that is
// drained is free when it is started again.
func TestWorkersAreSteered(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Campaign(coordinatortest.OneRound)
		s := w.Join("ann")
		if got := w.Must("POST", "/v1/workers/ann/hold", `{"author":"eve","reason":"its fan is loud"}`); !strings.Contains(got, `"standing":"held","why":"eve: its fan is loud"`) {
			t.Error(got)
		}
		if more := w.Next(s, 1); len(more) > 0 {
			t.Errorf("%v is leased to one that is held", more)
		}
		w.Restart()
		w.Pass(time.Minute)
		s = w.Join("ann")
		if more := w.Next(s, 1); len(more) > 0 {
			t.Errorf("after a restart %v is leased to one that is held", more)
		}
		w.Must("POST", "/v1/workers/ann/release", ``)
		if more := w.Next(s, 1); len(more) != 1 {
			t.Errorf("%v is leased to one that is free again", more)
		}
		w.Must("POST", "/v1/workers/ann/drain", ``)
		if more := w.Next(s, 1); len(more) > 0 {
			t.Errorf("%v is leased to one that drains", more)
		}
		s = w.Join("ann")
		if more := w.Next(s, 1); len(more) != 1 {
			t.Errorf("%v is leased to one that was drained and started again", more)
		}
		if got := w.Request("POST", "/v1/workers/nobody/drain", ""); got.Code != 409 {
			t.Errorf("%d %s", got.Code, got.Body)
		}
	})
}
