package lake

import (
	"testing"

	"hone/internal/fault/faulttest"
	"hone/tests/long"
)

// The tests of this package detect the bugs that are injected into it.
func TestPlants(t *testing.T) {
	long.OnlyExhaustive(t)
	t.Parallel()
	faulttest.Noticed(t, "dataset/lake")
}
