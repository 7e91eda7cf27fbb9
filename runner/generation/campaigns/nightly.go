package campaigns

import (
	"github.com/goccy/go-yaml"

	"hone/loop"
	"hone/loop/space"
	"hone/runner/generation/request"
	"hone/runner/project"
)

// NightDocument returns the document of a nightly loop's campaign, which each further night extends by a round.
// likeness has the parameters of that gate, or is nil. policy is "" for the project's.
func (d *Design) NightDocument(name, policy string, seed uint64, likeness map[string]any) ([]byte, error) {
	base := &d.BaseCampaign
	keys := []yaml.MapItem{
		{Key: "name", Value: name},
		{Key: "space", Value: base.Space},
		{Key: "seed", Value: seed},
		{Key: "samples", Value: d.Nightly.Samples},
		{Key: "rounds", Value: project.FirstNightRounds},
		{Key: "keep_rounds", Value: max(d.Nightly.Keep, project.FirstNightRounds)},
		{Key: "follow_deployment", Value: true},
		{Key: "canaries", Value: loop.CanariesNone},
		{Key: "advance", Value: loop.AdvancePublished},
		{Key: "learn_from", Value: d.LearnFromAs(name, d.LoopName())},
	}
	addIf := func(isSet bool, key string, value any) {
		if isSet {
			keys = append(keys, yaml.MapItem{Key: key, Value: value})
		}
	}
	addIf(policy != "", "policy", policy)
	addIf(d.PinnedGenerator != "", "generator", d.PinnedGenerator)
	addIf(base.Block == space.BlockAuto, "block", request.BlockText(base.Block))
	keys = append(keys, d.unitSizeKeys(d.Nightly.Samples)...)
	if likeness != nil {
		keys = append(keys, d.likenessKeys(likeness)...)
	}

	// These keys describe an experiment's beginning or its end.
	document, err := withoutKeys(d.CampaignFile.Text, "first_samples", "search", "until", "money", "deadline", "decide")
	if err != nil {
		return nil, err
	}
	return project.WithKeys(document, true /* replace */, keys...)
}
