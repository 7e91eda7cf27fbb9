package state

import "hone/loop"

// Keys are the keys of a campaign that ChangeKeys sets.
type Keys struct {
	KeepRounds       int    `cbor:"1,keyasint,omitempty"`
	FollowDeployment bool   `cbor:"2,keyasint,omitempty"`
	Weights          string `cbor:"3,keyasint,omitempty"`
	// Trusted is a generator's NAME@VERSION that a user has accepted (C54). No document has this key.
	Trusted string `cbor:"4,keyasint,omitempty"`
}

// KeysOf returns the keys of a campaign.
func KeysOf(c *loop.Campaign) Keys {
	return Keys{KeepRounds: c.KeepRounds, FollowDeployment: c.FollowDeployment, Weights: c.Weights}
}

// ApplyTo sets the keys in a campaign.
func (k Keys) ApplyTo(c *loop.Campaign) {
	c.KeepRounds = k.KeepRounds
	c.FollowDeployment = k.FollowDeployment
	c.Weights = k.Weights
}

// KeyChange has the keys that apply from a round on. Earlier rounds keep theirs, so that a published version keeps its
// rounds and its weights (I8).
type KeyChange struct {
	Keys      `cbor:"1,keyasint"`
	FromRound int `cbor:"2,keyasint"`
}

// ChangeKeys sets a campaign's keys from its next round on. This creates a new campaign version (C15). The proposer has
// validated the keys. The command is idempotent. Result: Configured.
type ChangeKeys struct {
	Campaign string `cbor:"1,keyasint"`
	// Version is the campaign version that the proposer saw; 0 skips the check.
	Version int  `cbor:"2,keyasint,omitempty"`
	Keys    Keys `cbor:"3,keyasint"`
	// Setups, unless empty, replace those of the gates, because they say which photographs a campaign follows (C48).
	Setups loop.GateSetups `cbor:"4,keyasint,omitempty"`
	Author string          `cbor:"5,keyasint,omitempty"`
	Reason string          `cbor:"6,keyasint,omitempty"`
}

func (s *State) changeKeys(cmd *ChangeKeys) Event {
	c, rejection := s.amendable(cmd.Campaign, cmd.Author, cmd.Reason)
	if rejection != nil {
		return *rejection
	}
	if cmd.Keys == s.NextKeys(cmd.Campaign) {
		return Configured{Duplicate: true}
	}

	amendment := Amendment{
		Author: cmd.Author,
		Reason: cmd.Reason,
		Keys:   &KeyChange{Keys: cmd.Keys, FromRound: len(c.rounds) + 1},
	}
	if len(cmd.Setups) > 0 && !cmd.Setups.Equal(c.spec.GateSetups) {
		amendment.Gated = true
		amendment.Gates = c.spec.Gates
		amendment.Setups = cmd.Setups
	}

	if _, rejection := s.amend(c, cmd.Version, amendment); rejection != nil {
		return *rejection
	}
	return Configured{}
}

// NextKeys returns the keys that apply to the next round of an existing campaign.
func (s *State) NextKeys(campaign string) Keys {
	c := s.campaigns[campaign]
	keys := KeysOf(c.spec)
	keys.Trusted = s.KeysAt(campaign, len(c.rounds)+1).Trusted
	return keys
}

// KeysAt returns the keys that apply to a round of a campaign.
func (s *State) KeysAt(campaign string, round int) Keys {
	c := s.campaigns[campaign]
	if c == nil {
		return Keys{}
	}

	keys := KeysOf(c.original)
	for _, change := range c.keyChanges {
		if change.FromRound <= round {
			keys = change.Keys
		}
	}
	return keys
}
