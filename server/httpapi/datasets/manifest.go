package datasets

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"slices"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
	"hone/coordinator/state"
)

type manifestRequest struct {
	DatasetPath
	Base string `query:"base" doc:"An earlier version's manifest_sha256. If this version only appends rows to it, the response lists only those, and its digest is in the header Hone-Appended"`
}

// manifest sends the bytes that hash to the version's digest, or only the rows that the version appends to a base.
func (c *routes) manifest(ctx context.Context, in *manifestRequest) (*huma.StreamResponse, error) {
	d, err := c.VersionWithDigest(ctx, in.Name, in.Version)
	if err != nil {
		return nil, err
	}
	base := c.prefixOf(ctx, &d, func(v *state.DatasetVersion) bool { return v.Manifest.Digest.String() == in.Base })
	first := int64(base.Samples)

	// The version's digest cannot be computed from the base's, so the appended rows get their own.
	size := d.Manifest.Bytes
	sum := sha256.New()
	object, err := c.Objects.OpenManifest(ctx, d.Manifest.Key, first)
	if err == nil && first > 0 {
		size, err = io.Copy(sum, object)
		object.Close()
		if err == nil {
			object, err = c.Objects.OpenManifest(ctx, d.Manifest.Key, first)
		}
	}
	if err != nil {
		return nil, fmt.Errorf("open manifest: %w", err)
	}

	return &huma.StreamResponse{Body: func(response huma.Context) {
		defer object.Close()
		response.SetHeader("Content-Type", api.NDJSON)
		response.SetHeader("Content-Length", fmt.Sprint(size))
		if first > 0 {
			response.SetHeader("Hone-Appended", fmt.Sprintf("sha256:%x", sum.Sum(nil)))
		}
		if _, err := io.Copy(response.BodyWriter(), object); err != nil {
			c.Logger.Debug("manifest download aborted", "dataset", in.Name, "error", err)
		}
	}}, nil
}

// prefixOf returns the latest version before d that a reader has, if d begins with all its rows, addresses and
// scenarios. Otherwise it returns the zero version: after a withdrawal, an erasure or a deletion, or if the campaign
// has adopted another version of its space, which may describe the same samples differently.
func (c *routes) prefixOf(
	ctx context.Context, d *state.DatasetVersion, readerHas func(*state.DatasetVersion) bool,
) (prefix state.DatasetVersion) {
	c.View(ctx, func(s *state.State) {
		campaign, generated := s.Campaign(d.Campaign)
		for _, earlier := range slices.Backward(s.DatasetVersions(d.Name)) {
			if !generated || earlier.Version >= d.Version || earlier.Samples == 0 || !readerHas(&earlier) {
				continue
			}

			// Consider only the latest such version. It is a prefix if d copies all its rows, in one range, to row 0.
			copies, _ := earlier.Difference(d.Selection)
			last, _ := s.Definition(d.Campaign, earlier.Selection[len(earlier.Selection)-1].Round)
			sameSpace := last.Round.SpaceVersion == describingSpace(s, &campaign, d).Version
			if sameSpace && slices.Contains(copies, state.Copied{Count: int64(earlier.Samples)}) {
				prefix = earlier
			}
			return
		}
	})

	return prefix
}
