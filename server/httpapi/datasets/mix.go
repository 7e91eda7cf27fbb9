package datasets

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"math"
	"slices"
	"sort"

	"hone/api"
	"hone/coordinator/operations"
	"hone/coordinator/publishing"
	"hone/coordinator/state"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/evidence"
	"hone/server/httpapi/route"
)

// mixSource is one source version of a mixed dataset.
type mixSource struct {
	from   state.DatasetVersion
	space  string
	origin evidence.Origin
	// available is the number of samples that are not revoked, and take is how many of them go into the mix.
	available, take uint64
	// rows, if set, has the ranges of rows to which the source is restricted.
	rows [][2]uint64
}

// mix publishes samples of several versions as one version, at the requested shares. Samples keep their importance
// weights: each weighted source matches the target distribution, and so does any mix of them.
func (c *routes) mix(
	ctx context.Context, request *api.Publish, progress operations.ProgressFunc,
) (api.Published, error) {
	if len(request.Where) > 0 {
		return api.Published{}, invalid.Errorf("where", "a filter cannot be combined with several sources").
			WithRemedy("publish the filtered subset first, then mix it")
	}

	for tries := 0; ; tries++ {
		all, sequence, err := c.mixSources(ctx, request)
		if err != nil {
			return api.Published{}, err
		}
		if err := restrictRows(all, request); err != nil {
			return api.Published{}, err
		}
		if err := allocateShares(all, request.Mix); err != nil {
			return api.Published{}, err
		}

		command := state.Publish{Name: request.Name, Owner: request.Owner, Reason: request.Reason, Sequence: sequence}
		revoked := uint64(0)
		for i := range all {
			source := &all[i]
			revoked += source.from.Revoked()
			command.Sources = append(command.Sources, state.Source{
				Dataset:   source.from.Name,
				Version:   source.from.Version,
				Campaign:  source.from.Campaign,
				Selection: source.selection(),
			})
		}

		v, created, err := c.Coordinator.Publisher().PublishMixture(ctx, command,
			c.mixedSamples(ctx, all, command.Sources), progress)
		// A concurrent revoke or publish invalidates the selection.
		if errors.Is(err, loop.ErrConflict) && tries < 3 && ctx.Err() == nil {
			continue
		}
		return api.Published{Dataset: c.describeDataset(ctx, &v), Created: created, Revoked: int64(revoked)}, err
	}
}

// mixSources returns the current state of the source versions, and its sequence. It rejects sources that cannot be
// mixed.
func (c *routes) mixSources(ctx context.Context, request *api.Publish) (all []mixSource, sequence uint64, err error) {
	// The sequence is read first. If a sample is revoked while the sources are read, the sequence is then older than the
	// revoke, and the state machine rejects the selection as stale.
	sequence = c.Node.Sequence()

	for i, text := range request.Sources {
		name, version, err := route.SplitVersion(invalid.Index("sources", i), text)
		if err != nil {
			return nil, 0, err
		}

		from, err := c.DatasetVersion(ctx, name, version)
		if err == nil {
			err = route.CheckNotExpired(&from)
		}
		if err != nil {
			return nil, 0, err
		}

		source := mixSource{from: from, origin: evidence.Synthetic, available: from.Samples - from.Revoked()}
		if from.Import != nil {
			source.origin = from.Import.Origin
		}
		if from.Protected() {
			return nil, 0, invalid.Errorf("from", "%s@%d is protected", from.Name, from.Version).
				WithRemedy("mix only datasets that are not protected")
		}
		if len(from.Sources) > 0 {
			return nil, 0, invalid.Errorf("from", "%s@%d is a mixture itself", from.Name, from.Version).
				WithRemedy("mix its sources instead")
		}

		if source.available == 0 {
			return nil, 0, invalid.Errorf("from", "%s@%d has no samples", from.Name, from.Version)
		}

		// All sources must have one space and one split, and no two may overlap.
		c.View(ctx, func(s *state.State) { source.space = s.SpaceOf(&from) })
		for _, other := range all {
			switch o := &other.from; {
			case other.space != source.space:
				return nil, 0, invalid.Errorf("from", "%s@%d belongs to space %q, but %s@%d to %q", o.Name, o.Version,
					other.space, from.Name, from.Version, source.space).WithRemedy("mix samples of one space")
			case o.Split != from.Split:
				return nil, 0, invalid.Errorf("from", "%s@%d belongs to split %s, but %s@%d to %s", o.Name, o.Version,
					o.Split, from.Name, from.Version, from.Split).WithRemedy("mix only versions of the same split")
			case o.Campaign == from.Campaign && (o.Campaign != "" || o.Name == from.Name):
				// They come from one campaign, or are versions of one imported dataset, which has no campaign.
				return nil, 0, invalid.Errorf("from", "%s@%d and %s@%d may contain the same samples", o.Name,
					o.Version, from.Name, from.Version).
					WithRemedy("take one of them: a campaign's latest version has all of its rounds")
			}
		}
		all = append(all, source)
	}

	return all, sequence, nil
}

// restrictRows validates the request's ranges of rows, and gives them to the sources.
func restrictRows(all []mixSource, request *api.Publish) error {
	if len(request.Rows) == 0 {
		return nil
	}
	if len(request.Rows) != len(all) || len(request.Mix) > 0 {
		return invalid.Errorf("rows", "it does not fit the other fields").
			WithRemedy("give one list of ranges for each source, and no mix")
	}

	for i, ranges := range request.Rows {
		isValid := len(ranges) > 0
		end := uint64(0)
		for _, r := range ranges {
			isValid = isValid && end <= r[0] && r[0] < r[1]
			end = r[1]
		}
		if !isValid || end > all[i].from.Samples {
			return invalid.Errorf(invalid.Index("rows", i), "these are not ascending ranges of the source's rows").
				WithRemedy("write [first, end) within [0, %d)", all[i].from.Samples)
		}
		all[i].rows = ranges
	}
	return nil
}

// includes reports whether a row of the source's manifest may be taken.
func (m *mixSource) includes(row uint64) bool {
	i := sort.Search(len(m.rows), func(i int) bool { return m.rows[i][1] > row })
	return m.rows == nil || (i < len(m.rows) && m.rows[i][0] <= row)
}

// allocateShares sets how many samples to take from each source: all of them, or as many as the shares allow. For
// example, 100 real and 1,000 synthetic samples with the mix {"real": 0.25} give 100 and 300.
func allocateShares(all []mixSource, mix map[string]float64) error {
	for i := range all {
		all[i].take = all[i].available
	}

	if len(mix) == 0 {
		return nil
	}

	// Divide the sources into groups: one for each key of mix, which names a dataset or an origin, and one for the
	// rest, which gets the share that is left.
	shareLeft := 1.0
	rest := make([]*mixSource, len(all))
	for i := range all {
		rest[i] = &all[i]
	}

	type group struct {
		share     float64
		sources   []*mixSource
		available uint64
	}
	var groups []group
	add := func(share float64, sources []*mixSource) {
		g := group{share: share, sources: sources}
		for _, source := range sources {
			g.available += source.available
		}
		groups = append(groups, g)
	}

	for _, key := range lists.SortedKeys(mix) {
		share := mix[key]
		if !(share > 0 && share <= 1) { // also rejects NaN
			return invalid.Errorf("mix."+key, "%v is not a valid share", share).
				WithRemedy("a number above 0 and at most 1")
		}

		matches := func(source *mixSource) bool { return source.from.Name == key || string(source.origin) == key }
		matched := lists.Filter(rest, matches)
		if len(matched) == 0 {
			names := lists.Map(all, func(source mixSource) string { return source.from.Name })
			return invalid.Errorf("mix."+key, "no source has the name or origin %q", key).
				WithRemedy("say %s, real or synthetic", humanize.List(names))
		}
		rest = slices.DeleteFunc(rest, matches)
		add(share, matched)
		shareLeft -= share
	}

	// A share must be left exactly if sources are left. The tolerance allows for rounding errors.
	switch {
	case len(rest) > 0 && shareLeft > 1e-9:
		add(shareLeft, rest)
	case len(rest) > 0 || math.Abs(shareLeft) > 1e-9:
		return invalid.Errorf("mix", "the shares sum to %.4g%%", 100*(1-shareLeft)).
			WithRemedy("shares of all sources sum to 100%%; sources without a share get the rest")
	}

	// The total is as large as the scarcest group allows.
	samples := math.Inf(1)
	for _, g := range groups {
		samples = min(samples, float64(g.available)/g.share)
	}

	// Within a group, take from each source in proportion to its size. Rounding the running total keeps the sum right.
	for _, g := range groups {
		take := math.Round(samples * g.share)
		cumulative := uint64(0)
		taken := uint64(0)
		for _, source := range g.sources {
			cumulative += source.available
			dueSoFar := uint64(math.Round(take * float64(cumulative) / float64(g.available)))
			source.take = min(dueSoFar-taken, source.available)
			taken += source.take
		}
	}

	least := slices.MinFunc(all, func(a, b mixSource) int { return cmp.Compare(a.take, b.take) })
	if least.take == 0 {
		return invalid.Errorf("mix", "no sample of %s@%d is left at these shares", least.from.Name, least.from.Version).
			WithRemedy("take more of it, or leave it out")
	}
	return nil
}

// selection picks the samples by systematic sampling, so that rounds and components keep their shares and the
// result is deterministic.
func (m *mixSource) selection() (out []state.Selected) {
	var visited, rows uint64
	for _, selected := range m.from.Selection {
		// Each entry has the indices of one component. The advisory lists those that were revoked after publication.
		var revoked state.Indices
		for _, a := range m.from.Advisory {
			if a.Round == selected.Round && a.Domain == selected.Domain && a.Component == selected.Component {
				revoked = a.Indices
			}
		}

		var indices []uint64
		for index := range selected.Indices.All() {
			rows++
			if revoked.Contains(index) || !m.includes(rows-1) {
				continue
			}
			// Take a sample whenever take/available of the samples visited reaches the next whole number.
			visited++
			if visited*m.take/m.available > (visited-1)*m.take/m.available {
				indices = append(indices, index)
			}
		}

		if len(indices) > 0 {
			selected.Indices = state.IndicesOf(indices...)
			out = append(out, selected)
		}
	}

	return out
}

// mixedSamples yields the samples of a mixed version, under their names in that version.
func (c *routes) mixedSamples(
	ctx context.Context, all []mixSource, sources []state.Source,
) iter.Seq2[publishing.MixtureSample, error] {
	return func(yield func(publishing.MixtureSample, error) bool) {
		for i := range all {
			n := uint64(0)
			for sample, err := range c.readPlaced(ctx, &all[i].from) {
				if err != nil {
					yield(sample, err)
					return
				}
				if !contains(sources[i].Selection, sample.Row.Name) {
					continue
				}

				// In the mixed version, the round is the source's number, and the index counts that source's samples.
				sample.Row.Name.Round = i + 1
				sample.Row.Name.Component = 0
				sample.Row.Name.Index = n
				n++
				if !yield(sample, nil) {
					return
				}
			}
		}
	}
}

// contains reports whether a selection, which is sorted by round, domain and component, has a sample's index.
func contains(selection []state.Selected, name loop.Name) bool {
	i, ok := slices.BinarySearchFunc(selection, name, func(x state.Selected, name loop.Name) int {
		return cmp.Or(cmp.Compare(x.Round, name.Round), cmp.Compare(x.Domain, name.Domain),
			cmp.Compare(x.Component, name.Component))
	})
	return ok && selection[i].Indices.Contains(name.Index)
}

// readPlaced yields the manifest rows of a version with the addresses of their samples.
func (c *routes) readPlaced(ctx context.Context, d *state.DatasetVersion) iter.Seq2[publishing.MixtureSample, error] {
	return func(yield func(publishing.MixtureSample, error) bool) {
		manifest, _, err := c.Objects.OpenObject(ctx, d.Manifest.Key)
		if err != nil {
			yield(publishing.MixtureSample{}, fmt.Errorf("open manifest: %w", err))
			return
		}
		defer manifest.Close()

		nextAddress, stop := iter.Pull2(c.Objects.Addresses(ctx, d.Addresses.Key))
		defer stop()

		for row, err := range api.DecodeManifest(manifest) {
			var sample publishing.MixtureSample
			if err == nil {
				sample.Row = loop.ManifestRow{Digest: row.Digest, Weight: row.Weight, Split: row.Split}
				sample.Row.Name, err = nameOf(&row)
			}

			if err == nil {
				var available bool
				sample.Address, err, available = nextAddress()
				if !available {
					err = fmt.Errorf("%s@%d has fewer addresses than samples", d.Name, d.Version)
				}
			}

			if !yield(sample, err) || err != nil {
				return
			}
		}
	}
}
