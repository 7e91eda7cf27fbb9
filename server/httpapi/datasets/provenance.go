package datasets

import (
	"cmp"
	"context"
	"slices"
	"sort"
	"strings"

	"hone/api"
	"hone/coordinator"
	"hone/coordinator/state"
	"hone/internal/lists"
	"hone/loop"
)

// A sample's provenance says what produced it: the generator's version, its settings, and the gates' versions.
// Consecutive samples usually share all three, so the view reports ranges of samples, which are called runs.
// The API calls a provenance MadeBy, and a count of samples that share one MadeCount.

// Provenances is an optional extension of [Samples] that reports how samples were generated and where their content
// is duplicated.
type Provenances interface {
	MadeRuns(ctx context.Context, s loop.Selection) ([]loop.MadeRun, error)
	// SharedSamples calls each for every sample whose content is also in the other split. It may retry the read, and
	// calls reset so that the caller discards what it has received so far.
	SharedSamples(ctx context.Context, s loop.Selection, reset func(), each func(loop.SharedSample)) error
}

// versionPart is a dataset version's samples from one campaign or imported dataset.
type versionPart struct {
	// rows selects a superset of their rows in the view: all of one split in a range of rounds.
	rows loop.Selection
	// selected lists the samples in the version. advisory lists those of them that were withdrawn after it was
	// published; a published version keeps such samples.
	selected, advisory []state.Selected
	// withdrawnProvenance covers the whole version, not only this part.
	withdrawnProvenance []state.KeptProvenance
	// campaign is nil if they were imported.
	campaign *loop.Campaign
}

// partsOf returns one part for each source of a mixed version, and a single part for any other version.
// It omits empty parts.
func (c *routes) partsOf(ctx context.Context, d *state.DatasetVersion) (all []versionPart) {
	sources := d.Sources
	if len(sources) == 0 {
		sources = []state.Mixed{{
			Source:   state.Source{Dataset: d.Name, Version: d.Version, Campaign: d.Campaign, Selection: d.Selection},
			Advisory: d.Advisory,
		}}
	}

	c.View(ctx, func(s *state.State) {
		for _, source := range sources {
			if len(source.Selection) == 0 {
				continue
			}

			first := source.Selection[0]
			last := source.Selection[len(source.Selection)-1]
			p := versionPart{
				selected:            source.Selection,
				advisory:            source.Advisory,
				withdrawnProvenance: d.Provenances,
				rows: loop.Selection{
					Campaign:   cmp.Or(source.Campaign, source.Dataset),
					Domain:     first.Domain,
					FirstRound: first.Round,
					LastRound:  last.Round,
					AtLeast:    d.Sequence,
				},
			}

			if campaign, ok := s.Campaign(source.Campaign); ok {
				p.campaign = campaign.Campaign
				p.rows.Space = campaign.Campaign.Space
			} else if from, ok := s.Dataset(source.Dataset, source.Version); ok && from.Import != nil {
				p.rows.Space = from.Import.Space
			}
			all = append(all, p)
		}
	})

	return all
}

// provenanceIndex looks up the provenance of a campaign's samples.
type provenanceIndex struct {
	versionPart
	settings string
	// runs are ranges of samples with one provenance, in the order of round, component and index.
	runs []loop.MadeRun
	// scenarios derives the samples' scenarios, if their settings depend on them.
	scenarios *coordinator.Scenarios
}

func (c *routes) newProvenanceIndex(ctx context.Context, p versionPart) (m *provenanceIndex, err error) {
	m = &provenanceIndex{versionPart: p, settings: p.campaign.Settings.String()}
	if len(p.campaign.SettingsFor) > 0 {
		expanded, err := c.newCampaignExpansion(ctx, p.campaign.Name)
		if err != nil {
			return nil, err
		}
		m.scenarios = expanded.scenarios
	}

	if view, ok := c.Samples.(Provenances); ok {
		m.runs, err = view.MadeRuns(ctx, p.rows)
	}
	return m, err
}

// uniform reports whether all samples have the same generator and gates. The view then returns one run, with round 0.
func (m *provenanceIndex) uniform() bool { return len(m.runs) == 1 && m.runs[0].Round == 0 }

// lookup returns a sample's provenance. The runs do not describe a withdrawn sample: its row is gone, and the attempt
// that replaced it has its index. Only m.withdrawnProvenance may still have its provenance.
func (m *provenanceIndex) lookup(name loop.Name) (api.MadeBy, error) {
	settings := m.settings
	if m.scenarios != nil {
		scenario, err := m.scenarios.AsGenerated(name)
		if err != nil {
			return api.MadeBy{}, err
		}
		settings = m.scenarios.Round.SettingsFor.Of(m.campaign.Settings, name.Domain, scenario.Codes).String()
	}

	for _, k := range m.withdrawnProvenance {
		if k.Campaign == m.campaign.Name && contains(k.Samples, name) {
			return api.MadeBy{Generator: k.Provenance.Generator, Settings: settings, Gates: k.Provenance.Gates}, nil
		}
	}

	// If the sample has no run, or was withdrawn, only the campaign's generator is known.
	run := m.runOf(name)
	if run == nil || contains(m.advisory, name) {
		return api.MadeBy{Generator: m.campaign.Generator, Settings: settings}, nil
	}
	return api.MadeBy{Generator: run.Generator, Settings: settings, Gates: run.Gates}, nil
}

// runOf returns the run that contains a sample, or nil.
func (m *provenanceIndex) runOf(name loop.Name) *loop.MadeRun {
	if m.uniform() {
		return &m.runs[0]
	}

	// Only the first run that does not end before the sample can contain it.
	i := sort.Search(len(m.runs), func(i int) bool {
		r := &m.runs[i]
		return cmp.Or(cmp.Compare(r.Round, name.Round), cmp.Compare(r.Component, name.Component),
			cmp.Compare(r.Last, name.Index)) >= 0
	})
	if i == len(m.runs) {
		return nil
	}

	run := &m.runs[i]
	if run.Round != name.Round || run.Component != name.Component || run.First > name.Index {
		return nil
	}
	return run
}

// count adds the samples to counts.
func (m *provenanceIndex) count(counts map[api.MadeBy]int64) error {
	if m.uniform() && len(m.advisory) == 0 && m.scenarios == nil {
		madeBy, err := m.lookup(loop.Name{}) // any name gives the same result
		for _, x := range m.selected {
			counts[madeBy] += int64(x.Indices.Count())
		}
		return err
	}

	for name := range samplesOf(m.selected) {
		madeBy, err := m.lookup(name)
		if err != nil {
			return err
		}
		counts[madeBy]++
	}
	return nil
}

// madeCounts counts the generated samples of a version by provenance.
func (c *routes) madeCounts(ctx context.Context, d *state.DatasetVersion) ([]api.MadeCount, error) {
	counts := make(map[api.MadeBy]int64)
	for _, p := range c.partsOf(ctx, d) {
		if p.campaign == nil {
			continue
		}
		m, err := c.newProvenanceIndex(ctx, p)
		if err != nil {
			return nil, err
		}
		if err := m.count(counts); err != nil {
			return nil, err
		}
	}

	all := []api.MadeCount{}
	for madeBy, n := range counts {
		all = append(all, api.MadeCount{MadeBy: madeBy, Samples: n})
	}

	slices.SortFunc(all, func(a, b api.MadeCount) int {
		return cmp.Or(cmp.Compare(b.Samples, a.Samples), cmp.Compare(a.Generator, b.Generator),
			cmp.Compare(a.Settings, b.Settings), cmp.Compare(a.Gates, b.Gates))
	})
	return all, nil
}

// addSetups appends to all the setups (parameters and reference datasets) of a campaign's gates that gates refers to,
// unless all has them. gates is the comma-separated list of a provenance: in "blur@1,privacy@2+ab12", blur has no
// setup, and privacy has the one with the ID ab12.
func addSetups(all []api.GateSetup, s *state.State, campaign, gates string) []api.GateSetup {
	if !strings.Contains(gates, "+") {
		return all
	}

	for _, setups := range s.GateSetups(campaign) {
		for _, setup := range api.NewGateSetups(setups) {
			known := slices.ContainsFunc(all, func(a api.GateSetup) bool {
				return a.Gate == setup.Gate && a.ID == setup.ID
			})
			if !known && strings.Contains(gates+",", "+"+setup.ID+",") {
				all = append(all, setup)
			}
		}
	}
	return all
}

// addVersionSetups is like addSetups for the campaigns of a dataset version.
func (c *routes) addVersionSetups(
	ctx context.Context, all []api.GateSetup, d *state.DatasetVersion, gates string,
) []api.GateSetup {
	for _, p := range c.partsOf(ctx, d) {
		if p.campaign != nil {
			c.View(ctx, func(s *state.State) { all = addSetups(all, s, p.campaign.Name, gates) })
		}
	}
	return all
}

type provenanceRequest struct {
	DatasetPath
	Shared bool `query:"shared" doc:"Also count the samples whose content is in the other split of the space"`
}

// provenance counts a version's samples by provenance and, on request, those that leak into the other split.
func (c *routes) provenance(ctx context.Context, in *provenanceRequest) (out api.Provenance, err error) {
	d, err := c.DatasetVersion(ctx, in.Name, in.Version)
	if err != nil {
		return out, err
	}

	view, hasProvenance := c.Samples.(Provenances)
	out.Made, err = c.madeCounts(ctx, &d)
	if err != nil {
		return out, err
	}

	for _, m := range out.Made {
		out.GateSetups = c.addVersionSetups(ctx, out.GateSetups, &d, m.Gates)
	}

	if !in.Shared || !hasProvenance {
		return out, nil
	}

	// Count the samples whose content is also in the other split, by where it is there. The view returns a superset of
	// a part's samples, and clears the counts if it retries the read.
	shared := make(map[string]int64)
	for _, p := range c.partsOf(ctx, &d) {
		inPart := make(map[string]int64)
		p.rows.AtLeast = c.Node.Sequence()
		err := view.SharedSamples(ctx, p.rows, func() { clear(inPart) }, func(s loop.SharedSample) {
			name := loop.Name{
				Domain:    p.rows.Domain,
				Round:     s.Place.Round,
				Component: s.Place.Component,
				Index:     s.Place.Index,
			}
			if contains(p.selected, name) && (p.campaign == nil || !contains(p.advisory, name)) {
				inPart[s.With]++
			}
		})
		if err != nil {
			return out, err
		}

		for other, n := range inPart {
			shared[other] += n
		}
	}

	for _, other := range lists.SortedKeys(shared) {
		out.Shared = append(out.Shared, api.Source{Dataset: other, Samples: shared[other]})
	}
	return out, nil
}
