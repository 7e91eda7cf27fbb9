package description

import (
	"context"
	"encoding/binary"
	"iter"
	"maps"
	"slices"

	"hone/dataset/media/quality/neighbours"
	"hone/dataset/media/quality/objects"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/space"
)

// A campaign may follow a dataset that gets a version for each day's photographs. This file pools the versions that a
// round compares its samples with. It lists their images for each round, so an erased or expired one is not used again.

// A pool takes older versions until it has this many usable images, or this many with labelled objects.
const (
	enoughImages   = 150
	enoughLabelled = 50
)

// Candidates are the dataset versions that may steer a round.
type Candidates struct {
	// Versions has the newest first. The first New of them have not steered a round yet.
	Versions []loop.Reference
	New      int
	// Objects selects only the images that have labelled objects.
	Objects bool
}

// Pool holds the usable images of some dataset versions.
type Pool struct {
	// Used is empty if no new version is usable, or if all usable images are too few. Skipped lists the new versions
	// that are not usable.
	Used    []loop.Reference
	Skipped []space.SkippedPhotographs

	read   func(context.Context, loop.Reference, func(loop.Digest) bool) Set
	usable map[loop.Digest]bool
}

// Images returns the number of usable images.
func (p *Pool) Images() int { return len(p.usable) }

// Pool takes all new versions, and older ones while it has few images.
func (in *Inspector) Pool(ctx context.Context, s *loop.Space, c Candidates) (*Pool, error) {
	p := &Pool{usable: map[loop.Digest]bool{}}
	p.read = func(ctx context.Context, r loop.Reference, keep func(loop.Digest) bool) Set {
		return in.Read(ctx, s, r, keep)
	}

	enough := enoughImages
	least := neighbours.MinReal
	if c.Objects {
		enough = enoughLabelled
		least = 1
	}

	// The new versions share the limit on images, in proportion to their sizes.
	newImages := lists.SumOf(c.Versions[:c.New], func(r loop.Reference) uint64 { return r.Samples })
	for i, version := range c.Versions {
		isNew := i < c.New
		if !isNew && (len(p.Used) == 0 || p.Images() >= enough) {
			break
		}

		keep := thinned(maxReadImages, max(newImages, version.Samples))
		options := screenOptions{needsObjects: c.Objects, workers: in.Workers}
		if isNew && !c.Objects {
			options.expected = in.expectedCutting(s, newImages)
		}
		found, err := in.screen(ctx, p.read(ctx, version, keep), options)
		if err != nil {
			return nil, err
		}

		if reason := found.problem(); reason == "" {
			p.Used = append(p.Used, version)
			if !isNew { // it must not outweigh the new versions more than it has to
				found.usable = lists.Head(inRandomOrder(slices.Values(found.usable)), enough-p.Images())
			}
			for _, digest := range found.usable {
				p.usable[digest] = true
			}
		} else if isNew {
			p.Skipped = append(p.Skipped, space.SkippedPhotographs{Version: version.Version, Reason: reason})
		}
	}

	if p.Images() < least {
		p.Used = nil
	}
	return p, nil
}

// thinned returns a filter that keeps about limit of total samples, by their digests.
func thinned(limit int, total uint64) func(loop.Digest) bool {
	return func(d loop.Digest) bool {
		uniform := float64(binary.BigEndian.Uint32(d[4:])) / (1 << 32)
		return uniform*float64(total) < float64(limit)
	}
}

// Reference returns the pool's images, both as whole images and as labelled photographs.
func (p *Pool) Reference() *Reference {
	r := NewReference(p.Images(), func(ctx context.Context, limit int) Set {
		return p.images(ctx, limit, neighbours.HeldOut)
	})
	r.pool = p
	r.Labelled = func(ctx context.Context) Set {
		return p.images(ctx, objects.MaxPhotographs, func([32]byte) bool { return false })
	}
	return r
}

// chosen thins the usable images to limit.
func (p *Pool) chosen(limit int) []loop.Digest {
	return lists.Head(inRandomOrder(maps.Keys(p.usable)), limit)
}

// images thins the usable images to about limit, and yields each once, unless skip selects it.
func (p *Pool) images(ctx context.Context, limit int, skip func([32]byte) bool) Set {
	digests := p.chosen(limit)
	return func(yield func(Sample, error) bool) {
		wanted := lists.Set(digests)
		takeOnce := func(d loop.Digest) bool {
			isWanted := wanted[d] && !skip(d)
			delete(wanted, d)
			return isWanted
		}

		for _, version := range p.Used {
			for sample, err := range p.read(ctx, version, takeOnce) {
				if !yield(sample, err) || err != nil {
					return
				}
			}
		}
	}
}

// inRandomOrder sorts digests. That order has nothing to do with the images, and is always the same.
func inRandomOrder(digests iter.Seq[loop.Digest]) []loop.Digest {
	return slices.SortedFunc(digests, func(a, b loop.Digest) int { return slices.Compare(a[:], b[:]) })
}
