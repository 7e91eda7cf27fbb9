package state

import (
	"slices"
	"strings"

	"hone/loop"
)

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
