package userdata

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"

	"hone/internal/activity"
	"hone/internal/lists"
	"hone/loop"
	"hone/runner/training/checks"
)

// ReadKnownExamples fills in d.Known, and warns before any training if the test examples steer.
func (d *Data) ReadKnownExamples(ctx context.Context, seeds int) {
	defer activity.Begin("Reading the real examples, to tell whether the tests are held out")()

	d.Known = checks.NewChecker(d.Tests, d.ws.Client, d.ws.Notef)
	sets := lists.SortedKeys(d.ws.Script.Sets())
	if d.ws.IsScript && lists.Count(sets, d.Known.ReadsSteeringResults) == len(sets) {
		d.ws.Notef("Warning: the verdict will be undecided, because the campaign learns from all results under outcomes " +
			"in hone.yaml. For a verdict, press Ctrl-C, and add a set of other examples that learn_from does not name.")
	}

	isUndescribed := func(campaign string) bool { return !slices.Contains(d.ws.Entry.Described, campaign) }
	if !slices.ContainsFunc(d.ws.Campaigns.Names(seeds), isUndescribed) {
		return
	}

	if d.ws.Trainer.Labelled != nil {
		d.Known.AddLabelled(ctx, d.ws.Trainer.Labelled.Paths())
	}

	var likeness struct{ Reference string }
	if d.ws.BaseCampaign.TiltBy == loop.LikenessGate {
		_ = json.Unmarshal(d.ws.BaseCampaign.GateSetups[loop.LikenessGate].Parameters, &likeness) // the server checks the parameters
	}

	dataset := cmp.Or(d.ws.Entry.Photographs, likeness.Reference)
	folder := ""
	if d.Photographs.Folder != nil && d.Photographs.Dataset == dataset { // importing may have changed the images
		folder = d.ws.Like
	}

	if d.ws.Terms.Objects.Alone { // the folder's other splits do not steer
		d.Known.AddSteering(ctx, d.Objects.Files())
		dataset = ""
		folder = ""
	}

	if err := d.Known.Load(ctx, folder, dataset, d.ws.Sources.TrainingPaths()); err != nil {
		d.ws.Warnf("It is unknown whether the test examples are held out: %v.", err)
	}
}
