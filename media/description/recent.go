package description

import (
	"context"
	"encoding/binary"
	"fmt"
	"iter"
	"maps"
	"slices"

	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/space"
	"hone/media/annotation"
	"hone/media/imagefile"
	"hone/media/quality/neighbours"
	"hone/media/quality/objects"
)

// A campaign may follow a dataset that gets a version for each day's photographs. This file pools the versions that a
// round compares its samples with. Nothing is cached between rounds, so an erased or expired image is not used again.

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

		keep := thinned(maxRealViews*4/3, max(newImages, version.Samples)) // a quarter is held out
		found, err := in.screen(ctx, p.read(ctx, version, keep), screenOptions{needsObjects: c.Objects})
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
	r.Labelled = func(ctx context.Context) Set {
		return p.images(ctx, objects.MaxPhotographs, func([32]byte) bool { return false })
	}
	return r
}

// images thins the usable images to about limit, and yields each once, unless skip selects it.
func (p *Pool) images(ctx context.Context, limit int, skip func([32]byte) bool) Set {
	digests := inRandomOrder(maps.Keys(p.usable))
	return func(yield func(Sample, error) bool) {
		wanted := lists.Set(lists.Head(digests, limit))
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

// screening sorts the images of one dataset version.
type screening struct {
	usable                                  []loop.Digest
	blank, repeated, unreadable, unlabelled int
	// measures has those of each usable image, if they were requested.
	measures []neighbours.Measures
}

type screenOptions struct{ needsObjects, needsMeasures bool }

// screen finds the images that are neither blank nor repeat another one.
func (d *Describer) screen(ctx context.Context, set Set, o screenOptions) (found screening, _ error) {
	white, err := d.uncached().whiteLevel(ctx, set)
	if err != nil {
		return found, err
	}

	type examined struct {
		digest       loop.Digest
		lacksObjects bool
		frame        *frame
		measures     neighbours.Measures
	}
	all, err := mapSet(ctx, d.Workers, set, func(_ int, sample Sample) (examined, error) {
		return compute(ctx, d, sample, func(members []loop.Member) examined {
			if o.needsObjects {
				if located, _ := annotation.Locate(members); len(located) == 0 {
					return examined{lacksObjects: true}
				}
			}
			img := Image(members)
			if img == nil {
				return examined{}
			}

			// The white level differs between versions, so the measures come before the stretch.
			e := examined{digest: sample.Digest}
			if o.needsMeasures {
				e.measures = neighbours.Measure(img)
			}
			imagefile.Stretch(img, 0, white)
			e.frame = frameOf(img)
			return e
		})
	})

	var distinct []*frame
	for _, e := range all {
		switch {
		case e.lacksObjects:
			found.unlabelled++
		case e.frame == nil:
			found.unreadable++
		case e.frame.isBlank():
			found.blank++
		case slices.ContainsFunc(distinct, e.frame.repeats):
			found.repeated++
		default:
			distinct = append(distinct, e.frame)
			found.usable = append(found.usable, e.digest)
			found.measures = append(found.measures, e.measures)
		}
	}
	return found, err
}

// problem says why the version must not steer, or returns "". The few images that remain of a day on which the camera
// has failed are no sample of deployment.
func (s *screening) problem() string {
	faulty := s.blank + s.repeated + s.unreadable
	usable := len(s.usable)
	images := humanize.Count(faulty+usable, "examined image")
	switch {
	case usable >= neighbours.MinReal, usable > faulty:
		return ""
	case faulty == 0 && s.unlabelled > 0:
		return "it has no labelled objects"
	case faulty == 0:
		return "its images were erased, or are copies of a few"
	case s.blank >= max(s.repeated, s.unreadable):
		return fmt.Sprintf("it is black or blank in %d of %s", s.blank, images)
	case s.repeated >= s.unreadable:
		return fmt.Sprintf("it repeats a frame in %d of %s, as a frozen camera does", s.repeated, images)
	}
	return fmt.Sprintf("it cannot be decoded in %d of %s", s.unreadable, images)
}
