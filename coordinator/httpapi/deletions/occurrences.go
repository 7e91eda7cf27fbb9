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
	"hone/coordinator/state"
	"hone/loop"
)

// occurrence is a sample in a dataset version or, without row and address, an unused one in a pack.
type occurrence struct {
	row      uint64
	digest   loop.Digest
	campaign string
	name     loop.Name
	address  loop.Address
}

// place names a committed sample of a campaign or an imported dataset, without its attempt.
type place struct {
	maker string
	name  loop.Name
}

// rowsAt returns the rows of a version that are at the places and not erased. It needs no manifest, whose order is that
// of the selections. A place with the index loop.MaxQuota must mark each component that has other places.
func rowsAt(v *state.DatasetVersion, places map[place]bool) (rows []uint64) {
	sources, end := v.Sources, uint64(0)
	if len(sources) == 0 {
		sources = []state.Mixed{{Source: state.Source{Dataset: v.Name, Campaign: v.Campaign, Selection: v.Selection}}}
	}
	for _, from := range sources {
		for _, x := range from.Selection {
			at, row := place{cmp.Or(from.Campaign, from.Dataset), loop.Name{Domain: x.Domain, Round: x.Round, Component: x.Component, Index: loop.MaxQuota}}, end
			if end += x.Indices.Count(); !places[at] {
				continue
			}
			for at.name.Index = range x.Indices.All() {
				if places[at] && v.ErasureOf(row) == nil {
					rows = append(rows, row)
				}
				row++
			}
		}
	}
	return rows
}

// inManifest returns the rows of a version that want accepts.
func (c *routes) inManifest(ctx context.Context, v *state.DatasetVersion, want func(occurrence) bool) (found []occurrence, err error) {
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
		domain, _ := loop.ParseDomain(row.Split)
		o := occurrence{row: n, digest: row.Digest, campaign: v.Campaign, name: loop.Name{Domain: domain, Round: row.Round, Component: row.Component, Index: row.Index, Attempt: row.Attempt}}
		if want(o) {
			found = append(found, o)
		}
		n++
	}
	if n != v.Samples {
		return nil, fmt.Errorf("%s has %d rows of %d", v.Manifest.Key, n, v.Samples)
	}
	if len(found) == 0 {
		return nil, nil
	}
	n, next := 0, found
	for a, err := range c.Objects.Addresses(ctx, v.Addresses.Key) {
		if err != nil {
			return nil, err
		}
		if n == next[0].row {
			if next[0].address, next = a, next[1:]; len(next) == 0 {
				return found, nil
			}
		}
		n++
	}
	return nil, fmt.Errorf("%s has %d rows of %d", v.Addresses.Key, n, v.Samples)
}

// unused reads and hashes the samples that nothing refers to.
func (c *routes) unused(ctx context.Context) (found []occurrence, _ error) {
	ranges, err := c.Coordinator.Unused(ctx, c.Node.Epoch(), true)
	for campaign, all := range ranges {
		for _, a := range all {
			entries, err := c.Objects.ReadRange(ctx, a.Key, a.Offset, a.Length)
			if err != nil {
				return nil, err
			}
			samples, archive := map[string][]loop.Member{}, tar.NewReader(bytes.NewReader(entries))
			for h, err := archive.Next(); err == nil; h, err = archive.Next() {
				key, ext, _ := strings.Cut(h.Name, ".")
				content, _ := io.ReadAll(archive) // the next header fails too
				samples[key] = append(samples[key], loop.Member{Ext: ext, Bytes: content})
			}
			for key, members := range samples {
				name, zeros := loop.ParseKey(key)
				if digest, err := loop.SampleDigest(members); zeros == nil && err == nil {
					found = append(found, occurrence{digest: digest, campaign: campaign, name: name})
				}
			}
		}
	}
	return found, err
}
