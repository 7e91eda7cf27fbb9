package request

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"hone/analytics/verdicts"
	"hone/api"
	"hone/api/spec"
	"hone/api/spec/spelling"
	"hone/api/spec/usage"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/arms"
	spaces "hone/loop/space"
)

// Origin is the campaign whose distribution a request repeats: usually the arm that has won an experiment.
type Origin struct {
	// Dataset is its last version, as NAME@VERSION.
	Dataset  string
	Campaign loop.Campaign
	Space    *loop.Space
	// Experiment is zero if the campaign is no arm.
	Experiment api.ExperimentSummary
	// Reason says why the arm was chosen. It is empty if the user has named the campaign.
	Reason string

	inherited inherited
}

// inherited has the keys that a request copies from its origin's document, because hone make has no flags for them.
type inherited struct {
	Owner          string          `json:"owner,omitempty"`
	Policy         string          `json:"policy,omitempty"`
	Canaries       string          `json:"canaries,omitempty"`
	SettingsFor    json.RawMessage `json:"settings_for,omitempty"`
	ForbidLicenses json.RawMessage `json:"forbid_licenses,omitempty"`
	MaxAttempts    json.RawMessage `json:"max_attempts,omitempty"`
	Price          json.RawMessage `json:"price,omitempty"`
}

// FindOrigin returns the best arm of an experiment, or else the campaign of that name.
func FindOrigin(ctx context.Context, client *api.Client, name string) (*Origin, error) {
	o := &Origin{}
	err := o.readExperiment(ctx, client, name)
	if err == nil && o.Experiment.Experiment != "" {
		var arm string
		arm, o.Reason, err = BestArm(&o.Experiment)
		name = arms.Campaign(name, arm, 0)
	}
	if err != nil {
		return nil, err
	}

	c, err := client.Campaign(ctx, name)
	switch {
	case errors.Is(err, loop.ErrNotFound):
		return nil, loop.NotFound("--from", "there is no experiment or campaign %q (hone experiment list)", name)
	case err != nil:
		return nil, err
	case verdicts.IsPlaceholder(c.Membership):
		return nil, loop.Conflict("--from", "%s did not train on Hone's samples: name another arm", name)
	case (!c.Ended() && c.SamplesPerRound == 0) || c.Round == 0:
		return nil, loop.Conflict("--from", "campaign %s has not generated its rounds: finish it first", name)
	}

	if c.Membership.Experiment != o.Experiment.Experiment {
		err = o.readExperiment(ctx, client, c.Membership.Experiment)
	}
	if err != nil {
		return o, err
	}
	return o, o.readCampaign(ctx, client, &c)
}

// readExperiment sets Experiment, which is zero if there is none of that name.
func (o *Origin) readExperiment(ctx context.Context, client *api.Client, name string) error {
	list, err := client.Experiments(ctx, api.ListQuery{Search: name})
	o.Experiment, _ = lists.First(list.Experiments, func(e api.ExperimentSummary) bool { return e.Experiment == name })
	return err
}

func (o *Origin) readCampaign(ctx context.Context, client *api.Client, c *api.Campaign) error {
	name, version, err := usage.ParseVersioned(c.Space)
	if err != nil {
		return err
	}
	o.Space, err = FetchSpace(ctx, client, name, version)
	if err != nil {
		return err
	}
	o.Campaign, err = spec.ParseCampaign([]byte(c.Document), func(string) (*loop.Space, error) { return o.Space, nil })
	if err != nil {
		return fmt.Errorf("campaign %s: %w", c.Name, err)
	}

	// The gates may have been changed since the document was written.
	o.Campaign.Gates = c.Gates
	o.Campaign.FalseRejections = c.FalseRejections
	o.Campaign.GateSetups = loop.GateSetups{}
	for _, setup := range c.GateSetups {
		for name, reference := range setup.References {
			setup.Parameters[name] = reference.String()
		}
		parameters, err := loop.CanonicalParameters(setup.Parameters)
		if err != nil {
			return err
		}
		o.Campaign.GateSetups[setup.Gate] = loop.GateSetup{Parameters: parameters}
	}

	o.Dataset = humanize.Versioned(c.Name, c.Round)
	document, err := spelling.ToJSON([]byte(c.Document), spelling.Levels)
	if err := cmp.Or(err, json.Unmarshal(document, &o.inherited)); err != nil {
		return err
	}
	o.inherited.Canaries = loop.CanariesNone
	if c.Membership.Arm == arms.Control { // its policy would ignore new photographs
		o.inherited.Policy = ""
	}

	// Another team pays for its own samples.
	caller, err := client.Whoami(ctx)
	if len(caller.Owners) > 0 && !slices.Contains(caller.Owners, o.inherited.Owner) {
		o.inherited.Owner = ""
	}
	return err
}

// BestArm returns the arm with the largest gain among those that are better than the control. Without one, it is the
// first arm, unless that is worse: to choose among undecided arms by their gains would be to choose noise.
func BestArm(e *api.ExperimentSummary) (arm, reason string, _ error) {
	results := lists.Filter(e.Results, func(r api.ArmSummary) bool { return r.Arm != arms.LabelsAlone })
	if len(results) == 0 || results[0].Conclusion == "" {
		return "", "", loop.Conflict("--from", "experiment %s has no verdict yet: finish it, or name an arm, "+
			"as in --from %[1]s.%s", e.Experiment, e.Arms[min(1, len(e.Arms)-1)])
	}

	better := lists.Filter(results, func(r api.ArmSummary) bool { return r.Conclusion == verdicts.Better })
	lists.SortByDescending(better, func(r api.ArmSummary) float64 { return r.Gain })
	switch {
	case len(better) > 0:
		return better[0].Arm, "which has won", nil
	case results[0].Conclusion != verdicts.Worse:
		return results[0].Arm, "although the verdict is undecided", nil
	case e.Training.Before != "":
		return "", "", loop.Conflict("--from", "the data of before have won experiment %s, and Hone does not generate "+
			"those. For the data of its own arm all the same: --from %[1]s.%s", e.Experiment, results[0].Arm)
	}
	return e.Arms[0], "because the arm " + results[0].Arm + " was worse", nil
}

// repeat makes a document that of a campaign which begins with the distribution of an origin.
func (d *document) repeat(o *Origin, samples uint64) {
	d.inherited = o.inherited
	d.Space = humanize.Versioned(o.Space.Name, o.Space.Version)
	d.Hold = spaces.NamesWithValues(o.Space, o.Campaign.Hold, nil)
	d.Samples = samples
	d.Make = nil
}
