package state

import "hone/loop"

// This file amends a campaign: it changes the policy, space version, priority or deadline of one that is not closed.
// Each amendment creates a new campaign version. A command names the version that its proposer saw, and is rejected as
// stale if the campaign has moved on (C15). A command that would change nothing succeeds as a duplicate.

// adoptPolicy switches a campaign to a policy version. Existing rounds keep the version that they were decided with.
func (s *State) adoptPolicy(cmd *AdoptPolicy) Event {
	c, rejection := s.amendable(cmd.Campaign, cmd.Author, cmd.Reason)
	if rejection != nil {
		return *rejection
	}
	if len(c.spec.Make) > 0 { // a fixed list of what to generate
		return *refused(Conflict, "campaign", "campaign %q makes what it lists, and follows no policy", cmd.Campaign)
	}
	// A lookup takes version 0 to mean the latest, but a command must name its version. The same holds in adoptSpace.
	if _, ok := s.Policy(cmd.Policy, cmd.PolicyVersion); !ok || cmd.PolicyVersion == 0 {
		return *refused(NotFound, "policy", "there is no version %d of policy %q", cmd.PolicyVersion, cmd.Policy)
	}

	event := PolicyAdopted{
		Name:          cmd.Campaign,
		Version:       c.version(),
		Policy:        cmd.Policy,
		PolicyVersion: cmd.PolicyVersion,
	}
	if c.spec.Policy == cmd.Policy && c.policyVersion == cmd.PolicyVersion {
		event.Duplicate = true
		return event
	}

	c, rejection = s.amend(c, cmd.Version, Amendment{
		Author:        cmd.Author,
		Reason:        cmd.Reason,
		Policy:        cmd.Policy,
		PolicyVersion: cmd.PolicyVersion,
	})
	if rejection != nil {
		return *rejection
	}

	event.Version = c.version()
	return event
}

// Adoptable reports whether a campaign may switch between two versions of its space as it is. They may differ in the
// target distribution and, from encoding version Scoring on, in the dependence between factors. Older nodes reject a
// change of dependence, and all replicas must agree.
func (s *State) Adoptable(current, next *loop.Space) bool {
	return current.SameButTarget(next) || (s.version >= Scoring && current.SameButDependence(next))
}

// adoptSpace switches a campaign to another version of its space. Existing rounds keep the version that they were
// decided with.
func (s *State) adoptSpace(cmd *AdoptSpace) Event {
	c, rejection := s.amendable(cmd.Campaign, cmd.Author, cmd.Reason)
	if rejection != nil {
		return *rejection
	}

	current, _ := s.Space(c.spec.Space, c.spaceVersion)
	next, ok := s.Space(c.spec.Space, cmd.SpaceVersion)
	if !ok || cmd.SpaceVersion == 0 {
		return *refused(NotFound, "space", "there is no version %d of space %q", cmd.SpaceVersion, c.spec.Space)
	}

	if cmd.Restated == nil && !s.Adoptable(current.Space, next.Space) {
		return *refused(Conflict, "space",
			"%s@%d differs from version %d, which campaign %q follows, in more than its target",
			c.spec.Space, cmd.SpaceVersion, c.spaceVersion, cmd.Campaign).
			remedy("create another campaign")
	}

	keepsChoice := cmd.Restated == nil || cmd.Restated.RetiredSamples == c.spec.RetiredSamples
	if c.spaceVersion == cmd.SpaceVersion && keepsChoice {
		return SpaceAdopted{Name: cmd.Campaign, Version: c.version(), SpaceVersion: cmd.SpaceVersion, Duplicate: true}
	}

	c, rejection = s.amend(c, cmd.Version, Amendment{
		Author:       cmd.Author,
		Reason:       cmd.Reason,
		SpaceVersion: cmd.SpaceVersion,
		Restated:     cmd.Restated,
	})
	if rejection != nil {
		return *rejection
	}
	return SpaceAdopted{Name: cmd.Campaign, Version: c.version(), SpaceVersion: cmd.SpaceVersion}
}

// amendable returns a campaign, unless it is closed, or the author or reason of its change is invalid.
func (s *State) amendable(name, author, reason string) (*campaign, *Refused) {
	c := s.campaigns[name]
	switch {
	case c == nil:
		return nil, notFound("campaign", name)
	case c.steered.To == Closed:
		return nil, refused(Conflict, "campaign", "campaign %q is closed, and stays so", name).
			remedy("create another campaign")
	}
	return c, checkAuthorAndReason(author, reason)
}

// amend gives a campaign a new version with the same totals (C15), and returns the changed campaign. version is the one
// that the proposer saw; 0 skips the check.
func (s *State) amend(c *campaign, version int, a Amendment) (*campaign, *Refused) {
	switch {
	case version != 0 && version != c.version():
		return nil, staleCampaignVersion("version", version, c.version())
	case s.hasNoAmendmentLeft(c):
		return nil, refused(Conflict, "campaign", "campaign %q was changed %d times already",
			c.spec.Name, len(c.amendments)).
			remedy("create another campaign")
	}

	a.Samples = c.spec.Samples
	a.Rounds = c.spec.Rounds
	a.At = s.logTime
	c = s.mutableCampaign(c.spec.Name)
	c.amend(a)
	return c, nil
}

// changeTerms changes a campaign's scheduling terms: its priority or deadline.
func (s *State) changeTerms(cmd *ChangeTerms) Event {
	c, rejection := s.amendable(cmd.Campaign, cmd.Author, cmd.Reason)
	if rejection != nil {
		return *rejection
	}

	switch {
	case cmd.Priority == nil && cmd.Deadline == nil:
		return *refused(Invalid, "", "neither priority nor deadline is named")
	case cmd.Priority != nil && !cmd.Priority.Valid():
		return *refused(Invalid, "priority", "%d is not a priority", *cmd.Priority)
	case cmd.Deadline != nil && *cmd.Deadline > 0 && c.spec.SamplesPerRound > 0:
		return *refused(Conflict, "deadline", "a campaign without a last round cannot finish by a deadline")
	case cmd.Deadline != nil && *cmd.Deadline < 0:
		return *refused(Invalid, "deadline", "%d is not a moment", *cmd.Deadline)
	}

	samePriority := cmd.Priority == nil || *cmd.Priority == c.spec.Priority
	sameDeadline := cmd.Deadline == nil || *cmd.Deadline == c.deadline()
	if samePriority && sameDeadline {
		return TermsChanged{Name: cmd.Campaign, Version: c.version(), Duplicate: true}
	}

	c, rejection = s.amend(c, cmd.Version, Amendment{
		Author:   cmd.Author,
		Reason:   cmd.Reason,
		Priority: cmd.Priority,
		Deadline: cmd.Deadline,
	})
	if rejection != nil {
		return *rejection
	}
	return TermsChanged{Name: cmd.Campaign, Version: c.version()}
}

// deadline returns the campaign's deadline in Unix microseconds, or 0 if it has none.
func (c *campaign) deadline() int64 { return c.spec.Deadline.By(c.createdAt) }

// changesTerms reports whether the amendment changed only the priority or deadline.
func (a *Amendment) changesTerms() bool { return a.Priority != nil || a.Deadline != nil }

// Resizes reports whether the amendment changed the size of the campaign's request. Every amendment carries the totals,
// so a resize is one that changed nothing else.
func (a *Amendment) Resizes() bool {
	return a.Policy == "" && a.SpaceVersion == 0 && !a.Gated && a.Keys == nil && !a.changesTerms()
}

// acceptsVersion reports whether a round decided for the given campaign version is still valid. Priority and deadline
// do not affect decisions, so changing them does not force a proposal to be reviewed again.
func (c *campaign) acceptsVersion(version int) bool {
	return version >= c.decisiveVersion() && version <= c.version()
}

// decisiveVersion returns the latest version that changed more than priority or deadline.
func (c *campaign) decisiveVersion() int {
	n := len(c.amendments)
	for n > 0 && c.amendments[n-1].changesTerms() {
		n--
	}
	return n + 1 // version 1 is the original, so the nth amendment creates version n+1
}

// Terms returns a campaign's priority and its deadline in Unix microseconds, or 0 if it has none.
func (s *State) Terms(name string) (priority loop.Priority, deadline int64) {
	c := s.campaigns[name]
	if c == nil {
		return 0, 0
	}
	return c.spec.Priority, c.deadline()
}
