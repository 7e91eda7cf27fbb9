package state

import (
	"fmt"

	"hone/loop"
	"hone/loop/decide"
	"hone/loop/space"
)

// ProposalState says how a proposal was resolved.
type ProposalState string

// The resolutions. A pending proposal has none.
const (
	ProposalApproved ProposalState = "approved"
	ProposalRejected ProposalState = "rejected"
	// ProposalAmended: a user edited it, and the edited proposal supersedes it.
	ProposalAmended ProposalState = "amended"
	// ProposalReplaced: a new proposal supersedes it, because its inputs changed or a user requested another.
	ProposalReplaced ProposalState = "replaced"
	// ProposalVoid: its campaign was closed, or no longer has that round.
	ProposalVoid ProposalState = "void"
)

// Proposal is a round submitted for approval (C8). Its evidence stays referenced even if the round never opens.
type Proposal struct {
	// Serial numbers the campaign's proposals from 1; Number is the round number. A snapshot does not store Serial,
	// which follows from the order of the records.
	Serial int `cbor:"-"`
	Number int `cbor:"1,keyasint"`
	// Digest is the digest of the round's canonical encoding.
	Digest loop.Digest `cbor:"2,keyasint"`
	// At is the creation time in Unix microseconds.
	At     int64  `cbor:"3,keyasint"`
	Author string `cbor:"4,keyasint,omitempty"`
	Reason string `cbor:"5,keyasint,omitempty"`
	// CampaignVersion, PolicyVersion, Canary and Models are the inputs of the decision.
	CampaignVersion int                  `cbor:"6,keyasint"`
	PolicyVersion   int                  `cbor:"7,keyasint"`
	Canary          int                  `cbor:"13,keyasint,omitempty"`
	EvidenceKey     string               `cbor:"8,keyasint,omitempty"`
	Models          []loop.EvidenceModel `cbor:"9,keyasint,omitempty"`
	// Changes lists how an amended proposal's mixture differs from its predecessor's. It is empty for other proposals.
	Changes []space.ShareChange `cbor:"10,keyasint,omitempty"`
	// Open is the command that approval applies; nil once the proposal is resolved. It is shared and must not be
	// modified.
	Open *OpenRound `cbor:"11,keyasint,omitempty"`
	// Ruling is nil while the proposal is pending.
	Ruling *Ruling `cbor:"12,keyasint,omitempty"`
}

// Ruling records how a proposal was resolved, and by whom.
type Ruling struct {
	To     ProposalState `cbor:"1,keyasint"`
	At     int64         `cbor:"2,keyasint"`
	Author string        `cbor:"3,keyasint,omitempty"`
	Reason string        `cbor:"4,keyasint,omitempty"`
}

// maxProposals bounds the proposals of one round, which are all kept.
const maxProposals = 1000

// AwaitedScenarios returns the number of scenarios that a job must submit before the proposal can be approved.
func (p *Proposal) AwaitedScenarios() int {
	if p.Open == nil {
		return 0
	}
	return decide.AwaitedScenarios(&p.Open.Round)
}

// ProposesRounds reports whether a campaign's rounds begin as proposals, which wait for approval or for scenarios.
func (s *State) ProposesRounds(campaign string) bool {
	c := s.campaigns[campaign]
	return c != nil && (c.spec.Decide == loop.DecidePropose || s.takesSubmissions(c))
}

func (s *State) takesSubmissions(c *campaign) bool {
	policy, _ := s.Policy(c.spec.Policy, c.policyVersion)
	return decide.TakesSubmissions(policy.Policy)
}

// pendingProposal returns the proposal that awaits approval, or nil.
func (c *campaign) pendingProposal() *Proposal {
	if n := len(c.proposals); n > 0 && c.proposals[n-1].Ruling == nil {
		return &c.proposals[n-1]
	}
	return nil
}

// resolveProposal records the ruling on the pending proposal; c must come from mutableCampaign.
func (c *campaign) resolveProposal(to ProposalState, at int64, author, reason string) {
	p := c.pendingProposal()
	p.Open = nil
	p.Ruling = &Ruling{to, at, author, reason}
}

// proposeRound makes a round the campaign's pending proposal, in place of any earlier one. If the campaign needs no
// approval, a round that has its scenarios opens at once, so that no failover can separate the two steps.
func (s *State) proposeRound(cmd *ProposeRound) Event {
	opening := &cmd.Open
	c := s.campaigns[opening.Round.Campaign]
	if c == nil {
		return *notFound("campaign", opening.Round.Campaign)
	}
	if !s.ProposesRounds(c.spec.Name) {
		return *refused(Conflict, "campaign", "campaign %q opens its rounds without approval", c.spec.Name)
	}
	if r := checkAuthorAndReason(cmd.Author, cmd.Reason); r != nil {
		return *r
	}

	// A retry finds its own proposal pending, or already open if it needed no approval.
	digest := opening.Round.Digest()
	pending := c.pendingProposal()
	needsApproval := c.spec.Decide == loop.DecidePropose
	isLatest := cmd.Serial > 0 && cmd.Serial == len(c.proposals) && c.proposals[cmd.Serial-1].Digest == digest
	if isLatest && (pending != nil || !needsApproval) {
		return RoundProposed{
			Campaign:  c.spec.Name,
			Number:    opening.Round.Number,
			Serial:    cmd.Serial,
			Digest:    digest,
			Duplicate: true,
		}
	}

	if cmd.Serial != len(c.proposals)+1 {
		return *refused(Stale, "serial", "the next proposal is number %d, not %d", len(c.proposals)+1, cmd.Serial)
	}
	if cmd.Amends && pending == nil {
		return *refused(Stale, "amends", "no proposal waits to be amended")
	}
	if r := s.checkOpening(c, opening); r != nil {
		return *r
	}

	// Proposals are in the order of their rounds, so the limit is reached if the one that far back is of this round.
	if n := len(c.proposals); n >= maxProposals && c.proposals[n-maxProposals].Number == opening.Round.Number {
		return *refused(Conflict, "round", "round %d was proposed %d times already",
			opening.Round.Number, maxProposals).
			remedy("approve the one that waits, or close the campaign")
	}

	c = s.mutableCampaign(c.spec.Name)
	next := Proposal{
		Serial:          cmd.Serial,
		Number:          opening.Round.Number,
		Digest:          digest,
		At:              s.logTime,
		Author:          cmd.Author,
		Reason:          cmd.Reason,
		CampaignVersion: opening.CampaignVersion,
		PolicyVersion:   opening.PolicyVersion,
		Canary:          opening.Canary,
		Models:          opening.Models,
		Open:            opening,
	}
	if opening.EvidenceKey != "" {
		next.EvidenceKey = s.retainKey(opening.EvidenceKey)
	}

	// Resolve the proposal that this one supersedes. For a user's edit, record which shares it changes.
	pending = c.pendingProposal() // again, because mutableCampaign may have copied the proposals
	if pending != nil {
		to := ProposalReplaced
		if cmd.Amends {
			to = ProposalAmended
			before, _ := s.Space(c.spec.Space, pending.Open.SpaceVersion)
			after, _ := s.Space(c.spec.Space, opening.SpaceVersion)
			sameLevels := space.SameLevels(before.Space, after.Space) // otherwise their slices are not comparable
			for _, change := range pending.Open.Round.Shift(&opening.Round) {
				if change.From != change.To && sameLevels {
					next.Changes = append(next.Changes, change)
				}
			}
		}
		c.resolveProposal(to, s.logTime, cmd.Author, cmd.Reason)
	}

	c.proposals = append(c.proposals, next)
	if !needsApproval && next.AwaitedScenarios() == 0 {
		c.resolveProposal(ProposalApproved, s.logTime, cmd.Author, cmd.Reason)
		s.open(c.spec.Name, opening)
	}
	return RoundProposed{Campaign: c.spec.Name, Number: next.Number, Serial: next.Serial, Digest: digest}
}

// ruleProposal approves a pending proposal, which opens its round, or rejects it.
func (s *State) ruleProposal(ruling *RuleProposal) Event {
	c := s.campaigns[ruling.Campaign]
	if c == nil {
		return *notFound("campaign", ruling.Campaign)
	}
	if r := checkAuthorAndReason(ruling.Author, ruling.Reason); r != nil {
		return *r
	}
	if ruling.Serial < 1 || ruling.Serial > len(c.proposals) {
		return *refused(NotFound, "serial", "campaign %q has no proposal %d", ruling.Campaign, ruling.Serial)
	}

	proposal := c.proposals[ruling.Serial-1]
	to := ProposalRejected
	if ruling.Approve {
		to = ProposalApproved
	}

	event := ProposalRuled{Campaign: ruling.Campaign, Number: proposal.Number, Serial: proposal.Serial, To: to}
	switch {
	case proposal.Digest != ruling.Digest:
		return *refused(Stale, "digest", "%s is not the current proposal, which is %s", ruling.Digest, proposal.Digest)
	case proposal.Ruling != nil && proposal.Ruling.To == to:
		event.Duplicate = true // the first author and reason are kept
		return event
	case proposal.Ruling != nil:
		return Refused{Reason: Stale, Err: proposal.ResolvedError(ruling.Campaign)}
	}

	if ruling.Approve {
		if n := proposal.AwaitedScenarios(); n > 0 {
			return *refused(Conflict, "round", "round %d waits for a job to submit %d scenarios", proposal.Number, n).
				remedy("start the job, or give the campaign another policy: hone campaign policy")
		}

		// A round is decided for one campaign version, and cuts earlier rounds' quotas to their reserved indices. Either
		// may have changed since (C3, C15). The round must then be decided and proposed again.
		if r := s.checkOpening(c, proposal.Open); r != nil {
			return *r
		}
		s.open(ruling.Campaign, proposal.Open)
	}

	s.mutableCampaign(ruling.Campaign).resolveProposal(to, s.logTime, ruling.Author, ruling.Reason)
	return event
}

// ResolvedError returns an error that explains how a proposal was resolved and what to do instead.
func (p *Proposal) ResolvedError(campaign string) *loop.Error {
	by := ""
	if p.Ruling.Author != "" {
		by = " by " + p.Ruling.Author
	}

	e := &loop.Error{Field: "round"}
	reviewRemedy := fmt.Sprintf("review the current proposal: hone round preview %s %d", campaign, p.Number)
	switch p.Ruling.To {
	case ProposalApproved:
		e.Problem = fmt.Sprintf("round %d was approved%s, and is open", p.Number, by)
		e.Remedy = "only later rounds can be changed"
	case ProposalRejected:
		e.Problem = fmt.Sprintf("this proposal of round %d was rejected%s", p.Number, by)
		e.Remedy = "request a new one: hone round propose " + campaign
	case ProposalAmended:
		e.Problem = fmt.Sprintf("this proposal of round %d was amended%s", p.Number, by)
		e.Remedy = reviewRemedy
	case ProposalReplaced:
		e.Problem = fmt.Sprintf(
			"this proposal of round %d was replaced%s: a user requested a new one, or its inputs have changed",
			p.Number, by)
		e.Remedy = reviewRemedy
	default:
		e.Problem = fmt.Sprintf(
			"this proposal of round %d is void: the campaign was closed, or has no such round any more", p.Number)
		e.Remedy = "see hone campaign show " + campaign
	}

	return e
}

// Proposals returns all proposals of a campaign, oldest first.
func (s *State) Proposals(campaign string) []Proposal {
	c := s.campaigns[campaign]
	if c == nil {
		return nil
	}
	return append([]Proposal(nil), c.proposals...)
}

// Proposed returns the latest proposal for a campaign's next round, pending or not; ok is false if there is none. If
// the proposal is pending but could not be opened now, invalid gives the reason.
func (s *State) Proposed(campaign string) (p Proposal, invalid *loop.Error, ok bool) {
	c := s.campaigns[campaign]
	if c == nil || len(c.proposals) == 0 {
		return Proposal{}, nil, false
	}

	p = c.proposals[len(c.proposals)-1]
	if p.Number != len(c.rounds)+1 || p.Number > c.spec.Rounds {
		return Proposal{}, nil, false
	}

	if p.Ruling == nil {
		if r := s.checkOpening(c, p.Open); r != nil {
			invalid = r.Err
		}
	}
	return p, invalid, true
}

// addProposal restores a proposal of the last campaign from a snapshot.
func (b *builder) addProposal(r *Proposal) error {
	// Only the last proposal can be pending. A pending one has Open, and any other a Ruling.
	if b.campaign == nil || b.campaign.pendingProposal() != nil || (r.Open == nil) == (r.Ruling == nil) {
		return errOrder
	}
	if r.Open != nil {
		proposed := &r.Open.Round
		if proposed.Campaign != b.campaign.spec.Name || proposed.Number != r.Number || proposed.Digest() != r.Digest {
			return errOrder
		}
	}

	p := *r
	p.Serial = len(b.campaign.proposals) + 1
	if p.EvidenceKey != "" {
		b.s.retainKey(p.EvidenceKey)
	}
	b.campaign.proposals = append(b.campaign.proposals, p)
	return nil
}
