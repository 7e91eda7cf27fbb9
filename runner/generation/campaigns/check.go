package campaigns

import (
	"github.com/goccy/go-yaml"

	"hone/loop"
	"hone/loop/evidence"
	"hone/loop/space"
	"hone/runner/project"
)

// The size of a check. It has several blocks, so that labels that repeat with each are noticed.
const (
	checkSamples         = 24
	checkSamplesPerClass = 2
	checkBlocks          = 3
	checkBlockSize       = 6
)

// CheckCampaign returns the project's campaign with the size, the blocks and the quotas of hone run --check.
func CheckCampaign(p *project.Project) loop.Campaign {
	c := p.BaseCampaign
	if c.Block == space.BlockAuto {
		c.Block = checkBlockSize
	}
	if class := p.ClassFactor(); space.ValidateQuotaBy(&p.Space, class) == nil { // trainers fail at an empty class
		c.QuotaBy = class
	}

	classes := len(evidence.ClassNames(&p.Space, p.ClassFactor()))
	enough := uint64(max(checkSamples, checkSamplesPerClass*classes, checkBlocks*c.Block))
	c.Samples = min(max(1, c.Samples), enough)
	c.Evaluation = space.EvaluationPlan{Target: min(c.Evaluation.Samples(), enough)}
	return c
}

// CheckDocument returns the document of one unsteered round. The project must have the result of [CheckCampaign].
func (d *Design) CheckDocument() ([]byte, error) {
	c := &d.BaseCampaign
	name := d.Entry.Name
	keys := []yaml.MapItem{{Key: "name", Value: name}, {Key: "seed", Value: c.Seed}, {Key: "samples", Value: c.Samples}}
	addIf := func(isSet bool, key string, value any) {
		if isSet {
			keys = append(keys, yaml.MapItem{Key: key, Value: value})
		}
	}
	addIf(d.PinnedGenerator != "", "generator", d.PinnedGenerator)
	keys = append(keys, d.unitSizeKeys(c.Samples)...)
	addIf(c.Block != 0, "block", c.Block)
	addIf(c.QuotaBy != "", "quota_by", c.QuotaBy)
	addIf(c.Evaluation.Target > 0, "evaluation", map[string]uint64{"target": c.Evaluation.Target})
	addIf(d.Train != "", "learn_from", d.LearnFrom(name))

	document, err := withoutKeys(d.CampaignFile.Text,
		"rounds", "first_samples", "search", "make", "until", "tilt_by", "policy", "decide", "deadline", "owner")
	if err != nil {
		return nil, err
	}
	return project.WithKeys(document, true /* replace */, keys...)
}
