package state

import "hone/loop"

// changeTerms changes a campaign's scheduling terms: its priority or deadline.
func (s *State) changeTerms(t *ChangeTerms) Event {
	c, r := s.amendable(t.Campaign, t.Author, t.Reason)
	if r != nil {
		return *r
	}
	switch {
	case t.Priority == nil && t.Deadline == nil:
		return *refused(Invalid, "", "neither priority nor deadline is named")
	case t.Priority != nil && !t.Priority.Valid():
		return *refused(Invalid, "priority", "%d is not a priority", *t.Priority)
	case t.Deadline != nil && *t.Deadline < 0:
		return *refused(Invalid, "deadline", "%d is not a moment", *t.Deadline)
	}
	if (t.Priority == nil || *t.Priority == c.loop.Priority) && (t.Deadline == nil || *t.Deadline == c.deadline()) {
		return TermsChanged{Name: t.Campaign, Version: c.version(), Duplicate: true}
	}
	if c, r = s.amend(c, t.Version, Amendment{Author: t.Author, Reason: t.Reason, Priority: t.Priority, Deadline: t.Deadline}); r != nil {
		return *r
	}
	return TermsChanged{Name: t.Campaign, Version: c.version()}
}

// deadline returns the campaign's deadline in Unix microseconds, or 0 if it has none.
func (c *campaign) deadline() int64 { return c.loop.Deadline.By(c.at) }

// changesTerms reports whether the amendment changed only the priority or deadline.
func (a *Amendment) changesTerms() bool { return a.Priority != nil || a.Deadline != nil }

// Asks reports whether the amendment changed the size of the campaign's request.
func (a *Amendment) Asks() bool {
	return a.Policy == "" && a.SpaceVersion == 0 && !a.Gated && !a.changesTerms()
}

// acceptsVersion reports whether a round decided for the given campaign version is still valid. Priority and deadline
// do not affect decisions, so changing them does not force a proposal to be reviewed again.
func (c *campaign) acceptsVersion(version int) bool {
	return version >= c.decisive() && version <= c.version()
}

// decisive returns the latest version that changed more than priority or deadline.
func (c *campaign) decisive() int {
	n := len(c.amendments)
	for n > 0 && c.amendments[n-1].changesTerms() {
		n--
	}
	return n + 1
}

// Terms returns a campaign's priority and its deadline in Unix microseconds, or 0 if it has none.
func (s *State) Terms(name string) (priority loop.Priority, deadline int64) {
	c := s.campaigns[name]
	if c == nil {
		return 0, 0
	}
	return c.loop.Priority, c.deadline()
}
