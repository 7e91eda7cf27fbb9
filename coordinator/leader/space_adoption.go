package leader

import (
	"bytes"
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"time"

	"hone/coordinator/state"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/decide"
	"hone/loop/space"
)

// Adoption is a campaign's move to another version of its space (C47).
type Adoption struct {
	// Command lacks its author and reason.
	Command *state.AdoptSpace
	// Campaign is the campaign after the move.
	Campaign state.Campaign
}

// Adopt prepares a campaign's move to a version of its space. retiredSamples is that key's value from then on. The
// error says which of the campaign's keys the version contradicts.
func Adopt(s *state.State, campaign *state.Campaign, version int, retiredSamples string) (*Adoption, error) {
	c := *campaign.Campaign
	a := &Adoption{
		Command:  &state.AdoptSpace{Campaign: c.Name, Version: campaign.Version, SpaceVersion: version},
		Campaign: *campaign,
	}
	a.Campaign.SpaceVersion = version

	t := s.Translation(c.Space, campaign.SpaceVersion, version)
	if s.Adoptable(t.From, t.To) && retiredSamples == c.RetiredSamples {
		return a, nil
	}

	if reason := whyLevelsAreFixed(s, campaign); reason != "" {
		return nil, loop.Conflict("space", "%s@%d differs from version %d in more than its target, and campaign %s %s; "+
			"create another campaign", c.Space, version, campaign.SpaceVersion, c.Name, reason)
	}
	restated, err := restate(&c, t)
	if err != nil {
		return nil, err
	}

	restated.RetiredSamples = retiredSamples
	restated.ApplyTo(&c)
	a.Command.Restated = restated
	a.Campaign.Campaign = &c

	toValidate := c
	toValidate.FirstSamples = 0 // an extension may have made it exceed the other rounds
	return a, toValidate.Validate(t.To)
}

// whyLevelsAreFixed completes the sentence "the campaign ...", or returns "" if its factors and levels may change.
func whyLevelsAreFixed(s *state.State, campaign *state.Campaign) string {
	experiment := s.MembershipOf(campaign.Campaign.Name).Experiment
	switch {
	case experiment != "":
		return "keeps the terms of experiment " + experiment
	case len(campaign.Campaign.Make) > 0:
		return "lists its samples"
	case campaign.From != nil && campaign.Round == 0:
		return "repeats " + campaign.From.String()
	}
	return ""
}

// restate translates the keys of a campaign that name factors and levels.
func restate(c *loop.Campaign, t *space.Translation) (r *state.Restated, err error) {
	lacks := func(key, what string) {
		err = invalid.Errorf(key, "campaign %s needs %s, which %s@%d lacks", c.Name, what, c.Space, t.To.Version).
			WithRemedy("keep it in the space, or create another campaign")
	}
	translate := func(key string, slice loop.Slice) loop.Slice {
		translated, ok := t.Slice(slice)
		if !ok {
			lacks(key, t.From.Describe(slice))
		}
		return translated
	}

	r = &state.Restated{
		From:        t.From.Version,
		Hold:        translate("hold", c.Hold),
		SettingsFor: slices.Clone(c.SettingsFor),
		Pinned:      slices.Clone(c.Evaluation.Pinned),
		Until:       slices.Clone(c.Until),
	}
	for i, rule := range r.SettingsFor {
		r.SettingsFor[i].Slice = translate("settings_for", rule.Slice)
	}
	for i, pinned := range r.Pinned {
		r.Pinned[i].Slice = translate("evaluation.pinned", pinned.Slice)
	}
	for i, until := range r.Until {
		if until.Failure != nil {
			r.Until[i].Failure = new(*until.Failure)
			r.Until[i].Failure.Slice = translate("until", until.Failure.Slice)
		}
	}

	if old := t.From.Factor(c.QuotaBy); old >= 0 {
		if f := t.Factor(old); f >= 0 {
			r.QuotaBy = t.To.Factors[f].Name
		} else {
			lacks("quota_by", "the factor "+c.QuotaBy)
		}
	}
	return r, cmp.Or(err, checkGateFactors(c, t))
}

// checkGateFactors rejects a version that lacks a factor which a gate's parameters name.
func checkGateFactors(c *loop.Campaign, t *space.Translation) error {
	for _, gate := range lists.SortedKeys(c.GateSetups) {
		for _, f := range t.From.Factors {
			isNamed := bytes.Contains(c.GateSetups[gate].Parameters, []byte(strconv.Quote(f.Name)))
			if isNamed && t.To.Factor(f.Name) < 0 {
				return invalid.Errorf("gates", "the gate %s names the factor %s, which %s@%d lacks",
					gate, f.Name, c.Space, t.To.Version).
					WithRemedy("remove it from the gate's parameters first: hone campaign gates %s", c.Name)
			}
		}
	}
	return nil
}

// DryRun returns a function that decides a campaign's next round with the given policies, and without evidence. An
// error means that the campaign would stall. The function does not read the state.
func DryRun(s *state.State, campaign *state.Campaign, arms decide.Arms, now time.Time) func() error {
	c := campaign.Campaign
	planner := PlannerOf(s, campaign, now)
	last := s.Previous(c.Name, campaign.Round, campaign.SpaceVersion)

	// A budget of two samples is enough to find out whether the round can be decided.
	next := planner.Next()
	next.Train = min(2, c.Samples)
	return func() error {
		_, err := arms.Decide(planner.space, last, nil, next, c.Seed)
		return err
	}
}

// SpaceOutlook says what a campaign will do about a newer version of its space.
type SpaceOutlook struct {
	// Behind is set if the campaign has rounds left, and its space has a newer version.
	Behind bool
	// Follows is set if its next round will use that version, by Adoption. Blocked is set if it should, but cannot.
	Follows, Blocked bool
	Adoption         *Adoption
	// Sentence says which of these holds, and what a user can do. It is empty unless Behind is set.
	Sentence string
}

// SpaceOutlookOf decides whether a campaign adopts the latest version of its space by itself.
func SpaceOutlookOf(s *state.State, campaign *state.Campaign) SpaceOutlook {
	c := campaign.Campaign
	current := s.CampaignSpace(campaign).Space
	latest, _ := s.Space(c.Space, 0)
	hasRoundsLeft := campaign.State != state.Closed && campaign.Round < c.Rounds
	if !hasRoundsLeft || latest.Space == nil || latest.Space == current {
		return SpaceOutlook{}
	}

	newer := humanize.Versioned(c.Space, latest.Space.Version)
	move := fmt.Sprintf("To move it: hone campaign space %s %s", c.Name, newer)
	stays := func(blocked bool, explanation string) SpaceOutlook {
		sentence := fmt.Sprintf("Campaign %s stays on %s@%d%s", c.Name, c.Space, current.Version, explanation)
		return SpaceOutlook{Behind: true, Blocked: blocked, Sentence: sentence}
	}

	followsThisTarget := c.FollowTarget && s.Adoptable(current, latest.Space)
	fixed := whyLevelsAreFixed(s, campaign)
	switch {
	case followsThisTarget:
	case fixed != "":
		return stays(false, ", because it "+fixed+".")
	case !c.FollowDeployment && c.FollowTarget:
		return stays(false, ", because "+newer+" changes more than the target. "+move)
	case !c.FollowDeployment:
		return stays(false, ". "+move)
	case len(c.ForbidLicenses) > 0 && !reflect.DeepEqual(current.Assets, latest.Space.Assets):
		return stays(true, ", because the licences of the new assets must be checked. "+move)
	}

	adoption, err := Adopt(s, campaign, latest.Space.Version, c.RetiredSamples)
	if err == nil && c.FollowDeployment {
		err = DryRun(s, &adoption.Campaign, ArmsOf(s, campaign), time.UnixMicro(s.Time()))()
	}
	if err != nil {
		return stays(true, fmt.Sprintf(", because it cannot use %s: %v", newer, err))
	}

	adoption.Command.Author = state.SystemAuthor
	adoption.Command.Reason = "follow_target: the target has moved"
	if c.FollowDeployment {
		adoption.Command.Reason = "follow_deployment: the space has changed"
	}
	sentence := fmt.Sprintf("Campaign %s uses %s from its next round on.", c.Name, newer)
	if space.HasCamera(current) && !space.HasCamera(latest.Space) {
		sentence += " That version has no camera."
	}
	return SpaceOutlook{Behind: true, Follows: true, Adoption: adoption, Sentence: sentence}
}
