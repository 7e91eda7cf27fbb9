package userdata

import (
	"context"

	"github.com/goccy/go-yaml"

	"hone/api"
	"hone/internal/humanize"
	"hone/loop"
	"hone/loop/evidence"
	"hone/runner/generation/request"
	"hone/runner/project"
	"hone/runner/userdata/photos"
)

// This file implements the keys like and camera, which steer Hone's arm as hone make --like --camera would.

// FindPhotographs resolves the key like, if the project has it. If that fails, the setup may yet create the images.
func (d *Data) FindPhotographs(ctx context.Context) (err error) {
	if d.ws.Like == "" {
		return nil
	}

	d.Photographs, err = photos.Find(ctx, d.PhotoSession(), "like", d.ws.Like, d.ws.BaseCampaign.Space)
	if err != nil && d.ws.Setup != "" && !d.ws.HasRunSetup {
		if err := d.ws.RunSetup(ctx); err != nil {
			return err
		}
		return d.FindPhotographs(ctx)
	}
	if err != nil {
		return d.ws.KeyErrorf("%w", err)
	}
	return nil
}

// FitCamera renders images in a version of the campaign's space, and fits the camera to a dataset of photographs. The
// result is the space's next version. id makes the name of the renders unique.
func (d *Data) FitCamera(
	ctx context.Context, campaign loop.Campaign, spaceVersion int, photographs, id string,
) (put api.Put, _ error) {
	base, err := request.FetchSpace(ctx, d.ws.Client, d.ws.BaseCampaign.Space, spaceVersion)
	if err != nil {
		return put, err
	}
	camera, err := photos.PlanCamera(base, "camera", d.ws.Camera.Values)
	if err != nil {
		return put, err
	}

	camera.QuotaBy = campaign.QuotaBy
	campaign.UnitSize = d.ws.Campaigns.UnitSize(photos.RenderCount(&campaign))
	if d.ws.Campaigns.PinnedGenerator != "" {
		campaign.Generator = d.ws.Campaigns.PinnedGenerator
		campaign.GeneratorVersion = ""
	}
	renders, err := camera.Renders(&campaign, id, "")
	if err == nil {
		renders.Document, err = d.ws.Campaigns.WithReuseLabel(renders.Document, "")
	}
	if err != nil {
		return put, err
	}

	name := renders.Campaign.Name
	d.ws.Notef("Rendering %d images to fit the camera on.", renders.Campaign.Samples)
	pin := yaml.MapItem{Key: "space", Value: humanize.Versioned(base.Name, base.Version)}
	document, err := project.WithKeys(renders.Document, true /* replace */, pin)
	if err != nil {
		return put, err
	}
	if err := d.ws.Campaigns.Create(ctx, name, document); err != nil {
		return put, err
	}
	if err := d.ws.Follower.AwaitSamples(ctx, name); err != nil {
		return put, err
	}

	return camera.Fit(ctx, d.PhotoSession(), name, photos.Images{Dataset: photographs}, base.Name)
}

// PhotoSession returns what package photos needs from the project.
func (d *Data) PhotoSession() photos.Session {
	return photos.Session{
		Terminal: d.Terminal,
		Client:   d.ws.Client,
		Classes:  evidence.ClassNames(&d.ws.Space, d.ws.ClassFactor()),
		Masks:    d.ws.Masks.MaskPatterns,
	}
}
