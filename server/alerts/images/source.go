package images

import (
	"context"
	"fmt"
	"maps"
	"os"
	"slices"
	"time"

	"hone/api/testset"
	"hone/coordinator/state"
	"hone/dataset/media/description"
	"hone/dataset/media/quality/neighbours"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/monitoring"
	"hone/server/alerts"
)

const (
	// At most imagesPerVersion are decoded.
	imagesPerVersion = 100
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
// cacheFile keeps the measures for the next process, unless it is "".
func Source(measure Measurer, cacheFile string) alerts.Source {
	w := &watcher{measure: measure, cacheFile: cacheFile, cache: loadCache(cacheFile)}
	return alerts.Source{Name: "photographs", Subjects: w.subjects, IsIncremental: true}
}

type watcher struct {
	measure   Measurer
	cacheFile string
	cache     cache
}

// version identifies the measured images of a dataset version. They differ after an erasure (C35).
type version struct {
	loop.Reference
	Previous loop.Reference
	Erased   uint64
	At       int64
}

// dataset is what the rule needs of the state.
type dataset struct {
	name     string
	space    *loop.Space
	versions []version
	// followers are the running campaigns whose tilt follows the dataset.
	followers []string
	isOfLoop  bool
}

func (w *watcher) subjects(s *state.State, now time.Time) (subjects []alerts.Subject) {
	watched := map[string]bool{}
	var followers map[[2]string][]string
	for _, name := range s.Datasets() {
		latest, _ := s.Dataset(name, 0)
		isCurrent := now.Sub(time.UnixMicro(latest.At)) < monitoring.MaxSilence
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
		_, isOfLoop := s.Loop(space.Space.Name)
		d := &dataset{
			name:      name,
			space:     space.Space,
			versions:  recentVersions(s, &latest),
			followers: followers[[2]string{space.Space.Name, name}],
			isOfLoop:  isOfLoop,
		}

		watched[name] = true
		erased := lists.SumOf(d.versions, func(v version) uint64 { return v.Erased })
		numbers := lists.SumOf(d.versions, func(v version) int { return v.Version })
		subjects = append(subjects, alerts.Subject{
			Name:     d.space.Name + "/" + name,
			Title:    "the photographs of dataset " + name,
			Space:    d.space.Name,
			Dataset:  name,
			Revision: fmt.Sprint(latest.At, numbers, erased, d.followers),
			Find:     func(ctx context.Context) ([]state.Alert, error) { return w.find(ctx, d) },
		})
	}

	for name := range w.cache {
		if !watched[name] {
			delete(w.cache, name)
			_ = os.Remove(w.cacheFile) // the dataset may have been deleted
		}
	}
	return subjects
}

func isWatchable(v *state.DatasetVersion) bool {
	return v.Import != nil && !v.Protected() && v.Import.AnswersOf == "" && !testset.Is(v.Name)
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
		images += min(v.Samples, monitoring.PhotographsPerDay)
		isEnough := images >= monitoring.PhotographDays*monitoring.PhotographsPerDay || len(versions)-i >= maxVersions
		if isEnough && v.Version/historyStride != v.Previous.Version/historyStride {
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
		_, isOfLoop := s.Loop(spec.Space) // the next night extends it
		isRunning := c.State != state.Closed && (c.Round < spec.Rounds || (isOfLoop && isLatestIn(s, &c)))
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

// isLatestIn reports whether no campaign that follows deployment was created later in a campaign's space.
func isLatestIn(s *state.State, c *state.Campaign) bool {
	return !slices.ContainsFunc(s.Campaigns(), func(other state.Campaign) bool {
		return other.Campaign.Space == c.Campaign.Space && other.Campaign.FollowDeployment && other.At > c.At
	})
}

func (w *watcher) find(ctx context.Context, d *dataset) ([]state.Alert, error) {
	versions, err := w.measureVersions(ctx, d)
	if err != nil {
		return nil, err
	}

	found := monitoring.PhotographAlerts(&monitoring.Photographs{
		Dataset:      d.name,
		Versions:     versions,
		Followers:    d.followers,
		IsOfLoop:     d.isOfLoop,
		MeasureWords: neighbours.MeasureWords[:],
		SideEffects:  neighbours.SideEffects,
	})
	return lists.Map(found, func(a monitoring.Alert) state.Alert {
		stored := alerts.OfDeployment(&a, d.space.Name, d.followers)
		stored.Dataset = d.name
		return stored
	}), nil
}

// measureVersions decodes only the images of the versions that are not cached.
func (w *watcher) measureVersions(ctx context.Context, d *dataset) (all []monitoring.PhotographVersion, _ error) {
	if w.cache[d.name] == nil {
		w.cache[d.name] = map[version][]monitoring.Photograph{}
	}
	defer w.cache.save(w.cacheFile)
	cache := w.cache[d.name]
	wanted := lists.Set(d.versions)
	maps.DeleteFunc(cache, func(v version, _ []monitoring.Photograph) bool { return !wanted[v] })

	for _, v := range d.versions {
		if _, isCached := cache[v]; !isCached {
			images, err := w.measure(ctx, d.space, v.Reference, v.Previous, imagesPerVersion)
			if err != nil {
				return nil, err
			}
			cache[v] = lists.Map(images, func(m description.Measured) monitoring.Photograph {
				return monitoring.Photograph{Digest: m.Digest, Measures: m.Measures[:]}
			})
		}
		all = append(all, monitoring.PhotographVersion{Version: v.Version, At: v.At, Images: cache[v]})
	}
	return all, nil
}
