package leader

import "hone/coordinator/state"

// Touched records what applied entries have changed, so that the leader rescans only that.
type Touched struct {
	// Campaigns are the campaigns whose next step or supply (the open, reserved indices) may have changed. The value is
	// true if settled indices were reopened.
	Campaigns map[string]bool
	// All means that any campaign may be affected: a model version was sealed, a dataset was imported, or a policy was
	// put, which may start or end a canary.
	All bool
}

// Any reports whether anything was touched.
func (t *Touched) Any() bool { return t.All || len(t.Campaigns) > 0 }

// Record adds an entry's changes, given the event that Apply returned for each of its commands.
func (t *Touched) Record(e *state.Entry, events []state.Event) {
	for i := range e.Commands {
		t.noteCommand(&e.Commands[i], events[i])
	}
}

// noteCommand touches the campaigns that one command has changed.
func (t *Touched) noteCommand(c *state.Command, event state.Event) {
	switch e := event.(type) {
	case state.CampaignCreated:
		t.touch(e.Name, false)
	case state.CampaignSteered:
		t.touch(e.Name, false)
	case state.CampaignExtended:
		t.touch(e.Name, false)
	case state.PolicyAdopted: // the pending proposal used the previous policy
		t.touch(e.Name, false)
	case state.SpaceAdopted:
		t.touch(e.Name, false)
	case state.GatesChanged:
		t.touch(e.Name, false)
	case state.TermsChanged:
		t.touch(e.Name, false)
	case state.GivenUp:
		t.touch(e.Name, false)
	case state.RoundOpened:
		t.touch(e.Campaign, false)
	case state.RoundProposed:
		t.touch(e.Campaign, false)
	case state.ProposalRuled:
		t.touch(e.Campaign, false)
	case state.Committed:
		for i := range c.Commit.Deliveries {
			t.touch(c.Commit.Deliveries[i].Unit.Campaign, false)
		}
		for i := range c.Commit.Extensions {
			t.touch(c.Commit.Extensions[i].Campaign, false)
		}
		for i := range e.Halted { // its abandoned samples are reopened
			t.touch(e.Halted[i].Campaign, true)
		}
	case state.Accounted:
		for i := range c.Account.Meters {
			t.touch(c.Account.Meters[i].Campaign, false)
		}
	case state.Published:
		if c.Publish != nil {
			t.touch(c.Publish.Campaign, false)
		} else { // an import belongs to no campaign, but any may wait for its photographs
			t.All = true
		}
	case state.Revoked:
		for i := range e.Reopened {
			t.touch(e.Reopened[i].Campaign, true)
		}
	case state.Deduplicated:
		t.touch(c.Deduplicate.Campaign, len(c.Deduplicate.Samples) > 0)
	case state.ReviewsRecorded:
		t.touch(e.Campaign, len(e.Revoked.Reopened) > 0)
	case state.Deleted: // a pending proposal may be void
		t.All = true
		for i := range c.Delete.Withdraw.Samples {
			t.touch(c.Delete.Withdraw.Samples[i].Campaign, true)
		}
		for i := range c.Delete.Unjudged {
			t.touch(c.Delete.Unjudged[i].Unit.Campaign, true)
		}
	case state.ModelSealed, state.ModelChosen:
		t.All = true
	case state.Appended:
		t.All = t.All || e.FillsModel
	case state.TrainingReported:
		t.All = t.All || e.HasFailed
	case state.RoundVisited:
		if c.VisitRound.HasLeft {
			t.touch(c.VisitRound.Campaign, false)
		}
	case state.PolicyPut:
		t.All = t.All || e.Created
	case state.SpacePut: // a pending proposal may be outdated
		t.All = t.All || (e.Created && e.Version > 1)
	default: // nothing that a campaign waits for
	}
}

// touch marks a campaign as changed. reopened means that some of its settled indices are open again.
func (t *Touched) touch(name string, reopened bool) {
	if t.Campaigns == nil {
		t.Campaigns = make(map[string]bool)
	}
	t.Campaigns[name] = t.Campaigns[name] || reopened
}
