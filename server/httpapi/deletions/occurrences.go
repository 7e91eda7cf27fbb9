package deletions

import (
	"archive/tar"
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"

	"hone/api"
	"hone/coordinator"
	"hone/coordinator/state"
	"hone/loop"
	"hone/loop/sample"
)

// occurrence is a sample in a dataset version or an unused one in a pack. The row and the address of an
// unused one are not set, and must not be read.
type occurrence struct {
	row      uint64
	digest   loop.Digest
	campaign string
	name     loop.Name
	address  loop.Address
}

// component names a component of a campaign's round, or of an imported version. origin is the campaign or the dataset.
type component struct {
	origin        string
	domain        sample.Domain
	round, number int
}

// rowsAt returns the numbers of the manifest rows that hold the given sample indices, which must ascend. It need not
// read the manifest: a version has a selection of indices per component, and the manifest lists them in that order.
//
// For example, if earlier components have 10 rows and this one selects the indices {0, 2, 5}, index 5 is in row 12,
// because two selected indices lie in [0, 5). Index 3 is not selected, and has no row.
func rowsAt(v *state.DatasetVersion, indices map[component][]uint64) (rows []uint64) {
	sources := v.Sources
	nextComponentRow := uint64(0)
	if len(sources) == 0 { // a version that is not a mixture is its own only source
		sources = []state.Mixed{{Source: state.Source{Dataset: v.Name, Campaign: v.Campaign, Selection: v.Selection}}}
	}

	for _, source := range sources {
		for _, selected := range source.Selection {
			row := nextComponentRow
			previousIndex := uint64(0)
			nextComponentRow += selected.Indices.Count()

			key := component{
				origin: cmp.Or(source.Campaign, source.Dataset),
				domain: selected.Domain,
				round:  selected.Round,
				number: selected.Component,
			}
			for _, index := range indices[key] {
				row += selected.Indices.Between(previousIndex, index)
				previousIndex = index
				if selected.Indices.Contains(index) {
					rows = append(rows, row)
				}
			}
		}
	}

	return rows
}

// withdrawnFrom returns the samples that were withdrawn after a version was published, without their addresses.
func (c *routes) withdrawnFrom(ctx context.Context, v *state.DatasetVersion) (all []occurrence, _ error) {
	numbers, rows, err := coordinator.WithdrawnRows(ctx, c.Objects, v)
	for i, row := range rows {
		all = append(all, occurrence{row: numbers[i], digest: row.Digest, campaign: v.Campaign, name: row.Name})
	}
	return all, err
}

// inManifest reads the whole manifest of a version, and returns the rows that want accepts, without their addresses.
func (c *routes) inManifest(
	ctx context.Context, v *state.DatasetVersion, want func(occurrence) bool,
) (found []occurrence, err error) {
	manifest, _, err := c.Objects.OpenObject(ctx, v.Manifest.Key)
	if err != nil {
		return nil, err
	}
	defer manifest.Close()

	n := uint64(0)
	for row, err := range api.DecodeManifest(manifest) {
		if err != nil {
			return nil, fmt.Errorf("read %s: %w", v.Manifest.Key, err)
		}

		name, _ := row.SampleName()
		o := occurrence{row: n, digest: row.Digest, campaign: v.Campaign, name: name}
		if want(o) {
			found = append(found, o)
		}
		n++
	}

	if n != v.Samples {
		return nil, fmt.Errorf("%s has %d rows of %d", v.Manifest.Key, n, v.Samples)
	}
	return found, nil
}

// locate sets the addresses of occurrences in a version, whose rows must ascend.
func (c *routes) locate(ctx context.Context, v *state.DatasetVersion, pending []occurrence) error {
	if len(pending) == 0 {
		return nil
	}

	n := uint64(0)
	for a, err := range c.Objects.Addresses(ctx, v.Addresses.Key) {
		if err != nil {
			return err
		}
		if n == pending[0].row {
			pending[0].address = a
			pending = pending[1:]
			if len(pending) == 0 {
				return nil
			}
		}
		n++
	}
	return fmt.Errorf("%s has %d rows of %d", v.Addresses.Key, n, v.Samples)
}

// unusedSamples reads and hashes the samples in packs that nothing refers to.
func (c *routes) unusedSamples(ctx context.Context) (found []occurrence, _ error) {
	const includeUnusedPacks = true // also the packs without any sample in use
	ranges, err := c.Coordinator.Upkeep().UnusedRanges(ctx, c.Node.Epoch(), includeUnusedPacks)
	for campaign, all := range ranges {
		for _, a := range all {
			entries, err := c.Objects.ReadRange(ctx, a.Key, a.Offset, a.Length)
			if isLostOrDamaged(err) {
				continue
			} else if err != nil {
				return nil, err
			}

			// A range is a piece of a tar, whose entries are named KEY.EXT. The entries with one key are one sample.
			samples := map[string][]loop.Member{}
			archive := tar.NewReader(bytes.NewReader(entries))
			for h, err := archive.Next(); err == nil; h, err = archive.Next() {
				key, ext, _ := strings.Cut(h.Name, ".")
				content, _ := io.ReadAll(archive) // the next header fails too
				samples[key] = append(samples[key], loop.Member{Ext: ext, Bytes: content})
			}

			for key, members := range samples {
				name, keyErr := loop.ParseKey(key)
				if digest, err := sample.SampleDigest(members); keyErr == nil && err == nil {
					found = append(found, occurrence{digest: digest, campaign: campaign, name: name})
				}
			}
		}
	}

	return found, err
}
