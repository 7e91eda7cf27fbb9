package state

import (
	"fmt"

	"hone/loop"
)

// reject sends a sample back. Of a campaign that its gates have halted it costs nothing, and
// from a worker that is doubted it costs no attempt.
func (w *twin) reject(c *twinCampaign, x *twinSample, doubted bool) {
	switch {
	case c.halted:
		x.attempt++
		x.spared = x.attempt
		return
	case doubted:
		x.attempt++
		x.spared++
		return
	case x.attempt+1 < c.maxAttempts+x.spared:
		x.attempt++
	default:
		x.abandoned, x.rejected = true, true
	}

	if w.nodes.version >= Halting {
		c.tried++
	}
}

// halts pauses campaigns of which a dataset version would be empty.
func (w *twin) halts(commit *Commit) (halted []Halted) {
	for _, d := range commit.Deliveries {
		name := d.Unit.Campaign
		c := w.campaigns[name]
		if c.tried == 0 || c.halted || c.steered == Closed {
			continue
		}

		passed := c.lastRevoke > 0
		var empty []*twinSample
		for _, domain := range []loop.Domain{loop.Train, loop.Evaluation} {
			var back []*twinSample
			whole := c.lastRevoke == 0
			for i, r := range c.opened {
				for _, k := range r.components {
					for index := range k.quota {
						x := k.sample(index)
						passed = passed || x.committed
						if k.domain != domain || domain == loop.Evaluation && i+1 < len(c.opened) {
							continue
						}
						whole = whole && x.abandoned
						if x.abandoned && x.rejected {
							back = append(back, x)
						}
					}
				}
			}

			if whole {
				empty = append(empty, back...)
			}
		}

		if passed {
			c.tried = 0
		}
		if len(empty) == 0 {
			continue
		}

		for _, x := range empty {
			x.attempt++
			x.abandoned, x.rejected, x.spared = false, false, x.attempt
		}
		c.tried, c.halted, c.steered, c.by = 0, true, Paused, SystemAuthor
		c.steering++
		halted = append(halted, Halted{Campaign: name})
	}

	return halted
}

func (w *twin) changeGates(g *ChangeGates) (Event, bool) {
	c := w.campaigns[g.Campaign]
	if c.steered == Closed {
		return nil, true
	}

	same := c.gates == fmt.Sprint(g.Gates)
	if !same && g.Version != 0 && g.Version != c.version {
		return nil, true
	}

	if !same {
		c.version++
		c.terms.decisive = c.version
		c.gatings++
		c.gates = fmt.Sprint(g.Gates)
	}
	return GatesChanged{Name: g.Campaign, Version: c.version, Duplicate: same}, false
}
