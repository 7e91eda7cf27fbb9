package assets

import (
	"bytes"
	"context"
	"errors"
	"io"

	"hone/api"
	"hone/api/spec"
	"hone/coordinator/state"
	"hone/internal/invalid"
	"hone/internal/license"
	"hone/loop"
	"hone/loop/space"
	"hone/server/httpapi/route"
)

// An asset is an imported file that a generator uses as an input. A space may draw assets with SQL queries on the
// catalogue. Freezing runs those queries once, when a version of the space is stored, and keeps the results as a list
// in the lake. Later imports therefore never change its samples.

// Frozen is a space with the results of its asset queries.
type Frozen spec.FrozenSpace

// Freeze runs the asset queries of a space, which was parsed from document (C37), on the public assets and those of
// the space's owner. It stores nothing.
func Freeze(ctx context.Context, s *route.Server, space loop.Space, owner string, document []byte) (*Frozen, error) {
	if !space.DrawsAssets() {
		return &Frozen{Space: space, Document: document}, nil
	}

	sequence := s.Node.Sequence()
	f, err := spec.FreezeAssets(document, owner, func(query string) ([]byte, error) {
		var rows limitedBuffer
		err := s.Assets.Stream(ctx, query, sequence, api.NDJSON, &rows)
		if rows.full {
			err = invalid.Errorf("", "the assets and their attributes take more than %d MiB", maxResult>>20).
				WithRemedy("select fewer")
		}
		return rows.Bytes(), err
	})
	return (*Frozen)(f), err
}

// maxResult bounds the result of an asset query, in bytes.
const maxResult = 256 << 20

// limitedBuffer fails once it would exceed maxResult.
type limitedBuffer struct {
	b    bytes.Buffer
	full bool
}

func (l *limitedBuffer) Bytes() []byte { return l.b.Bytes() }

func (l *limitedBuffer) Write(p []byte) (int, error) {
	l.full = l.full || l.b.Len()+len(p) > maxResult
	if l.full {
		return 0, errors.New("the result is too large")
	}
	return l.b.Write(p)
}

// Put stores the list of assets in the lake, under the current epoch of its garbage collection (C18). It keeps the list
// of the space's latest version if that is the same, so that an unchanged space gets no new version.
func (f *Frozen) Put(ctx context.Context, s *route.Server, epoch uint64) error {
	if f.Space.Assets == nil {
		return nil
	}

	var latest state.SpaceVersion
	s.View(ctx, func(s *state.State) { latest, _ = s.Space(f.Space.Name, 0) })
	if latest.Space != nil && latest.Space.Assets != nil && latest.Space.Assets.Digest == f.Space.Assets.Digest {
		f.Space.Assets = latest.Space.Assets
		return nil
	}

	object, err := s.Assets.PutList(ctx, epoch, f.Space.Assets.Rows, func(w io.Writer) error {
		_, err := w.Write(f.List)
		return err
	})
	if err == nil {
		f.Space.Assets = (*space.AssetList)(&object)
	}
	return err
}

// CheckLicenses rejects a campaign whose space has an asset, not yet withdrawn, that needs a forbidden licence.
func CheckLicenses(ctx context.Context, s *route.Server, space *loop.Space, forbidden []string) error {
	err := license.CheckList("forbid_licenses", forbidden)
	if err != nil || len(forbidden) == 0 || space.Assets == nil {
		return err
	}

	// A public space may draw its owner's private assets, whose licences also bind another owner's campaign.
	var owner string
	s.View(ctx, func(s *state.State) { owner = s.SpaceOwner(space.Name) })
	type licensed struct {
		License, Name string
		Assets        int
	}
	query := queries.Text("licenses", space.Name, space.Version, owner)
	rows, err := route.Select[licensed](ctx, s.TrustedQueries, query, s.Node.Sequence())
	if err != nil {
		return err
	}
	for _, row := range rows {
		if license.Forbidden(row.License, forbidden) {
			return invalid.Errorf("forbid_licenses",
				"the licence %s is forbidden, but space %s@%d has it in %d of its assets, such as %q",
				row.License, space.Name, space.Version, row.Assets, row.Name).
				WithRemedy("add AND license <> %s to the space's query, and put it again", api.SQLText(row.License))
		}
	}
	return nil
}
