package photos

import (
	"context"

	"hone/api"
	"hone/api/spec/usage"
	"hone/dataset/media/camera"
	"hone/loop"
	"hone/loop/space"
	"hone/runner/generation/request"
	"hone/server/report"
)

// CameraWarnings inspects some samples of a dataset, and says where the camera of their space may have made labels
// false, or was not applied. Workers can only log that. quotaBy is that key of the dataset's campaign.
func CameraWarnings(ctx context.Context, client *api.Client, d api.Dataset, quotaBy string) ([]string, error) {
	campaign, err := client.Campaign(ctx, d.Campaign)
	if err != nil {
		return nil, err
	}
	name, version, err := usage.ParseVersioned(campaign.Space)
	if err != nil {
		return nil, err
	}
	s, err := request.FetchSpace(ctx, client, name, version)
	if err != nil || !space.HasCamera(s) {
		return nil, err
	}

	samples, _, err := report.Images(ctx, client, loop.Reference{Dataset: d.Name, Version: d.Version}, minRenders, nil)
	if err != nil {
		return nil, err
	}

	labels := camera.NewLabels(s, quotaBy)
	for sample, err := range samples {
		if err != nil {
			return nil, err
		}
		members, err := sample.Read()
		if err != nil {
			return nil, err
		}
		if _, err := labels.Inspect(members); err != nil {
			return nil, err
		}
	}
	return labels.Warnings(s), nil
}
