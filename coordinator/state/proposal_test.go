package state

import (
	"fmt"
	"slices"
	"testing"

	"hone/loop"
	"hone/loop/sample"
	"hone/loop/space"
)

// needingApproval returns a state whose campaign of 12 samples in 3 rounds needs approval for each round.
func needingApproval(t *testing.T) *State {
	t.Helper()
	c := testCampaign("c", 12, 3)
	c.Decide = loop.DecidePropose
	return preparedWith(t, c)
}

// withProposal continues needingApproval with proposal 1, of a first round with the quotas 3 and 1.
func withProposal(t *testing.T) (s *State, proposal Command) {
	t.Helper()
	s = needingApproval(t)
	proposal = proposeRound(t, s, 1, 1, nil, 3, 1)
	mustApply[RoundProposed](t, s, proposal)
	return s, proposal
}

// proposeRound proposes a fully reserved round for the current campaign version, with evidence of its own. Its first
// component is the base, and the others are slices.
func proposeRound(t *testing.T, s *State, serial, number int, cuts []uint64, quotas ...uint64) Command {
	t.Helper()
	current := campaignOf(t, s)
	r := testRound("c", number, quotas...)
	r.PolicyVersion = current.PolicyVersion
	total := r.Quota(sample.Train)
	for i, quota := range quotas {
		r.Components[i].Share = (1 << 32) * quota / total
		if i > 0 {
			r.Components[i].Slice = loop.Slice{{Factor: 0, Level: i - 1}}
		}
	}

	open := openRound(r, cuts, slices.Clone(quotas)).OpenRound
	open.CampaignVersion = current.Version
	open.PolicyVersion = current.PolicyVersion
	open.EvidenceKey = object("evidence", 1, fmt.Sprint(serial), 1).Key
	open.Budget = &space.Budget{Campaign: "c", Number: number, Train: total}
	return Command{ProposeRound: &ProposeRound{Open: *open, Serial: serial, Author: "hone"}}
}

func reject(s *State, serial int, author string) Command {
	return Command{RuleProposal: &RuleProposal{
		Campaign: "c",
		Serial:   serial,
		Digest:   s.Proposals("c")[serial-1].Digest,
		Author:   author,
		Reason:   "because",
	}}
}

func approve(s *State, serial int, author string) Command {
	c := reject(s, serial, author)
	c.RuleProposal.Approve = true
	return c
}

// wantPending checks that a proposal has no ruling and keeps its command, and returns it.
func wantPending(t *testing.T, s *State, serial int) Proposal {
	t.Helper()
	p := s.Proposals("c")[serial-1]
	wantEqual(t, "ruling", p.Ruling, nil)
	wantEqual(t, "the proposal keeps its command", p.Open != nil, true)
	return p
}

// wantResolved checks how and by whom a proposal was resolved, and that it has dropped its command. It returns it.
func wantResolved(t *testing.T, s *State, serial int, want ProposalState, wantAuthor string) Proposal {
	t.Helper()
	p := s.Proposals("c")[serial-1]
	wantEqual(t, "the proposal has a ruling", p.Ruling != nil, true)
	wantEqual(t, "state of the proposal", p.Ruling.To, want)
	wantEqual(t, "author of the ruling", p.Ruling.Author, wantAuthor)
	wantEqual(t, "command of a resolved proposal", p.Open, nil)
	return p
}

// wantValidProposal checks that the campaign has a proposal that could be approved, and returns it.
func wantValidProposal(t *testing.T, s *State) Proposal {
	t.Helper()
	p, problem, ok := s.Proposed("c")
	wantEqual(t, "a round is proposed", ok, true)
	wantEqual(t, "problem with the proposal", problem, nil)
	return p
}

// C8.
func TestACampaignThatNeedsApprovalOpensNoRoundDirectly(t *testing.T) {
	s := needingApproval(t)
	proposal := proposeRound(t, s, 1, 1, nil, 3, 1)

	wantRefused(t, s, Conflict, Command{OpenRound: &proposal.ProposeRound.Open})
}

func TestACampaignThatNeedsNoApprovalRejectsProposals(t *testing.T) {
	s := prepared(t, 12, 3, 3)

	wantRefused(t, s, Conflict, proposeRound(t, s, 1, 1, nil, 4))
}

// C8, C10.
func TestAProposedRoundWaitsWithoutOpening(t *testing.T) {
	s := needingApproval(t)
	c := proposeRound(t, s, 1, 1, nil, 3, 1)

	first := mustApply[RoundProposed](t, s, c)
	again := mustApply[RoundProposed](t, s, c)

	digest := c.ProposeRound.Open.Round.Digest()
	wantEqual(t, "event", first, RoundProposed{Campaign: "c", Number: 1, Serial: 1, Digest: digest})
	wantEqual(t, "a retry is a duplicate", again.Duplicate, true)
	for _, s := range andRestored(t, s) {
		p := wantValidProposal(t, s)
		wantEqual(t, "the proposal keeps its command", p.Open != nil, true)
		wantEqual(t, "author", p.Author, "hone")
		wantEqual(t, "quota", campaignOf(t, s).Total.Quota, 0)
		wantEqual(t, "state", campaignOf(t, s).State, Running)
	}
}

// C8, I3.
func TestApprovalOpensExactlyTheProposedRound(t *testing.T) {
	s, _ := withProposal(t)

	for _, s := range andRestored(t, s) {
		got := mustApply[ProposalRuled](t, s, approve(s, 1, "ann"))

		wantEqual(t, "event", got, ProposalRuled{Campaign: "c", Number: 1, Serial: 1, To: ProposalApproved})
		p := wantResolved(t, s, 1, ProposalApproved, "ann")
		r := roundOf(t, s, 1)
		wantEqual(t, "digest", r.Decided.Round.Digest(), p.Digest)
		wantEqual(t, "the round has its budget", r.Decided.Budget != nil, true)
		wantEqual(t, "the round has its evidence", r.Decided.EvidenceKey != "", true)
		wantEqual(t, "quota", r.Total.Quota, 4)
		restored(t, s)
	}
}

// C10.
func TestAnApprovalIsFinal(t *testing.T) {
	s, proposal := withProposal(t)

	for _, s := range andRestored(t, s) {
		mustApply[ProposalRuled](t, s, approve(s, 1, "ann"))

		for _, author := range []string{"ann", "bob"} {
			again := mustApply[ProposalRuled](t, s, approve(s, 1, author))
			wantEqual(t, "another approval is a duplicate", again.Duplicate, true)
		}
		wantRefused(t, s, Stale, proposal)
		wantRefused(t, s, Stale, reject(s, 1, "bob"))

		wantResolved(t, s, 1, ProposalApproved, "ann")
		wantEqual(t, "quota", campaignOf(t, s).Total.Quota, 4)
	}
}

func TestTheErrorForAResolvedProposalGivesTheRulingAndARemedy(t *testing.T) {
	for state, want := range map[ProposalState]string{
		ProposalApproved: "round: round 4 was approved by ann, and is open (only later rounds can be changed)",
		ProposalRejected: "round: this proposal of round 4 was rejected by ann " +
			"(request a new one: hone round propose c)",
		ProposalAmended: "round: this proposal of round 4 was amended by ann " +
			"(review the current proposal: hone round preview c 4)",
		ProposalReplaced: "round: this proposal of round 4 was replaced by ann: " +
			"a user requested a new one, or its inputs have changed " +
			"(review the current proposal: hone round preview c 4)",
		ProposalVoid: "round: this proposal of round 4 is void: " +
			"the campaign was closed, or has no such round any more (see hone campaign show c)",
	} {
		p := Proposal{Number: 4, Ruling: &Ruling{To: state, Author: "ann"}}

		wantEqual(t, string(state), p.ResolvedError("c").Error(), want)
	}
}

// C10, C15.
func TestAStaleOrInvalidProposalIsRejected(t *testing.T) {
	s, _ := withProposal(t)

	for _, test := range []badEdit[ProposeRound]{
		{"an unknown campaign", NotFound, func(p *ProposeRound) { p.Open.Round.Campaign = "none" }},
		{"a used serial", Stale, func(p *ProposeRound) { p.Serial = 1 }},
		{"a skipped serial", Stale, func(p *ProposeRound) { p.Serial = 3 }},
		{"another campaign version", Stale, func(p *ProposeRound) { p.Open.CampaignVersion = 2 }},
		{"another policy version", Stale, func(p *ProposeRound) { p.Open.PolicyVersion = 2 }},
		{"too long an author", Invalid, func(p *ProposeRound) { p.Author = tooLongAuthor }},
		{"a malformed evidence key", Invalid, func(p *ProposeRound) { p.Open.EvidenceKey = "evidence" }},
	} {
		t.Run(test.name, func(t *testing.T) {
			c := proposeRound(t, s, 2, 1, nil, 3)
			test.edit(c.ProposeRound)

			wantRefused(t, s, test.want, c)
		})
	}
	wantAllRefused(t, s, []badCommand{
		{"more samples than requested", Invalid, proposeRound(t, s, 2, 1, nil, 13)},
		{"a skipped round", Stale, proposeRound(t, s, 2, 2, nil, 3)},
	})
	wantPending(t, s, 1)
}

// C10, C15.
func TestAStaleOrInvalidRulingIsRejected(t *testing.T) {
	s, _ := withProposal(t)
	ruling := func(r RuleProposal) Command { return Command{RuleProposal: &r} }
	otherDigest := approve(s, 1, "ann")
	otherDigest.RuleProposal.Digest = loop.Digest{1}

	wantAllRefused(t, s, []badCommand{
		{"an unknown proposal", NotFound, ruling(RuleProposal{Campaign: "c", Serial: 2})},
		{"proposal 0", NotFound, ruling(RuleProposal{Campaign: "c"})},
		{"an unknown campaign", NotFound, ruling(RuleProposal{Campaign: "none", Serial: 1})},
		{"another digest", Stale, otherDigest},
		{"too long a reason", Invalid, ruling(RuleProposal{Campaign: "c", Serial: 1, Reason: tooLongReason})},
	})
	wantPending(t, s, 1)
}

// amendToEqualShares is ann's edit of the pending proposal.
func amendToEqualShares(t *testing.T, s *State, serial int) Command {
	t.Helper()
	c := proposeRound(t, s, serial, 1, nil, 1, 1)
	c.ProposeRound.Author = "ann"
	c.ProposeRound.Reason = "the night shift"
	c.ProposeRound.Amends = true
	return c
}

// C8.
func TestAnAmendedProposalCanNoLongerBeApproved(t *testing.T) {
	s, _ := withProposal(t)

	mustApply[RoundProposed](t, s, amendToEqualShares(t, s, 2))

	wantRefused(t, s, Stale, approve(s, 1, "bob"))
	amended := wantResolved(t, restored(t, s), 1, ProposalAmended, "ann")
	wantEqual(t, "reason", amended.Ruling.Reason, "the night shift")
}

func TestAnAmendmentRecordsTheSharesThatItChanges(t *testing.T) {
	const quarter = 1 << 30
	s, _ := withProposal(t)

	mustApply[RoundProposed](t, s, amendToEqualShares(t, s, 2))

	p := wantPending(t, restored(t, s), 2)
	wantEqual(t, "author", p.Author, "ann")
	wantEqual(t, "changes", len(p.Changes), 2)
	wantEqual(t, "old share of the base", p.Changes[0].From, 3*quarter)
	wantEqual(t, "new share of the base", p.Changes[0].To, 2*quarter)
	wantDeepEqual(t, "slice", p.Changes[1].Slice, loop.Slice{{Factor: 0, Level: 0}})
	wantEqual(t, "old share of the slice", p.Changes[1].From, quarter)
	wantEqual(t, "new share of the slice", p.Changes[1].To, 2*quarter)
}

func TestANewProposalReplacesThePendingOneAndRecordsNoChanges(t *testing.T) {
	s, _ := withProposal(t)
	mustApply[RoundProposed](t, s, amendToEqualShares(t, s, 2))
	s = restored(t, s)

	mustApply[RoundProposed](t, s, proposeRound(t, s, 3, 1, nil, 2, 2))

	wantResolved(t, s, 2, ProposalReplaced, "hone")
	wantEqual(t, "changes", len(wantPending(t, s, 3).Changes), 0)
}

func TestARejectedProposalCanBeFollowedButNotAmended(t *testing.T) {
	s, _ := withProposal(t)
	mustApply[ProposalRuled](t, s, reject(s, 1, "ann"))

	wantRefused(t, s, Stale, amendToEqualShares(t, s, 2))
	mustApply[RoundProposed](t, s, proposeRound(t, s, 2, 1, nil, 2, 2))

	wantResolved(t, s, 1, ProposalRejected, "ann")
}

// withSecondRoundProposed returns a state whose first round has a quota of 4 and the given reservation, and whose
// proposal 2 is a second round of 5 samples.
func withSecondRoundProposed(t *testing.T, reserved uint64) *State {
	t.Helper()
	s := needingApproval(t)
	first := proposeRound(t, s, 1, 1, nil, 4)
	first.ProposeRound.Open.FirstReserve = []uint64{reserved}
	mustApply[RoundProposed](t, s, first)
	mustApply[ProposalRuled](t, s, approve(s, 1, "ann"))
	mustApply[RoundProposed](t, s, proposeRound(t, s, 2, 2, []uint64{reserved}, 5))
	return s
}

// wantBlocked checks that a proposal is pending, but reported as invalid and not approvable.
func wantBlocked(t *testing.T, s *State, serial int) {
	t.Helper()
	_, problem, ok := s.Proposed("c")
	wantEqual(t, "a round is proposed", ok, true)
	wantEqual(t, "the proposal is invalid", problem != nil, true)
	wantRefused(t, s, Stale, approve(s, serial, "ann"))
	wantPending(t, s, serial)
}

// C3, C15.
func TestAProposalWhoseInputsHaveChangedMustBeDecidedAgain(t *testing.T) {
	for name, change := range map[string]Command{
		"more indices were reserved": extension(1, 3),
		"the campaign was extended":  extend(20, 3, 1),
	} {
		t.Run(name, func(t *testing.T) {
			s := withSecondRoundProposed(t, 2)

			mustAccept(t, s, change)
			wantBlocked(t, s, 2)

			cut := roundOf(t, s, 1).Components[0].Reserved
			mustApply[RoundProposed](t, s, proposeRound(t, s, 3, 2, []uint64{cut}, 4))
			wantResolved(t, s, 2, ProposalReplaced, "hone")
			mustApply[ProposalRuled](t, s, approve(s, 3, "ann"))
			wantEqual(t, "quota", roundOf(t, s, 2).Total.Quota, 4)
		})
	}
}

// C15.
func TestAProposalCannotBeApprovedWhileItsCampaignIsPaused(t *testing.T) {
	s := withSecondRoundProposed(t, 2)

	mustApply[CampaignSteered](t, s, steer(Paused, "", ""))
	wantBlocked(t, s, 2)

	mustApply[CampaignSteered](t, s, steer(Running, "", ""))
	mustApply[ProposalRuled](t, s, approve(s, 2, "ann"))
}

func TestClosingACampaignVoidsItsPendingProposal(t *testing.T) {
	s, _ := withProposal(t)

	mustApply[CampaignSteered](t, s, steer(Closed, "ann", "enough"))

	wantResolved(t, restored(t, s), 1, ProposalVoid, "ann")
}

func TestShorteningACampaignVoidsTheProposalOfARemovedRound(t *testing.T) {
	s := withSecondRoundProposed(t, 4)

	mustApply[CampaignExtended](t, s, extend(4, 1, 0))

	s = restored(t, s)
	wantResolved(t, s, 2, ProposalVoid, "")
	_, _, proposed := s.Proposed("c")
	wantEqual(t, "a round is proposed", proposed, false)
}

// C18, I6.
func TestTheEvidenceOfARejectedProposalStaysReferenced(t *testing.T) {
	s, proposal := withProposal(t)
	mustApply[ProposalRuled](t, s, reject(s, 1, "ann"))
	sameEvidence := *proposal.ProposeRound
	sameEvidence.Serial = 2

	mustApply[EpochRaised](t, s, closeEpoch(1))

	for _, s := range andRestored(t, s) {
		wantReferenced(t, s, sameEvidence.Open.EvidenceKey)
		mustApply[RoundProposed](t, s, Command{ProposeRound: &sameEvidence})
		wantRefused(t, s, EpochClosed, proposeRound(t, s, 3, 1, nil, 3)) // with new evidence of that epoch
	}
}

func TestTheLimitOnProposalsAppliesToEachRound(t *testing.T) {
	s := needingApproval(t)
	for serial := 1; serial <= maxProposals; serial++ {
		mustApply[RoundProposed](t, s, proposeRound(t, s, serial, 1, nil, 4))
	}

	wantRefused(t, s, Conflict, proposeRound(t, s, maxProposals+1, 1, nil, 3))

	mustApply[ProposalRuled](t, s, approve(s, maxProposals, "ann"))
	mustApply[RoundProposed](t, s, proposeRound(t, s, maxProposals+1, 2, []uint64{4}, 4))
}

func TestASnapshotWithAnImpossibleProposalIsRejected(t *testing.T) {
	for name, corrupt := range map[string]func(*Proposal){
		"neither pending nor resolved": func(p *Proposal) { p.Open = nil },
		"both pending and resolved":    func(p *Proposal) { p.Ruling = &Ruling{} },
		"a wrong digest":               func(p *Proposal) { p.Digest[0]++ },
		"a wrong round number":         func(p *Proposal) { p.Number++ },
	} {
		t.Run(name, func(t *testing.T) {
			s, _ := withProposal(t)

			wantRestoreError(t, s, func(r *record) {
				if r.Proposal != nil {
					corrupt(r.Proposal)
				}
			})
		})
	}
}
