package monitoring

import (
	"fmt"
	"slices"

	"hone/internal/humanize"
)

// A change is named if it first affected one of roundsBeforeOnset rounds up to the onset, or a later round.
const roundsBeforeOnset = 2

// CampaignChange is a change of a campaign that trains a model line.
type CampaignChange struct {
	At       int64
	Campaign string
	// Round is the first round that it affects.
	Round int
	// Kind is a word such as policy or target.
	Kind, Detail string
}

// ChangeBefore returns a sentence on the last change that may have caused an alert, after a space, or "". It calls
// changes, which lists them oldest first, only if training may be the cause.
func (m *Model) ChangeBefore(a *ModelAlert, changes func() []CampaignChange) string {
	s := a.series
	if from, to := s.replacedSet(a.onset); from != "" && a.Rule != ruleVersion {
		return fmt.Sprintf(" Just before, the evaluation set changed from %s to %s.", from, to)
	}
	if !a.mayBeTraining || a.onset == 0 || s.Nights[a.found].Version.Name != a.Version {
		return ""
	}

	onset := s.Nights[a.onset].Version
	found := s.Nights[a.found].Version
	earlier := s.Nights[max(0, a.onset-roundsBeforeOnset-1):a.onset]
	previous := earlier[len(earlier)-1].Version.Campaign
	isNewCampaign := !slices.ContainsFunc(earlier, func(n Night) bool { return n.Version.Campaign == onset.Campaign })
	if isNewCampaign && previous != "" && onset.Campaign != "" {
		return fmt.Sprintf(" Just before, its training data changed from campaign %s to %s.", previous, onset.Campaign)
	}

	isInPeriod := func(at int64) bool { return at >= earlier[0].Version.At && at <= found.At }
	isJustBefore := func(c *CampaignChange) bool {
		if found.Campaign == "" {
			return isInPeriod(c.At)
		}
		return c.Campaign == found.Campaign && c.Round > onset.Round-roundsBeforeOnset && c.Round <= found.Round
	}

	// A target that follows deployment changes often, so any other change comes first.
	text := ""
	for _, c := range slices.Backward(changes()) {
		if !isJustBefore(&c) || (text != "" && c.Kind == "target") {
			continue
		}
		text = fmt.Sprintf(" Just before, the %s changed in round %d%s.",
			c.Kind, c.Round, humanize.Optional(" (%s)", quoted(c.Detail)))
		if c.Kind != "target" {
			break
		}
	}

	if text == "" && m.SpaceVersion > 1 && isInPeriod(m.SpaceAt) {
		return fmt.Sprintf(" Just before, space %s got version %d.", m.Space, m.SpaceVersion)
	}
	return text
}
