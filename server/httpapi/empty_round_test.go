package httpapi_test

import (
	"testing"
	"time"

	"hone/coordinator"
	"hone/gpuworker/program/decline"
	"hone/loop"
)

func TestWaitingForARoundWithoutSamplesFailsWithTheCause(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Gates.Reject = func(*loop.Delivery, loop.Name) (gate, reason string) { return "", decline.Prefix + " no licence" }
		w.Campaign("name: c\nsamples: 2\nmax_attempts: 1")
		session := w.Join("gpu")
		for range 10 { // attempts, with pauses between them
			w.Work(session, "gpu")
			w.Pass(10 * time.Second)
		}

		w.Refused(409, "no licence", "GET", "/v1/campaigns/c/rounds/1?wait=1m", "")
	})
}
