package state

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"hone/internal/lists"
	"hone/loop"
)

// This file has the parts of the command Delete (delete.go) that remove dataset versions and campaigns. Nothing that is
// still in use may be removed: a version is in use if an unfinished campaign or a mixture (a dataset that mixes
// versions of others) depends on it. The checks also fill in d, the record of what will be deleted.

// planDeleteDataset validates the deletion of one or all versions of a dataset, and lists them in d.
func (s *State) planDeleteDataset(c *Delete, d *Deletion) *Refused {
	var targets []*DatasetVersion
	for _, v := range s.datasets[c.Name] {
		if c.Version == 0 || v.Version == c.Version { // 0 selects all versions
			targets = append(targets, v)
		}
	}

	if len(targets) == 0 {
		return s.DatasetNotFound(c.Name, c.Version)
	}
	if c.Version != 0 {
		d.Name = DatasetName{c.Name, c.Version}.String()
	}
	if r := s.planVersions(targets, "" /* except */, d); r != nil {
		return r
	}

	// Round n of a campaign publishes version n. If that of its last round were missing, the leader would publish it
	// again.
	last := targets[len(targets)-1]
	d.External = last.Import != nil // imported data may be personal
	if c.ExpiredAt != 0 {
		// Versions expire every night, which is too often for all nodes to rewrite their views. Those have no images.
		d.External = false
		if r := s.checkExpiry(last, c.ExpiredAt); r != nil {
			return r
		}
	}
	publisher := s.campaigns[last.Campaign]
	if publisher != nil && publishedByRound(last) && last.Version == len(publisher.rounds) {
		return refused(Conflict, "dataset", "%s@%d is the last version of campaign %q, whose samples it holds",
			last.Name, last.Version, last.Campaign).
			remedy("delete the campaign with all its samples: hone campaign delete " + last.Campaign)
	}

	// c.Published is the count that the proposer saw. A delayed command must not delete a newer version (C10).
	// Nor may it delete rows that a newer version of answers shares.
	sharesRows := s.version >= SharingAnswers && last.Import != nil && last.Import.AnswersOf != ""
	if (c.Version == 0 || sharesRows) && c.Published != s.PublishedVersions() {
		return refused(Stale, "published", "a dataset version was published meanwhile")
	}
	return nil
}

// publishedByRound reports whether a version is of its campaign's training or evaluation set. Unlike [ownDatasetNames],
// that excludes the revised sets.
func publishedByRound(v *DatasetVersion) bool {
	return v.Campaign != "" && (v.Name == v.Campaign || v.Name == loop.EvaluationSet(v.Campaign))
}

// finished reports whether the leader has no samples left to generate or check for the campaign.
func (c *campaign) finished() bool {
	current := c.state()
	if current == Running || current == Paused || c.deduplication.Due() {
		return false
	}
	return !c.anyComponent(func(k *component) bool { return !k.terminal() })
}

// planDeleteCampaign validates the deletion of a campaign, and lists the versions of its datasets in d.
func (s *State) planDeleteCampaign(name string, d *Deletion) *Refused {
	c := s.campaigns[name]
	evaluated := strings.TrimSuffix(name, loop.FixedCampaign(""))
	switch {
	case c == nil || c.deleted:
		return s.CampaignNotFound(name)
	case evaluated != name && s.HasFixedEvaluation(evaluated) && !s.campaigns[evaluated].finished():
		return refused(Conflict, "campaign", "%q has the fixed evaluation set of campaign %q, which is not finished", name, evaluated).
			remedy("close that first: hone campaign close " + evaluated)
	case c.state() == Closed && !c.finished():
		return refused(Conflict, "campaign", "campaign %q is closed, but workers may still deliver its samples", name).
			remedy("try again in a moment")
	case !c.finished():
		return refused(Conflict, "campaign", "campaign %q is %s", name, c.state()).
			remedy("close it first: hone campaign close " + name)
	}

	// The campaign's own datasets go with it. Subsets of its samples under other names must be deleted first.
	var campaignVersions []*DatasetVersion
	var subsets []string
	for _, dataset := range s.Datasets() {
		versions := s.datasets[dataset]
		if versions[0].Campaign != name {
			continue
		}
		if slices.Contains(ownDatasetNames(name), dataset) {
			campaignVersions = append(campaignVersions, versions...)
		} else {
			subsets = append(subsets, dataset)
		}
	}

	if len(subsets) > 0 {
		return refused(Conflict, "campaign", "the samples of campaign %q are also in dataset %s",
			name, strings.Join(subsets, ", ")).
			remedy("delete that first: hone dataset delete " + subsets[0])
	}
	return s.planVersions(campaignVersions, name, d)
}

// planVersions lists the versions in d, and rejects their deletion if one is in use. Uses by the campaign named except
// do not count.
func (s *State) planVersions(versions []*DatasetVersion, except string, d *Deletion) *Refused {
	for _, v := range versions {
		d.Datasets = append(d.Datasets, DatasetName{v.Name, v.Version})
	}

	// Go from the newest version to the oldest, so that the message names each user once, with its newest version.
	var uses []string
	listed := map[string]bool{}
	for _, v := range slices.Backward(versions) {
		for _, user := range s.usersOf(v, except) {
			if !listed[user] {
				listed[user] = true
				uses = append(uses, fmt.Sprintf("%s@%d is used by %s", v.Name, v.Version, user))
			}
		}
	}

	if len(uses) > 0 {
		return refused(Conflict, "dataset", "%s", strings.Join(uses, "; ")).
			remedy("first close such a campaign, or delete such a mixture")
	}
	return nil
}

// usersOf describes the mixtures and the unfinished campaigns that need a version.
func (s *State) usersOf(v *DatasetVersion, except string) (users []string) {
	if c := s.campaigns[v.Campaign]; publishedByRound(v) && v.Campaign != except && !c.finished() {
		users = append(users, fmt.Sprintf("the %s campaign %s (it publishes the dataset)", c.state(), v.Campaign))
	}
	return append(users, s.dependentsOf(v, except)...)
}

// dependentsOf is usersOf without the campaign that publishes the version, unless that reads it too.
func (s *State) dependentsOf(v *DatasetVersion, except string) (users []string) {
	for _, name := range lists.SortedKeys(s.campaigns) {
		c := s.campaigns[name]
		addUse := func(how string) {
			if name != except && !c.finished() {
				users = append(users, fmt.Sprintf("the %s campaign %s (%s)", c.state(), name, how))
			}
		}

		namesVersion := func(r loop.Reference) bool { return r.Dataset == v.Name && r.Version == v.Version }
		for _, gate := range lists.SortedKeys(c.spec.GateSetups) {
			references := slices.Collect(maps.Values(c.spec.GateSetups[gate].References))
			if slices.ContainsFunc(references, namesVersion) {
				addUse("a reference of its gate " + gate)
			}
		}

		// An evaluation set that is named without a version needs the latest one.
		latest, _ := s.Dataset(v.Name, 0)
		if latest.Version == v.Version &&
			slices.ContainsFunc(c.spec.LearnFrom, func(l loop.LearnFrom) bool { return l.EvalSet == v.Name }) {
			addUse("its evaluation set")
		}
	}

	takesFromVersion := func(m Mixed) bool { return m.Dataset == v.Name && m.Version == v.Version }
	for _, name := range s.Datasets() {
		for _, mixture := range s.datasets[name] {
			if slices.ContainsFunc(mixture.Sources, takesFromVersion) {
				users = append(users, fmt.Sprintf("the mixture %s@%d", name, mixture.Version))
			}
		}
	}
	return users
}

// removeVersions removes dataset versions, and releases their objects for garbage collection.
func (s *State) removeVersions(names []DatasetName) {
	for _, name := range names {
		versions := s.datasets[name.Name]
		i := s.datasetPosition(name)
		s.releaseKey(versions[i].Manifest.Key)
		s.releaseKey(versions[i].Addresses.Key)
		for _, key := range versions[i].Packs {
			s.releaseKey(key)
		}

		s.datasets[name.Name] = slices.Delete(slices.Clone(versions), i, i+1)
		if len(versions) == 1 {
			delete(s.datasets, name.Name)
		}
	}
}

// removeCampaign replaces a campaign by a tombstone, which is closed, has no rounds, and is not listed. The tombstone
// keeps the name taken, makes late deliveries count as closed, and still meters their cost (C14).
func (s *State) removeCampaign(name string) {
	s.dropKept(name, func(string) bool { return true })
	c := s.mutableCampaign(name)
	for i := range c.proposals {
		if key := c.proposals[i].EvidenceKey; key != "" {
			s.releaseKey(key)
		}
	}

	s.removeChanges(func(change *loop.Change) bool {
		ofCampaign := change.Round != nil && change.Round.Round.Campaign == name
		if ofCampaign && change.Round.EvidenceKey != "" {
			s.releaseKey(change.Round.EvidenceKey)
		}
		isTrial := change.Trial != nil && change.Trial.Campaign == name
		isWithdrawal := change.Withdrawn != nil && change.Withdrawn.Campaign == name
		return ofCampaign || isTrial || isWithdrawal
	})

	c.rounds = nil
	c.proposals = nil
	c.review = reviewState{}
	c.streak = rejectionStreak{}
	c.deduplication = Deduplication{}
	s.setDuplicateIndex(c, DuplicateIndex{})
	// Advancing the steering version makes a delayed command stale (C10).
	c.steered = Steered{To: Closed, At: s.logTime, Advances: c.steered.Advances + 1}
	c.deleted = true
	s.removeEmptyExperiment(name)
	s.dropCodeOf(c)
}

// dropKept releases the packs that drop selects, among those in which a campaign keeps rejected samples for review.
func (s *State) dropKept(campaign string, drop func(key string) bool) {
	// Do not copy the campaign unless it changes.
	if !slices.ContainsFunc(s.campaigns[campaign].review.kept, func(pack loop.Object) bool { return drop(pack.Key) }) {
		return
	}
	review := &s.mutableCampaign(campaign).review
	review.kept = slices.DeleteFunc(slices.Clone(review.kept), func(pack loop.Object) bool {
		if drop(pack.Key) {
			s.releaseKey(pack.Key)
		}
		return drop(pack.Key)
	})
}
