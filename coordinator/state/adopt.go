package state

import "hone/loop"

// adoptPolicy switches a campaign to a policy version. Existing rounds keep the version that they were decided with.
func (s *State) adoptPolicy(a *AdoptPolicy) Event {
	c, r := s.amendable(a.Campaign, a.Author, a.Reason)
	if r != nil {
		return *r
	}
	if len(c.loop.Make) > 0 {
		return *refused(Conflict, "campaign", "campaign %q makes what it lists, and follows no policy", a.Campaign)
	}
	if _, ok := s.Policy(a.Policy, a.PolicyVersion); !ok || a.PolicyVersion == 0 {
		return *refused(NotFound, "policy", "there is no version %d of policy %q", a.PolicyVersion, a.Policy)
	}
	event := PolicyAdopted{Name: a.Campaign, Version: c.version(), Policy: a.Policy, PolicyVersion: a.PolicyVersion}
	if c.loop.Policy == a.Policy && c.policyVersion == a.PolicyVersion {
		event.Duplicate = true
		return event
	}
	if c, r = s.amend(c, a.Version, Amendment{Author: a.Author, Reason: a.Reason,
		Policy: a.Policy, PolicyVersion: a.PolicyVersion}); r != nil {
		return *r
	}
	event.Version = c.version()
	return event
}

// Adoptable reports whether a campaign may switch from one version of its space to another. Nodes older than encoding
// version Scoring reject a change of dependence, and all replicas must agree.
func (s *State) Adoptable(now, next *loop.Space) bool {
	return now.SameButTarget(next) || s.version >= Scoring && now.SameButDependence(next)
}

// adoptSpace switches a campaign to another version of its space. Existing rounds keep the version that they were
// decided with.
func (s *State) adoptSpace(a *AdoptSpace) Event {
	c, r := s.amendable(a.Campaign, a.Author, a.Reason)
	if r != nil {
		return *r
	}
	now, _ := s.Space(c.loop.Space, c.spaceVersion)
	next, ok := s.Space(c.loop.Space, a.SpaceVersion)
	if !ok || a.SpaceVersion == 0 {
		return *refused(NotFound, "space", "there is no version %d of space %q", a.SpaceVersion, c.loop.Space)
	}
	if !s.Adoptable(now.Space, next.Space) {
		return *refused(Conflict, "space", "%s@%d differs from version %d, which campaign %q follows, in more than its target", c.loop.Space, a.SpaceVersion, c.spaceVersion, a.Campaign).
			remedy("create another campaign")
	}
	if c.spaceVersion == a.SpaceVersion {
		return SpaceAdopted{Name: a.Campaign, Version: c.version(), SpaceVersion: a.SpaceVersion, Duplicate: true}
	}
	if c, r = s.amend(c, a.Version, Amendment{Author: a.Author, Reason: a.Reason, SpaceVersion: a.SpaceVersion}); r != nil {
		return *r
	}
	return SpaceAdopted{Name: a.Campaign, Version: c.version(), SpaceVersion: a.SpaceVersion}
}

// amendable returns a campaign, unless it is closed, or the author or reason of its change is invalid.
func (s *State) amendable(name, author, reason string) (*campaign, *Refused) {
	c := s.campaigns[name]
	switch {
	case c == nil:
		return nil, refused(NotFound, "campaign", "there is no campaign %q", name)
	case c.steered.To == Closed:
		return nil, refused(Conflict, "campaign", "campaign %q is closed, and stays so", name).remedy("create another campaign")
	}
	return c, checkAuthorAndReason(author, reason)
}

// amend gives a campaign a new version with the same totals (C15), and returns the changed campaign. version is the one
// that the proposer saw; 0 skips the check.
func (s *State) amend(c *campaign, version int, a Amendment) (*campaign, *Refused) {
	switch {
	case version != 0 && version != c.version():
		return nil, refused(Stale, "version", "version %d is not the campaign's, %d is", version, c.version())
	case len(c.amendments) >= MaxAmendments:
		return nil, refused(Conflict, "campaign", "campaign %q was changed %d times already", c.loop.Name, MaxAmendments).remedy("create another campaign")
	}
	a.Samples, a.Rounds, a.At = c.loop.Samples, c.loop.Rounds, s.last
	c = s.ownCampaign(c.loop.Name)
	c.amend(a)
	return c, nil
}
