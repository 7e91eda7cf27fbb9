package decide

import (
	"fmt"
	"testing"
)

func TestAChangeOfTheTiltsStrengthShowsItsValues(t *testing.T) {
	for strength, want := range map[float64]string{0.5: "[tilt_strength 1 → 0.5]", 1: "[]"} {
		changes := new(Policy).Changes(&Policy{TiltStrength: &strength})

		if got := fmt.Sprint(changes); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
