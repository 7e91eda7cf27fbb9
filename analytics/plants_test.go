package analytics

import (
	"testing"

	"hone/internal/fault/faulttest"
	"hone/tests/long"
)

// The tests of this package notice the bugs that are planted for them.
func TestPlants(t *testing.T) {
	long.OnlyExhaustive(t)
	t.Parallel()
	faulttest.Noticed(t, "analytics")
}
