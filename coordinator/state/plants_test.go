package state

import (
	"testing"

	"hone/internal/fault/faulttest"
)

// Each bug that can be injected into this package must make one of its tests fail.
func TestPlants(t *testing.T) {
	t.Parallel()
	faulttest.Noticed(t, "coordinator/state")
}
