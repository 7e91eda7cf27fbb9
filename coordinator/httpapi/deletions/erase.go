package deletions

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"hone/api"
	"hone/coordinator/state"
	"hone/loop"
)

type eraseRequest struct {
	Body api.Erase
}

func (c *routes) erase(ctx context.Context, in *eraseRequest) (api.Deletion, error) {
	var search *search
	return c.delete(ctx, &in.Body.Delete, state.DeleteSamples, "", func(command *state.Delete) error {
		if search == nil {
			digests, err := c.selected(ctx, &in.Body)
			if err != nil {
				return err
			}
			search = newSearch(c, digests)
		}
		return search.complete(ctx, command)
	})
}

// selected returns the digests that a request selects.
func (c *routes) selected(ctx context.Context, asked *api.Erase) (digests []loop.Digest, err error) {
	if byCondition := asked.Where != "" || asked.Space != ""; byCondition == (len(asked.Digests) > 0) {
		return nil, &loop.Error{Field: "digests", Problem: "samples are selected either by digest or by a condition", Remedy: "give digests, or space and where"}
	} else if !byCondition {
		return asked.Digests, nil
	}
	if err := checkCondition(asked.Where); err != nil {
		return nil, err
	}
	rows, err := c.query(ctx, asked.Space, loop.SampleParts, "SELECT DISTINCT digest FROM %s WHERE %s", asked.Where)
	if err != nil {
		return nil, err
	}
	if len(rows) == 0 {
		return nil, loop.NotFound("where", "no samples of space %q match the condition; nothing was erased", asked.Space)
	}
	for _, row := range rows {
		digest, err := loop.ParseDigest(text(row[0]))
		if err != nil {
			return nil, err
		}
		digests = append(digests, digest)
	}
	return digests, nil
}

// search finds every trace of some samples. The view knows the committed ones. Only manifests know protected samples,
// and those that were withdrawn after they were published.
type search struct {
	*routes
	digests []loop.Digest
	wanted  map[loop.Digest]bool
	// list is the digests as a SQL list.
	list string
	// manifests caches the result of inManifest for a repeated search.
	manifests map[state.DatasetName][]occurrence
}

// occurrence is a sample in a dataset version.
type occurrence struct {
	row     uint64
	digest  loop.Digest
	name    loop.Name
	address loop.Address
}

func newSearch(c *routes, digests []loop.Digest) *search {
	s := &search{routes: c, digests: digests, wanted: map[loop.Digest]bool{}, manifests: map[state.DatasetName][]occurrence{}}
	texts := make([]string, len(digests))
	for i, d := range digests {
		s.wanted[d], texts[i] = true, api.SQLText(d.String())
	}
	s.list = "(" + strings.Join(texts, ", ") + ")"
	return s
}

// traces collects what a search has found.
type traces struct {
	*state.Delete
	// present holds the digests whose bytes exist, and erased those that an earlier deletion has erased.
	present, erased map[loop.Digest]bool
	addresses       map[loop.Address]bool
}

func (t *traces) add(digest loop.Digest, a loop.Address) {
	if t.present[digest] = true; !t.addresses[a] {
		t.addresses[a], t.Addresses = true, append(t.Addresses, a)
	}
}

// complete adds all traces of the samples to a command.
func (s *search) complete(ctx context.Context, command *state.Delete) error {
	t := &traces{command, map[loop.Digest]bool{}, map[loop.Digest]bool{}, map[loop.Address]bool{}}
	committed, err := s.Samples.Kept(ctx, s.digests, s.Node.Sequence())
	if err != nil {
		return err
	}
	makers, importedRows := map[string]bool{}, map[uint64][]uint64{}
	for _, k := range committed {
		if makers[k.Campaign] = true; !k.Imported {
			command.Withdraw.Samples = append(command.Withdraw.Samples, state.RevokedSample{Campaign: k.Campaign, Name: k.Name, Reference: k.Reference, Row: k.Row})
		} else {
			importedRows[k.Reference] = append(importedRows[k.Reference], uint64(k.Row))
		}
	}
	for _, reference := range slices.Sorted(maps.Keys(importedRows)) {
		command.Rows = append(command.Rows, state.DeletedRows{Reference: reference, Rows: state.IndicesOf(importedRows[reference]...)})
	}
	var spaces []state.SpaceVersion
	var versions []state.DatasetVersion
	s.Node.View(func(now *state.State) {
		spaces = now.Spaces()
		for _, name := range now.Datasets() {
			versions = append(versions, now.DatasetVersions(name)...)
		}
	})
	for _, space := range spaces {
		if err := s.inTables(ctx, space.Space.Name, t); err != nil {
			return err
		}
	}
	for i := range versions {
		if v := &versions[i]; mayHold(v, makers) {
			if err := s.inVersion(ctx, v, t); err != nil {
				return err
			}
		}
	}
	if i := slices.IndexFunc(s.digests, func(d loop.Digest) bool { return !t.present[d] && !t.erased[d] }); i >= 0 {
		return loop.NotFound("digests", "there is no sample %s; nothing was erased", s.digests[i])
	}
	if len(t.present) == 0 && len(command.Rows) == 0 {
		return loop.Conflict("digests", "all of these samples are already erased")
	}
	command.Samples = uint64(len(t.present))
	// Rows and versions may name one pack by its old and its new key.
	sizes := map[loop.Address]bool{}
	s.Node.View(func(now *state.State) {
		for _, a := range command.Addresses {
			if a.Key = now.Forwarded(a.Key); !sizes[a] {
				sizes[a], command.Bytes = true, command.Bytes+uint64(a.Length)
			}
		}
	})
	return nil
}

// inTables adds the traces in a space's tables.
func (s *search) inTables(ctx context.Context, space string, t *traces) error {
	for _, table := range []loop.PartKind{loop.SampleParts, loop.VerdictParts} {
		rows, err := s.query(ctx, space, table, `SELECT DISTINCT digest, pack, "offset", _length FROM %s WHERE %s ORDER BY ALL`, "digest IN "+s.list)
		if err != nil {
			return err
		}
		for _, row := range rows {
			digest, err := loop.ParseDigest(text(row[0]))
			if err != nil {
				return err
			}
			a := loop.Address{Key: text(row[1]), Offset: int64(number(row[2])), Length: int64(number(row[3]))}
			if table == loop.SampleParts {
				t.add(digest, a)
				continue
			}
			s.Node.View(func(now *state.State) {
				if t.erased[digest] = true; now.References(a.Key) { // the whole pack of rejected samples goes
					t.present[digest], t.Kept, t.Bytes = true, append(t.Kept, a.Key), t.Bytes+uint64(a.Length)
				}
			})
		}
	}
	if err := s.addRows(ctx, t.Delete, space, loop.OutcomeParts, "sample IN "+s.list); err != nil {
		return err
	}
	return s.addRows(ctx, t.Delete, space, loop.ScoreParts, "sample IN "+s.list)
}

// mayHold reports whether a version may hold one of the samples. makers are the campaigns and imported datasets that
// have a row of one.
func mayHold(v *state.DatasetVersion, makers map[string]bool) bool {
	return v.Protected() || v.Revoked() > 0 || makers[cmp.Or(v.Campaign, v.Name)] ||
		slices.ContainsFunc(v.Sources, func(m state.Mixed) bool { return makers[cmp.Or(m.Campaign, m.Dataset)] })
}

// inVersion adds the traces in a dataset version.
func (s *search) inVersion(ctx context.Context, v *state.DatasetVersion, t *traces) (err error) {
	name := state.DatasetName{Name: v.Name, Version: v.Version}
	found, cached := s.manifests[name]
	if !cached {
		if found, err = s.inManifest(ctx, v); err != nil {
			return fmt.Errorf("search %s: %w", name, err)
		}
		s.manifests[name] = found
	}
	var rows []uint64
	for _, o := range found {
		if v.ErasureOf(o.row) != nil {
			t.erased[o.digest] = true
			continue
		}
		rows = append(rows, o.row)
		t.add(o.digest, o.address)
		if v.Import != nil {
			t.Withdraw.Imported = append(t.Withdraw.Imported, state.ImportedSample{Dataset: v.Name, Name: o.name})
		}
	}
	if len(rows) > 0 {
		t.Erased = append(t.Erased, state.ErasedRows{Dataset: name, Rows: state.IndicesOf(rows...)})
	}
	return nil
}

// inManifest returns the rows of a version that have one of the digests.
func (s *search) inManifest(ctx context.Context, v *state.DatasetVersion) (found []occurrence, err error) {
	manifest, _, err := s.Objects.OpenObject(ctx, v.Manifest.Key)
	if err != nil {
		return nil, err
	}
	defer manifest.Close()
	n := uint64(0)
	for row, err := range api.DecodeManifest(manifest) {
		if err != nil {
			return nil, err
		}
		if s.wanted[row.Digest] {
			domain, _ := loop.ParseDomain(row.Split)
			found = append(found, occurrence{row: n, digest: row.Digest, name: loop.Name{Domain: domain, Round: row.Round, Component: row.Component, Index: row.Index, Attempt: row.Attempt}})
		}
		n++
	}
	if n != v.Samples {
		return nil, fmt.Errorf("the manifest has %d rows of %d", n, v.Samples)
	}
	if len(found) == 0 {
		return nil, nil
	}
	n, next := 0, found
	for a, err := range s.Objects.Addresses(ctx, v.Addresses.Key) {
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
	return nil, fmt.Errorf("the address object has %d rows of %d", n, v.Samples)
}
