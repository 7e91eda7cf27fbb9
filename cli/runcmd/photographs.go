package runcmd

import (
	"context"
	"fmt"
	"slices"

	"github.com/goccy/go-yaml"

	"hone/cli/cmdutil"
	"hone/cli/like"
	"hone/cli/request"
	"hone/cli/runcmd/project"
	"hone/internal/humanize"
	"hone/loop"
	"hone/loop/arms"
)

// This file implements the keys like and camera, which steer Hone's arm as hone make --like --camera would.

// findPhotographs resolves the key like, if the project has it. If that fails, the setup may yet create the images.
func (r *run) findPhotographs(ctx context.Context) (err error) {
	if r.Like == "" {
		return nil
	}

	r.photographs, err = like.Find(r.cli, "like", r.Like, r.BaseCampaign.Space)
	if err != nil && r.Setup != "" && !r.setupRan {
		if err := r.runSetup(ctx); err != nil {
			return err
		}
		return r.findPhotographs(ctx)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", r.Path("hone.yaml"), err)
	}
	return nil
}

// likeRounds returns the keys that divide a number of samples into the growing rounds of hone make --like. A project
// keeps its own rounds if each costs a training.
func (r *run) likeRounds(samples uint64) ([]yaml.MapItem, error) {
	trainsEachRound := r.Train != "" && r.TrainOnce != project.TrainOnceBoth
	if r.Like == "" || (trainsEachRound && r.BaseCampaign.Rounds > 1) {
		return nil, nil
	}

	plan, err := request.New(&r.Space, []loop.Request{{Count: samples}}, request.Options{
		Generator: r.BaseCampaign.Generator,
		Gates:     []string{loop.LikenessGate},
		TiltBy:    loop.LikenessGate,
		Search:    r.BaseCampaign.SearchSamples,
	})
	if err != nil {
		return nil, fmt.Errorf("%s: samples: like learns from earlier samples, so ask for at least %d",
			r.Path(r.CampaignFile.Name), request.MinTilted)
	}
	return []yaml.MapItem{
		{Key: "rounds", Value: plan.Campaign.Rounds - plan.Campaign.SearchRounds},
		{Key: "first_samples", Value: plan.Campaign.FirstSamples},
	}, nil
}

// likeKeys returns the keys that tilt a campaign towards the photographs, and give it the camera once that is fitted.
func (r *run) likeKeys(arm string) []yaml.MapItem {
	if r.Like == "" || arm == arms.Control {
		return nil
	}

	var campaign struct{ Gates []any }
	_ = yaml.Unmarshal(r.CampaignFile.Text, &campaign) // parse has validated the document
	likeness := map[string]any{loop.LikenessGate: map[string]string{"reference": r.entry.Photographs}}
	keys := []yaml.MapItem{
		{Key: "gates", Value: append(campaign.Gates, likeness)},
		{Key: "tilt_by", Value: loop.LikenessGate},
	}
	if r.entry.Camera.Space != "" && !r.Arms[arm].DropsCamera() {
		keys = append(keys, yaml.MapItem{Key: "space", Value: r.entry.Camera.Space})
	}
	return keys
}

// fittedCamera is a camera in the history.
type fittedCamera struct {
	// Space is the version of the project's space that has the camera's factors, as NAME@VERSION.
	Space string `json:"space"`
	// Inputs identifies everything that the fit depends on.
	Inputs string `json:"inputs"`
}

// firstCampaign returns the project's campaign with the size at which the run creates it.
func (r *run) firstCampaign() loop.Campaign {
	campaign := r.BaseCampaign
	campaign.Samples = r.entry.firstCount(campaign.Samples)
	return campaign
}

// reuseCamera gives the run the camera of an earlier one, if fitting it again would give the same.
func (r *run) reuseCamera() {
	if !r.needsCameraFit() {
		return
	}

	c := r.firstCampaign()
	r.entry.Camera.Inputs = project.DigestOfValues(r.reuse.StoreID(), r.Space,
		r.entry.Photographs, r.Camera.Values, like.RenderCount(&c), c.Seed, c.Hold, c.Settings, c.QuotaBy)
	for _, earlier := range slices.Backward(r.history) {
		isSame := earlier.Server == r.remoteURL && earlier.Camera.Inputs == r.entry.Camera.Inputs
		if isSame && r.reuse.IsActive() && earlier.Camera.Space != "" {
			r.entry.Camera = earlier.Camera
			return
		}
	}
}

// needsCameraFit reports whether the run has yet to fit its camera.
func (r *run) needsCameraFit() bool { return r.Camera.Enabled && r.entry.Camera.Space == "" }

// prepareLike imports the photographs and fits the camera, unless an earlier run has. All seeds share the camera.
//
// The arms must be of one space to be compared, so the camera's factors go into a version of the project's space, which
// only Hone's arm names. The project's own document then becomes the latest version again.
func (r *run) prepareLike(ctx context.Context) error {
	if r.photographs.Dataset == r.entry.Photographs { // otherwise a resumed run keeps its first photographs
		if err := r.photographs.Import(r.cli, r.BaseCampaign.Space); err != nil {
			return err
		}
	}
	if !r.needsCameraFit() {
		return nil
	}

	base, err := cmdutil.FetchSpace(r.cli, r.client, r.BaseCampaign.Space, 0)
	if err != nil {
		return err
	}
	camera, err := like.PlanCamera(base, "camera", r.Camera.Values)
	if err != nil {
		return err
	}

	campaign := r.firstCampaign()
	camera.QuotaBy = campaign.QuotaBy
	if r.pinnedGenerator != "" {
		campaign.Generator = r.pinnedGenerator
		campaign.GeneratorVersion = ""
	}
	renders, err := camera.Renders(&campaign, r.entry.Suffix, "")
	if err != nil {
		return err
	}

	name := renders.Campaign.Name
	r.notef("Rendering %d images to fit the camera on.", renders.Campaign.Samples)
	if err := r.createCampaign(ctx, name, renders.Document); err != nil {
		return err
	}
	if err := r.awaitSamples(ctx, name); err != nil {
		return err
	}

	put, err := camera.Fit(r.cli, name, like.Images{Dataset: r.entry.Photographs}, base.Name)
	if err != nil {
		return err
	}
	if _, err := r.client.PutSpace(ctx, r.SpaceFile.Text); err != nil {
		return err
	}
	r.entry.Camera.Space = humanize.Versioned(put.Name, put.Version)
	return r.saveEntry()
}
