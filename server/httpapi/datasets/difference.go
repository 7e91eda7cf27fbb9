package datasets

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"maps"
	"math"
	"slices"

	"hone/api"
	"hone/coordinator/state"
	"hone/loop"
	"hone/server/httpapi/route"
)

const (
	// maxDiffSlices is the maximum number of slices in a diff.
	maxDiffSlices = 10
	// minDifference is the smallest difference in share for which a slice is listed.
	minDifference = .005
)

type differenceOf struct {
	Name    string `path:"name" example:"loop"`
	Version int    `path:"version" minimum:"1"`
	With    string `query:"with" required:"true" example:"both@1" doc:"The version to compare with: NAME@VERSION, or NAME for the latest"`
}

// difference compares the scenario distributions and the provenance of two dataset versions.
func (c *routes) difference(ctx context.Context, in *differenceOf) (out api.DatasetDiff, err error) {
	name, version, err := route.SplitVersion("with", in.With)
	if err != nil {
		return out, err
	}
	var both [2]*tally
	var setups []api.GateSetup
	for i, of := range []*datasetOf{{in.Name, in.Version}, {name, version}} {
		d, err := c.ReadableVersion(ctx, of.Name, of.Version)
		if err != nil {
			return out, err
		}
		if both[i], err = c.tallied(ctx, &d); err != nil {
			return out, err
		}
		for _, gates := range slices.Sorted(maps.Keys(both[i].gates.of)) {
			setups = c.addVersionSetups(setups, &d, gates)
		}
	}
	a, b := both[0], both[1]
	out = api.DatasetDiff{A: a.dataset, B: b.dataset, Samples: [2]int64{a.samples, b.samples}, GateSetups: setups}
	out.Factors = differences(a.levels, b.levels, 0)
	out.Slices = differences(a.slices, b.slices, minDifference)
	out.Slices = out.Slices[:min(len(out.Slices), maxDiffSlices)]
	out.Generators = differences(a.generators, b.generators, 0)
	out.Versions, out.Settings, out.Gates = differences(a.versions, b.versions, 0), differences(a.settings, b.settings, 0), differences(a.gates, b.gates, 0)
	out.Shared, out.Splits = b.sharedWith(a), [2]string{a.split, b.split}
	out.Policies = differences(a.policies, b.policies, 0)
	return out, nil
}

// counts counts samples by attribute value, such as light=low, among the samples whose attribute is known.
type counts struct {
	of map[string]int64
	// among maps each value to its attribute, such as light. known counts the samples in which each attribute is
	// known, which is the denominator of a share.
	among map[string]string
	known map[string]int64
}

func newCounts() counts {
	return counts{map[string]int64{}, map[string]string{}, map[string]int64{}}
}

func (c *counts) add(key, among string, n int64) {
	c.of[key] += n
	c.among[key] = among
}

func (c *counts) share(key, among string) float64 {
	return float64(c.of[key]) / float64(max(c.known[among], 1))
}

// differences returns the shares in a and b that differ by at least least, largest difference first.
func differences(a, b counts, least float64) []api.ShareDiff {
	among := maps.Clone(a.among)
	maps.Copy(among, b.among)
	out := []api.ShareDiff{}
	for key, of := range among {
		if d := (api.ShareDiff{Name: key, A: a.share(key, of), B: b.share(key, of)}); math.Abs(d.A-d.B) >= least {
			out = append(out, d)
		}
	}
	slices.SortFunc(out, func(x, y api.ShareDiff) int {
		return cmp.Or(cmp.Compare(math.Abs(y.A-y.B), math.Abs(x.A-x.B)), cmp.Compare(x.Name, y.Name))
	})
	return out
}

// tally counts the samples of a version.
type tally struct {
	dataset string
	samples int64
	// By level, by pair of levels of different factors, by generator and by policy.
	levels, slices, generators, policies counts
	// Among generated samples: by the generator's version, its settings, and the gates' versions.
	versions, settings, gates counts
	split                     string
	// digests has the first 64 bits of each sample's digest, and contents those of its content
	// digest, or 0; contents is nil if no sample has one.
	digests, contents []uint64
}

// keep records the digests of the next sample.
func (t *tally) keep(digest, content loop.Digest) {
	if !content.IsZero() {
		t.contents = append(append(t.contents, make([]uint64, len(t.digests)-len(t.contents))...), binary.BigEndian.Uint64(content[:]))
	}
	t.digests = append(t.digests, binary.BigEndian.Uint64(digest[:]))
}

// sharedWith counts the samples whose digest or content digest also occurs in other. It sorts other's digests.
func (t *tally) sharedWith(other *tally) (n int64) {
	slices.Sort(other.digests)
	slices.Sort(other.contents)
	for i, digest := range t.digests {
		_, found := slices.BinarySearch(other.digests, digest)
		if !found && i < len(t.contents) && t.contents[i] != 0 {
			_, found = slices.BinarySearch(other.contents, t.contents[i])
		}
		if found {
			n++
		}
	}
	return n
}

func (c *routes) tallied(ctx context.Context, d *state.DatasetVersion) (*tally, error) {
	x, err := c.newExpansion(ctx, d)
	if err != nil {
		return nil, err
	}
	defer x.close()
	manifest, _, err := c.Objects.OpenObject(ctx, d.Manifest.Key)
	if err != nil {
		return nil, fmt.Errorf("open manifest: %w", err)
	}
	defer manifest.Close()
	t := &tally{dataset: fmt.Sprintf("%s@%d", d.Name, d.Version), levels: newCounts(), slices: newCounts(), generators: newCounts(), policies: newCounts(),
		versions: newCounts(), settings: newCounts(), gates: newCounts(), split: d.Split}
	made, err := c.madeCounts(ctx, d)
	if err != nil {
		return nil, err
	}
	for _, m := range made {
		for of, key := range map[*counts]string{&t.versions: m.Generator, &t.settings: cmp.Or(m.Settings, "defaults"), &t.gates: cmp.Or(m.Gates, "none recorded")} {
			of.add(key, "", m.Samples)
			of.known[""] += m.Samples
		}
	}
	counted, n := map[*expansion]*codes{}, uint64(0)
	for row, err := range api.DecodeManifest(manifest) {
		if err != nil {
			return nil, err
		}
		from, own := x, row
		if x.origins != nil {
			if from, own, err = x.origins.of(&row); err != nil {
				return nil, err
			}
		}
		if n++; d.ErasureOf(n-1) != nil {
			continue
		}
		scenario, err := from.shown(ctx, &own)
		if err != nil {
			return nil, err
		}
		if counted[from] == nil {
			counted[from] = &codes{of: map[[4]int]int64{}, rounds: map[int]int64{}}
		}
		counted[from].add(own.Round, scenario.Codes)
		var content loop.Digest
		if from.version.Import != nil {
			if s, err := from.imported(ctx, &own); err == nil { // it was just read
				content = s.Content
			}
		}
		t.keep(row.Digest, content)
		t.samples++
	}
	for from, codes := range counted {
		t.add(c, from, codes)
	}
	return t, nil
}

// codes counts by level code. Codes are cheap to compare, but are meaningful only within one space.
type codes struct {
	// The keys of the map of are two (factor, level) pairs. A key with known in place of the levels counts the
	// samples in which the factors are known. For a single factor, the second pair is none.
	of     map[[4]int]int64
	rounds map[int]int64
}

const none, known = -1, -2

func (n *codes) add(round int, shown []loop.Code) {
	n.rounds[round]++
	for f, code := range shown {
		if code == loop.Unknown {
			continue
		}
		n.of[[4]int{f, known, none, none}]++
		if code != loop.Absent {
			n.of[[4]int{f, int(code), none, none}]++
		}
		for g, other := range shown[:f] {
			if other == loop.Unknown {
				continue
			}
			n.of[[4]int{g, known, f, known}]++
			if code != loop.Absent && other != loop.Absent {
				n.of[[4]int{g, int(other), f, int(code)}]++
			}
		}
	}
}

// add adds the counts of one source, converting codes to names.
func (t *tally) add(c *routes, from *expansion, counted *codes) {
	factor := func(f int) string { return from.space.Factors[f].Name }
	level := func(f, code int) string { return factor(f) + "=" + from.space.Factors[f].Levels[code].Name }
	for key, n := range counted.of {
		switch f, code, g, other := key[0], key[1], key[2], key[3]; {
		case g == none && code == known:
			t.levels.known[factor(f)] += n
		case g == none:
			t.levels.add(level(f, code), factor(f), n)
		case code == known:
			t.slices.known[factor(f)+factor(g)] += n
		default:
			t.slices.add(level(f, code)+" ∧ "+level(g, other), factor(f)+factor(g), n)
		}
	}
	for round, n := range counted.rounds {
		generator, policy := "none: "+from.version.Name+" was imported", "none"
		c.Node.View(func(s *state.State) {
			if campaign, ok := s.Campaign(from.version.Campaign); ok && from.version.Import == nil {
				generator, policy = campaign.Campaign.Generator, campaign.Campaign.Policy
				if r, ok := s.Round(from.version.Campaign, round); ok {
					policy = fmt.Sprintf("%s@%d", policy, r.Decided.Round.PolicyVersion)
				}
			}
		})
		t.generators.add(generator, "", n)
		t.policies.add(policy, "", n)
		t.generators.known[""] += n
		t.policies.known[""] += n
	}
}
