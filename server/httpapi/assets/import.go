package assets

import (
	"archive/tar"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
	"hone/coordinator/state"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/license"
	"hone/loop"
	"hone/server/httpapi/route"
)

// maxListBytes bounds a batch's list, and maxBatchBytes its body.
const (
	maxListBytes  = 32 << 20
	maxBatchBytes = loop.MaxAssetBytes + 1<<30
)

// batch is the body of an import, which is streamed. It is a tar with these entries:
//
//	assets.json  the list of the assets, with their digests and sizes
//	0            the content of the first asset
//	0.jpg        its thumbnail, which is optional
//	1, ...       and so on
type batch struct {
	Visibility string `query:"visibility" enum:"private,public" doc:"Default: private to the token's first owner, or public if it has none. If stated, it also applies to equal assets of that owner, or without a visibility"`
	body       io.Reader
}

// Resolve keeps the body for importAssets.
func (b *batch) Resolve(ctx huma.Context) []error {
	b.body = ctx.BodyReader()
	return nil
}

// errorTrackingReader records why a body could not be read, to tell a lost connection from a malformed tar.
type errorTrackingReader struct {
	io.Reader
	readErr error
}

func (r *errorTrackingReader) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		r.readErr = err
	}
	return n, err
}

func (c *routes) importAssets(ctx context.Context, in *batch) (api.AssetsImported, error) {
	change := loop.AssetImport{Owner: route.Caller(ctx).Owner(), Visibility: in.Visibility}
	switch {
	case change.Owner == "" && change.Visibility == loop.PrivateAssets:
		return api.AssetsImported{}, invalid.Errorf("visibility", "assets can only be private to an owner").
			WithRemedy("use a token that was created with --owner")
	case change.Owner == "" && c.Node.EncodingVersion() >= state.PrivateRealData: // C25
		change.Visibility = loop.PublicAssets
	}

	body := &errorTrackingReader{Reader: io.LimitReader(in.body, maxBatchBytes)}
	out, err := c.store(ctx, tar.NewReader(body), change)
	switch {
	case err != nil && body.readErr != nil:
		err = api.NewProblem(http.StatusServiceUnavailable,
			"the upload was interrupted: "+body.readErr.Error()+"; retry it")
	case errors.Is(err, loop.ErrEpochClosed): // the body cannot be read again
		err = api.NewProblem(http.StatusServiceUnavailable, "the lake was collected during the upload; retry it")
	}
	return out, err
}

// store writes a batch to the lake, and then commits it (C17). It writes two objects: the pack, a tar of the contents
// and thumbnails, and the list, which has a JSON line per asset with its addresses in the pack.
func (c *routes) store(ctx context.Context, in *tar.Reader, change loop.AssetImport) (out api.AssetsImported, err error) {
	assets, err := c.readList(ctx, in)
	if err != nil {
		return out, err
	}

	epoch := c.Node.Epoch() // the commit fails if garbage collection or an erasure closes this epoch meanwhile (C18)
	if err := c.refuseErased(ctx, assets); err != nil {
		return out, err
	}

	change.Pack, err = c.Assets.PutPack(ctx, epoch, int64(len(assets)), func(w io.Writer) error {
		return pack(w, in, assets)
	})
	if err != nil {
		return out, err
	}

	change.List, err = c.Assets.PutList(ctx, epoch, int64(len(assets)), func(w io.Writer) error {
		lines := json.NewEncoder(w)
		for _, a := range assets {
			a.Content.Key = change.Pack.Key
			if a.Thumbnail.Length > 0 {
				a.Thumbnail.Key = change.Pack.Key
			}
			if err := lines.Encode(a); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return out, err
	}

	event, err := c.Node.Propose(ctx, state.Command{ChangeAssets: &loop.AssetChange{Import: &change}})
	if err != nil {
		return out, err
	}
	return api.AssetsImported{
		Assets:    len(assets),
		Sequence:  event.(state.AssetsChanged).Sequence,
		PrivateTo: change.PrivateTo(),
	}, nil
}

// refuseErased returns a conflict that names the assets whose content is an erased example (C35).
func (c *routes) refuseErased(ctx context.Context, assets []loop.StoredAsset) error {
	gone, err := c.ErasedExamples(ctx)
	if err != nil {
		return err
	}

	var names []string
	for i := range assets {
		if gone.HasDigest(assets[i].Digest) {
			names = append(names, assets[i].Name)
		}
	}
	if names == nil {
		return nil
	}
	return loop.Conflict("digest", "the server has erased the content of %s: remove %s from the import",
		humanize.Count(len(names), "asset"), humanize.List(humanize.Abbreviate(names, 50)))
}

func malformed(format string, args ...any) error {
	return invalid.Errorf("body", format, args...).
		WithRemedy("a tar of %s, then each asset's content and thumbnail", api.AssetBatchList)
}

// readList reads and validates the first entry of a batch.
func (c *routes) readList(ctx context.Context, in *tar.Reader) ([]loop.StoredAsset, error) {
	h, err := in.Next()
	if err != nil || h.Name != api.AssetBatchList || h.Size > maxListBytes {
		return nil, malformed("it does not begin with %s, of at most %d MiB", api.AssetBatchList, maxListBytes>>20)
	}

	list := json.NewDecoder(in)
	if token, err := list.Token(); err != nil || token != json.Delim('[') {
		return nil, malformed("%s is not a list", api.AssetBatchList)
	}

	// Decode one asset at a time, so that the size limit applies before a huge list is in memory.
	var assets []loop.StoredAsset
	names := map[string]bool{}
	licences := map[string]string{} // the normalised form of each licence, by the form in the list
	for list.More() && len(assets) < api.MaxAssetBatch {
		var a loop.Asset
		if err := list.Decode(&a); err != nil {
			return nil, malformed("%s: %v", api.AssetBatchList, err)
		}

		err := a.Validate()
		if err == nil && licences[a.License] == "" {
			licences[a.License], err = license.Normalise(a.License)
		}
		if invalid, ok := errors.AsType[*loop.Error](err); ok { // neither returns another kind of error
			invalid.Field = fmt.Sprintf("assets[%d].%s", len(assets), invalid.Field)
			return nil, invalid
		}

		withdrawn := false
		c.View(ctx, func(s *state.State) { withdrawn = s.AssetWithdrawn(a.Digest) })
		if withdrawn {
			return nil, loop.Conflict("digest", "the content of asset %q is withdrawn", a.Name)
		}
		if names[a.Name] {
			return nil, malformed("it has the asset %q twice", a.Name)
		}

		a.License = licences[a.License]
		names[a.Name] = true
		assets = append(assets, loop.StoredAsset{Asset: a})
	}

	if len(assets) == 0 || list.More() {
		return nil, malformed("a batch has 1 to %d assets", api.MaxAssetBatch)
	}
	return assets, nil
}

// countingWriter counts the bytes written, and keeps the first error.
type countingWriter struct {
	io.Writer
	n   int64
	err error
}

func (w *countingWriter) Write(p []byte) (int, error) {
	n, err := w.Writer.Write(p)
	w.n += int64(n)
	if w.err == nil {
		w.err = err
	}
	return n, err
}

// pack copies the remaining entries of a batch into a pack, verifies each digest (C16), and records the offsets.
func pack(w io.Writer, in *tar.Reader, assets []loop.StoredAsset) error {
	counted := &countingWriter{Writer: w}
	out := tar.NewWriter(counted)

	// header is the batch's current entry. copyEntry copies that entry into the pack under a new name, and reads the
	// next header.
	header, nextErr := in.Next()
	copyEntry := func(name string) (address loop.Address, digest loop.Digest, err error) {
		if err := out.WriteHeader(&tar.Header{Name: name, Size: header.Size, Mode: 0o644}); err != nil {
			return address, digest, err
		}

		address = loop.Address{Offset: counted.n, Length: header.Size}
		sum := sha256.New()
		if _, err := io.CopyN(io.MultiWriter(out, sum), in, header.Size); err != nil {
			if counted.err == nil { // writing succeeded, so reading failed
				err = malformed("entry %s is cut short", header.Name)
			}
			return address, digest, err
		}

		header, nextErr = in.Next()
		return address, loop.Digest(sum.Sum(nil)), nil
	}

	// The entries of asset i are its content, named i, and then optionally its thumbnail.
	for i := range assets {
		a := &assets[i]
		name := strconv.Itoa(i)
		if nextErr != nil || header.Name != name || header.Size != a.Bytes {
			return malformed("entry %s, with the %d bytes of asset %q, is missing", name, a.Bytes, a.Name)
		}

		var digest loop.Digest
		var err error
		a.Content, digest, err = copyEntry(fmt.Sprintf("%x", a.Digest[:]))
		if err != nil {
			return err
		}
		if digest != a.Digest {
			return invalid.Errorf(fmt.Sprintf("assets[%d].digest", i),
				"the content of asset %q has the digest %s, not %s", a.Name, digest, a.Digest)
		}
		if nextErr != nil || header.Name != name+api.ThumbnailSuffix {
			continue
		}

		if header.Size > loop.MaxAssetThumbnail {
			return malformed("the thumbnail of asset %q has more than %d KiB", a.Name, loop.MaxAssetThumbnail>>10)
		}
		a.Thumbnail, _, err = copyEntry(fmt.Sprintf("%x%s", a.Digest[:], api.ThumbnailSuffix))
		if err != nil {
			return err
		}
	}

	if !errors.Is(nextErr, io.EOF) {
		return malformed("it goes on after the last asset")
	}
	return out.Close()
}
