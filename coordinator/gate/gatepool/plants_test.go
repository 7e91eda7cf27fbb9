package gatepool

import (
	"testing"

	"hone/internal/fault/faulttest"
)

// The tests of this package detect the bugs that are injected for them.
func TestPlants(t *testing.T) {
	t.Parallel()
	faulttest.Noticed(t, "coordinator/gate/gatepool")
}
