package api

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/http"
	"net/url"

	"hone/loop"
)

// An asset is an input of generators, such as a 3D model or a seed document. A batch of assets is a tar. Its first
// entry, AssetBatchList, is a JSON list of [loop.Asset]. For each asset follow its content, named by its position in
// the list, and optionally a JPEG named by its position and ThumbnailSuffix.
const (
	AssetBatchList  = "assets.json"
	ThumbnailSuffix = ".jpg"
	MaxAssetBatch   = 1000
)

// AssetsImported is the response to POST /v1/assets.
type AssetsImported struct {
	Assets    int    `json:"assets"`
	Sequence  uint64 `json:"sequence" doc:"Queries at this sequence have the assets"`
	PrivateTo string `json:"private_to,omitempty" doc:"The owner to whom the assets are private"`
}

// WithdrawAssets is the body of POST /v1/assets/withdraw.
type WithdrawAssets struct {
	Digests []loop.Digest `json:"digests" minItems:"1" maxItems:"10000"`
	Samples bool          `json:"samples,omitempty" doc:"Also withdraw every sample that contains one of the assets"`
	Delete  bool          `json:"delete,omitempty" doc:"Also delete the assets' contents and thumbnails, which the next garbage collection purges. This needs a reason"`
	DryRun  bool          `json:"dry_run,omitempty" doc:"Only name the samples"`
	Steer
}

// AssetsWithdrawn is the response to POST /v1/assets/withdraw.
type AssetsWithdrawn struct {
	Samples  int64         `json:"samples" doc:"The committed samples that contain one of the assets, excluding those withdrawn earlier"`
	Named    []AssetSample `json:"named" doc:"The first 100,000 of them"`
	Versions []string      `json:"versions" example:"loop@3" doc:"The dataset versions that now carry an advisory"`
}

// AssetSample is a sample that contains an asset.
type AssetSample struct {
	Name   string      `json:"name" example:"loop/r3-t0-i17-a0"`
	Digest loop.Digest `json:"digest"`
}

// AssetWithdrawals is the response to GET /v1/assets/withdrawals.
type AssetWithdrawals struct {
	Withdrawals []*loop.AssetWithdrawal `json:"withdrawals" doc:"Oldest first, without those that the request skips"`
}

// DatasetAssets is the response to GET /v1/datasets/NAME/VERSION/assets.
type DatasetAssets struct {
	Assets []UsedAsset `json:"assets" doc:"By name"`
}

// UsedAsset is an asset in the samples of a dataset version, with its current licence.
type UsedAsset struct {
	Name        string      `json:"name"`
	Digest      loop.Digest `json:"digest"`
	Samples     int64       `json:"samples"`
	License     string      `json:"license" example:"CC-BY-4.0"`
	Attribution string      `json:"attribution,omitempty"`
	Source      string      `json:"source,omitempty"`
	Withdrawn   bool        `json:"withdrawn,omitempty"`
	ForbiddenBy string      `json:"forbidden_by,omitempty" doc:"A campaign of these samples that forbids the licence"`
}

// CatalogueAsset is a row of the SQL view assets.
type CatalogueAsset struct {
	loop.Asset
	Thumbnail  bool   `json:"thumbnail" doc:"Whether it has a thumbnail"`
	Withdrawn  bool   `json:"withdrawn"`
	Owner      string `json:"owner,omitempty" doc:"The owner of the token that imported it"`
	Visibility string `json:"visibility,omitempty" doc:"private to its owner, or public. An asset without a visibility is public"`
}

// AssetPage is the response to GET /v1/assets.
type AssetPage struct {
	Assets []CatalogueAsset `json:"assets" doc:"By name"`
	Total  int              `json:"total" doc:"The number of assets that match"`
}

// AssetPage returns a page of the catalogue, which is the server's list of imported assets. It ignores q.Sort.
func (c *Client) AssetPage(ctx context.Context, q ListQuery) (AssetPage, error) {
	return get[AssetPage](ctx, c, "/v1/assets", q.values())
}

// ImportAssets adds a batch of assets to the catalogue. Repeating it changes nothing. The assets are private to the
// owner of the client's token, if it has one.
func (c *Client) ImportAssets(ctx context.Context, batch io.ReadSeeker) (AssetsImported, error) {
	return c.ImportAssetsAs(ctx, batch, "")
}

// ImportAssetsAs is [Client.ImportAssets] with a visibility: [loop.PrivateAssets], [loop.PublicAssets], or "" for the
// default.
func (c *Client) ImportAssetsAs(ctx context.Context, batch io.ReadSeeker, visibility string) (AssetsImported, error) {
	open, size, err := reopen(batch)
	if err != nil {
		return AssetsImported{}, err
	}

	return do[AssetsImported](ctx, c, request{
		method: http.MethodPost,
		path:   "/v1/assets",
		query:  withOptional(url.Values{}, "visibility", visibility),
		header: http.Header{"Content-Type": {"application/x-tar"}},
		body:   open,
		size:   size,
	})
}

// WithdrawAssets withdraws assets, and names the samples that contain them.
func (c *Client) WithdrawAssets(ctx context.Context, w WithdrawAssets) (AssetsWithdrawn, error) {
	return postLong(ctx, c, "/v1/assets/withdraw", w, func(r OperationResult) *AssetsWithdrawn { return r.Withdrawn })
}

// AssetWithdrawals returns the withdrawals of assets, except the first skip.
func (c *Client) AssetWithdrawals(ctx context.Context, skip int) (AssetWithdrawals, error) {
	return get[AssetWithdrawals](ctx, c, "/v1/assets/withdrawals", url.Values{"skip": {number(skip)}})
}

// DatasetAssets returns the assets in the samples of a dataset version.
func (c *Client) DatasetAssets(ctx context.Context, name string, version int) (DatasetAssets, error) {
	return get[DatasetAssets](ctx, c, v1Path("datasets", name, number(version), "assets"), nil)
}

// AssetContent writes the content of an asset, and verifies its size and digest. An interrupted download is resumed.
// After an error, discard what was written.
func (c *Client) AssetContent(ctx context.Context, digest loop.Digest, size int64, to io.Writer) error {
	return c.downloadVerified(ctx, v1Path("assets", digest.String(), "content"), digest, size, to)
}

// SpaceAssets writes the list of assets of a space's version, like AssetContent.
func (c *Client) SpaceAssets(ctx context.Context, space *loop.Space, to io.Writer) error {
	return c.downloadVerified(ctx, v1Path("spaces", space.Name, number(space.Version), "assets"),
		space.Assets.Digest, space.Assets.Bytes, to)
}

// downloadVerified writes the size bytes at path, resuming after interruptions, and then checks their digest.
func (c *Client) downloadVerified(
	ctx context.Context, path string, digest loop.Digest, size int64, to io.Writer,
) error {
	sum := sha256.New()
	written := int64(0)

	// readResuming calls the function again after each truncatedError, and each call asks for the missing bytes.
	err := c.readResuming(ctx, func() (progressed bool, err error) {
		resp, err := c.tryServers(ctx, request{
			method: http.MethodGet,
			path:   path,
			query:  url.Values{"from": {fmt.Sprint(written)}},
		})
		if err != nil {
			return false, err
		}
		defer resp.Body.Close()

		body := &recordingReader{Reader: resp.Body}
		n, err := io.CopyN(io.MultiWriter(to, sum), body, size-written)
		written += n

		// A failed read or an early end of the response can be resumed. A failed write cannot.
		if err != nil && (body.err != nil || errors.Is(err, io.EOF)) {
			err = &truncatedError{err}
		}
		return n > 0, err
	})
	if got := loop.Digest(sum.Sum(nil)); err == nil && got != digest {
		return fmt.Errorf("GET %s: the bytes have the digest %s: the lake or the network has damaged them", path, got)
	}
	return err
}

// Assets yields the rows of the view assets that an SQL condition selects, sorted by name. A limit of 0 means all.
// atLeast is a sequence, such as [AssetsImported.Sequence]: the query sees at least the changes up to it.
func (c *Client) Assets(ctx context.Context, where string, limit int, atLeast uint64) iter.Seq2[CatalogueAsset, error] {
	query := queries.Text("assets", where)
	if limit > 0 {
		query += " LIMIT " + number(limit)
	}
	return QueryRows[CatalogueAsset](ctx, c, query, atLeast)
}

// QueryRows yields all rows of a query, each decoded from a JSON object of its columns. An error is yielded last.
// The query sees at least the changes up to the sequence atLeast.
func QueryRows[T any](ctx context.Context, c *Client, query string, atLeast uint64) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		body, err := c.SQLRows(ctx, query, atLeast, NDJSON)
		if err != nil {
			yield(*new(T), err)
			return
		}
		defer body.Close()
		DecodeLines[T](body)(yield)
	}
}

// DecodeLines yields the values of NDJSON. An error is yielded last.
func DecodeLines[T any](r io.Reader) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		lines := json.NewDecoder(r)
		for {
			var value T
			err := lines.Decode(&value)
			if errors.Is(err, io.EOF) {
				return
			}
			if !yield(value, err) || err != nil {
				return
			}
		}
	}
}
