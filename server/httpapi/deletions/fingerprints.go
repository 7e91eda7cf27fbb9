package deletions

import (
	"context"
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"strings"

	"hone/api"
	"hone/api/testset"
	"hone/coordinator/deletionlog"
	"hone/coordinator/state"
	"hone/dataset/media/annotation"
	"hone/dataset/media/imagefile"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/arms"
)

// An imported example is still in its owner's folder after an erasure. Its fingerprint keeps imports and runs from using it.

// storeFingerprints precedes the command, so that no failover leaves an erasure without them.
func (s *traceSearch) storeFingerprints(ctx context.Context) error {
	if !s.isNewDeletion(&s.request.Delete, s.command.ID) || len(s.importedInto) == 0 {
		return nil
	}

	var all []api.Fingerprint
	for digest, datasets := range s.importedInto {
		members, err := s.membersAt(ctx, s.locations[digest])
		if err != nil {
			return err
		}
		if len(members) == 0 || slices.ContainsFunc(datasets, testset.IsErrors) { // no folder has a detector's errors
			continue
		}
		for _, dataset := range datasets {
			all = append(all, fingerprintOf(members, dataset))
		}
	}

	content, err := json.Marshal(lists.Filter(all, func(f api.Fingerprint) bool { return !s.sharedImages[f.Digest] }))
	if err != nil {
		return err
	}
	return s.Objects.PutRecord(ctx, deletionlog.FingerprintsPath(s.command.ID), content)
}

func fingerprintOf(members []loop.Member, dataset string) api.Fingerprint {
	image, hasImage := annotation.MainImage(members)
	if !hasImage {
		return api.Fingerprint{Digest: api.DigestOfLargest(members)}
	}

	f := api.Fingerprint{Digest: imagefile.Origin(image.Bytes)}
	if file, err := imagefile.Open(image.Bytes, imagefile.MaxPhotographPixels); err == nil {
		f.Pixels = file.Width * file.Height
	}

	// Without a recorded origin, the image may still be a copy that a release up to 0.8 has stored.
	_, _, hasOrigin := imagefile.CutOrigin(image.Bytes)
	switch {
	case hasOrigin:
	case hasReducedCopies(dataset):
		f.Form = api.FormReduced
	case arms.IsDataset(dataset):
		f.Form = path.Ext(image.Ext)
	}
	return f
}

func hasReducedCopies(dataset string) bool { return strings.HasPrefix(dataset, "like-") }

func (c *routes) listFingerprints(ctx context.Context, _ *struct{}) (out api.FingerprintList, _ error) {
	var erasures []state.Deletion
	c.View(ctx, func(s *state.State) {
		all, _ := s.Deletions()
		erasures = lists.Filter(all, func(d state.Deletion) bool { return d.Kind == state.DeleteSamples })
	})

	out.Fingerprints = []api.Fingerprint{}
	for _, d := range erasures {
		stored, err := deletionlog.Fingerprints(ctx, c.Objects, d.ID)
		if err != nil {
			return out, fmt.Errorf("read the fingerprints of deletion %d: %w", d.Number, err)
		}

		for _, f := range stored {
			f.Deletion = d.Number
			out.Fingerprints = append(out.Fingerprints, f)
		}
	}
	return out, nil
}
