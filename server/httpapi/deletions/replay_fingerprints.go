package deletions

import (
	"context"
	"fmt"
	"slices"
	"time"

	"hone/coordinator/deletionlog"
	"hone/coordinator/state"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/sample"
)

// Releases before 0.7 recorded only the fingerprints of an erasure. To repeat it, a restore reads all imported samples.

// fileClockSkew is how far the clock of the lake's files may be behind that of the state.
const fileClockSkew = 5 * time.Minute

// fingerprinted is an imported sample that has one of the fingerprints.
type fingerprinted struct {
	digest  loop.Digest
	dataset string
	// importedAt is in Unix microseconds.
	importedAt int64
}

// identifySamples sets the digests of the erasures that have only fingerprints.
func (c *routes) identifySamples(ctx context.Context, missed []deletionlog.Missed) error {
	counts := map[loop.Digest]int{} // an erasure has stored a fingerprint for each sample and dataset
	for i := range missed {
		for _, f := range missed[i].Fingerprints {
			counts[f.Digest]++
		}
	}
	if len(counts) == 0 {
		return nil
	}

	found, err := c.findFingerprinted(ctx, counts)
	if err != nil {
		return err
	}

	for i := range missed {
		m := &missed[i]
		for _, f := range m.Fingerprints {
			byDataset := map[string][]string{}
			for _, sample := range found[f.Digest] {
				if sample.importedAt > m.At+fileClockSkew.Microseconds() {
					continue
				}
				m.Digests = lists.AppendUnique(m.Digests, sample.digest)
				byDataset[sample.dataset] = lists.AppendUnique(byDataset[sample.dataset], sample.digest.String())
			}

			// The fingerprint may be that of a placeholder which the records of other people have too.
			for _, samples := range byDataset {
				if len(samples) > counts[f.Digest] {
					return &ReplayError{Path: m.Path, Err: fmt.Errorf(
						"it does not tell which of these samples were erased: %s", humanize.List(lists.Head(samples, 20)))}
				}
			}
		}
	}
	return nil
}

// findFingerprinted returns the imported samples that have one of the wanted fingerprints, by fingerprint.
func (c *routes) findFingerprinted(
	ctx context.Context, wanted map[loop.Digest]int,
) (map[loop.Digest][]fingerprinted, error) {
	versions := slices.DeleteFunc(c.versions(), func(v state.DatasetVersion) bool { return v.Import == nil })

	found := map[loop.Digest][]fingerprinted{}
	seen := map[loop.Address]bool{} // the versions of a dataset of answers share their samples
	for i := range versions {
		v := &versions[i]
		next := uint64(0)
		for address, err := range c.Objects.Addresses(ctx, v.Addresses.Key) {
			if err != nil {
				return nil, err
			}
			isErased := v.ErasureOf(next) != nil
			next++
			if isErased || seen[address] {
				continue
			}
			seen[address] = true

			members, err := c.membersAt(ctx, address)
			if err != nil {
				return nil, err
			}
			if len(members) == 0 {
				continue
			}

			fingerprint := fingerprintOf(members, v.Name).Digest
			if wanted[fingerprint] == 0 {
				continue
			}
			digest, err := sample.SampleDigest(members)
			if err != nil {
				return nil, err
			}
			found[fingerprint] = append(found[fingerprint], fingerprinted{digest, v.Name, v.At})
		}
	}
	return found, nil
}
