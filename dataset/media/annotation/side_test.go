package annotation

import (
	"strings"
	"testing"

	"hone/internal/lists"
)

func TestOtherSide(t *testing.T) {
	for before, want := range map[string]string{
		"left_eye leftEar LShoulder Bip01_L_Hand foot.l": "right_eye rightEar RShoulder Bip01_R_Hand foot.r",
		"lwrist rwrist lefteye righteye TL TR":           "rwrist lwrist righteye lefteye TR TL",
		"lip rear upright cleft tail L1 R":               "lip rear upright cleft tail L1 R",
	} {
		names := strings.Fields(before)

		got := strings.Join(lists.Map(names, func(name string) string { return OtherSide(name, names) }), " ")

		if got != want {
			t.Errorf("%s became %s", before, got)
		}
	}
}
