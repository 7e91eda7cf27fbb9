package simulation

import "hone/loop"

// lie sends a delivery that was never leased, or not in this form.
func (k *worker) lie() {
	w := k.w

	// Start from any worker's unit, and change it at random.
	var known []loop.Unit
	for _, other := range w.workers {
		known = append(known, other.generated...)
		for _, h := range other.units {
			known = append(known, h.unit)
		}
	}

	u := pick(w, known)
	s := staging{invented: true}
	switch w.random.IntN(6) {
	case 0: // unchanged: another worker's unit, a duplicate, or one of a superseded round
	case 1:
		u.Attempt++
	case 2:
		u.Attempt = max(0, u.Attempt-1)
	case 3:
		u.First += uint64(w.random.IntN(40)) // beyond what is reserved, or the quota
	case 4:
		u.Count = 1 + w.random.IntN(2*u.Count)
	case 5: // another round, component or campaign, which may not exist
		u.Round += w.random.IntN(3) - 1
		u.Component = w.random.IntN(4)
		if u.Round < 1 {
			u.Campaign = "nobody"
			u.Round = 1
		}
	}

	w.note("%s invents %s %+v", k.name, lazyUnitID(u), s)
	if _, honest := w.lake.staged[stagingKey(k.name, u)]; honest {
		return // it would overwrite the worker's real output
	}

	for _, h := range k.units {
		if h.unit == u {
			return
		}
	}

	w.stage(k.name, u, s)
	n := k.node
	w.send(&n.actor, "an invention of "+k.name, func() {
		if n.leads() {
			n.term.deliver(k.session, k.delivery(u, &loop.Meter{Process: k.process(), Campaign: u.Campaign}),
				func(loop.Standing, error) {})
		}
	})
}
