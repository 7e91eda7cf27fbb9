package state

import (
	"cmp"
	"slices"

	"hone/internal/fault"
	"hone/loop/sample"
)

// A dataset version is an immutable selection of committed samples (C26). The state holds the selection, as one index
// set per component, and references two objects in the lake: the manifest, with one row per sample, and the addresses
// of the samples' bytes. Both may be stored as deltas of an earlier version.
//
// A version comes from one campaign, is imported (import.go), or mixes other versions, its sources. A sample that is
// revoked later stays in the version, and is listed in the version's advisory. To revise a version is to publish it
// again with the replacements of such samples, in a separate dataset ([RevisedSet]).
//
// A campaign's training set has the campaign's name, and its version n is that of round n.

// mixed is the split of a version with samples of several domains.
const mixed = "mixed"

// publish creates a dataset version (C26). The selection's bitmaps carry no attempts, so the sequence check is needed
// to detect an index that was revoked and committed again after the selection was evaluated.
func (s *State) publish(c *Publish) Event {
	// If the version exists, the command is a retry or a conflict.
	versions := s.datasets[c.Name]
	for _, v := range versions {
		if v.Version != c.Version {
			continue
		}

		if isSameManifest(&v.Manifest, &c.Manifest) && v.Campaign == c.Campaign {
			return v.publishedEvent(true)
		}
		return *refused(Conflict, "version", "%s@%d is published with other content", c.Name, c.Version)
	}

	// From here on, c has the whole selection.
	beginning, ok := c.Shared.in(versions)
	if !ok {
		return *refused(Stale, "shared", "%s@%d is not the latest version", c.Name, c.Shared.Version)
	}
	c = new(*c)
	c.Selection = slices.Concat(beginning, c.Selection)

	if r := s.checkPublish(c, s.LastVersion(c.Name)); r != nil {
		return *r
	}

	s.beginWrite()

	// A mixture has no selection of its own, and all its sources have the same split.
	split := splitOf(c.Selection)
	var sources []Mixed
	for _, source := range c.Sources {
		sources = append(sources, Mixed{Source: source})
		split = splitOf(source.Selection)
	}

	packs := slices.Clone(c.Packs)
	slices.Sort(packs)
	version := &DatasetVersion{
		Name:      c.Name,
		Version:   c.Version,
		Campaign:  c.Campaign,
		Samples:   uint64(c.Manifest.Rows),
		Manifest:  c.Manifest,
		Addresses: c.Addresses,
		Packs:     slices.Compact(packs),
		Sequence:  c.Sequence,
		At:        s.logTime,
		Selection: storedSelection(c.Selection, versions),
		Split:     split,
		Sources:   sources,
		Owner:     c.Owner,
		Reason:    c.Reason,
		Audit:     c.Audit,
		Base:      c.Base,
	}

	// The proposer sets Checked only if indices are still pending, as when a version does not wait for the replacements
	// of rejected samples. Such a version must be revised once they arrive (C32).
	isTrainingSet := c.Name == c.Campaign
	if c.Checked && isTrainingSet {
		version.Revise = s.expectedSamples(c.Campaign, c.Version) > version.Samples
	}

	s.datasets[c.Name] = append(versions, version)
	s.referenceDataset(version)
	s.linkRevision(c)
	s.expireRounds(version)
	return version.publishedEvent(false)
}

// publishedEvent returns the result of the command that created v, or of a duplicate of that command.
func (v *DatasetVersion) publishedEvent(duplicate bool) Published {
	return Published{
		Name:      v.Name,
		Version:   v.Version,
		Samples:   v.Samples,
		Sequence:  v.Sequence,
		Duplicate: duplicate,
	}
}

// expectedSamples counts a campaign's committed and pending training samples, from the first round that the given
// version of its training set includes.
func (s *State) expectedSamples(campaign string, version int) (n uint64) {
	start := s.DatasetStart(campaign, version)
	for i, round := range s.Rounds(campaign) {
		for _, p := range round.Components {
			if p.Domain == sample.Train && i+1 >= start {
				n += p.Committed + p.Pending
			}
		}
	}
	return n
}

// reuseIndices makes a selection reuse equal sets of the previous version. It saves memory where a
// withdrawal in an early round has ended the beginning that the two share.
func reuseIndices(selection []Selected, versions []*DatasetVersion) {
	if len(versions) == 0 {
		return
	}

	previous := versions[len(versions)-1].Selection
	for i := range selection {
		x := &selection[i]
		at, ok := slices.BinarySearchFunc(previous, *x, compareSelected)
		if ok && previous[at].Indices.Equal(x.Indices) {
			x.Indices = previous[at].Indices
		}
	}
}

// referenceDataset references a version's manifest, address object and packs, so that they are never garbage-collected
// (C18, C26). Packs that are not listed here are referenced through PackLists.
func (s *State) referenceDataset(v *DatasetVersion) {
	s.retainKey(v.Manifest.Key)
	s.retainKey(v.Addresses.Key)
	for i, key := range v.Packs {
		// A campaign's versions share most packs, so intern the key.
		v.Packs[i] = s.retainKey(key)
	}
}

// splitOf returns the domain (train or evaluation) of all selected samples as text, mixed, or "" if there are none.
func splitOf(selection []Selected) string {
	if len(selection) == 0 {
		return ""
	}
	for _, x := range selection {
		if x.Domain != selection[0].Domain {
			return mixed
		}
	}
	return selection[0].Domain.String()
}

// checkPublish validates a new version. latest is the dataset's highest version number so far.
func (s *State) checkPublish(c *Publish, latest int) *Refused {
	if !sample.ValidName(c.Name) {
		return refuseName("name", c.Name)
	}
	if r := checkAuthorAndReason(c.Owner, c.Reason); r != nil {
		return r
	}

	campaigns := []string{c.Campaign}
	if len(c.Sources) > 0 {
		campaigns = nil
		for _, source := range c.Sources {
			if source.Campaign != "" {
				campaigns = append(campaigns, source.Campaign)
			}
		}
	}

	// The selection must have been evaluated after the last revoke in any of these campaigns.
	lastRevoke := uint64(0)
	for _, name := range campaigns {
		campaign := s.campaigns[name]
		if campaign == nil || campaign.deleted {
			return s.CampaignNotFound(name)
		}
		lastRevoke = max(lastRevoke, campaign.lastRevoke)
	}

	if r := s.checkOrigin(c.Name, datasetOrigin{campaign: c.Campaign}); r != nil {
		return r
	}

	switch {
	case c.Audit.Exceeded():
		return refused(Invalid, "audit", "its upper limit, %v, exceeds the bound %v", c.Audit.Upper, c.Audit.Bound)
	case c.Version <= c.ExpectedLatest || c.ExpectedLatest < 0:
		return refused(Invalid, "version", "version %d does not follow version %d", c.Version, c.ExpectedLatest)
	case c.ExpectedLatest != latest:
		return refused(Stale, "expected_latest", "version %d is not the latest, %d is", c.ExpectedLatest, latest)
	case c.Sequence > s.Sequence():
		return refused(Invalid, "sequence", "%d is beyond the catalogue, which ends at %d", c.Sequence, s.Sequence())
	case c.Sequence < lastRevoke && !fault.Planted("publish revoked samples"):
		return refused(Stale, "sequence", "%d is older than the campaign's last revoke, %d", c.Sequence, lastRevoke)
	}

	if r := s.checkDeduplicated(c); r != nil {
		return r
	}
	if r := s.admitManifest(c); r != nil {
		return r
	}
	if r := s.admitObject("addresses", &c.Addresses); r != nil {
		return r
	}

	// Packs may belong to a closed epoch. The rows of the selected samples name them, and those rows have been in the
	// catalogue since the selection's sequence, or the command would be rejected. So the packs are referenced at least
	// indirectly (C18).
	for i, key := range c.Packs {
		if _, r := s.finalKey(element("packs", i), key); r != nil {
			return r
		}
	}

	if len(c.Sources) > 0 {
		return s.checkSources(c)
	}
	samples, r := s.checkSelection("selection", c.Campaign, c.Selection)
	if r == nil && samples != uint64(c.Manifest.Rows) {
		return refused(Invalid, "manifest", "%d rows for %d selected samples", c.Manifest.Rows, samples)
	}
	return r
}

// admitManifest is admitObject for a version's manifest, which may be a delta.
func (s *State) admitManifest(c *Publish) *Refused {
	if c.Base == 0 {
		return s.admitWholeManifest(&c.Manifest)
	}

	base := DatasetName{c.Name, c.Base}
	if c.Base == BaseRevised {
		base = revisionTarget(c)
	}
	if _, ok := s.Dataset(base.Name, base.Version); !ok {
		return refused(Stale, "base", "there is no dataset %s", base)
	}
	return s.admitKey("manifest.key", c.Manifest.Key)
}

// deltaRadix is how many consecutive versions are stored as deltas of their predecessors.
const deltaRadix = 32

// DeltaBase returns the version that a command's version should be stored as a delta of, and the value for its Base, or
// 0 (C26).
//
// That is usually the previous version. Every 32nd version goes back 32, every 1,024th 1,024, and so on. So for each
// base-32 digit of the version's number, a reader follows at most 31 deltas, and a row is stored once.
//
// A revision is a delta of the version that it revises. But if that was revised before, and the usual base covers the
// same rounds, the usual base is used.
//
//	version                            base
//	cars@32                            none
//	cars@33                            cars@32
//	cars@64                            cars@32
//	cars.revised@1, of cars@3          cars@3 (BaseRevised)
//	cars.revised@2, of cars@3 again    cars.revised@1
func (f *Snapshot) DeltaBase(c *Publish) (base DatasetVersion, number int) {
	// step is the largest power of deltaRadix that divides the version's number.
	step := 1
	for c.Version > 0 && c.Version%(step*deltaRadix) == 0 {
		step *= deltaRadix
	}

	for _, v := range slices.Backward(f.state.datasets[c.Name]) {
		if v.Version <= c.Version-step && f.state.version >= Deltas {
			base = *v
			number = v.Version
			break
		}
	}

	if c.Revises != 0 && f.state.version >= PublishingUnderReview {
		target := revisionTarget(c)
		v, ok := f.state.Dataset(target.Name, target.Version)
		baseRevisesSameRounds := v.Revised != 0 && lastRound(base.Selection) == lastRound(v.Selection)
		if ok && !baseRevisesSameRounds {
			return v, BaseRevised
		}
	}
	return base, number
}

// LastRound returns the latest round of the version's own samples, or 0 if it has none.
func (v *DatasetVersion) LastRound() int { return lastRound(v.Selection) }

// lastRound returns the latest round of a selection, or 0 if it is empty.
func lastRound(selection []Selected) int {
	if len(selection) == 0 {
		return 0
	}
	return selection[len(selection)-1].Round
}

// datasetOrigin says where a dataset's samples come from: a campaign, an import or, if neither is set, a mixture.
type datasetOrigin struct {
	campaign string
	imported bool
	// answersOf is as in [Import].
	answersOf string
}

// checkOrigin rejects a dataset name that belongs to, or is reserved for, another origin.
func (s *State) checkOrigin(name string, wanted datasetOrigin) *Refused {
	if versions := s.datasets[name]; len(versions) > 0 {
		current := datasetOrigin{campaign: versions[0].Campaign, imported: versions[0].Import != nil}
		if current.imported {
			current.answersOf = versions[0].Import.AnswersOf
		}
		switch {
		case current == wanted:
		case current.answersOf != "":
			return refused(Conflict, "name", "dataset %q holds the answers for %q", name, current.answersOf).
				nameTaken()
		case current.imported:
			return refused(Conflict, "name", "dataset %q was imported", name).nameTaken()
		case current.campaign == "":
			return refused(Conflict, "name", "dataset %q mixes several", name).nameTaken()
		default:
			return refused(Conflict, "name", "dataset %q is of campaign %q", name, current.campaign).nameTaken()
		}
	}

	includeRevised := s.version >= Claiming // before, the names of revised sets were not reserved
	if campaign := s.reservingCampaign(name, includeRevised); campaign != "" && campaign != wanted.campaign {
		return refused(Conflict, "name", "the name is kept for the datasets of campaign %q", campaign).
			nameTaken()
	}
	return nil
}

// checkSources rejects a mixed version whose sources are missing or may overlap.
func (s *State) checkSources(c *Publish) *Refused {
	if c.Campaign != "" || len(c.Selection) > 0 {
		return refused(Invalid, "sources", "a version is of one campaign, or mixes several")
	}

	var total uint64
	for i, source := range c.Sources {
		field := element("sources", i)
		from, ok := s.Dataset(source.Dataset, source.Version)
		if !ok || source.Version == 0 {
			return refused(NotFound, field, "there is no dataset %s@%d", source.Dataset, source.Version)
		}

		// A source must state its campaign correctly, must not be a mixture itself, and must have the others' split.
		if from.Campaign != source.Campaign || len(from.Sources) > 0 ||
			splitOf(source.Selection) != splitOf(c.Sources[0].Selection) {
			return refused(Invalid, field, "%s@%d cannot be mixed with the others", source.Dataset, source.Version)
		}
		if from.Protected() {
			return refused(Invalid, field, "%s@%d is protected", source.Dataset, source.Version)
		}
		if from.Expired {
			return refused(Conflict, field, "%s@%d has expired", source.Dataset, source.Version)
		}

		// Two sources may overlap if they are of one campaign or, having none, of one imported dataset.
		for _, other := range c.Sources[:i] {
			if other.Campaign == source.Campaign && (other.Campaign != "" || other.Dataset == source.Dataset) {
				return refused(Invalid, field, "%s@%d and %s@%d may hold the same samples",
					other.Dataset, other.Version, source.Dataset, source.Version)
			}
		}

		// A campaign's samples must still be committed. Imported ones must be in their version, and not withdrawn.
		var rejection *Refused
		if source.Campaign != "" {
			_, rejection = s.checkSelection(field, source.Campaign, source.Selection)
		} else {
			rejection = from.checkImportedSelection(field, source.Selection)
		}
		if rejection != nil {
			return rejection
		}

		samples := Count(source.Selection)
		if samples == 0 {
			return refused(Invalid, field, "no sample is selected")
		}
		total += samples
	}

	if total != uint64(c.Manifest.Rows) {
		return refused(Invalid, "manifest", "%d rows for %d selected samples", c.Manifest.Rows, total)
	}
	return nil
}

// checkImportedSelection rejects a selection unless the imported version v holds all its samples, and none is
// withdrawn.
func (v *DatasetVersion) checkImportedSelection(field string, selection []Selected) *Refused {
	for _, selected := range selection {
		wanted := &selected.Indices.set
		at, ok := slices.BinarySearchFunc(v.Selection, selected, compareSelected)
		if !ok || wanted.intersectionCount(&v.Selection[at].Indices.set) != wanted.count {
			return refused(Invalid, field, "%s@%d does not hold all of it", v.Name, v.Version)
		}

		withdrawn := indicesAt(v.Advisory, selected)
		if wanted.intersectionCount(&withdrawn.set) > 0 {
			return refused(Stale, field, "samples of %s@%d were withdrawn since", v.Name, v.Version)
		}
	}
	return nil
}

// retireDataset marks a dataset version as deprecated.
func (s *State) retireDataset(c *RetireDataset) Event {
	if r := checkAuthorAndReason(c.Author, c.Reason); r != nil {
		return *r
	}

	name := DatasetName{c.Name, c.Version}
	i := s.datasetPosition(name)
	if i < 0 {
		return *refused(NotFound, "version", "there is no dataset %s@%d", c.Name, c.Version)
	}
	if s.datasets[c.Name][i].Retired != nil {
		return DatasetRetired{Name: c.Name, Version: c.Version, Duplicate: true}
	}

	s.mutableDataset(name).Retired = &Retired{At: s.logTime, Author: c.Author, Reason: c.Reason}
	return DatasetRetired{Name: c.Name, Version: c.Version}
}

// checkSelection counts the selected samples, and rejects the selection unless all are committed (I2, I7).
func (s *State) checkSelection(field, campaign string, selection []Selected) (samples uint64, _ *Refused) {
	for i, selected := range selection {
		if i > 0 && compareSelected(selection[i-1], selected) >= 0 {
			return 0, refused(Invalid, element(field, i), "components are ascending by round, domain and number")
		}

		comp := s.component(campaign, selected.Round, selected.Domain, selected.Component)
		if comp == nil {
			return 0, refused(NotFound, element(field, i), "round %d has no %s component %d",
				selected.Round, selected.Domain, selected.Component)
		}
		n := selected.Indices.Count()
		if n == 0 {
			return 0, refused(Invalid, element(field, i), "no index of the component is selected")
		}
		if selected.Indices.set.intersectionCount(&comp.committed) != n {
			return 0, refused(Stale, element(field, i), "it holds indices that are not committed")
		}
		samples += n
	}

	return samples, s.checkNotExpired(field, campaign, selection)
}

func compareSelected(a, b Selected) int {
	return cmp.Or(cmp.Compare(a.Round, b.Round), cmp.Compare(a.Domain, b.Domain), cmp.Compare(a.Component, b.Component))
}
