package spacecmd

import (
	"cmp"
	"context"
	"io"
	"math"
	"path/filepath"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/api/spec"
	"hone/api/spec/specfile"
	"hone/cmd/cli/cmdutil"
	"hone/gpuworker/assetcache"
	"hone/gpuworker/program"
	"hone/internal/invalid"
	"hone/loop"
)

// spaceWithAssets parses the document of a space for a local trial of a generator. A space may draw assets: files on
// the server, such as meshes, that an SQL query selects. If it does, spaceWithAssets runs the queries without storing
// anything on the server, and returns a source that downloads assets into dir.
func spaceWithAssets(
	ctx context.Context, cmd *cli.Command, path string, text []byte, dir string,
) (*loop.Space, program.AssetSource, error) {
	space, err := spec.ParseSpace(text)
	if err != nil {
		return nil, nil, specfile.WithPath(path, err)
	}
	if !space.DrawsAssets() {
		return &space, nil, nil
	}

	client := cmdutil.NewClient(cmd)
	status, err := client.Status(ctx)
	if err != nil {
		return nil, nil, invalid.Errorf(path, "the space draws assets, which are on a server: %s", err)
	}

	caller, err := client.Whoami(ctx)
	if err != nil {
		return nil, nil, err
	}

	frozen, err := spec.FreezeAssets(text, cmp.Or(space.Owner, caller.Owner()), func(query string) ([]byte, error) {
		rows, err := client.SQLRows(ctx, query, status.Sequence, api.NDJSON)
		if err != nil {
			return nil, err
		}
		defer rows.Close()
		return io.ReadAll(rows)
	})
	if err != nil {
		return nil, nil, specfile.WithPath(path, err)
	}

	files, err := assetcache.Open(filepath.Join(dir, "assets"), math.MaxInt64, client.AssetContent)
	if err != nil {
		return nil, nil, err
	}
	return &frozen.Space, &trialAssets{&frozen.Space, assetcache.ParseList(frozen.List), files}, nil
}

// trialAssets downloads the assets of a trial.
type trialAssets struct {
	space *loop.Space
	list  assetcache.List
	files *assetcache.Cache
}

// Assets implements [program.AssetSource].
func (t *trialAssets) Assets(ctx context.Context, scenario loop.Scenario) (map[string]loop.LocalAsset, error) {
	drawn, err := t.list.Drawn(t.space, scenario, 0)
	if err != nil {
		return nil, err
	}
	local, release, err := t.files.Acquire(ctx, [][]loop.ListedAsset{drawn})
	if err != nil {
		return nil, err
	}
	release() // releasing them early is safe: the cache has no size limit, so only a full disk evicts them
	return local[0], nil
}
