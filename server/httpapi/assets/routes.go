package assets

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strconv"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
	"hone/coordinator/state"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/sample"
	"hone/loop/space"
	"hone/server/httpapi/route"
)

type routes struct{ *route.Server }

const tag = "Assets"

// Register adds the routes of assets.
func Register(to huma.API, s *route.Server) {
	c := &routes{s}

	o := route.Post("/v1/assets", "import-assets",
		"Add a batch of assets to the catalogue", tag, api.RoleTuner)
	o.RequestBody = &huma.RequestBody{Required: true, Content: map[string]*huma.MediaType{"application/x-tar": {}}}
	o.MaxBodyBytes = maxBatchBytes
	o.Metadata = map[string]any{route.StreamedBody: true}
	route.Add(to, c, c.importAssets, o,
		"The body is a tar. Its first entry, assets.json, lists up to 1,000 assets, each with name, digest, bytes,",
		"kind, file, files and license, and optionally format, tags, attributes, source and attribution. For each",
		"asset follow its content, named 0, 1 and so on, and optionally its thumbnail, such as 0.jpg. An asset",
		"replaces an earlier one of its name and visibility.")

	route.Add(to, c, c.list,
		route.Get("/v1/assets", "list-assets",
			"List assets", tag, api.RoleViewer),
		"For any other condition, query the table assets.")

	// A withdrawal is a long-running operation. result selects the field in which the operation stores its response.
	result := func(r *api.OperationResult) **api.AssetsWithdrawn { return &r.Withdrawn }
	route.RegisterLong(to, s, c.withdraw, result,
		route.Post("/v1/assets/withdraw", "withdraw-assets",
			"Withdraw assets, and name or withdraw their samples", tag, api.RoleOperator),
		"New versions of spaces leave the assets out, and running campaigns draw others with the same levels. A",
		"withdrawal is final.")

	route.Add(to, c, c.withdrawals,
		route.Get("/v1/assets/withdrawals", "list-asset-withdrawals",
			"List the withdrawals of assets", tag, api.RoleViewer, api.RoleWorker))

	route.AddStream(to, c, c.content,
		route.Get("/v1/assets/{digest}/content", "asset-content",
			"Download an asset", tag, api.RoleViewer, api.RoleWorker),
		"application/octet-stream", "The asset's file or, if it has several, a tar of them")

	route.AddStream(to, c, c.thumbnail,
		route.Get("/v1/assets/{digest}/thumbnail", "asset-thumbnail",
			"Get an asset's thumbnail", tag, api.RoleViewer),
		"image/jpeg", "The thumbnail")

	route.AddStream(to, c, c.spaceAssets,
		route.Get("/v1/spaces/{name}/{version}/assets", "space-assets",
			"Download the assets that a space's version draws from", tag, api.RoleViewer, api.RoleWorker),
		api.NDJSON, "One line per asset and factor")
}

type pageRequest struct {
	Search string `query:"q" maxLength:"200" doc:"Only assets whose name, kind, licence, tags or attributes (as NAME=VALUE) contain each of these words, in any case"`
	Offset int    `query:"offset" minimum:"0" maximum:"1000000000" doc:"The number of assets to skip"`
	Limit  int    `query:"limit" minimum:"1" maximum:"1000" default:"100" doc:"The maximum number of assets"`
}

func (c *routes) list(ctx context.Context, in *pageRequest) (api.AssetPage, error) {
	return c.Assets.AssetPage(ctx, api.ListQuery{
		Search: in.Search,
		Offset: in.Offset,
		Limit:  in.Limit,
	}, c.Node.Sequence())
}

type contentRequest struct {
	route.DigestPath
	From int64 `query:"from" minimum:"0" doc:"The first byte to return. Use it to resume a download"`
}

type spaceAssetsRequest struct {
	Name    string `path:"name" example:"shapes"`
	Version int    `path:"version" minimum:"1"`
	From    int64  `query:"from" minimum:"0" doc:"The first byte to return. Use it to resume a download"`
}

// visible returns the assets with some digests that the caller may see (C39).
func (c *routes) visible(ctx context.Context, digests []loop.Digest) ([]loop.StoredAsset, error) {
	found, err := c.Assets.Assets(ctx, digests, c.Node.Sequence())
	return lists.Filter(found, func(a loop.StoredAsset) bool { return route.AccessOf(ctx).CanSee(a.PrivateTo) }), err
}

// find returns the assets with a digest whose bytes are not deleted: at least one, or an error.
func (c *routes) find(ctx context.Context, text string) ([]loop.StoredAsset, error) {
	digest, err := sample.ParseDigest(text)
	if err != nil {
		return nil, err
	}

	found, err := c.visible(ctx, []loop.Digest{digest})
	if err != nil {
		return nil, err
	}
	if len(found) == 0 {
		return nil, loop.NotFound("digest", "there is no asset %s", digest)
	}

	c.View(ctx, func(s *state.State) {
		if d := s.AssetDeletion(digest); d != nil {
			err = api.NewProblem(http.StatusGone, fmt.Sprintf("asset %s was deleted: %s", digest, d.Reason))
		}
	})
	return found, err
}

// content sends an asset's bytes. Several names may share a digest, and so their content: the first one serves.
func (c *routes) content(ctx context.Context, in *contentRequest) (*huma.StreamResponse, error) {
	found, err := c.find(ctx, in.Digest)
	if err != nil {
		return nil, err
	}
	return Send(ctx, c.Objects, found[0].Content, in.From, "application/octet-stream")
}

// thumbnail sends the thumbnail of the first asset with that digest that has one.
func (c *routes) thumbnail(ctx context.Context, in *route.DigestPath) (*huma.StreamResponse, error) {
	found, err := c.find(ctx, in.Digest)
	i := slices.IndexFunc(found, func(a loop.StoredAsset) bool { return a.Thumbnail.Length > 0 })
	if err == nil && i < 0 {
		err = loop.NotFound("digest", "asset %s has no thumbnail", in.Digest)
	}
	if err != nil {
		return nil, err
	}
	return Send(ctx, c.Objects, found[i].Thumbnail, 0, "image/jpeg")
}

func (c *routes) spaceAssets(ctx context.Context, in *spaceAssetsRequest) (*huma.StreamResponse, error) {
	var list *space.AssetList
	c.View(ctx, func(s *state.State) {
		if v, ok := s.Space(in.Name, in.Version); ok {
			list = v.Space.Assets
		}
	})
	if list == nil {
		return nil, loop.NotFound("space", "there is no space %s@%d that draws assets", in.Name, in.Version)
	}
	return Send(ctx, c.Objects, loop.Address{Key: list.Key, Length: list.Bytes}, in.From, api.NDJSON)
}

// chunkSize bounds the memory of one download.
const chunkSize = 4 << 20

// Send streams a range of an object, from one of its bytes on.
func Send(
	ctx context.Context, objects route.Objects, address loop.Address, from int64, contentType string,
) (*huma.StreamResponse, error) {
	if from >= address.Length {
		return nil, invalid.Errorf("from", "there are only %d bytes", address.Length)
	}

	nextChunk := func() ([]byte, error) {
		b, err := objects.ReadRange(ctx, address.Key, address.Offset+from, min(chunkSize, address.Length-from))
		from += int64(len(b))
		return b, err
	}

	// Read the first chunk now, while an error can still set the status.
	length := address.Length - from
	b, err := nextChunk()
	if err != nil {
		return nil, err
	}

	return &huma.StreamResponse{Body: func(response huma.Context) {
		response.SetHeader("Content-Type", contentType)
		response.SetHeader("Content-Length", strconv.FormatInt(length, 10))
		response.SetHeader("X-Content-Type-Options", "nosniff")
		response.SetHeader("Cache-Control", "private, max-age=86400")

		// After an error the client notices the short body, and asks for the rest.
		_, err = response.BodyWriter().Write(b)
		for err == nil && from < address.Length {
			b, err = nextChunk()
			if err == nil {
				_, err = response.BodyWriter().Write(b)
			}
		}
	}}, nil
}

// ReadList calls each with the assets of a space's version, in the order of their slots (see [loop.ListedAsset]).
func ReadList(ctx context.Context, objects route.Objects, list *space.AssetList, each func(*loop.ListedAsset)) error {
	n, err := readLines(ctx, objects, list.Key, each)
	if err == nil && n != list.Rows {
		return fmt.Errorf("read %s: %d assets, expected %d", list.Key, n, list.Rows)
	}
	return err
}

// readLines calls each with the lines of a list of assets, and counts them.
func readLines[T any](ctx context.Context, objects route.Objects, key string, each func(*T)) (n int64, _ error) {
	object, _, err := objects.OpenObject(ctx, key)
	if err != nil {
		return 0, fmt.Errorf("open the list of assets: %w", err)
	}
	defer object.Close()

	for a, err := range api.DecodeLines[T](object) {
		if err != nil {
			return 0, fmt.Errorf("read %s: %w", key, err)
		}
		each(&a)
		n++
	}
	return n, nil
}
