package gpuworker

import (
	"bytes"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"hone/api"
	"hone/gpuworker/assetcache"
	"hone/internal/lists"
	"hone/loop"
)

// DefaultAssetCache is the default of AgentOptions.AssetCache.
const DefaultAssetCache = 20 << 30

// maxCachedLists is how many spaces' lists of assets a worker keeps in memory.
const maxCachedLists = 4

// withdrawalsTimeout bounds the request for newly withdrawn assets, so that a unit can begin during a failover.
const withdrawalsTimeout = 2 * time.Second

// assetProvider provides the assets of units (C37). An asset is an input file, such as a mesh or a texture, that a
// sample draws from the space's list of assets. The provider fetches the lists, skips samples whose asset has been
// withdrawn, and keeps the files in a cache on disk.
type assetProvider struct {
	// client retries, so that a failover does not fail a unit.
	client *api.Client

	mu    sync.Mutex
	cache *assetcache.Cache // opened at the first use
	lists []assetList       // most recently fetched last
	// withdrawn holds the withdrawn assets known so far. withdrawalCursor is the position in cluster's list of
	// withdrawals up to which they were fetched.
	withdrawn        map[loop.Digest]bool
	withdrawalCursor int
	cluster          string
}

type assetList struct {
	digest loop.Digest
	assetcache.List
}

// drawnSamples are the samples of a unit that can be made, with their assets.
type drawnSamples struct {
	samples []Sample
	assets  [][]loop.ListedAsset
}

// drawAssets determines the assets of a unit's samples. It calls skip for each sample with a withdrawn asset. First it
// opens the cache and fetches the space's list and new withdrawals, under the provider's lock, so other units wait.
func (a *Agent) drawAssets(
	ctx context.Context, t task, work *Work, skip func(index uint64, cause error) error,
) (out drawnSamples, err error) {
	provider := &a.assets
	provider.mu.Lock()
	defer provider.mu.Unlock()

	if provider.cache == nil {
		dir := filepath.Join(a.o.Dir, "assets")
		provider.cache, err = assetcache.Open(dir, a.o.AssetCache, provider.client.AssetContent)
		if err != nil {
			provider.cache = nil
			return out, err
		}
	}

	list, err := provider.list(ctx, work.Space)
	if err != nil {
		return out, err
	}
	if err := provider.refresh(ctx, t.cluster); err != nil {
		a.o.Logger.Info("cannot learn of withdrawn assets; using the last known", "error", err)
	}

	for _, sample := range work.Samples {
		assets, err := list.Drawn(work.Space, sample.Scenario, sample.Name.Attempt)
		if err != nil {
			return out, err
		}

		asset, isWithdrawn := lists.First(assets, func(a loop.ListedAsset) bool { return provider.withdrawn[a.Digest] })
		if !isWithdrawn {
			out.samples = append(out.samples, sample)
			out.assets = append(out.assets, assets)
		} else if err := skip(sample.Name.Index, fmt.Errorf("asset %s is withdrawn", asset.Name)); err != nil {
			return out, err
		}
	}
	return out, nil
}

// list returns the list of assets of a space. The caller holds the lock.
func (s *assetProvider) list(ctx context.Context, space *loop.Space) (assetcache.List, error) {
	l, ok := lists.First(s.lists, func(l assetList) bool { return l.digest == space.Assets.Digest })
	if ok {
		return l.List, nil
	}

	var lines bytes.Buffer
	if err := s.client.SpaceAssets(ctx, space, &lines); err != nil {
		return nil, fmt.Errorf("fetch the list of assets: %w", err)
	}
	list := assetcache.ParseList(lines.Bytes())
	if len(s.lists) == maxCachedLists {
		s.lists = slices.Delete(s.lists, 0, 1) // evict the oldest
	}
	s.lists = append(s.lists, assetList{space.Assets.Digest, list})
	return list, nil
}

// refresh fetches new withdrawals, and removes withdrawn assets from the cache (C35). The caller holds the lock.
func (s *assetProvider) refresh(ctx context.Context, cluster string) error {
	if s.withdrawn == nil || s.cluster != cluster {
		s.withdrawn = map[loop.Digest]bool{}
		s.withdrawalCursor = 0
		s.cluster = cluster
	}

	ctx, cancel := context.WithTimeout(ctx, withdrawalsTimeout)
	defer cancel()

	update, err := s.client.AssetWithdrawals(ctx, s.withdrawalCursor)
	if err != nil {
		return err
	}

	for _, w := range update.Withdrawals {
		for _, digest := range w.Digests {
			s.withdrawn[digest] = true
		}
	}

	s.withdrawalCursor += len(update.Withdrawals)
	if s.withdrawalCursor == 0 {
		return nil
	}
	return s.cache.Drop(s.withdrawn) // each time, because another unit may have been using them
}

// makeWithAssets has the generator make a unit whose samples contain assets. Each of parts has the unit's samples with
// equal settings. It splits them further, so that the assets of each fit in the cache.
func (a *Agent) makeWithAssets(
	ctx context.Context,
	t task,
	parts []Work,
	d *draft,
	timer *unitTimer,
	emit func(index uint64, members []loop.Member) error,
) error {
	var fitting []Work
	var drawn []drawnSamples // drawn[i].samples is the same slice as fitting[i].Samples
	for _, part := range parts {
		rest, err := a.drawAssets(ctx, t, &part, d.skip)
		if err != nil {
			return err
		}

		for len(rest.samples) > 0 {
			n, err := a.assets.cache.Fit(rest.assets) // the assets of the first n ≥ 1 samples fit together
			if err != nil {
				return err
			}
			part.Samples = rest.samples[:n:n]
			fitting = append(fitting, part)
			drawn = append(drawn, drawnSamples{part.Samples, rest.assets[:n]})
			rest = drawnSamples{rest.samples[n:], rest.assets[n:]}
		}
	}

	// acquire puts the assets of part i into the cache, and gives its samples their local files. They stay there until
	// release is called.
	acquire := func(i int) (func(), error) {
		local, release, err := a.assets.cache.Acquire(ctx, drawn[i].assets)
		for k := range local {
			drawn[i].samples[k].Assets = local[k]
		}
		return release, err
	}
	return makeParts(ctx, t.generator, fitting, acquire, timer, emit)
}
