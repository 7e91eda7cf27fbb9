package night

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"strings"

	"hone/api"
	"hone/dataio/importing"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/evidence"
	"hone/loop/sample"
	"hone/runner/night/files"
	"hone/runner/userdata/erased"
)

// photographsExpireIn leaves the alerts their history. Labelled photographs are kept for good.
const photographsExpireIn = "30d"

// camera implements [steps.Camera].
type camera struct{ *session }

func (c *camera) folder() *files.Camera {
	return &files.Camera{Dir: c.ws.Nightly.Photographs, StateFile: filepath.Join(c.stateDir, "camera.json")}
}

func (c *camera) HasImported(day string) (bool, error) { return c.folder().HasImported(day) }

func (c *camera) Import(ctx context.Context, day string, isRequired bool) error {
	gone, err := erased.Load(ctx, c.ws.Client)
	if err != nil {
		return err
	}
	folder := c.folder()
	folder.IsErased = gone.Has
	intake, err := folder.Read(ctx, day)
	if err != nil {
		return c.ws.KeyErrorf("nightly: photographs: %w", err)
	}
	c.notes = append(c.notes, intake.Notes...)
	c.ws.Keep(intake.Warnings...)

	if len(intake.Examples) > 0 {
		options := api.Import{
			Space:     c.name,
			Split:     sample.Evaluation.String(),
			Origin:    string(evidence.Real),
			ExpiresIn: photographsExpireIn,
		}
		source := importing.SourceOf(folder.Dir, intake.Examples)
		if _, err := importSilently(ctx, c.ws.Client, c.photographsName(), options, source); err != nil {
			return err
		}
	}
	latest, err := c.Latest(ctx)
	if err != nil {
		return err
	}
	if latest.Version == 0 && isRequired {
		return c.ws.KeyErrorf("nightly: photographs: %s has no photographs up to %s.%s", folder.Dir, day,
			humanize.Optional(" %s", strings.Join(slices.Concat(intake.Notes, intake.Warnings), " ")))
	}
	return folder.MarkSeen(intake)
}

func (c *camera) Latest(ctx context.Context) (api.Dataset, error) {
	latest, err := c.ws.Client.Dataset(ctx, c.photographsName(), 0 /* the latest version */)
	if errors.Is(err, loop.ErrNotFound) {
		return api.Dataset{}, nil
	}
	return latest, err
}

func (c *camera) Alerts(ctx context.Context) ([]string, error) {
	list, err := c.ws.Client.Alerts(ctx, api.AlertOptions{})
	own := lists.Filter(list.Alerts, func(a api.Alert) bool { return a.Space == c.name && a.Rule == api.RulePhotographs })
	return lists.Map(own, func(a api.Alert) string { return a.ID }), err
}
