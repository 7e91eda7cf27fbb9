package runner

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

// findPhotographs resolves the key like, if the project has it. If that fails, the setup may yet create the images.
func (d *realData) findPhotographs(ctx context.Context) (err error) {
	if d.Like == "" {
		return nil
	}

	d.photographs, err = photos.Find(ctx, d.likeSession(), "like", d.Like, d.BaseCampaign.Space)
	if err != nil && d.Setup != "" && !d.setupRan {
		if err := d.runSetup(ctx); err != nil {
			return err
		}
		return d.findPhotographs(ctx)
	}
	if err != nil {
		return d.KeyErrorf("%w", err)
	}
	return nil
}

// reuseCamera gives the run the camera of an earlier one, if fitting it again would give the same.
func (r *experimentRun) reuseCamera() {
	if !r.needsCameraFit() {
		return
	}

	c := r.campaigns.FirstCampaign()
	source, isReused := r.sampleSource()
	r.entry.Camera.Inputs = project.DigestOfValues(source, r.Space,
		r.entry.Reference(), r.Camera.Values, photos.RenderCount(&c), c.Seed, c.Hold, c.Settings, c.QuotaBy)
	if earlier, found := r.history.EarlierCamera(r.entry.Camera.Inputs); found && isReused {
		r.entry.Camera = earlier
	}
}

// needsCameraFit reports whether the run has yet to fit its camera.
func (r *experimentRun) needsCameraFit() bool { return r.Camera.Enabled && r.entry.Camera.Space == "" }

// prepareLike imports the photographs and fits the camera, unless an earlier run has. All seeds share the camera.
//
// The arms must be of one space to be compared, so the camera's factors go into a version of the project's space, which
// only Hone's arm names. The project's own document then becomes the latest version again.
func (r *experimentRun) prepareLike(ctx context.Context) error {
	if !r.campaigns.HasBegun { // erased photographs must not return
		if err := r.objects.Import(ctx, r.likeSession(), r.BaseCampaign.Space); err != nil {
			return err
		}
	}
	if r.photographs.Dataset == r.entry.Reference() { // a resumed run keeps its first photographs
		if err := r.photographs.Import(ctx, r.likeSession(), r.BaseCampaign.Space); err != nil {
			return err
		}
	}
	if !r.needsCameraFit() {
		return nil
	}

	put, err := r.fitCamera(ctx, r.campaigns.FirstCampaign(), r.entry.SpaceVersion, r.entry.Reference(), r.entry.Suffix)
	if err != nil {
		return err
	}
	if _, err := r.client.PutSpace(ctx, r.SpaceFile.Text); err != nil {
		return err
	}
	r.entry.Camera.Space = humanize.Versioned(put.Name, put.Version)
	return r.history.Save()
}

// fitCamera renders images in a version of the campaign's space, and fits the camera to a dataset of photographs. The
// result is the space's next version. id makes the name of the renders unique.
func (s *session) fitCamera(
	ctx context.Context, campaign loop.Campaign, spaceVersion int, photographs, id string,
) (put api.Put, _ error) {
	base, err := request.FetchSpace(ctx, s.client, s.BaseCampaign.Space, spaceVersion)
	if err != nil {
		return put, err
	}
	camera, err := photos.PlanCamera(base, "camera", s.Camera.Values)
	if err != nil {
		return put, err
	}

	camera.QuotaBy = campaign.QuotaBy
	campaign.UnitSize = s.campaigns.UnitSize(photos.RenderCount(&campaign))
	if s.campaigns.PinnedGenerator != "" {
		campaign.Generator = s.campaigns.PinnedGenerator
		campaign.GeneratorVersion = ""
	}
	renders, err := camera.Renders(&campaign, id, "")
	if err == nil {
		renders.Document, err = s.campaigns.WithReuseLabel(renders.Document, "")
	}
	if err != nil {
		return put, err
	}

	name := renders.Campaign.Name
	s.Notef("Rendering %d images to fit the camera on.", renders.Campaign.Samples)
	pin := yaml.MapItem{Key: "space", Value: humanize.Versioned(base.Name, base.Version)}
	document, err := project.WithKeys(renders.Document, true /* replace */, pin)
	if err != nil {
		return put, err
	}
	if err := s.campaigns.Create(ctx, name, document); err != nil {
		return put, err
	}
	if err := s.follower.AwaitSamples(ctx, name); err != nil {
		return put, err
	}

	return camera.Fit(ctx, s.likeSession(), name, photos.Images{Dataset: photographs}, base.Name)
}

func (s *session) likeSession() photos.Session {
	return photos.Session{
		Terminal: s.options.Terminal,
		Client:   s.client,
		Classes:  evidence.ClassNames(&s.Space, s.ClassFactor()),
		Masks:    s.Masks.MaskPatterns,
	}
}
