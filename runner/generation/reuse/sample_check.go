package reuse

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"
	"time"

	"hone/api"
	"hone/dataset/media/callfiles"
	"hone/gpuworker/assetcache"
	"hone/gpuworker/program"
	"hone/gpuworker/program/child"
	"hone/gpuworker/program/decline"
	"hone/internal/lists"
	"hone/internal/wait"
	"hone/loop"
	"hone/loop/sample"
	"hone/runner/project"
)

const (
	// A check takes at least minChecked samples. To cover the levels, it may take maxChecked, or one in checkedOneIn if
	// that is more.
	minChecked   = 6
	maxChecked   = 64
	checkedOneIn = 10
	// maxRepeated limits the samples that tell a changed generator from one that is not deterministic.
	maxRepeated = 4
	// maxCheckAttempts allows for a generator that fails now and then.
	maxCheckAttempts = 3
)

// finding is the result of a sampleCheck.
type finding int

const (
	unknown finding = iota
	reproduced
	generatorChanged
	notDeterministic
)

// Generator is the generator that a check calls.
type Generator interface {
	Make(ctx context.Context, u program.Unit, emit func(index uint64, members []loop.Member) error) error
	Restart(ctx context.Context) error
}

// sampleCheck generates stored samples again, and compares the bytes.
type sampleCheck struct {
	// hasSeenCallFiles is set once a call has written files for all its samples.
	hasSeenCallFiles bool

	generator Generator
	client    *api.Client // for assets
	// generated counts the samples that checks have requested.
	generated int
}

// chooseChecked returns a few of the samples, which cover as many of their levels as possible, and the number of levels
// that they leave out. The samples of a block's call are chosen together.
func chooseChecked(stored []storedSample) (chosen []storedSample, uncovered int) {
	byCall := map[string][]storedSample{}
	var samples []storedSample // the first of each call
	for _, s := range stored {
		key := s.callKey()
		if byCall[key] == nil {
			samples = append(samples, s)
		}
		byCall[key] = append(byCall[key], s)
	}

	// Number the levels, so that the search below needs no maps.
	numbers := map[string]int{}
	levels := make([][]int, len(samples))
	for i := range samples {
		for _, level := range samples[i].levels() {
			if _, isKnown := numbers[level]; !isKnown {
				numbers[level] = len(numbers)
			}
			levels[i] = append(levels[i], numbers[level])
		}
	}

	// This is the greedy algorithm for set cover: each pass takes the samples that add at least gain levels.
	isCovered := make([]bool, len(numbers))
	isChosen := make([]bool, len(samples))
	limit := max(maxChecked, len(stored)/checkedOneIn)
	isNew := func(level int) bool { return !isCovered[level] }
	for gain := slices.Max(lists.Map(levels, func(l []int) int { return len(l) })); gain >= 0; gain-- {
		if gain == 0 {
			limit = minChecked
		}
		for i := range samples {
			if len(chosen) >= limit || isChosen[i] || lists.Count(levels[i], isNew) < gain {
				continue
			}
			chosen = append(chosen, byCall[samples[i].callKey()]...)
			isChosen[i] = true
			for _, level := range levels[i] {
				isCovered[level] = true
			}
		}
	}
	return chosen, lists.Count(lists.Indices(len(numbers)), isNew)
}

// run checks some of the stored samples. Its finding is unknown if it returns an error.
func (c *sampleCheck) run(ctx context.Context, samples, stored []storedSample) (finding, error) {
	// Renders are expensive, and the first call usually shows whether the generator is deterministic.
	isProbe := func(s storedSample) bool { return s.callKey() == samples[0].callKey() }
	probe := lists.Filter(samples, isProbe)
	first, err := c.generate(ctx, probe)
	if err != nil {
		return unknown, err
	}
	if first[probe[0].key()] != probe[0].checkedDigest() {
		varies, err := c.varies(ctx, first, probe)
		if err != nil {
			return unknown, err
		}
		if varies {
			return notDeterministic, nil
		}
	}

	rest, err := c.generate(ctx, slices.DeleteFunc(slices.Clone(samples), isProbe))
	if err != nil {
		return unknown, err
	}
	maps.Copy(first, rest)
	differing := lists.Filter(samples, func(s storedSample) bool { return first[s.key()] != s.checkedDigest() })
	if len(differing) == 0 {
		return reproduced, nil
	}

	// A sample may depend on the process, on the clock, or on the samples before it. So all three differ this time.
	differing = lists.Head(differing, maxRepeated)
	slices.Reverse(differing)

	// It may also depend on its batch, so the last pass repeats a unit as it was stored.
	unit := lists.Filter(stored, func(s storedSample) bool { return s.Unit == differing[0].Unit })
	lists.SortBy(unit, func(s storedSample) uint64 { return s.Name.Index })
	varies, err := c.varies(ctx, first, differing, unit)
	switch {
	case err != nil:
		return unknown, err
	case varies:
		return notDeterministic, nil
	}
	return generatorChanged, nil
}

// varies restarts the generator, and reports whether it makes other bytes than the first time in one of the passes.
func (c *sampleCheck) varies(ctx context.Context, first map[string]loop.Digest, passes ...[]storedSample) (bool, error) {
	if err := c.generator.Restart(ctx); err != nil {
		return false, err
	}
	wait.Sleep(ctx, time.Second)

	// A generator that only Hone's seeding makes repeatable counts as varying: its samples may be from before that.
	ctx = child.WithPlainStart(ctx)
	for _, pass := range passes {
		again, err := c.generate(ctx, pass)
		if err != nil {
			return false, err
		}
		for key, digest := range again {
			if earlier, isRepeated := first[key]; isRepeated && earlier != digest {
				return true, nil
			}
		}
	}
	return false, nil
}

// generate returns the digests of what the generator makes of some requests, by their keys. That of a declined
// sample is zero.
func (c *sampleCheck) generate(ctx context.Context, samples []storedSample) (map[string]loop.Digest, error) {
	digests := map[string]loop.Digest{}
	attempts := map[string]int{}
	for len(samples) > 0 {
		// Samples share a unit where they can, because a script may take long to start.
		var batch, rest []storedSample
		for _, s := range samples {
			hasIndex := slices.ContainsFunc(batch, func(b storedSample) bool { return b.Name.Index == s.Name.Index })
			if s.sharesUnitWith(&samples[0]) && !hasIndex && len(batch) < sample.MaxUnit {
				batch = append(batch, s)
			} else {
				rest = append(rest, s)
			}
		}

		err := c.generateUnit(ctx, batch, digests)
		for _, s := range batch {
			if _, isDone := digests[s.key()]; isDone {
				continue
			}
			attempts[s.key()]++
			if attempts[s.key()] == maxCheckAttempts {
				return nil, err
			}
			rest = append(rest, s)
		}
		samples = rest
	}
	return digests, nil
}

// generateUnit adds to digests, and returns an error if it leaves out a sample.
func (c *sampleCheck) generateUnit(ctx context.Context, batch []storedSample, digests map[string]loop.Digest) error {
	keys := map[uint64]string{} // by index
	var failure error
	first := &batch[0]
	unit := program.Unit{
		ID:           fmt.Sprint("check-", c.generated),
		Campaign:     first.Campaign,
		CampaignSeed: first.CampaignSeed,
		Settings:     first.Settings,
		Space:        first.space,
		Offset:       first.Offset,
		Failed: func(index uint64, cause error) error {
			if decline.Is(cause) {
				digests[keys[index]] = loop.Digest{}
			} else {
				failure = cause
			}
			return nil
		},
	}

	defer os.RemoveAll(checkedAssetsDir)
	assets, err := c.fetchAssets(ctx, batch)
	if err != nil {
		return err
	}
	for i, s := range batch {
		keys[s.Name.Index] = s.key()
		sample := program.Sample{Index: s.Name.Index, Scenario: s.Scenario, Seed: s.Seed, Assets: assets[i]}
		unit.Samples = append(unit.Samples, sample)
	}

	if first.Block > 0 {
		unit.Block = first.Block
		unit.Samples = wholeCall(first, assets[0])
	}

	c.generated += len(unit.Samples)
	err = c.generator.Make(ctx, unit, func(index uint64, members []loop.Member) (err error) {
		c.hasSeenCallFiles = c.hasSeenCallFiles || slices.ContainsFunc(members, callfiles.IsMember)
		digests[keys[index]], err = sample.SampleDigest(callfiles.Without(members))
		return err
	})
	delete(digests, "") // that of a block's sample that is not checked
	return cmp.Or(err, failure)
}

// wholeCall returns the samples of a block's call, including those that were not stored.
func wholeCall(s *storedSample, assets map[string]loop.LocalAsset) []program.Sample {
	return lists.Tabulate(s.Call.Count, func(i int) program.Sample {
		name := s.Name
		name.Index = s.Call.First + uint64(i)
		return program.Sample{Index: name.Index, Scenario: s.Scenario, Seed: sample.SampleSeed(s.CampaignSeed, name), Assets: assets}
	})
}

// checkedAssetsDir has the assets of the unit that is being checked.
const checkedAssetsDir = project.StateDir + "/checked-assets"

// fetchAssets downloads the assets of each sample of a unit.
func (c *sampleCheck) fetchAssets(ctx context.Context, batch []storedSample) ([]map[string]loop.LocalAsset, error) {
	space := batch[0].space
	if !space.DrawsAssets() {
		return make([]map[string]loop.LocalAsset, len(batch)), nil
	}

	var lines bytes.Buffer
	if err := c.client.SpaceAssets(ctx, space, &lines); err != nil {
		return nil, err
	}
	list := assetcache.ParseList(lines.Bytes())
	var drawn [][]loop.ListedAsset
	for _, s := range batch {
		assets, err := list.Drawn(space, s.Scenario, s.Name.Attempt)
		if err != nil {
			return nil, err
		}
		drawn = append(drawn, assets)
	}

	dir, _ := filepath.Abs(checkedAssetsDir) // the working directory is the project's
	cache, err := assetcache.Open(dir, math.MaxInt64, c.client.AssetContent)
	if err != nil {
		return nil, err
	}
	local, _, err := cache.Acquire(ctx, drawn) // the caller deletes the whole cache
	return local, err
}
