package state

import "hone/loop"

// twinTerms are a campaign's terms, and the version that changed more than them.
type twinTerms struct {
	priority loop.Priority
	deadline int64
	decisive int
}

func (w *twin) changeTerms(t *ChangeTerms) (Event, bool) {
	c := w.campaigns[t.Campaign]
	if c.steered == Closed {
		return nil, true
	}

	next := c.terms
	if t.Priority != nil {
		next.priority = *t.Priority
	}
	if t.Deadline != nil {
		next.deadline = *t.Deadline
	}

	same := next == c.terms
	if !same && t.Version != 0 && t.Version != c.version {
		return nil, true
	}
	if !same {
		c.version++
		c.terms = next
	}
	return TermsChanged{Name: t.Campaign, Version: c.version, Duplicate: same}, false
}
