package state

import (
	"maps"
	"slices"
	"strings"

	"hone/internal/fault"
	"hone/internal/lists"
	"hone/loop"
)

// To revoke, or withdraw, a committed sample takes three steps (C13): its index is reopened at the next attempt, so
// that a replacement is generated; its row in the catalogue becomes void; and each dataset version that contains it
// lists it in an advisory. Published versions never change, so the replacements are published as a revision, under
// another name.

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
	affected := map[DatasetName]bool{} // the versions that get an advisory
	var sources []source               // in the order of the command
	names := map[source][]loop.Name{}

	// Reopen the indices, and group the samples by their source for the advisories.
	for _, sample := range revocable {
		comp := s.mutableComponent(sample.Campaign, sample.Name.Round, sample.Name.Domain, sample.Name.Component)
		comp.reopen(sample.Name.Index, sample.Name.Attempt)

		// A campaign that a user closed is not reopened (C13). In a campaign at its cost limit the index is never
		// leased, and is abandoned later.
		if s.campaigns[sample.Campaign].steered.To == Closed {
			comp.abandon(sample.Name.Index, "revoked after the campaign was closed")
		}

		origin := source{campaign: sample.Campaign, provenance: sample.Provenance}
		names[origin] = append(names[origin], sample.Name)
		if len(names[origin]) == 1 {
			sources = append(sources, origin)
		}
		event.Reopened = append(event.Reopened, sample)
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
	for _, sample := range imported {
		datasets[sample.Dataset] = append(datasets[sample.Dataset], sample.Name)
	}

	for _, name := range lists.SortedKeys(datasets) {
		s.addAdvisories(source{dataset: name}, datasets[name], c, affected)
	}

	event.Advisories = slices.SortedFunc(maps.Keys(affected), compareDatasets)
	return event
}

// checkRevoke returns the samples to revoke, and the set of their row numbers in each part, by the part's reference.
func (s *State) checkRevoke(c *Revoke) (revocable []RevokedSample, rows map[uint64]map[uint32]bool, r *Refused) {
	type sample struct {
		campaign string
		name     loop.Name
	}
	seen := map[sample]bool{}
	rows = map[uint64]map[uint32]bool{}
	for i, revoked := range c.Samples {
		field := element("samples", i)
		ignoreAttempt := fault.Planted("revoke without the attempt")
		comp := s.componentOf(revoked.Campaign, revoked.Name)
		if comp != nil && ignoreAttempt {
			revoked.Name.Attempt = comp.attempt(revoked.Name.Index)
		}

		// JudgedDuplicate means that the sample is committed at this attempt.
		id := sample{revoked.Campaign, revoked.Name}
		if s.Classify(revoked.Campaign, revoked.Name) != JudgedDuplicate || seen[id] {
			continue
		}
		seen[id] = true
		if revoked.Name.Attempt >= loop.MaxAttempt {
			return nil, nil, refused(Invalid, field, "attempt %d is the last there can be", revoked.Name.Attempt)
		}

		// The proposer has read the row's position from its view. A compaction may have moved the row since.
		change, ok := s.findChange(revoked.Reference)
		if !ok {
			return nil, nil, refused(Stale, field+".reference", "there is no change %d", revoked.Reference)
		}
		part := partOf(change)
		if part == nil || part.Kind != loop.SampleParts || part.Space != s.campaigns[revoked.Campaign].spec.Space {
			return nil, nil, refused(Stale, field+".reference", "change %d did not add samples of that space",
				revoked.Reference)
		}

		void := s.void[revoked.Reference]
		alreadyVoid := void != nil && void.Contains(revoked.Row) && !ignoreAttempt
		if int64(revoked.Row) >= part.Object.Rows || alreadyVoid || rows[revoked.Reference][revoked.Row] {
			return nil, nil, refused(Stale, field+".row", "the part does not hold row %d", revoked.Row)
		}
		if rows[revoked.Reference] == nil {
			rows[revoked.Reference] = map[uint32]bool{}
		}

		rows[revoked.Reference][revoked.Row] = true
		revocable = append(revocable, revoked)
	}

	return revocable, rows, nil
}

// checkImported returns the imported samples that are not withdrawn yet.
func (s *State) checkImported(c *Revoke) (revocable []ImportedSample, r *Refused) {
	seen := map[ImportedSample]bool{}
	for i, x := range c.Imported {
		// An imported sample's round is its dataset version. 0 is invalid, because it would select the latest.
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
				comp := s.component(campaign, x.Round, x.Domain, x.Component)
				return comp != nil && x.Indices.set.intersectionCount(&comp.committed) > 0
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

// linkRevision records in a revised version that c has republished it. It does nothing if c is no revision.
func (s *State) linkRevision(c *Publish) {
	name := revisedBy(c)
	i := s.datasetPosition(name)
	if i < 0 || name.Name == c.Name || s.datasets[name.Name][i].Campaign != c.Campaign {
		return
	}

	revised := s.mutableDataset(name)
	revised.Revise = false
	revised.Revised = c.Version
}

// Provenance is a sample's generator version and gates, as in [loop.SampleRow]. Revoking voids the sample's row, so the
// dataset versions that still contain the sample keep its provenance (C13).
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
// version contains an earlier attempt of them. advisory is the version's from before this revoke.
func (v *DatasetVersion) keepProvenance(origin source, names []loop.Name, advisory []Selected) {
	names = slices.DeleteFunc(names, func(name loop.Name) bool { return selectionContains(advisory, name) })
	if len(names) == 0 || origin.provenance == (Provenance{}) {
		return
	}

	v.Provenances = slices.Clone(v.Provenances) // the slice is shared
	i := slices.IndexFunc(v.Provenances, func(k KeptProvenance) bool {
		return k.Campaign == origin.campaign && k.Provenance == origin.provenance
	})
	if i < 0 {
		i = len(v.Provenances)
		v.Provenances = append(v.Provenances, KeptProvenance{Campaign: origin.campaign, Provenance: origin.provenance})
	}
	v.Provenances[i].Samples = withSelected(v.Provenances[i].Samples, names)
}
