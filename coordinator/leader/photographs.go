package leader

import (
	"slices"
	"time"

	"hone/coordinator/state"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/evidence"
	"hone/loop/space"
)

// A campaign follows a dataset of photographs if its gate likeness has a reference without a version. Each import of
// that dataset is a version, typically a day's. This file lists the versions that may steer a round (C48).

const (
	// maxPooledVersions bounds the versions that one decision reads.
	maxPooledVersions = 60
	// After a pause, only the versions that arrived within this time of the newest one count as new.
	maxNewSpan = 24 * time.Hour
)

// PhotographSource lists the versions of one parameter of the gate likeness.
type PhotographSource struct {
	Dataset string
	// Objects is set for the parameter that has the labelled objects.
	Objects bool
	// Versions has the newest first. The first New of them arrived since the previous round was decided.
	Versions []loop.Reference
	New      int
	// Earlier has the versions that steer if only the other parameter has new ones: a pinned version, or the labelled
	// ones that steered last.
	Earlier []loop.Reference
	// Latest is the newest version that has ever arrived.
	Latest int
	// IsPinned is set if the parameter names a version.
	IsPinned bool
}

// FollowsPhotographs reports whether a campaign's tilt follows the versions of some dataset.
func FollowsPhotographs(c *loop.Campaign) bool {
	references := lists.SortedValues(c.GateSetups[loop.LikenessGate].References)
	return slices.ContainsFunc(references, func(r loop.Reference) bool { return r.Version == 0 })
}

// PhotographSources returns the sources of the round after previous, which is nil for the first. It returns nil unless
// the campaign follows photographs.
func PhotographSources(s *state.State, campaign *state.Campaign, previous *state.Round) (sources []PhotographSource) {
	c := campaign.Campaign
	if !FollowsPhotographs(c) {
		return nil
	}

	references := c.GateSetups[loop.LikenessGate].References
	for _, parameter := range lists.SortedKeys(references) {
		r := references[parameter]
		source := PhotographSource{Dataset: r.Dataset, Objects: parameter == evidence.LabelledObjects}
		if r.Version > 0 {
			source.Earlier = []loop.Reference{r}
			source.IsPinned = true
		} else {
			source.listVersions(s, campaign, previous)
		}
		sources = append(sources, source)
	}
	return sources
}

func (p *PhotographSource) listVersions(s *state.State, campaign *state.Campaign, previous *state.Round) {
	var seen int
	if previous != nil {
		seen = latestPhotographs(previous.Decided.Budget, p.Dataset)
	}

	p.Latest = seen
	versions := FollowedVersions(s, campaign, p.Dataset)
	for _, v := range versions {
		isRecent := versions[0].At-v.At < maxNewSpan.Microseconds()
		if v.Version > seen && isRecent {
			p.New++
		}
		p.Latest = max(p.Latest, v.Version)
		p.Versions = append(p.Versions, v.Reference())
	}
}

// FollowedVersions returns the recent versions of a dataset that may steer a campaign, the newest first. The name of a
// deleted dataset may have been reused, so each version is checked (C39).
func FollowedVersions(s *state.State, campaign *state.Campaign, dataset string) (versions []state.DatasetVersion) {
	// The arms of an experiment are decided at different times, and must have the same photographs.
	isArm := s.IsArm(campaign.Campaign.Name)
	for _, v := range slices.Backward(s.DatasetVersions(dataset)) {
		isAllowed := v.Import != nil && !v.Protected() && s.SharesData(campaign.Campaign.Space, &v)
		isTooLate := isArm && v.At > campaign.At
		if isAllowed && !isTooLate && v.Retired == nil {
			versions = append(versions, v)
		}
		if len(versions) == maxPooledVersions {
			break
		}
	}
	return versions
}

// latestPhotographs returns the newest version of a dataset that had arrived when a budget was made, or 0.
func latestPhotographs(b *space.Budget, dataset string) int {
	if b == nil {
		return 0
	}
	p, _ := lists.First(b.Photographs, func(p space.RecentPhotographs) bool { return p.Dataset == dataset })
	return p.Latest
}

// addPhotographs gives a decision its sources, and records in the budget which versions have arrived.
func (d *Decision) addPhotographs(s *state.State, campaign *state.Campaign, previous *state.Round) {
	// The first comparison, a search and an experiment need no new photographs.
	mayRepeat := campaign.Round <= max(1, campaign.Campaign.SearchRounds) || s.IsArm(campaign.Campaign.Name)

	d.Photographs = PhotographSources(s, campaign, previous)
	for i := range d.Photographs {
		p := &d.Photographs[i]
		if p.IsPinned {
			continue
		}

		if len(p.Versions) > 0 && mayRepeat {
			p.New = max(1, p.New)
		}
		if p.Objects {
			used := lastUsedObjects(s, campaign, p.Dataset)
			p.Earlier = lists.Filter(p.Versions, func(r loop.Reference) bool { return slices.Contains(used, r.Version) })
		}
		record := space.RecentPhotographs{Dataset: p.Dataset, Objects: p.Objects, Latest: p.Latest}
		d.Budget.Photographs = append(d.Budget.Photographs, record)
	}
}

// lastUsedObjects returns the versions of a dataset whose labelled objects have last steered a recent round.
func lastUsedObjects(s *state.State, campaign *state.Campaign, dataset string) []int {
	for number := campaign.Round; number > max(0, campaign.Round-maxPooledVersions); number-- {
		round, _ := s.Round(campaign.Campaign.Name, number)
		for _, p := range round.Decided.Budget.Photographs {
			if p.Objects && p.Dataset == dataset && len(p.Used) > 0 {
				return p.Used
			}
		}
	}
	return nil
}

// AwaitedPhotographs returns the datasets of which one needs a new version before the round after the given one is
// decided. Only a campaign that learns from no model waits for photographs.
func AwaitedPhotographs(s *state.State, campaign *state.Campaign, round *state.Round) (datasets []string) {
	c := campaign.Campaign
	isSearching := campaign.Round <= c.SearchRounds
	if len(c.LearnFrom) > 0 || c.Advance == loop.AdvancePublished || isSearching || s.IsArm(campaign.Campaign.Name) {
		return nil
	}

	for _, p := range PhotographSources(s, campaign, round) {
		if p.New > 0 {
			return nil
		}
		if !p.IsPinned {
			datasets = lists.AppendUnique(datasets, p.Dataset)
		}
	}
	return datasets
}

// hasNewPhotographs reports whether photographs have arrived since a budget was made.
func hasNewPhotographs(s *state.State, campaign *state.Campaign, b *space.Budget) bool {
	return slices.ContainsFunc(PhotographSources(s, campaign, nil), func(p PhotographSource) bool {
		return !p.IsPinned && p.Latest > latestPhotographs(b, p.Dataset)
	})
}
