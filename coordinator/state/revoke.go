package state

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"hone/internal/fault"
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
	taken, rows, r := s.checkRevoke(c)
	if r != nil {
		return *r
	}
	imported, r := s.checkImported(c)
	if r != nil {
		return *r
	}
	s.accept()
	event := Revoked{Imported: imported}
	advised := map[DatasetName]bool{}
	var sources []source // in the order of the command
	names := map[source][]loop.Name{}
	for _, x := range taken {
		k := s.ownComponent(x.Campaign, x.Name.Round, x.Name.Domain, x.Name.Component)
		k.reopen(x.Name.Index, x.Name.Attempt)
		// A campaign that a user closed is not reopened (C13). In a campaign at its cost limit the index is never
		// leased, and is abandoned later.
		if s.campaigns[x.Campaign].steered.To == Closed {
			k.abandon(x.Name.Index, "revoked after the campaign was closed")
		}
		of := source{campaign: x.Campaign, provenance: x.Provenance}
		if names[of] = append(names[of], x.Name); len(names[of]) == 1 {
			sources = append(sources, of)
		}
		event.Reopened = append(event.Reopened, x)
	}
	references := slices.Sorted(maps.Keys(rows))
	if fault.Planted("iterate a map in Apply") {
		references = slices.Collect(maps.Keys(rows))
	}
	for _, reference := range references {
		void := slices.Sorted(maps.Keys(rows[reference]))
		event.Sequence = s.add(loop.Change{Void: &loop.Void{Reference: reference, Rows: void}})
	}
	for _, of := range sources {
		s.ownCampaign(of.campaign).lastRevoke = event.Sequence
		s.advise(of, names[of], c, advised)
	}
	datasets := map[string][]loop.Name{}
	for _, x := range imported {
		datasets[x.Dataset] = append(datasets[x.Dataset], x.Name)
	}
	for _, name := range slices.Sorted(maps.Keys(datasets)) {
		s.advise(source{dataset: name}, datasets[name], c, advised)
	}
	for name := range advised {
		event.Advisories = append(event.Advisories, name)
	}
	slices.SortFunc(event.Advisories, compareDatasets)
	return event
}

// checkRevoke returns the samples to revoke, and their rows by reference.
func (s *State) checkRevoke(c *Revoke) (taken []RevokedSample, rows map[uint64]map[uint32]bool, r *Refused) {
	type sample struct {
		campaign string
		name     loop.Name
	}
	seen := map[sample]bool{}
	rows = map[uint64]map[uint32]bool{}
	for i, x := range c.Samples {
		field := "samples[" + strconv.Itoa(i) + "]"
		blind := fault.Planted("revoke without the attempt")
		if k := s.component(x.Campaign, x.Name.Round, x.Name.Domain, x.Name.Component); k != nil && blind {
			x.Name.Attempt = k.attempt(x.Name.Index)
		}
		if s.Judge(x.Campaign, x.Name) != JudgedDuplicate || seen[sample{x.Campaign, x.Name}] {
			continue
		}
		seen[sample{x.Campaign, x.Name}] = true
		if x.Name.Attempt >= loop.MaxAttempt {
			return nil, nil, refused(Invalid, field, "attempt %d is the last there can be", x.Name.Attempt)
		}
		change, ok := s.find(x.Reference)
		if !ok {
			return nil, nil, refused(Stale, field+".reference", "there is no change %d", x.Reference)
		}
		part := partOf(change)
		if part == nil || part.Kind != loop.SampleParts || part.Space != s.campaigns[x.Campaign].loop.Space {
			return nil, nil, refused(Stale, field+".reference", "change %d did not add samples of that space", x.Reference)
		}
		void := s.void[x.Reference]
		if int64(x.Row) >= part.Object.Rows || void != nil && void.Contains(x.Row) && !blind || rows[x.Reference][x.Row] {
			return nil, nil, refused(Stale, field+".row", "the part does not hold row %d", x.Row)
		}
		if rows[x.Reference] == nil {
			rows[x.Reference] = map[uint32]bool{}
		}
		rows[x.Reference][x.Row] = true
		taken = append(taken, x)
	}
	return taken, rows, nil
}

// checkImported returns the imported samples that are not withdrawn yet.
func (s *State) checkImported(c *Revoke) (taken []ImportedSample, r *Refused) {
	seen := map[ImportedSample]bool{}
	for i, x := range c.Imported {
		v, ok := s.Dataset(x.Dataset, x.Name.Round)
		if !ok || v.Import == nil || x.Name.Round == 0 || !holds(v.Selection, x.Name) {
			return nil, refused(NotFound, "imported["+strconv.Itoa(i)+"]", "no imported version %s@%d holds the sample", x.Dataset, x.Name.Round)
		}
		if !holds(v.Advisory, x.Name) && !seen[x] {
			seen[x] = true
			taken = append(taken, x)
		}
	}
	return taken, nil
}

const revisedSuffix = ".revised"

// RevisedSet returns the name of the dataset that republishes a campaign's dataset with replacements for withdrawn
// samples (C13). It needs a separate name, because version N of a campaign's dataset is always round N.
func RevisedSet(set string) string { return set + revisedSuffix }

// Unrevised returns a version of a campaign's datasets that must be republished, because a replacement for one of its
// withdrawn samples, or one that it lacks, is committed. It skips datasets whose revised name is too long or taken.
func (s *State) Unrevised(campaign string) (DatasetVersion, bool) {
	if c := s.campaigns[campaign]; c == nil || c.lastRevoke == 0 {
		return DatasetVersion{}, false
	}
	for _, set := range []string{campaign, loop.EvaluationSet(campaign)} {
		if name := RevisedSet(set); !loop.ValidName(name) || s.checkOwner(name, owner{campaign: campaign}) != nil {
			continue
		}
		for _, v := range s.datasets[set] {
			if v.Revise && (set == campaign && Count(s.selected(campaign, loop.Train, 1, v.Version)) > v.Samples || slices.ContainsFunc(v.Advisory, func(x Selected) bool {
				k := s.component(campaign, x.Round, x.Domain, x.Component)
				return k != nil && x.Indices.set.common(&k.committed) > 0
			})) {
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

// noteRevised links a version to the version that revises it.
func (s *State) noteRevised(c *Publish) {
	set := revisedBy(c).Name
	i := slices.IndexFunc(s.datasets[set], func(v *DatasetVersion) bool { return v.Version == c.Revises && v.Campaign == c.Campaign })
	if i < 0 || set == c.Name {
		return
	}
	versions := slices.Clone(s.datasets[set]) // copy-on-write, as in advise
	own := *versions[i]
	own.Revise, own.Revised = false, c.Version
	versions[i] = &own
	s.datasets[set] = versions
}
