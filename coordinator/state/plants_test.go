package state

import (
	"testing"

	"hone/internal/fault/faulttest"
	"hone/tests/long"
)

// Each bug that can be injected into this package must make one of its tests fail.
func TestPlants(t *testing.T) {
	long.OnlyExhaustive(t)
	t.Parallel()
	faulttest.Noticed(t, "coordinator/state")
}
