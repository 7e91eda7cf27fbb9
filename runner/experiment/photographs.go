package experiment

import (
	"context"

	"hone/internal/humanize"
	"hone/runner/project"
	"hone/runner/userdata/photos"
)

// reuseCamera gives the run the camera of an earlier one, if fitting it again would give the same.
func (r *experimentRun) reuseCamera() {
	if !r.needsCameraFit() {
		return
	}

	c := r.ws.Campaigns.FirstCampaign()
	source, isReused := r.sampleSource()
	r.ws.Entry.Camera.Inputs = project.DigestOfValues(source, r.ws.Space,
		r.ws.Entry.Reference(), r.ws.Camera.Values, photos.RenderCount(&c), c.Seed, c.Hold, c.Settings, c.QuotaBy)
	if earlier, found := r.ws.History.EarlierCamera(r.ws.Entry.Camera.Inputs); found && isReused {
		r.ws.Entry.Camera = earlier
	}
}

// needsCameraFit reports whether the run has yet to fit its camera.
func (r *experimentRun) needsCameraFit() bool {
	return r.ws.Camera.Enabled && r.ws.Entry.Camera.Space == ""
}

// prepareLike imports the photographs and fits the camera, unless an earlier run has. All seeds share the camera.
//
// The arms must be of one space to be compared, so the camera's factors go into a version of the project's space, which
// only Hone's arm names. The project's own document then becomes the latest version again.
func (r *experimentRun) prepareLike(ctx context.Context) error {
	if !r.ws.Campaigns.HasBegun { // erased photographs must not return
		if err := r.data.Objects.Import(ctx, r.data.PhotoSession(), r.ws.BaseCampaign.Space); err != nil {
			return err
		}
	}
	if r.data.Photographs.Dataset == r.ws.Entry.Reference() { // a resumed run keeps its first photographs
		if err := r.data.Photographs.Import(ctx, r.data.PhotoSession(), r.ws.BaseCampaign.Space); err != nil {
			return err
		}
	}
	if !r.needsCameraFit() {
		return nil
	}

	entry := r.ws.Entry
	put, err := r.data.FitCamera(ctx, r.ws.Campaigns.FirstCampaign(), entry.SpaceVersion, entry.Reference(), entry.Suffix)
	if err != nil {
		return err
	}
	if _, err := r.ws.Client.PutSpace(ctx, r.ws.SpaceFile.Text); err != nil {
		return err
	}
	entry.Camera.Space = humanize.Versioned(put.Name, put.Version)
	return r.ws.History.Save()
}
