package monitoring

// This file finds what a person needs to know about a rise. It does not decide whether there is one.

// A level stands out if both its failure rate and its rise are standsOutRatio times those of all examples.
const standsOutRatio = 1.3

// findWorst names the level whose failures most clearly exceed the rise of all examples, on the same nights.
func (w *riseWatch) findWorst(r *Rise, present []*track) {
	high := w.overall.high
	first := lastOf(high, recentNights)[0].pool
	r.Worst = nil
	best := float64(clearSurprise)
	for _, k := range present {
		level := k.since(first)

		// A level that the usual nights lack is expected to fail like all examples.
		isNew := k.usual[0].pool >= high[0].pool || (k.isNew && k.usual[0].pool+1 >= high[0].pool)
		expected := level.Expected * r.Ratio()
		if isNew {
			expected = level.Rows * r.Rate()
		}

		standsOut := level.Failures > standsOutRatio*expected && level.Rate() > standsOutRatio*r.Rate()
		if s := surprise(level.Failures, expected); standsOut && s > best {
			r.Worst = &level
			r.IsNew = isNew
			best = s
		}
	}
}

// described completes a rise from the single nights, which its pools have joined.
func (r *Rise) described(nights []Night) Rise {
	out := *r
	sum := func(from, to int) (c Count) {
		for i := from; i <= to; i++ {
			c = c.Plus(nights[i].In(r.Level).Count)
		}
		return c
	}

	// The onset is the night from which the excess is clearest. Only nights that share a pool can move it.
	expectedRate := r.Expected / r.Rows
	excessFrom := func(night int) float64 {
		c := sum(night, r.Found)
		return surprise(c.Failures, expectedRate*c.Rows)
	}
	rows := nights[r.Onset].Rows
	for night := r.Onset + 1; night <= r.Found && rows < MinRows; night++ {
		rows += nights[night].Rows
		if excessFrom(night) > excessFrom(out.Onset) {
			out.Onset = night
		}
	}
	if out.Onset > r.from {
		out.Count = sum(out.Onset, r.to)
		out.Usual *= out.Rows / r.Rows
		out.Expected *= out.Rows / r.Rows
	}

	level := r.Excess
	if r.Worst != nil {
		level = *r.Worst
	}
	out.WasRepaired = level.Level != (Level{}) && !r.IsNew && hasStoodOut(nights[:r.Onset], level)
	return out
}

// hasStoodOut reports whether a level has had a night with twice its usual failure rate, and twice that of the others.
func hasStoodOut(nights []Night, level Excess) bool {
	for i := range nights {
		in := nights[i].In(level.Level).Count
		others := Count{nights[i].Rows - in.Rows, nights[i].Failures - in.Failures}
		ordinary := in.Rows * max(level.Usual/level.Rows, others.Rate())
		if others.Rows > 0 && in.Failures > 2*ordinary && surprise(in.Failures, ordinary) > clearSurprise+1 {
			return true
		}
	}
	return false
}
