package route

import (
	"context"
	"encoding/json"
	"errors"
	"io"

	"hone/api"
	"hone/coordinator/deletionlog"
	"hone/coordinator/state"
	"hone/dataset/files/erased"
	"hone/internal/lists"
)

// ErasedExamples returns what no import may bring back (C35). An erasure reaches all spaces, so the set does not depend
// on the caller.
func (c *Server) ErasedExamples(ctx context.Context) (*erased.Set, error) {
	var erasures []state.Deletion
	c.Node.View(func(s *state.State) {
		all, _ := s.Deletions()
		erasures = lists.Filter(all, func(d state.Deletion) bool { return d.IsErasure() && d.Kind != state.DeleteRows })
	})

	set := erased.NewSet()
	for _, d := range erasures {
		fingerprints, err := deletionlog.Fingerprints(ctx, c.Objects, d.ID)
		if err != nil {
			return nil, err
		}
		for _, f := range fingerprints {
			set.Add(f)
		}

		// Generated samples, protected records and assets have no fingerprints.
		digests, err := deletionlog.Digests(ctx, c.Objects, d.ID)
		if err != nil {
			return nil, err
		}
		for _, digest := range digests {
			set.AddDigest(digest)
		}
		if len(fingerprints)+len(digests) > 0 {
			continue
		}

		// Early releases recorded neither, but their manifests list the erased samples.
		for _, name := range d.Datasets {
			var v state.DatasetVersion
			c.Node.View(func(s *state.State) { v, _ = s.Dataset(name.Name, name.Version) })
			if err := c.addErasedRows(ctx, set, &v); err != nil {
				return nil, err
			}
		}
	}
	return set, nil
}

// addErasedRows adds the erased samples of a version to a set, if the version was imported.
func (c *Server) addErasedRows(ctx context.Context, set *erased.Set, v *state.DatasetVersion) error {
	if v.Import == nil {
		return nil
	}
	manifest, err := c.Objects.OpenManifest(ctx, v.Manifest.Key, 0 /* first */)
	if err != nil {
		return err
	}
	defer manifest.Close()

	lines := json.NewDecoder(manifest)
	var header json.RawMessage
	err = lines.Decode(&header)
	for number := uint64(0); err == nil; number++ {
		var row api.ManifestRow
		err = lines.Decode(&row)
		if err == nil && v.ErasureOf(number) != nil {
			set.AddDigest(row.Digest)
		}
	}
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}
