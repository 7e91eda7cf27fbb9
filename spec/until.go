package spec

import (
	"math"

	"hone/loop"
)

// readUntil reads a campaign's stopping conditions. If space is nil, their slices are skipped.
func (d *document) readUntil(space *loop.Space, root object) []loop.Until {
	items := root.list("until")
	conditions := make([]loop.Until, len(items))
	for i, n := range items {
		u := &conditions[i]
		o := d.object(n, indexPath("until", i), "failure", "gain", "plateau", "spend", "date")
		if failure := o.section("failure", "slice", "at_most", "confidence"); failure.present() {
			u.Failure = &loop.UntilFailure{Slice: failure.slice("slice", space), Confidence: loop.DefaultConfidence}
			failure.required().number("at_most", &u.Failure.AtMost)
			failure.number("confidence", &u.Failure.Confidence)
		}

		if gain := o.section("gain", "samples", "gpu_hours", "money", "below"); gain.present() {
			u.Gain = &loop.UntilGain{}
			gain.count("samples", math.MaxInt64, &u.Gain.Samples)
			gain.number("gpu_hours", &u.Gain.GPUHours)
			gain.number("money", &u.Gain.Money)
			gain.required().number("below", &u.Gain.Below)
		}

		if plateau := o.section("plateau", "versions"); plateau.present() {
			u.Plateau = &loop.UntilPlateau{}
			plateau.required().smallCount("versions", &u.Plateau.Versions)
		}

		if spend := o.section("spend", "gpu_hours", "money"); spend.present() {
			u.Spend = &loop.UntilSpend{}
			spend.number("gpu_hours", &u.Spend.GPUHours)
			spend.number("money", &u.Spend.Money)
		}
		o.text("date", &u.Date)
	}

	return conditions
}
