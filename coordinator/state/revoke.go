package state

import (
	"maps"
	"slices"
	"strings"

	"hone/internal/fault"
	"hone/internal/lists"
	"hone/loop"
	loopsample "hone/loop/sample"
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

	if len(c.Digests) > 0 && len(c.Digests) != len(c.Samples) {
		return *refused(Invalid, "digests", "%d digests for %d samples", len(c.Digests), len(c.Samples))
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
	var origins []sampleOrigin         // in the order of the command
	names := map[sampleOrigin][]loop.Name{}

	// Reopen the indices, and group the samples by their origin for the advisories.
	for _, sample := range revocable {
		comp := s.mutableComponent(sample.Campaign, sample.Name.Round, sample.Name.Domain, sample.Name.Component)
		comp.reopen(sample.Name.Index, sample.Name.Attempt)

		// In a campaign at its cost limit the index is never leased, and is abandoned later.
		if obstacle := s.ObstacleToReplacing(sample.Campaign, sample.Name.Round); obstacle != "" {
			comp.abandon(sample.Name.Index, "revoked after "+obstacle)
		}

		origin := sampleOrigin{campaign: sample.Campaign, provenance: sample.Provenance}
		names[origin] = append(names[origin], sample.Name)
		if len(names[origin]) == 1 {
			origins = append(origins, origin)
		}
		event.Reopened = append(event.Reopened, sample)
	}

	s.recordWithdrawals(c, revocable)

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
	for _, origin := range origins {
		s.mutableCampaign(origin.campaign).lastRevoke = event.Sequence
		s.addAdvisories(origin, names[origin], c, affected)
	}

	datasets := map[string][]loop.Name{}
	for _, sample := range imported {
		datasets[sample.Dataset] = append(datasets[sample.Dataset], sample.Name)
	}

	for _, name := range lists.SortedKeys(datasets) {
		s.addAdvisories(sampleOrigin{dataset: name}, datasets[name], c, affected)
	}

	event.Advisories = slices.SortedFunc(maps.Keys(affected), compareDatasets)
	return event
}

// The obstacles to replacing a withdrawn sample. They are stored as part of the reason for abandoning its index.
const (
	ObstacleClosed     = "the campaign was closed"
	ObstacleKeptRounds = "keep_rounds had left its round out"
)

// ObstacleToReplacing returns why a sample of a round is not replaced if it is withdrawn now, or "". A campaign that a
// user closed is not reopened (C13), and no version would have a sample of a round that is no longer kept (C50).
func (s *State) ObstacleToReplacing(name string, round int) string {
	switch c := s.campaigns[name]; {
	case c == nil:
	case c.steered.To == Closed:
		return ObstacleClosed
	case round < c.firstKeptRound(len(c.rounds)):
		return ObstacleKeptRounds
	}
	return ""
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

		id := sample{revoked.Campaign, revoked.Name}
		if !s.isCommitted(revoked.Campaign, revoked.Name) || seen[id] {
			continue
		}
		seen[id] = true
		if revoked.Name.Attempt >= loopsample.MaxAttempt {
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

// isCommitted reports whether a sample is committed at the attempt in its name.
func (s *State) isCommitted(campaign string, name loop.Name) bool {
	return s.Classify(campaign, name) == JudgedDuplicate
}

// checkImported returns the imported samples that are not withdrawn yet.
func (s *State) checkImported(c *Revoke) (revocable []ImportedSample, r *Refused) {
	seen := map[ImportedSample]bool{}
	for i, x := range c.Imported {
		v, ok := s.ImportedVersionWith(x.Dataset, x.Name)
		if !ok {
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

// sampleOrigin groups revoked samples: those of one campaign and provenance or, if campaign is empty, those of one
// imported dataset.
type sampleOrigin struct {
	campaign, dataset string
	provenance        Provenance
}

// matches reports whether a dataset of a campaign, or of none, has samples of this origin.
func (o sampleOrigin) matches(campaign, dataset string) bool {
	return campaign == o.campaign && (campaign != "" || dataset == o.dataset)
}

// addAdvisories adds an advisory to every dataset version that contains one of the revoked samples. The version's data
// does not change (I8, C13). A version that contains an earlier attempt got its advisory when that attempt was revoked.
// The versions that get one are added to affected.
func (s *State) addAdvisories(origin sampleOrigin, names []loop.Name, c *Revoke, affected map[DatasetName]bool) {
	for _, dataset := range s.Datasets() {
		versions := s.datasets[dataset]
		for i, v := range versions {
			updated := v.withAdvisory(origin, names)
			if updated == nil {
				continue
			}
			if c.Reason != "" && !slices.Contains(updated.Withdrawn, c.Reason) {
				updated.Withdrawn = append(slices.Clone(updated.Withdrawn), c.Reason)
			}

			// Each training version holds all earlier rounds, so only the latest is revised.
			latestTraining := dataset == origin.campaign && i == len(versions)-1
			revisable := latestTraining || dataset == loop.EvaluationSet(origin.campaign)
			if c.Revise && origin.campaign != "" && revisable {
				updated.Revise = true
			} else if s.version >= PublishingUnderReview {
				updated.Revised = 0 // an earlier revision lacks this sample's replacement
			}

			name := DatasetName{v.Name, v.Version}
			affected[name] = true
			*s.mutableDataset(name) = *updated
		}
	}
}

// withAdvisory returns a copy of v with an advisory for the named samples that it contains, or nil if it contains none.
func (v *DatasetVersion) withAdvisory(origin sampleOrigin, names []loop.Name) *DatasetVersion {
	if origin.matches(v.Campaign, v.Name) {
		contained := selectedNames(v.Selection, names)
		if len(contained) == 0 {
			return nil
		}
		updated := *v
		updated.Advisory = withSelected(v.Advisory, contained)
		updated.keepProvenance(origin, contained, v.Advisory)
		return &updated
	}

	// A mixture keeps its advisories with its sources, of which at most one has this origin.
	for i, source := range v.Sources {
		if !origin.matches(source.Campaign, source.Dataset) {
			continue
		}

		contained := selectedNames(source.Selection, names)
		if len(contained) == 0 {
			return nil
		}

		updated := *v
		updated.Sources = slices.Clone(v.Sources)
		updated.Sources[i].Advisory = withSelected(source.Advisory, contained)
		updated.keepProvenance(origin, contained, source.Advisory)
		return &updated
	}

	return nil
}

// selectedNames returns the names that a selection contains, in a new slice.
func selectedNames(selection []Selected, names []loop.Name) []loop.Name {
	return lists.Filter(names, func(name loop.Name) bool { return selectionContains(selection, name) })
}

const revisedSuffix = ".revised"

// RevisedSet returns the name of the dataset that republishes a campaign's dataset with replacements for withdrawn
// samples (C13). It needs a separate name, because version N of a campaign's dataset is always round N.
func RevisedSet(set string) string { return set + revisedSuffix }

// NextToRevise returns a version of a campaign's datasets that must be republished, because a replacement is committed.
// It skips datasets whose revised name is too long or taken. There are two cases:
//
//   - A sample was withdrawn after publishing, and is in the version's advisory.
//   - A reviewer rejected a sample before publishing, and the training version did not wait for its replacement (C32).
//     The version then has fewer samples than its rounds.
func (s *State) NextToRevise(campaign string) (DatasetVersion, bool) {
	c := s.campaigns[campaign]
	if c == nil || c.lastRevoke == 0 {
		return DatasetVersion{}, false
	}

	for _, set := range []string{campaign, loop.EvaluationSet(campaign)} {
		name := RevisedSet(set)
		if !loopsample.ValidName(name) || s.checkOrigin(name, datasetOrigin{campaign: campaign}) != nil {
			continue
		}

		for _, v := range s.datasets[set] {
			if !v.Revise || s.hasExpiredRounds(v) {
				continue
			}

			lacksSamples := set == campaign &&
				Count(s.selected(campaign, loopsample.Train, c.datasetStart(v.Version), v.Version)) > v.Samples
			replaced := func(x Selected) bool {
				comp := s.component(campaign, x.Round, x.Domain, x.Component)
				return comp != nil && x.Indices.set.intersectionCount(&comp.committed) > 0
			}
			if lacksSamples || slices.ContainsFunc(v.Advisory, replaced) {
				return *v, true
			}
		}
	}

	return DatasetVersion{}, false
}

// revisionTarget returns the version that a command with Revises republishes.
func revisionTarget(c *Publish) DatasetName {
	return DatasetName{strings.TrimSuffix(c.Name, revisedSuffix), c.Revises}
}

// linkRevision records in a revised version that c has republished it. It does nothing if c is no revision:
// Revises is then 0, and no version has that number.
func (s *State) linkRevision(c *Publish) {
	name := revisionTarget(c)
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

// NewRevokedSample describes a committed sample's row for a command.
func NewRevokedSample(k *loop.KeptSample) RevokedSample {
	return RevokedSample{
		Campaign:   k.Campaign,
		Name:       k.Name,
		Reference:  k.Reference,
		Row:        k.Row,
		Provenance: Provenance{k.Generator, k.Gates},
	}
}

// KeptProvenance lists the revoked samples of a dataset version that have one campaign and provenance.
type KeptProvenance struct {
	Campaign   string     `cbor:"1,keyasint"`
	Provenance Provenance `cbor:"2,keyasint"`
	Samples    []Selected `cbor:"3,keyasint"`
}

// keepProvenance records the provenance of revoked samples. It omits those that already had an advisory, because the
// version contains an earlier attempt of them. advisory is the version's from before this revoke. It overwrites names.
func (v *DatasetVersion) keepProvenance(origin sampleOrigin, names []loop.Name, advisory []Selected) {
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
