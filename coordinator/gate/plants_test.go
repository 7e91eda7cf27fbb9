package gate

import (
	"testing"

	"hone/internal/fault/faulttest"
)

// The tests of this package notice the bugs that are planted for them.
func TestPlants(t *testing.T) {
	t.Parallel()
	faulttest.Noticed(t, "coordinator/gate")
}
