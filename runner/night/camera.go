package night

import (
	"context"
	"errors"
	"slices"
	"strings"

	"hone/api"
	"hone/dataset/files/importing"
	"hone/internal/filetree"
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
	return &files.Camera{Dir: c.ws.Nightly.Photographs, StateDir: c.stateDir}
}

func (c *camera) HasImported(day string) (bool, error) { return c.folder().HasImported(day), nil }

func (c *camera) DarkSites() []api.DarkSite { return c.folder().DarkSites() }

func (c *camera) Import(ctx context.Context, day string, isRequired bool) error {
	folder := c.folder()
	if isRequired && !filetree.IsDir(folder.Dir) {
		return c.ws.KeyErrorf("nightly: photographs: there is no folder %s", folder.Dir)
	}
	gone, err := erased.Load(ctx, c.ws.Client)
	if err != nil {
		return err
	}
	folder.IsErased = gone.Has
	folder.Imported = func() ([]loop.Digest, error) { return c.imported(ctx) }
	intake, err := folder.Read(ctx, day)
	if err != nil {
		return c.ws.KeyErrorf("nightly: photographs: %w", err)
	}
	defer intake.Close()

	// The result has the account too, but a night that fails has only its log.
	notes, warnings := intake.Account.Describe(folder.Dir)
	said := humanize.Printable(strings.Join(slices.Concat(notes, warnings), " "))
	if said != "" {
		c.ws.Notef("%s", said)
	}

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
			humanize.Optional(" %s", said))
	}
	return intake.MarkSeen()
}

// imported returns the digests of the photographs that the server has.
func (c *camera) imported(ctx context.Context) (digests []loop.Digest, _ error) {
	for row, err := range files.RowsOfVersions(ctx, c.ws.Client, c.photographsName()) {
		if err != nil {
			return nil, err
		}
		digests = append(digests, row.Digest)
	}
	return digests, nil
}

// report adds the account of tonight's files to the notes and the warnings, and returns it. It may be nil.
func (c *camera) report() *files.Account {
	account := c.folder().Account(c.day)
	if account != nil {
		notes, warnings := account.Describe(c.ws.Nightly.Photographs)
		c.notes = append(notes, c.notes...)
		c.ws.Keep(warnings...)
	}
	return account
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
