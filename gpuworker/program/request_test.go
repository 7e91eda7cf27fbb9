package program

import (
	"testing"

	"hone/tests/await"
)

// A program that asks for more has the next unit before it has answered for the first; what was
// waiting with a process that ends is made by another one, and only the first has failed.
func TestUnitsAhead(t *testing.T) {
	for mode, fails := range map[string]int{"wants two": 0, "wants two, and dies": 1} {
		t.Run(mode, func(t *testing.T) {
			p := newProgram(t, mode)
			g := open(t, p)
			made := make(chan error)
			for i := range uint64(2) {
				go func() {
					samples, err := makeUnit(t.Context(), g, someUnit(4*i, 4))
					if err == nil && len(samples) != 4 {
						t.Errorf("%d samples", len(samples))
					}
					made <- err
				}()
			}

			failed := 0
			for range 2 {
				if err := await.Receive(t, made); err != nil {
					failed++
					if breach := breachOf(t, err); breach.Rule != RuleAlive {
						t.Error(err)
					}
				}
			}

			if failed != fails {
				t.Errorf("%d units have failed, not %d", failed, fails)
			}

			isRight(t, g, 100)
			if err := g.Close(); err != nil {
				t.Error(err)
			}
			p.gone(t)
		})
	}
}
