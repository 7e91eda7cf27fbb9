package lake

import (
	"testing"

	"hone/internal/fault/faulttest"
)

// The tests of this package detect the bugs that are injected into it.
func TestPlants(t *testing.T) {
	t.Parallel()
	faulttest.Noticed(t, "lake")
}
