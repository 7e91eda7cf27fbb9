package export

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"

	"hone/api"
	"hone/internal/annotation"
	"hone/internal/lists"
	"hone/loop"
)

// classIndex numbers the classes of an export and summarises its annotations.
type classIndex struct {
	// classes lists all classes of the space, including those missing from the export. number maps a class name to its
	// index in classes.
	classes []loop.ObjectClass
	number  map[string]int
	// keypoints is set if any object has keypoints; polygons if every object but crowds has exactly one polygon and no
	// keypoints.
	keypoints, polygons bool
	// Counts of objects that have a mask or polygons, that are crowds, and that have zero area.
	segmented, crowds, empty int
	// Counts of images that have an EXIF orientation, that have no labels, and that are GIFs.
	rotated, unlabelled, gifs int
	outside                   annotation.OutOfBounds
}

// indexClasses scans the export's images and registers their classes with the server. Class numbers belong to the
// space, so all versions, splits and subsets agree on them, whichever classes they lack. Set clip if the format needs
// imported labels to be clipped to the image too.
func (e *Export) indexClasses(ctx context.Context, clip bool) (*classIndex, error) {
	c := &classIndex{polygons: true}
	found := make(map[string]*loop.ObjectClass)
	images := 0
	for line, err := range e.target.imageRecords(e.target.shards...) {
		if err != nil {
			return nil, err
		}
		if clip {
			line.clip()
		}

		images++
		c.outside.Add(line.Outside)
		c.rotated += boolToInt(line.Rotated)
		c.unlabelled += boolToInt(line.Unlabelled)
		c.gifs += boolToInt(strings.HasSuffix(line.File, ".gif"))

		for i := range line.Objects {
			o := &line.Objects[i]
			if found[o.Class] == nil {
				found[o.Class] = &loop.ObjectClass{Name: o.Class}
			}
			mergeClass(found[o.Class], o)
			c.keypoints = c.keypoints || len(o.Points) > 0
			c.polygons = c.polygons && (o.Crowd || (len(o.Points) == 0 && len(o.Polygons()) == 1))
			c.segmented += boolToInt(o.Runs != nil || o.Segmentation != nil)
			c.crowds += boolToInt(o.Crowd)
			c.empty += boolToInt(!o.HasArea())
		}
	}

	if images > 0 && c.unlabelled == images {
		return nil, e.unlabelledError()
	}

	// The server numbers the classes. If it rejects the request, fall back to the local order.
	local := e.orderClasses(found)
	space, _, _ := strings.Cut(e.header.Space, "@")
	var err error
	c.classes, err = e.client.RegisterClasses(ctx, space, local)
	if _, rejected := errors.AsType[*api.Problem](err); rejected && !errors.Is(err, loop.ErrUnavailable) {
		e.progress.note(
			"Warning: the server did not number the classes (%v), so another export may number them differently. Use a trainer's token or upgrade all servers, and export again.", err)
		c.classes = local
	} else if err != nil {
		return nil, err
	}

	c.number = make(map[string]int, len(c.classes))
	for i := range c.classes {
		c.number[c.classes[i].Name] = i
	}

	if c.unlabelled > 0 {
		e.progress.note("%d images have no labels, and are exported as images without objects.", c.unlabelled)
	}
	if c.outside.Boxes > 0 {
		e.progress.note("%d boxes cross the border of their image, and are clipped to it.", c.outside.Boxes)
	}
	if c.outside.Keypoints > 0 {
		e.progress.note("%d keypoints lie outside their image, and are exported as not labelled (visibility 0).",
			c.outside.Keypoints)
	}
	if c.empty > 0 {
		e.progress.note("%d objects have no extent in their image, and are left out.", c.empty)
	}
	return c, nil
}

func boolToInt(b bool) int {
	if b {
		return 1
	}
	return 0
}

// mergeClass merges an object's keypoints, skeleton and mirror pairs into its class. An object may lack some keypoints,
// so a new keypoint is inserted before the first known one that follows it.
func mergeClass(c *loop.ObjectClass, o *annotation.Object) {
	order := o.Order
	if order == nil { // the shard was written by an earlier release
		order = lists.SortedKeys(o.Points)
	}

	next := len(c.Keypoints)
	for _, name := range slices.Backward(order) {
		if at := slices.Index(c.Keypoints, name); at >= 0 {
			next = at
		} else {
			c.Keypoints = slices.Insert(c.Keypoints, next, name)
		}
	}

	// An object that has all of the class's keypoints determines their order.
	if len(order) >= len(c.Keypoints) {
		c.Keypoints = slices.Clone(order)
	}

	known := func(pair [2]string) bool {
		return slices.Contains(c.Keypoints, pair[0]) && slices.Contains(c.Keypoints, pair[1])
	}
	for _, pair := range o.Skeleton {
		if known(pair) && !slices.Contains(c.Skeleton, pair) {
			c.Skeleton = append(c.Skeleton, pair)
		}
	}

	if c.Mirror == nil {
		c.Mirror = o.Mirror
	}
}

// orderClasses returns the classes in the order in which new ones are numbered. If all are levels of one factor, it
// returns all of that factor's levels in order, including unused ones. Otherwise it sorts by name.
func (e *Export) orderClasses(found map[string]*loop.ObjectClass) (classes []loop.ObjectClass) {
	// Names that are integers come first, in numerical order.
	names := slices.SortedFunc(maps.Keys(found), func(a, b string) int {
		x, errA := strconv.Atoi(a)
		y, errB := strconv.Atoi(b)
		if errA == nil && errB == nil {
			return cmp.Or(cmp.Compare(x, y), cmp.Compare(a, b))
		}
		return cmp.Or(boolToInt(errA != nil)-boolToInt(errB != nil), cmp.Compare(a, b))
	})

	for _, f := range e.header.Factors {
		levels := e.header.Levels[f.Name]
		if len(names) > 0 &&
			!slices.ContainsFunc(names, func(class string) bool { return !slices.Contains(levels, class) }) {
			names = levels
			break
		}
	}

	for _, name := range names {
		classes = append(classes, *cmp.Or(found[name], &loop.ObjectClass{Name: name}))
	}
	return classes
}
