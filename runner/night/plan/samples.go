package plan

import (
	"fmt"
	"slices"

	"hone/api"
	"hone/api/spec/usage"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/runner/project"
)

// maxRounds is below the server's limit for a campaign.
const maxRounds = 9000

// WithSpace returns the terms once the project's space is stored as a version of the loop's.
func (t Terms) WithSpace(s *Settings, version int) Terms {
	t.Space = s.Space
	t.PlainVersion = version
	t.NeedsCamera = s.FitsCamera && !s.SpaceHasCamera
	return t
}

// LastCampaign returns the campaign that generates. It is zero before the first night.
func (t Terms) LastCampaign() Campaign {
	if len(t.Campaigns) == 0 {
		return Campaign{}
	}
	return t.Campaigns[len(t.Campaigns)-1]
}

// Continues reports whether the last campaign can generate tonight's samples. A campaign cannot change its generator
// or its documents, which design identifies. last is zero if the server does not have that campaign yet.
func (t Terms) Continues(last *api.Campaign, design string) bool {
	isFull := last.Ended() && last.Round >= maxRounds
	return t.LastCampaign().Design == design && last.State != api.CampaignClosed && !isFull
}

// WithNextCampaign returns the terms with a further campaign of a loop, which continues the tilt of the last one.
func (t Terms) WithNextCampaign(loopName string, last *api.Campaign, design string) Terms {
	if last.Round > 0 {
		t.Predecessor = humanize.Versioned(last.Name, last.Round)
	}
	t.CampaignCount++
	next := Campaign{Name: fmt.Sprint(loopName, "-", t.CampaignCount), Design: design}
	t.Campaigns = append(slices.Clone(t.Campaigns), next)
	return t
}

// WithWindow returns the terms in which a night uses the last campaign. They omit the campaigns that have become too
// old to train on.
func (t Terms) WithWindow(s *Settings, night *api.Night) Terms {
	campaigns := slices.Clone(t.Campaigns)
	campaigns[len(campaigns)-1].LastNight = night.Number
	t.Campaigns = lists.Filter(campaigns, func(c Campaign) bool { return night.Number-c.LastNight < s.Keep })
	return t
}

// RoundOf returns the number of a night's round in the last campaign, and whether an earlier attempt has recorded that
// round. last is zero if the server does not have the campaign yet.
func (t Terms) RoundOf(night *api.Night, last *api.Campaign) (round int, isRecorded bool) {
	recordedName, recorded, _ := usage.ParseVersioned(night.Round) // it is empty on the first attempt
	switch {
	case recordedName == t.LastCampaign().Name:
		return recorded, true
	case last.Ended():
		return last.Round + 1, false
	}
	// The unfinished round of a failed night that has not been repeated is tonight's.
	return max(last.Rounds, project.FirstNightRounds), false
}

// FurtherDatasets returns the datasets that a night trains on besides its own campaign's: those of the launch, and the
// earlier campaigns of the window. A name without a version stands for the last one.
func (t Terms) FurtherDatasets() []string {
	earlier := t.Campaigns[:len(t.Campaigns)-1]
	return slices.Concat(t.Launch, lists.Map(earlier, func(c Campaign) string { return c.Name }))
}

// SpentBy returns what a campaign has used so far.
func SpentBy(c *api.Campaign) Spending {
	spent := Spending{Samples: c.Committed, Seconds: c.Spent}
	if c.Cost != nil && c.Cost.Money != nil {
		spent.Money = *c.Cost.Money
	}
	return spent
}

// CostOfRound returns the new samples and the cost of the round that the last campaign has just finished.
func (t Terms) CostOfRound(finished *api.Campaign) (samples uint64, cost api.Cost) {
	spent := SpentBy(finished)
	cost.GPUSeconds = spent.Seconds - t.Spent.Seconds
	if spent.Money > 0 {
		cost.Money = new(spent.Money - t.Spent.Money)
		cost.Currency = finished.Cost.Currency
	}
	return spent.Samples - min(spent.Samples, t.Spent.Samples), cost
}
