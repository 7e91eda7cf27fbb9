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
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/sample"
	"hone/loop/space"
	"hone/server/httpapi/route"
)

const (
	// maxDiffSlices is the maximum number of slices in a diff.
	maxDiffSlices = 10
	// minDifference is the smallest difference in share for which a slice is listed.
	minDifference = .005
)

type diffRequest struct {
	DatasetPath
	With string `query:"with" required:"true" example:"both@1" doc:"The version to compare with: NAME@VERSION, or NAME for the latest"`
}

// difference compares the scenario distributions and the provenance of two dataset versions.
func (c *routes) difference(ctx context.Context, in *diffRequest) (out api.DatasetDiff, err error) {
	name, version, err := route.SplitVersion("with", in.With)
	if err != nil {
		return out, err
	}

	var both [2]*tally
	var setups []api.GateSetup
	for i, path := range []DatasetPath{in.DatasetPath, {name, version}} {
		d, err := c.ReadableVersion(ctx, path.Name, path.Version)
		if err != nil {
			return out, err
		}

		both[i], err = c.tallyVersion(ctx, &d)
		if err != nil {
			return out, err
		}
		for _, gates := range lists.SortedKeys(both[i].gates.byValue) {
			setups = c.addVersionSetups(ctx, setups, &d, gates)
		}
	}

	a := both[0]
	b := both[1]
	return api.DatasetDiff{
		A:          a.dataset,
		B:          b.dataset,
		Samples:    [2]int64{a.samples, b.samples},
		Splits:     [2]string{a.split, b.split},
		Shared:     b.sharedWith(a),
		Factors:    differences(a.levels, b.levels, 0),
		Slices:     lists.Head(differences(a.slices, b.slices, minDifference), maxDiffSlices),
		Generators: differences(a.generators, b.generators, 0),
		Versions:   differences(a.generatorVersions, b.generatorVersions, 0),
		Settings:   differences(a.settings, b.settings, 0),
		Gates:      differences(a.gates, b.gates, 0),
		GateSetups: setups,
		Policies:   differences(a.policies, b.policies, 0),
	}, nil
}

// valueCounts counts samples by attribute value, such as light=low, among the samples whose attribute is known.
type valueCounts struct {
	byValue map[string]int64
	// attributeOf maps each value to its attribute, such as light. known counts the samples in which each attribute is
	// known, which is the denominator of a share.
	attributeOf map[string]string
	known       map[string]int64
}

func newCounts() valueCounts {
	return valueCounts{byValue: map[string]int64{}, attributeOf: map[string]string{}, known: map[string]int64{}}
}

func (c *valueCounts) add(key, attribute string, n int64) {
	c.byValue[key] += n
	c.attributeOf[key] = attribute
}

// addKnown counts n samples under a value of an attribute that every sample has, such as its generator.
func (c *valueCounts) addKnown(key string, n int64) {
	const soleAttribute = ""
	c.add(key, soleAttribute, n)
	c.known[soleAttribute] += n
}

func (c *valueCounts) share(key, attribute string) float64 {
	return float64(c.byValue[key]) / float64(max(c.known[attribute], 1))
}

// differences returns the shares in a and b that differ by at least minDiff, largest difference first.
func differences(a, b valueCounts, minDiff float64) []api.ShareDiff {
	attributeOf := maps.Clone(a.attributeOf)
	maps.Copy(attributeOf, b.attributeOf)

	out := []api.ShareDiff{}
	for key, attribute := range attributeOf {
		d := api.ShareDiff{Name: key, A: a.share(key, attribute), B: b.share(key, attribute)}
		if math.Abs(d.A-d.B) >= minDiff {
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
	levels, slices, generators, policies valueCounts
	// Among generated samples: by the generator's version, its settings, and the gates' versions.
	generatorVersions, settings, gates valueCounts
	split                              string
	// digests has the first 64 bits of each sample's digest, and contents those of its content digest, a second
	// fingerprint that only imported samples have. contents ends with the last sample that has one, and has 0 for
	// the others. For a generated, an imported and a generated sample: digests = [a, b, c], contents = [0, b'].
	digests, contents []uint64
}

// addDigests records the digests of the next sample.
func (t *tally) addDigests(digest, content loop.Digest) {
	// contents is parallel to digests, so pad it with zeros for the earlier samples that had no content digest.
	if !content.IsZero() {
		t.contents = append(t.contents, make([]uint64, len(t.digests)-len(t.contents))...)
		t.contents = append(t.contents, binary.BigEndian.Uint64(content[:]))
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

// tallyVersion counts a version's samples by scenario and provenance, and records their digests.
func (c *routes) tallyVersion(ctx context.Context, d *state.DatasetVersion) (*tally, error) {
	// An expansion recomputes the scenarios of a version's manifest rows.
	x, err := c.newExpansion(ctx, d)
	if err != nil {
		return nil, err
	}
	defer x.close()
	for _, source := range x.sources() {
		c.usePresentNames(ctx, source)
	}

	manifest, _, err := c.Objects.OpenObject(ctx, d.Manifest.Key)
	if err != nil {
		return nil, fmt.Errorf("open manifest: %w", err)
	}
	defer manifest.Close()

	t := &tally{
		dataset:           humanize.Versioned(d.Name, d.Version),
		levels:            newCounts(),
		slices:            newCounts(),
		generators:        newCounts(),
		policies:          newCounts(),
		generatorVersions: newCounts(),
		settings:          newCounts(),
		gates:             newCounts(),
		split:             d.Split,
	}

	made, err := c.madeCounts(ctx, d) // the generated samples, by provenance
	if err != nil {
		return nil, err
	}

	for _, m := range made {
		t.generatorVersions.addKnown(m.Generator, m.Samples)
		t.settings.addKnown(cmp.Or(m.Settings, "defaults"), m.Samples)
		t.gates.addKnown(cmp.Or(m.Gates, "none recorded"), m.Samples)
	}

	// Count the scenarios of the samples that are not erased. A mixed version combines other versions, its sources,
	// which are counted separately.
	counted := map[*expansion]*codeCounts{}
	rowsRead := uint64(0)
	for row, err := range api.DecodeManifest(manifest) {
		if err != nil {
			return nil, err
		}

		source, sourceRow, err := x.nextSourceRow(row)
		if err != nil {
			return nil, err
		}

		rowsRead++
		if d.ErasureOf(rowsRead-1) != nil {
			continue
		}
		scenario, err := source.scenarioOfRow(ctx, &sourceRow)
		if err != nil {
			return nil, err
		}
		if counted[source] == nil {
			counted[source] = &codeCounts{byCodes: map[codePair]int64{}, components: map[componentName]int64{}}
		}

		name, err := nameOf(&sourceRow)
		if err != nil {
			return nil, err
		}
		counted[source].addSample(componentName{name.Round, name.Domain, name.Component}, scenario.Codes)
		var content loop.Digest
		if source.version.Import != nil {
			if s, err := source.imported(ctx, &sourceRow); err == nil { // it was just read
				content = s.Content
			}
		}

		t.addDigests(row.Digest, content)
		t.samples++
	}

	for source, codes := range counted {
		t.addSource(ctx, c, source, codes)
	}
	return t, nil
}

// codeCounts counts by level code. Codes are cheap to compare, but are meaningful only within one space.
type codeCounts struct {
	byCodes    map[codePair]int64
	components map[componentName]int64
}

// componentName identifies a component of a campaign.
type componentName struct {
	round  int
	domain sample.Domain
	number int
}

// codePair is the key of a count. A share is a count of levels, divided by that of anyLevel for the same factors.
//
//	key                                 counts the samples in which
//	{f, l, noFactor, noFactor}          factor f has level l
//	{f, anyLevel, noFactor, noFactor}   f is known
//	{f, l, g, m}                        f has level l, and g has level m
//	{f, anyLevel, g, anyLevel}          f and g are known
type codePair struct{ factor, level, otherFactor, otherLevel int }

const (
	noFactor = -1
	anyLevel = -2
)

// addSample counts a sample under each of its levels and pairs of levels. A factor that is absent (it does not apply to
// the sample) is known but has no level, so it counts only in the denominators. An unknown factor counts nowhere.
func (n *codeCounts) addSample(component componentName, codesByFactor []loop.Code) {
	n.components[component]++
	for f, code := range codesByFactor {
		if code == space.Unknown {
			continue
		}

		n.byCodes[codePair{f, anyLevel, noFactor, noFactor}]++
		if code != space.Absent {
			n.byCodes[codePair{f, int(code), noFactor, noFactor}]++
		}

		for g, other := range codesByFactor[:f] {
			if other == space.Unknown {
				continue
			}
			n.byCodes[codePair{g, anyLevel, f, anyLevel}]++
			if code != space.Absent && other != space.Absent {
				n.byCodes[codePair{g, int(other), f, int(code)}]++
			}
		}
	}
}

// addSource adds the counts of one source, converting codes to names.
func (t *tally) addSource(ctx context.Context, c *routes, source *expansion, counted *codeCounts) {
	factor := func(f int) string { return source.space.Factors[f].Name }
	level := func(f, code int) string { return factor(f) + "=" + source.space.Factors[f].Levels[code].Name }
	for key, n := range counted.byCodes {
		f := key.factor
		g := key.otherFactor
		switch {
		case g == noFactor && key.level == anyLevel: // the denominator of a factor's levels
			t.levels.known[factor(f)] += n
		case g == noFactor:
			t.levels.add(level(f, key.level), factor(f), n)
		case key.level == anyLevel: // the denominator of two factors' pairs; the joined names are only a key
			t.slices.known[factor(f)+" "+factor(g)] += n
		default:
			t.slices.add(level(f, key.level)+" ∧ "+level(g, key.otherLevel), factor(f)+" "+factor(g), n)
		}
	}

	for component, n := range counted.components {
		generator := "none: " + source.version.Name + " was imported"
		policy := "none"
		c.View(ctx, func(s *state.State) {
			if campaign, ok := s.Campaign(source.version.Campaign); ok && source.version.Import == nil {
				generator = campaign.Campaign.Generator
				policy = campaign.Campaign.Policy
				if r, ok := s.Round(source.version.Campaign, component.round); ok {
					policy = cmp.Or(policyOf(r.Decided, component.domain, component.number), "none")
				}
			}
		})

		t.generators.addKnown(generator, n)
		t.policies.addKnown(policy, n)
	}
}
