package code

import (
	"archive/tar"
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
	"hone/api/code"
	"hone/coordinator/state"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
)

const (
	maxManifestBytes = 16 << 20
	// maxValues bounds the memory for decoding, in which an empty value takes as much as any other.
	maxValues = 20 * code.MaxFiles
	// recentVersions is the number of a space's versions whose contents need not be sent again.
	recentVersions = 8
	tarBlock       = 512
)

type uploadRequest struct {
	CodePath
	body io.Reader
}

// Resolve keeps the body, which is streamed.
func (r *uploadRequest) Resolve(ctx huma.Context) []error {
	r.body = ctx.BodyReader()
	return nil
}

// read decodes and validates the start of the body, and leaves the contents.
func (r *uploadRequest) read() (upload code.Upload, _ error) {
	decoder := json.NewDecoder(io.LimitReader(r.body, maxManifestBytes))
	var text json.RawMessage
	if decoder.Decode(&text) != nil || bytes.Count(text, []byte(",")) > maxValues || json.Unmarshal(text, &upload) != nil {
		return upload, invalid.Errorf("body", "it does not begin with a manifest of at most %d MiB and %d files",
			maxManifestBytes>>20, code.MaxFiles)
	}
	r.body = io.MultiReader(decoder.Buffered(), r.body)

	err := upload.Manifest.Validate()
	if err == nil && upload.WithFiles {
		err = upload.Manifest.CheckSize()
	}
	if err == nil && !upload.IsOffer && !upload.Manifest.Identifies(r.Name, r.Generator) {
		err = invalid.Errorf("generator", "%q does not end with the manifest's digest", r.Generator)
	}
	return upload, err
}

func (c *routes) store(ctx context.Context, in *uploadRequest) (out code.UploadResult, _ error) {
	upload, err := in.read()
	if err != nil {
		return out, err
	}
	if upload.IsOffer {
		return out, c.renewOffer(ctx, &in.CodePath)
	}

	epoch := c.Node.Epoch()
	record := state.Code{Space: in.Name, Generator: in.Generator}
	var earlier state.Code
	describe := code.Measure // every token that sees the space can read its audit rows
	c.View(ctx, func(s *state.State) {
		earlier, _ = s.Code(in.Generator)
		if s.PrivateTo(state.SpaceKind, in.Name) != "" {
			describe = code.Summarise
		}
		if upload.WithFiles {
			record.Owner = s.SpaceOwner(in.Name)
		}
	})
	if record.Owner == "" && earlier.Owner != "" { // keep the files, which another run may need
		c.fleet.request(in.Generator)
		return out, nil
	}

	stored := &list{Manifest: upload.Manifest, Addresses: map[string]loop.Address{}}
	reason := "listed " + describe(upload.Manifest.Files)
	if record.Owner != "" {
		out.Missing, err = c.storeFiles(ctx, in, &upload, epoch, stored)
		if err != nil || len(out.Missing) > 0 {
			return out, err
		}
		reason = "sent " + describe(upload.Manifest.Sent())
	}

	object, err := c.Assets.PutList(ctx, epoch, 1, func(w io.Writer) error { return json.NewEncoder(w).Encode(stored) })
	if err != nil {
		return out, err
	}
	record.List = object.Key
	packs := lists.Map(lists.SortedValues(stored.Addresses), func(a loop.Address) string { return a.Key })
	record.Packs = lists.SortedKeys(lists.Set(packs))

	_, err = c.Node.Propose(ctx, state.Command{PutCode: &state.PutCode{Code: record, Reason: humanize.Clip(reason, 500)}})
	if errors.Is(err, loop.ErrEpochClosed) { // the body cannot be read again
		err = api.NewProblem(http.StatusServiceUnavailable, "the lake was collected during the upload; retry it")
	}
	if err == nil {
		c.fleet.request(in.Generator)
	}
	return out, err
}

func (c *routes) renewOffer(ctx context.Context, in *CodePath) error {
	_, err := c.find(ctx, in)
	if err == nil {
		c.CodeOffers.Renew(in.Generator)
	}
	return err
}

// storeFiles sets the addresses of a list. If the upload lacks any content, it returns all that it must have.
func (c *routes) storeFiles(
	ctx context.Context, in *uploadRequest, upload *code.Upload, epoch uint64, stored *list,
) (missing []loop.Digest, _ error) {
	known, err := c.knownContents(ctx, &in.CodePath)
	if err != nil {
		return nil, err
	}

	sizes := map[loop.Digest]int64{}
	for _, f := range upload.Manifest.Sent() {
		address, isKnown := known[f.Digest.String()]
		if isKnown {
			stored.Addresses[f.Digest.String()] = address
		} else if f.Bytes > 0 && sizes[f.Digest] == 0 {
			missing = append(missing, f.Digest)
		}
		sizes[f.Digest] = f.Bytes
	}
	if len(missing) == 0 || !slices.Equal(missing, upload.Attached) {
		return missing, nil
	}

	offsets := map[loop.Digest]int64{}
	pack, err := c.Assets.PutPack(ctx, epoch, int64(len(missing)), func(w io.Writer) error {
		archive := tar.NewWriter(w)
		var end int64
		for _, digest := range missing {
			if err := copyContent(archive, in.body, digest, sizes[digest]); err != nil {
				return err
			}
			offsets[digest] = end + tarBlock
			end += tarBlock + (sizes[digest]+tarBlock-1)/tarBlock*tarBlock
		}
		return archive.Close()
	})
	for digest, offset := range offsets {
		stored.Addresses[digest.String()] = loop.Address{Key: pack.Key, Offset: offset, Length: sizes[digest]}
	}
	return nil, err
}

// copyContent adds a file to a pack, and verifies its digest (C16).
func copyContent(archive *tar.Writer, from io.Reader, digest loop.Digest, size int64) error {
	// The name differs from an asset's, so that deleting an asset can never affect this pack.
	header := &tar.Header{Name: fmt.Sprintf("%x.code", digest[:]), Size: size, Mode: 0o644, Format: tar.FormatUSTAR}
	if err := archive.WriteHeader(header); err != nil {
		return err
	}

	sum := sha256.New()
	_, err := io.CopyN(io.MultiWriter(archive, sum), from, size)
	switch {
	case errors.Is(err, io.ErrUnexpectedEOF):
		return api.NewProblem(http.StatusServiceUnavailable, "the upload was interrupted; retry it")
	case err != nil && !errors.Is(err, io.EOF):
		return err
	case loop.Digest(sum.Sum(nil)) != digest:
		return invalid.Errorf("body", "a file does not have the digest %s", digest).WithRemedy("if it has just changed, run again")
	}
	return nil
}

// knownContents returns the addresses of the contents that a space has already. Those of other spaces and former
// owners do not count, because knowing a digest must not give access to a file.
func (c *routes) knownContents(ctx context.Context, in *CodePath) (map[string]loop.Address, error) {
	var versions []state.Code
	c.View(ctx, func(s *state.State) {
		owner := s.SpaceOwner(in.Name)
		versions = lists.Filter(s.AllCode(), func(v state.Code) bool { return v.Space == in.Name && v.Owner == owner })
	})

	known := map[string]loop.Address{}
	for i, v := range versions {
		if i < len(versions)-recentVersions && v.Generator != in.Generator {
			continue
		}
		l, err := c.read(ctx, v.List)
		if err != nil {
			return nil, err
		}
		maps.Copy(known, l.Addresses)
	}
	return known, nil
}
