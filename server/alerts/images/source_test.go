package images

import (
	"testing"

	"hone/api/testset"
	"hone/coordinator/state"
)

// A large test set arrives in many versions, whose differences are no change of the photographs.
func TestTestImagesAreNotWatchedC53(t *testing.T) {
	for name, want := range map[string]bool{
		"parts-photographs":                   true,
		testset.Images("parts", "held-out@1"): false,
		testset.Errors("parts", "held-out@1"): false,
	} {
		if version := (&state.DatasetVersion{Name: name, Import: &state.Imported{}}); isWatchable(version) != want {
			t.Errorf("isWatchable(%s) is not %t", name, want)
		}
	}
}
