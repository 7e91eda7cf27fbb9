package images

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"hone/coordinator/state"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/drifting"
	"hone/media/description"
	"hone/media/quality/neighbours"
	"hone/server/alerts"
)

const (
	// At most imagesPerVersion are decoded. Versions are pooled until they have imagesPerDay usable ones.
	imagesPerVersion = 100
	imagesPerDay     = 20
	// A dataset is watched from its minVersions-th version on. The datasets that hone run imports have only one.
	minVersions = 4
	// maxVersions bounds the history of small versions. It begins at a multiple of historyStride versions, so that the
	// pools rarely change.
	maxVersions   = 400
	historyStride = 8
)

// Measurer is [description.Inspector.Measure].
type Measurer func(
	ctx context.Context, s *loop.Space, version, previous loop.Reference, limit int,
) ([]description.Measured, error)

// Source returns the source of the rule api.RulePhotographs. Its subjects are the datasets that keep getting imports.
func Source(measure Measurer) alerts.Source {
	w := &watcher{measure: measure, cache: map[string]map[version][]description.Measured{}}
	return alerts.Source{Name: "photographs", Subjects: w.subjects, IsIncremental: true}
}

type watcher struct {
	measure Measurer
	// cache has the measured images of each watched dataset.
	cache map[string]map[version][]description.Measured
}

// version identifies the measured images of a dataset version. They differ after an erasure (C35).
type version struct {
	loop.Reference
	previous loop.Reference
	erased   uint64
	at       int64
}

// dataset is what the rule needs of the state.
type dataset struct {
	name     string
	space    *loop.Space
	versions []version
	// followers are the running campaigns whose tilt follows the dataset.
	followers []string
}

func (w *watcher) subjects(s *state.State, now time.Time) (subjects []alerts.Subject) {
	watched := map[string]bool{}
	var followers map[[2]string][]string
	for _, name := range s.Datasets() {
		latest, _ := s.Dataset(name, 0)
		isCurrent := now.Sub(time.UnixMicro(latest.At)) < alerts.MaxSilence
		if latest.Version < minVersions || !isWatchable(&latest) || !isCurrent {
			continue
		}

		space, exists := s.Space(latest.Import.Space, 0)
		if !exists {
			continue
		}
		if followers == nil {
			followers = followersByDataset(s)
		}
		d := &dataset{
			name:      name,
			space:     space.Space,
			versions:  recentVersions(s, &latest),
			followers: followers[[2]string{space.Space.Name, name}],
		}

		watched[name] = true
		erased := lists.SumOf(d.versions, func(v version) uint64 { return v.erased })
		numbers := lists.SumOf(d.versions, func(v version) int { return v.Version })
		subjects = append(subjects, alerts.Subject{
			Name:     d.space.Name + "/" + name,
			Revision: fmt.Sprint(latest.At, numbers, erased, d.followers),
			Find:     func(ctx context.Context) ([]state.Alert, error) { return w.find(ctx, d) },
		})
	}

	maps.DeleteFunc(w.cache, func(name string, _ map[version][]description.Measured) bool { return !watched[name] })
	return subjects
}

func isWatchable(v *state.DatasetVersion) bool {
	return v.Import != nil && !v.Protected() && v.Import.AnswersOf == ""
}

// recentVersions returns the versions that fill the rule's history, oldest first. All are of the latest's space (C39).
func recentVersions(s *state.State, latest *state.DatasetVersion) (versions []version) {
	var previous loop.Reference
	for _, v := range s.DatasetVersions(latest.Name) {
		if isWatchable(&v) && v.Import.Space == latest.Import.Space && v.Retired == nil {
			versions = append(versions, version{v.Reference(), previous, v.Erased(), v.At})
			previous = v.Reference()
		}
	}

	var images uint64
	for i, v := range slices.Backward(versions) {
		images += min(v.Samples, imagesPerDay)
		isEnough := images >= drifting.MeasuredDays*imagesPerDay || len(versions)-i >= maxVersions
		if isEnough && v.Version/historyStride != v.previous.Version/historyStride {
			return versions[i:]
		}
	}
	return versions
}

// followersByDataset lists the running campaigns that follow a dataset, by their space and the dataset. A camera's
// space counts as its base, if the same callers see both (C39).
func followersByDataset(s *state.State) map[[2]string][]string {
	followers := map[[2]string][]string{}
	for _, c := range s.Campaigns() {
		spec := c.Campaign
		isRunning := c.State != state.Closed && c.Round < spec.Rounds
		if !isRunning || s.IsArm(spec.Name) {
			continue
		}

		for _, r := range spec.GateSetups[loop.LikenessGate].References {
			latest, exists := s.Dataset(r.Dataset, 0)
			if exists && r.Version == 0 && s.SharesData(spec.Space, &latest) {
				key := [2]string{s.SpaceOf(&latest), r.Dataset}
				followers[key] = lists.AppendUnique(followers[key], spec.Name)
			}
		}
	}
	return followers
}

// day is a version with enough images, or several smaller ones.
type day struct {
	versions []version
	// images has those of each version.
	images [][]description.Measured
}

func (d *day) measured() drifting.Measured {
	images := slices.Concat(d.images...)
	return lists.Tabulate(len(neighbours.MeasureWords), func(measure int) []float64 {
		return lists.Map(images, func(m description.Measured) float64 { return float64(m.Measures[measure]) })
	})
}

func (w *watcher) find(ctx context.Context, d *dataset) (found []state.Alert, _ error) {
	days, err := w.days(ctx, d)
	if err != nil {
		return nil, err
	}

	// Images that keep moving in one direction are one problem, which has the figures of its latest change.
	// A finding has no Since, so it continues an alert that an erasure has just interrupted.
	for _, change := range drifting.Changes(lists.Map(days, func(d day) drifting.Measured { return d.measured() })) {
		alert := d.alert(&change, days)
		if earlier := lists.Find(found, func(a *state.Alert) bool { return a.Key == alert.Key }); earlier != nil {
			*earlier = alert
		} else {
			found = append(found, alert)
		}
	}
	return found, nil
}

// days measures the versions that are not cached, and pools the small ones. The last ones may not fill a day yet.
func (w *watcher) days(ctx context.Context, d *dataset) (days []day, err error) {
	if w.cache[d.name] == nil {
		w.cache[d.name] = map[version][]description.Measured{}
	}
	cache := w.cache[d.name]
	wanted := lists.Set(d.versions)
	maps.DeleteFunc(cache, func(v version, _ []description.Measured) bool { return !wanted[v] })

	var next day
	for _, v := range d.versions {
		images, isCached := cache[v]
		if !isCached {
			images, err = w.measure(ctx, d.space, v.Reference, v.previous, imagesPerVersion)
			if err != nil {
				return nil, err
			}
			cache[v] = images
		}
		if len(images) == 0 {
			continue
		}

		next.versions = append(next.versions, v)
		next.images = append(next.images, images)
		if len(slices.Concat(next.images...)) >= imagesPerDay {
			days = append(days, next)
			next = day{}
		}
	}
	return days, nil
}
