package state

import (
	"maps"
	"slices"
	"strings"

	"hone/internal/fault"
	"hone/internal/lists"
	"hone/loop"
)

// revoke withdraws samples (C13). It skips a sample whose attempt is not the committed one, so that a retry never hits
// the replacement. If a reference does not hold the given row, the whole command is rejected and the proposer must
// re-read. In a closed campaign a revoked index is abandoned instead of reopened. An imported sample keeps its row: the
// versions that contain it get an advisory, and later mixed versions exclude it.
func (s *State) revoke(c *Revoke) Event {
	if r := checkAuthorAndReason(c.Author, c.Reason); r != nil {
		return *r
	}

	revocable, rows, r := s.checkRevoke(c)
	if r != nil {
		return *r
	}
	imported, r := s.checkImported(c)
	if r != nil {
		return *r
	}

	s.beginWrite()
	event := Revoked{Imported: imported}
	affected := map[DatasetName]bool{}
	var sources []source // in the order of the command
	names := map[source][]loop.Name{}

	// Reopen the indices, and group the samples by their source for the advisories.
	for _, x := range revocable {
		k := s.mutableComponent(x.Campaign, x.Name.Round, x.Name.Domain, x.Name.Component)
		k.reopen(x.Name.Index, x.Name.Attempt)

		// A campaign that a user closed is not reopened (C13). In a campaign at its cost limit the index is never
		// leased, and is abandoned later.
		if s.campaigns[x.Campaign].steered.To == Closed {
			k.abandon(x.Name.Index, "revoked after the campaign was closed")
		}

		origin := source{campaign: x.Campaign, provenance: x.Provenance}
		names[origin] = append(names[origin], x.Name)
		if len(names[origin]) == 1 {
			sources = append(sources, origin)
		}
		event.Reopened = append(event.Reopened, x)
	}

	// Void the samples' rows, with one change per part.
	references := lists.SortedKeys(rows)
	if fault.Planted("iterate a map in Apply") {
		references = slices.Collect(maps.Keys(rows))
	}

	for _, reference := range references {
		void := lists.SortedKeys(rows[reference])
		event.Sequence = s.addChange(loop.Change{Void: &loop.Void{Reference: reference, Rows: void}})
	}

	// Add advisories to the dataset versions that contain the samples: first the generated ones, then the imported
	// ones.
	for _, origin := range sources {
		s.mutableCampaign(origin.campaign).lastRevoke = event.Sequence
		s.addAdvisories(origin, names[origin], c, affected)
	}

	datasets := map[string][]loop.Name{}
	for _, x := range imported {
		datasets[x.Dataset] = append(datasets[x.Dataset], x.Name)
	}

	for _, name := range lists.SortedKeys(datasets) {
		s.addAdvisories(source{dataset: name}, datasets[name], c, affected)
	}

	for name := range affected {
		event.Advisories = append(event.Advisories, name)
	}
	slices.SortFunc(event.Advisories, compareDatasets)
	return event
}

// checkRevoke returns the samples to revoke, and their rows by reference.
func (s *State) checkRevoke(c *Revoke) (revocable []RevokedSample, rows map[uint64]map[uint32]bool, r *Refused) {
	type sample struct {
		campaign string
		name     loop.Name
	}
	seen := map[sample]bool{}
	rows = map[uint64]map[uint32]bool{}
	for i, x := range c.Samples {
		field := element("samples", i)
		ignoreAttempt := fault.Planted("revoke without the attempt")
		if k := s.component(x.Campaign, x.Name.Round, x.Name.Domain, x.Name.Component); k != nil && ignoreAttempt {
			x.Name.Attempt = k.attempt(x.Name.Index)
		}

		// JudgedDuplicate means that the sample is committed at this attempt.
		if s.Classify(x.Campaign, x.Name) != JudgedDuplicate || seen[sample{x.Campaign, x.Name}] {
			continue
		}
		seen[sample{x.Campaign, x.Name}] = true
		if x.Name.Attempt >= loop.MaxAttempt {
			return nil, nil, refused(Invalid, field, "attempt %d is the last there can be", x.Name.Attempt)
		}

		change, ok := s.findChange(x.Reference)
		if !ok {
			return nil, nil, refused(Stale, field+".reference", "there is no change %d", x.Reference)
		}
		part := partOf(change)
		if part == nil || part.Kind != loop.SampleParts || part.Space != s.campaigns[x.Campaign].spec.Space {
			return nil, nil, refused(Stale, field+".reference", "change %d did not add samples of that space",
				x.Reference)
		}

		void := s.void[x.Reference]
		alreadyVoid := void != nil && void.Contains(x.Row) && !ignoreAttempt
		if int64(x.Row) >= part.Object.Rows || alreadyVoid || rows[x.Reference][x.Row] {
			return nil, nil, refused(Stale, field+".row", "the part does not hold row %d", x.Row)
		}
		if rows[x.Reference] == nil {
			rows[x.Reference] = map[uint32]bool{}
		}

		rows[x.Reference][x.Row] = true
		revocable = append(revocable, x)
	}

	return revocable, rows, nil
}

// checkImported returns the imported samples that are not withdrawn yet.
func (s *State) checkImported(c *Revoke) (revocable []ImportedSample, r *Refused) {
	seen := map[ImportedSample]bool{}
	for i, x := range c.Imported {
		v, ok := s.Dataset(x.Dataset, x.Name.Round)
		if !ok || v.Import == nil || x.Name.Round == 0 || !selectionContains(v.Selection, x.Name) {
			return nil, refused(NotFound, element("imported", i), "no imported version %s@%d holds the sample",
				x.Dataset, x.Name.Round)
		}
		if !selectionContains(v.Advisory, x.Name) && !seen[x] {
			seen[x] = true
			revocable = append(revocable, x)
		}
	}
	return revocable, nil
}

const revisedSuffix = ".revised"

// RevisedSet returns the name of the dataset that republishes a campaign's dataset with replacements for withdrawn
// samples (C13). It needs a separate name, because version N of a campaign's dataset is always round N.
func RevisedSet(set string) string { return set + revisedSuffix }

// NextToRevise returns a version of a campaign's datasets that must be republished, because a replacement for one of
// its withdrawn samples, or one that it lacks, is committed. It skips datasets whose revised name is too long or taken.
func (s *State) NextToRevise(campaign string) (DatasetVersion, bool) {
	c := s.campaigns[campaign]
	if c == nil || c.lastRevoke == 0 {
		return DatasetVersion{}, false
	}

	for _, set := range []string{campaign, loop.EvaluationSet(campaign)} {
		name := RevisedSet(set)
		if !loop.ValidName(name) || s.checkOwner(name, datasetOwner{campaign: campaign}) != nil {
			continue
		}

		for _, v := range s.datasets[set] {
			if !v.Revise {
				continue
			}

			// A training version is due if its rounds now have more samples than it has; any version is if a withdrawn
			// index is committed again.
			grown := set == campaign &&
				Count(s.selected(campaign, loop.Train, c.spec.DatasetStart(v.Version), v.Version)) > v.Samples
			replaced := func(x Selected) bool {
				k := s.component(campaign, x.Round, x.Domain, x.Component)
				return k != nil && x.Indices.set.intersectionCount(&k.committed) > 0
			}
			if grown || slices.ContainsFunc(v.Advisory, replaced) {
				return *v, true
			}
		}
	}

	return DatasetVersion{}, false
}

// revisedBy returns the version that a command with Revises republishes.
func revisedBy(c *Publish) DatasetName {
	return DatasetName{strings.TrimSuffix(c.Name, revisedSuffix), c.Revises}
}

// linkRevision links a version to the version that revises it.
func (s *State) linkRevision(c *Publish) {
	set := revisedBy(c).Name
	i := slices.IndexFunc(s.datasets[set], func(v *DatasetVersion) bool {
		return v.Version == c.Revises && v.Campaign == c.Campaign
	})
	if i < 0 || set == c.Name {
		return
	}

	versions := slices.Clone(s.datasets[set]) // copy-on-write, as in addAdvisories
	updated := *versions[i]
	updated.Revise = false
	updated.Revised = c.Version
	versions[i] = &updated
	s.datasets[set] = versions
}

// Provenance is a sample's generator version and gates, as in [loop.SampleRow]. Revoking voids the sample's row, so the
// dataset versions that still contain the sample keep them (C13).
type Provenance struct {
	Generator string `cbor:"1,keyasint,omitempty"`
	Gates     string `cbor:"2,keyasint,omitempty"`
}

// NewProvenance returns the provenance for a command. It is zero if the encoding version does not allow one (C25).
func NewProvenance(generator, gates string, version int) Provenance {
	if version < KeepingProvenance {
		return Provenance{}
	}
	return Provenance{generator, gates}
}

// NewRevokedSample describes a committed sample's row for a command of an encoding version.
func NewRevokedSample(k *loop.KeptSample, version int) RevokedSample {
	return RevokedSample{
		Campaign:   k.Campaign,
		Name:       k.Name,
		Reference:  k.Reference,
		Row:        k.Row,
		Provenance: NewProvenance(k.Generator, k.Gates, version),
	}
}

// KeptProvenance lists the revoked samples of a dataset version that have one campaign and provenance.
type KeptProvenance struct {
	Campaign   string     `cbor:"1,keyasint"`
	Provenance Provenance `cbor:"2,keyasint"`
	Samples    []Selected `cbor:"3,keyasint"`
}

// keepProvenance records the provenance of revoked samples. It omits those that already had an advisory, because the
// version contains an earlier attempt of them.
func (v *DatasetVersion) keepProvenance(origin source, names []loop.Name, advisory []Selected) {
	names = slices.DeleteFunc(names, func(name loop.Name) bool { return selectionContains(advisory, name) })
	if len(names) == 0 || origin.provenance == (Provenance{}) {
		return
	}

	v.Provenances = slices.Clone(v.Provenances)
	i := slices.IndexFunc(v.Provenances, func(k KeptProvenance) bool {
		return k.Campaign == origin.campaign && k.Provenance == origin.provenance
	})
	if i < 0 {
		i = len(v.Provenances)
		v.Provenances = append(v.Provenances, KeptProvenance{Campaign: origin.campaign, Provenance: origin.provenance})
	}
	v.Provenances[i].Samples = withSelected(v.Provenances[i].Samples, names)
}

// hasProvenance reports whether the command carries the provenance of a sample.
func (c *Command) hasProvenance() bool {
	has := func(x RevokedSample) bool { return x.Provenance != Provenance{} }
	return (c.Revoke != nil && slices.ContainsFunc(c.Revoke.Samples, has)) ||
		(c.Delete != nil && slices.ContainsFunc(c.Delete.Withdraw.Samples, has)) ||
		(c.Deduplicate != nil && slices.ContainsFunc(c.Deduplicate.Samples, has)) ||
		(c.RecordReviews != nil && slices.ContainsFunc(c.RecordReviews.Samples, func(x ReviewedSample) bool {
			return x.Provenance != Provenance{}
		}))
}
