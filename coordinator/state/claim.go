package state

import (
	"cmp"
	"slices"
	"strings"

	"hone/loop"
)

// applyClaiming applies a command and, if it takes effect, its claim (C33).
func (s *State) applyClaiming(c *Command) Event {
	if r := s.checkClaim(c.Claim); r != nil {
		return *r
	}
	event := s.apply(c)
	if c.Claim != nil && changed(event) {
		s.assignOwner(c.Claim)
	}
	return event
}

// checkClaim refuses a claim, which may be nil, if the name was taken after the proposer had looked. So of two owners
// who create the same name at once, one is refused.
func (s *State) checkClaim(c *AssignOwner) *Refused {
	if c == nil {
		return nil
	}
	a := &c.Assignment
	if now := s.Assigned(a.Kind, a.Name); now != a.Owner && (now != c.Previous || c.New && s.used(a.Kind, a.Name)) {
		return refused(Conflict, "name", "another request has taken %s %s in the meantime", a.Kind, a.Name).remedy("choose another name")
	}
	return nil
}

// used reports whether a resource exists, or a campaign uses its name.
func (s *State) used(kind, name string) bool {
	switch kind {
	case "space":
		return len(s.spaces[name]) > 0
	case "policy":
		return len(s.policies[name]) > 0
	case "model":
		return s.models[name] != nil || s.Learner(name) != ""
	}
	return len(s.datasets[name]) > 0 || s.Publisher(name) != ""
}

// claimInputs assigns to a new campaign's owner the model lines and evaluation sets that it learns from, unless they are
// in use. Otherwise another owner could create them, and decide the campaign's rounds.
func (s *State) claimInputs(c *loop.Campaign) {
	for _, from := range c.LearnFrom {
		set, _, _ := strings.Cut(from.EvalSet, "@")
		for _, a := range [...]Assignment{{Kind: "model", Name: from.ModelLine, Owner: c.Owner}, {Kind: "dataset", Name: set, Owner: c.Owner}} {
			if s.version >= Claiming && loop.ValidName(a.Name) && (a.Kind == "model" || loop.EvaluatedCampaign(set) == "" && set != c.Name) && !s.used(a.Kind, a.Name) {
				s.assignOwner(&AssignOwner{Assignment: a}) // refused if the name is assigned
			}
		}
	}
}

// Learner returns the oldest campaign that learns from a model line, or "".
func (s *State) Learner(line string) (first string) {
	for name, c := range s.campaigns {
		learns := !c.deleted && slices.ContainsFunc(c.loop.LearnFrom, func(l loop.LearnFrom) bool { return l.ModelLine == line })
		if learns && (first == "" || cmp.Or(cmp.Compare(c.at, s.campaigns[first].at), cmp.Compare(name, first)) < 0) {
			first = name
		}
	}
	return first
}

// campaignSets returns the names of the datasets that a campaign publishes.
func campaignSets(name string) []string {
	return []string{name, loop.EvaluationSet(name), RevisedSet(name), RevisedSet(loop.EvaluationSet(name))}
}

// Publisher returns the campaign for which a dataset's name is reserved, or "". A deleted campaign keeps its names.
func (s *State) Publisher(set string) string { return s.publisher(set, true) }

// publisher is Publisher. Without revised it ignores the names of revised sets, as before encoding version Claiming. A
// dataset or campaign that took such a name then keeps it.
func (s *State) publisher(set string, revised bool) string {
	base, versions := strings.TrimSuffix(set, revisedSuffix), s.datasets[set]
	for i, name := range [...]string{set, loop.EvaluatedCampaign(set), base, loop.EvaluatedCampaign(base)} {
		if s.campaigns[name] != nil && (i < 2 || revised && (len(versions) == 0 || versions[0].Campaign == name)) {
			return name
		}
	}
	return ""
}
