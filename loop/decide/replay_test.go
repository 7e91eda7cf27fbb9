package decide

import (
	"testing"

	"hone/loop/space"
)

func TestFailedRealExamplesAreReplayedEvenIfTheyAreTooFewForASearch(t *testing.T) {
	const unknown = space.Unknown
	s := glyphSpace()
	e := glyphScores(t, prefersOwnFontAndSharp)
	e.Append(realLine(100, 100, 1, unknown, 2, unknown))
	e.Append(realLine(400, 0, 3, unknown, 2, unknown))
	e.Append(realLine(50, 50, unknown, unknown, unknown, 4))

	for name, quotaBy := range withAndWithoutQuotaBy("class") {
		t.Run(name, func(t *testing.T) {
			b := newBudget(2, 4000)
			b.QuotaBy = quotaBy
			r := mustDecide(t, s, newPolicy(), nil, e, b)

			failed := drawnShare(t, s, r, "class", "1", "blur", "2")
			checkBetween(t, "scenarios like the failed examples", failed, .25, .3)
			checkAtMost(t, "scenarios like the passed examples", drawnShare(t, s, r, "class", "3", "blur", "2"), .03)
			checkAtLeast(t, "scenarios like failed examples without a class", drawnShare(t, s, r, "idle", "4"), .27)

			// The examples name no font, so it follows the tilt.
			inOwnFont := drawnShare(t, s, r, "class", "1", "font", "1", "blur", "2")
			checkAtLeast(t, "replayed scenarios in the class's own font", inOwnFont, failed/2)
		})
	}
}
