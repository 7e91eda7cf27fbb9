package campaigns

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/goccy/go-yaml"

	"hone/api"
	"hone/api/spec"
	"hone/internal/humanize"
	"hone/loop"
	"hone/loop/arms"
	"hone/loop/decide"
	"hone/loop/space"
	"hone/runner/generation/request"
	"hone/runner/project"
	"hone/runner/project/history"
	"hone/runner/userdata/photos"
)

// Design derives the documents of a run's campaigns and policies. It needs no server.
type Design struct {
	*project.Project
	Entry *history.Entry
	// IsShared is set unless the run has a server of its own.
	IsShared bool
	// Slots is the number of the generator's processes, or 0 if the user has not chosen.
	Slots int
	// PinnedGenerator is the project's generator program as NAME or NAME@VERSION, and ProgramVersion the version that
	// it reports. Both are empty until it has started.
	PinnedGenerator, ProgramVersion string
}

// Names returns the campaigns of some seeds, in the order in which they are trained.
func (d *Design) Names(seeds int) (names []string) {
	for seed := range seeds {
		names = append(names, d.CampaignsOf(arms.SeedName(d.Entry.Name, seed))...)
	}
	return names
}

// Documents returns the documents of one seed's campaigns. Each arm learns from the model line of its
// own name, and never from an evaluation set that the project does not name: any other set is held out. seed numbers
// the repetitions of the experiment from 0.
func (d *Design) Documents(name string, seed int) ([][]byte, error) {
	base := d.BaseCampaign
	base.Seed += uint64(seed)
	text, err := d.commonDocument(name, base.Seed)
	if err != nil {
		return nil, err
	}
	if d.Train == "" {
		text, err = project.WithKeys(text, true /* replace */, d.likeKeys(arms.Hone)...)
		if err == nil {
			text, err = d.WithReuseLabel(text, arms.Hone)
		}
		return [][]byte{text}, err
	}

	base.LearnFrom = d.LearnFrom(name)
	shared := append(d.repeatedProblemsKeys(), yaml.MapItem{Key: "learn_from", Value: base.LearnFrom})
	text, err = project.WithKeys(text, true /* replace */, shared...)
	if err != nil {
		return nil, err
	}

	var documents [][]byte
	for _, arm := range d.ArmNames() {
		keys := d.likeKeys(arm)
		if d.PlansOneTraining(arm) {
			keys = append(keys, yaml.MapItem{Key: "advance", Value: loop.AdvancePublished})
		}
		document, err := project.WithKeys(text, true /* replace */, keys...)
		if err == nil {
			document, err = d.WithReuseLabel(document, arm)
		}
		if err == nil && !d.TrainsOnCampaign(arm) {
			document, err = d.withSingleSamples(document, arm)
		}
		if err == nil {
			document, err = spec.Arm{Experiment: name, Name: arm, Policy: d.policyOf(arm)}.Document(document, &base)
		}
		if err != nil {
			return nil, err
		}
		documents = append(documents, document)
	}
	return documents, nil
}

// withSingleSamples reduces an arm's campaign to one sample in each round, which no gate can reject. The arm before
// keeps the evaluation samples, and trains as often as a control, because a trainer may continue from its last model.
// Its last round has the control's number if the trainer sees that, because labels or epochs may depend on it.
func (d *Design) withSingleSamples(document []byte, arm string) ([]byte, error) {
	keys := []any{
		"samples", "rounds", "first_samples", "search", "money", "until",
		"gates", "false_rejections", "tilt_by", "quota_by",
	}
	rounds := 1
	seesRound := !d.IsScript || strings.Contains(d.Train, "{round}")
	if arm == arms.LabelsAlone {
		keys = append(keys, "evaluation")
	} else if seesRound || !d.PlansOneTraining(arm) || d.BaseCampaign.Evaluation.Samples() > 0 {
		rounds = d.plannedRounds()
	}

	document, err := withoutKeys(document, keys...)
	if err != nil {
		return nil, err
	}
	added := []yaml.MapItem{d.mediaGateKey(), {Key: "samples", Value: rounds}, {Key: "rounds", Value: rounds}}
	return project.WithKeys(document, true /* replace */, added...)
}

// mediaGateKey returns the key gates with some further gates, and the gate media. That has the project's parameters, such
// as the files to ignore, and allows repeats.
func (d *Design) mediaGateKey(further ...any) yaml.MapItem {
	media := map[string]any{loop.MediaGate: d.BaseCampaign.GateSetups.MediaWithRepeats()}
	return yaml.MapItem{Key: "gates", Value: append(further, media)}
}

// repeatedProblemsKeys lets all arms repeat samples if the server lets the arm that steers by rewards do so.
func (d *Design) repeatedProblemsKeys() []yaml.MapItem {
	steersByRewards := cmp.Or(d.Policy.Objective, d.BaseCampaign.Policy) == decide.ObjectiveReward // also a built-in's name
	if !steersByRewards || d.BaseCampaign.Evaluation.Samples() > 0 {
		return nil
	}

	further := slices.DeleteFunc(d.declaredGates(), func(gate any) bool {
		parameters, _ := gate.(map[string]any)
		_, isMedia := parameters[loop.MediaGate]
		return isMedia || gate == loop.MediaGate
	})
	return []yaml.MapItem{d.mediaGateKey(further...)}
}

// declaredGates returns the entries of the key gates in the project's campaign.
func (d *Design) declaredGates() []any {
	var campaign struct{ Gates []any }
	_ = yaml.Unmarshal(d.CampaignFile.Text, &campaign) // parse has validated the document
	return campaign.Gates
}

func withoutKeys(document []byte, keys ...any) ([]byte, error) {
	var root yaml.MapSlice
	if err := yaml.UnmarshalWithOptions(document, &root, yaml.UseOrderedMap()); err != nil {
		return nil, err
	}
	return yaml.Marshal(slices.DeleteFunc(root, func(item yaml.MapItem) bool { return slices.Contains(keys, item.Key) }))
}

// isUnsteered reports whether an arm samples the space's target.
func (d *Design) isUnsteered(arm string) bool { return arm == arms.Control || !d.TrainsOnCampaign(arm) }

// nextCount returns the size to which a campaign is to be extended, or 0.
func (d *Design) nextCount(c *api.Campaign) uint64 {
	if !d.TrainsOnCampaign(c.Membership.Arm) {
		return 0
	}
	return d.Entry.NextCount(c.Samples)
}

// commonDocument returns the project's campaign with the keys that the run sets in all arms.
func (d *Design) commonDocument(name string, seed uint64) ([]byte, error) {
	base := &d.BaseCampaign
	keys := []yaml.MapItem{{Key: "name", Value: name}, {Key: "seed", Value: seed}}
	if d.PinnedGenerator != "" {
		keys = append(keys, yaml.MapItem{Key: "generator", Value: d.PinnedGenerator})
	}

	if d.PolicyFile.Text != nil && d.projectPolicy() != spec.PolicyReference(d.CampaignFile.Text) {
		keys = append(keys, yaml.MapItem{Key: "policy", Value: d.projectPolicy()})
	}

	if version := d.Entry.SpaceVersion; version > 0 {
		keys = append(keys, yaml.MapItem{Key: "space", Value: humanize.Versioned(base.Space, version)})
	}

	if base.Block == space.BlockAuto {
		keys = append(keys, yaml.MapItem{Key: "block", Value: request.BlockText(base.Block)})
	}

	samples := d.Entry.FirstCount(base.Samples) - base.SearchSamples // the key leaves out those of a search
	if len(d.Entry.Counts) > 1 {
		keys = append(keys, yaml.MapItem{Key: "samples", Value: samples})
	}
	rounds, err := d.likeRounds(samples)
	if err != nil {
		return nil, err
	}

	roundCount := base.Rounds
	if rounds != nil {
		roundCount = rounds[0].Value.(int)
	}
	keys = append(keys, d.unitSizeKeys(samples/uint64(roundCount))...)
	return project.WithKeys(d.CampaignFile.Text, true /* replace */, append(keys, rounds...)...)
}

// UnitSize returns the key unit_size for a round: the project's, or else a size that gives each slot a unit. It returns
// 0 if the server is to choose the size.
func (d *Design) UnitSize(roundSamples uint64) int {
	if stated := d.StatedUnitSize(); stated > 0 || d.Slots <= 1 {
		return stated
	}
	if size := max(1, roundSamples/uint64(d.Slots)); size < loop.DefaultUnitSize {
		return int(size)
	}
	return 0
}

// unitSizeKeys returns the key unit_size, if the project's document needs one added.
func (d *Design) unitSizeKeys(roundSamples uint64) []yaml.MapItem {
	if size := d.UnitSize(roundSamples); size != d.StatedUnitSize() {
		return []yaml.MapItem{{Key: "unit_size", Value: size}}
	}
	return nil
}

// FirstCampaign returns the project's campaign with the size at which the run creates it.
func (d *Design) FirstCampaign() loop.Campaign {
	campaign := d.BaseCampaign
	campaign.Samples = d.Entry.FirstCount(campaign.Samples)
	return campaign
}

// plannedRounds returns the number of rounds of Hone's arm, including those of a search.
func (d *Design) plannedRounds() int {
	c := d.FirstCampaign()
	keys, _ := d.likeRounds(c.Samples - c.SearchSamples) // commonDocument reports the error
	if keys == nil {
		return max(1, c.Rounds)
	}
	return keys[0].Value.(int) + c.SearchRounds
}

// likeRounds returns the keys that divide a number of samples into the growing rounds of hone make --like. A project
// keeps its own rounds if each costs a training.
func (d *Design) likeRounds(samples uint64) ([]yaml.MapItem, error) {
	trainsEachRound := d.Train != "" && d.TrainOnce != project.TrainOnceBoth
	if !d.HasPhotographs() || (trainsEachRound && d.BaseCampaign.Rounds > 1) {
		return nil, nil
	}

	plan, err := request.New(&d.Space, []space.Request{{Count: samples}}, request.Options{
		Generator: d.BaseCampaign.Generator,
		Gates:     []string{loop.LikenessGate},
		TiltBy:    loop.LikenessGate,
		Search:    d.BaseCampaign.SearchSamples,
	})
	if err != nil {
		return nil, fmt.Errorf("%s: samples: like learns from earlier samples, so ask for at least %d",
			d.Path(d.CampaignFile.Name), request.MinTilted)
	}
	return []yaml.MapItem{
		{Key: "rounds", Value: plan.Campaign.Rounds - plan.Campaign.SearchRounds},
		{Key: "first_samples", Value: plan.Campaign.FirstSamples},
	}, nil
}

// likeKeys returns the keys that tilt a campaign towards the photographs, and give it the camera once that is fitted.
func (d *Design) likeKeys(arm string) []yaml.MapItem {
	if !d.HasPhotographs() || d.isUnsteered(arm) {
		return nil
	}

	keys := d.likenessKeys(photos.GateParameters(d.Entry.Reference(), d.Terms.Objects.Dataset))
	if d.Entry.Camera.Space != "" && !d.Arms[arm].DropsCamera() {
		keys = append(keys, yaml.MapItem{Key: "space", Value: d.Entry.Camera.Space})
	}
	return keys
}

// likenessKeys returns the keys that tilt a campaign by the gate likeness with the given parameters.
func (d *Design) likenessKeys(parameters map[string]any) []yaml.MapItem {
	return []yaml.MapItem{
		{Key: "gates", Value: append(d.declaredGates(), map[string]any{loop.LikenessGate: parameters})},
		{Key: "tilt_by", Value: loop.LikenessGate},
	}
}
