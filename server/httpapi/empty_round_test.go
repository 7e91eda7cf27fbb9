package httpapi_test

import (
	"testing"

	"hone/coordinator"
	"hone/loop"
)

func TestWaitingForARoundWithoutSamplesFailsWithTheCause(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Gates.Reject = func(*loop.Delivery, loop.Name) (gate, reason string) { return "generator", "no licence" }
		w.Campaign("name: c\nsamples: 2\nmax_attempts: 1")
		w.Work(w.Join("gpu"), "gpu")

		w.Refused(409, "no licence", "GET", "/v1/campaigns/c/rounds/1?wait=1m", "")
	})
}
