package state

import "cmp"

// This file has the policy versions that reach campaigns without an AdoptPolicy: a canary, a promotion and a rollback
// (C52). The proposer decides which campaigns a promotion or a rollback switches, because that takes a dry run.

// Rollout marks a policy version that applies to the campaigns that follow the policy.
type Rollout struct {
	// Team is the only owner whose campaigns the version reaches, besides campaigns without an owner. It may be empty.
	Team string `cbor:"1,keyasint,omitempty"`
	// Restores is the version that a rollback has restored, or 0.
	Restores int `cbor:"2,keyasint,omitempty"`
}

// Follower is a campaign to switch, with the version of the policy that the proposer saw it use.
type Follower struct {
	Campaign string `cbor:"1,keyasint"`
	Version  int    `cbor:"2,keyasint"`
}

// Reaches reports whether the rollout applies to the campaigns of an owner. r is nil for a canary of an earlier release,
// which every owner's campaigns try.
func (r *Rollout) Reaches(owner string) bool { return r == nil || owner == "" || owner == r.Team }

// CampaignOwner returns the team that a campaign belongs to, or "". A campaign without an owner in a private space
// belongs to the space's owner.
func (s *State) CampaignOwner(name string) string {
	c := s.campaigns[name]
	if c == nil {
		return ""
	}
	if owner := cmp.Or(c.spec.Owner, s.AssignedOwner(CampaignKind, name)); owner != "" {
		return owner
	}
	return s.PrivateTo(CampaignKind, name)
}

// switchFollowers switches campaigns to the version that a command has just stored. It skips a campaign that has been
// switched since the proposer saw it, so the later decision stands.
func (s *State) switchFollowers(cmd *PutPolicy, version int) {
	for _, follower := range cmd.Switch {
		c := s.campaigns[follower.Campaign]
		if c != nil && !c.deleted && c.spec.Policy == cmd.Policy.Name && c.policyVersion == follower.Version {
			s.switchVersion(c, version)
		}
	}
}

// switchVersion switches a campaign to a version of its policy, with that version's author and reason. A campaign that
// cannot be amended, such as a closed one, stays as it is.
func (s *State) switchVersion(c *campaign, version int) {
	if v, ok := versionAt(s.policies[c.spec.Policy], version); ok {
		s.adoptPolicy(&AdoptPolicy{
			Campaign:      c.spec.Name,
			Policy:        c.spec.Policy,
			PolicyVersion: version,
			Author:        v.Author,
			Reason:        v.Reason,
		})
	}
}
