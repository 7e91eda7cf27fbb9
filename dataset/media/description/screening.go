package description

import (
	"context"
	"fmt"
	"slices"

	"hone/dataset/media/annotation"
	"hone/dataset/media/imagefile"
	"hone/dataset/media/quality/neighbours"
	"hone/internal/humanize"
	"hone/loop"
)

// screening sorts the images of one dataset version.
type screening struct {
	usable                                  []loop.Digest
	blank, repeated, unreadable, unlabelled int
	// measures has those of each usable image, if they were requested.
	measures []neighbours.Measures
}

type screenOptions struct {
	needsObjects, needsMeasures bool
	// expected, if set, says how a comparison will probably describe the images.
	expected *cutting
	// workers is the number of images that are decoded at a time. Default: 1.
	workers int
}

// examined is what screening knows of one image. frame is nil if it is unreadable.
type examined struct {
	digest       loop.Digest
	lacksObjects bool
	frame        *frame
	measures     neighbours.Measures
}

// examine decodes an image. It caches what a later screening and a comparison need of it.
func (d *Describer) examine(digest loop.Digest, members []loop.Member, white int, o screenOptions) examined {
	if o.needsObjects {
		if located, _ := annotation.Locate(members); len(located) == 0 {
			return examined{lacksObjects: true}
		}
	}
	frameKey := key{Digest: digest, Kind: kindFrame, White: white}
	if r, isCached := d.peek(frameKey); isCached && !o.needsMeasures {
		return examined{digest: digest, frame: r.Frame}
	}
	img := Image(members)
	if img == nil {
		return examined{}
	}

	// The white level differs between versions, so the measures come before the stretch.
	e := examined{digest: digest}
	if o.needsMeasures {
		e.measures = neighbours.Measure(img)
	}
	imagefile.Stretch(img, 0, white)
	e.frame = frameOf(img)
	if o.expected == nil {
		return e
	}

	partsKey := o.expected.key(digest, white)
	if _, isCached := d.peek(partsKey); !isCached && !neighbours.HeldOut(digest) {
		d.store(partsKey, o.expected.describe(digest, img))
	}
	d.store(frameKey, result{Frame: e.frame})
	return e
}

// screen finds the images that are neither blank nor repeat another one.
func (d *Describer) screen(ctx context.Context, set Set, o screenOptions) (found screening, _ error) {
	white, err := d.uncached().whiteLevel(ctx, set)
	if err != nil {
		return found, err
	}

	all, err := mapSet(ctx, o.workers, set, func(_ int, sample Sample) (examined, error) {
		return compute(ctx, d, sample, func(members []loop.Member) examined { return d.examine(sample.Digest, members, white, o) })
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
