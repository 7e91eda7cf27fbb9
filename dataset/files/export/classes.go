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
	"hone/dataset/media/annotation"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
)

// classIndex numbers the classes of an export and summarises its annotations. A crowd is COCO's term for a region that
// covers many objects of one class.
type classIndex struct {
	// classes lists all classes of the space, including those missing from the export. number maps a class name to its
	// index in classes.
	classes []loop.ObjectClass
	number  map[string]int
	// ids has the number by which the files refer to each class.
	ids []int
	// allPolygons means that every object but crowds has a polygon, and no keypoints. Only then does yolo write polygons
	// instead of boxes.
	anyKeypoints, allPolygons bool
	// Counts of objects that have a mask or polygons, that are crowds, and that have zero area.
	segmented, crowds, empty int
	// boxedPoints sums that field of the records.
	boxedPoints int
	// Counts of images that have an EXIF orientation, that have no labels, and that are GIFs.
	rotated, unlabelled, gifs int
	// outside counts the boxes and keypoints that reach beyond their image.
	outside annotation.OutOfBounds
}

// indexClasses scans the export's images and registers their classes with the server. Class numbers belong to the
// space, so all versions, splits and subsets agree on them, whichever classes they lack. firstID is the number of the first
// class. Set clip if the format needs imported labels to be clipped to the image too.
func (e *Export) indexClasses(ctx context.Context, firstID int, clip bool) (*classIndex, error) {
	index := &classIndex{allPolygons: true}
	found := make(map[string]*loop.ObjectClass)
	images := 0
	var ofSamples, usable int // objects
	for record, err := range e.target.imageRecords(e.target.shards...) {
		if err != nil {
			return nil, err
		}
		if clip {
			record.clip()
		}

		images++
		index.outside.Add(record.Outside)
		index.rotated += lists.OneIf(record.Rotated)
		index.unlabelled += lists.OneIf(record.Unlabelled)
		index.boxedPoints += record.BoxedPoints
		isSample := !realFile.MatchString(record.File) || e.hasLabelsAlone
		index.gifs += lists.OneIf(strings.HasSuffix(record.File, ".gif"))

		for i := range record.Objects {
			object := &record.Objects[i]
			if found[object.Class] == nil {
				found[object.Class] = &loop.ObjectClass{Name: object.Class}
			}
			mergeClass(found[object.Class], object)
			index.anyKeypoints = index.anyKeypoints || len(object.Points) > 0
			if index.allPolygons && !object.Crowd {
				index.allPolygons = len(object.Points) == 0 && e.hasPolygon(&record, object)
			}
			index.segmented += lists.OneIf(object.Runs != nil || object.Segmentation != nil) // Runs is a run-length mask
			index.crowds += lists.OneIf(object.Crowd)
			index.empty += lists.OneIf(!object.HasArea())
			ofSamples += lists.OneIf(isSample)
			usable += lists.OneIf(isSample && object.HasArea() && !(clip && object.Crowd))
		}
	}

	if images > 0 && index.unlabelled == images {
		return nil, e.unlabelledError()
	}
	if usable == 0 && (ofSamples > 0 || (images > 0 && e.isForTraining)) {
		return nil, lostObjectsError(ofSamples)
	}

	// The server numbers the classes. If it rejects the request, fall back to the local order.
	local := e.orderClasses(found)
	declared := cmp.Or(e.renaming.inValidation(e.validation), e.options.Numbering.declared(e.options.Format, firstID))
	if declared != nil {
		local = inDeclaredOrder(local, respell(declared.names(), lists.SortedKeys(found)))
	}
	isDeclared := declared != nil && declared.file != ""
	space := humanize.Unversioned(e.header.Space)
	var err error
	index.classes, err = e.registerClasses(ctx, space, local)
	_, isProblem := errors.AsType[*api.Problem](err)
	rejected := isProblem && !errors.Is(err, loop.ErrUnavailable) // an outage is a Problem too, but may pass
	if rejected && !isDeclared {
		e.progress.Note("Warning: the server did not number the classes (%v), so another export may number them "+
			"differently. Use a trainer's token, and export again.", err)
	}
	if rejected {
		index.classes = local
	} else if err != nil {
		return nil, err
	}

	index.ids = lists.Tabulate(len(index.classes), func(i int) int { return firstID + i })
	if isDeclared {
		warnings, err := index.renumber(declared, lists.SortedKeys(found))
		if err != nil {
			return nil, err
		}
		for _, warning := range warnings {
			if e.validation != nil { // otherwise the training has warned
				e.warn(warning)
			}
		}
	}

	index.number = make(map[string]int, len(index.classes))
	e.wroteClasses = map[int]string{}
	e.wroteKeypoints = map[string][]string{}
	for i := range index.classes {
		index.number[index.classes[i].Name] = i
		e.wroteClasses[index.ids[i]] = index.classes[i].Name
		e.wroteKeypoints[index.classes[i].Name] = index.classes[i].Keypoints
	}

	e.noteLabelChanges(index)
	return index, nil
}

// lostObjectsError says why the label files would all be empty, although the samples list a number of objects.
func lostObjectsError(objects int) error {
	if objects == 0 {
		return invalid.Errorf("", "no sample has an object, so the trainer would see only backgrounds").
			WithRemedy("check the generator's label files")
	}
	return invalid.Errorf("", "none of the samples' %d objects has a box or a keypoint within its image", objects).
		WithRemedy("write coordinates in pixels from the top left corner, not in fractions, and no crowds")
}

// hasPolygon reports whether a YOLO label can be an object's polygon. The plain format has only those that were imported.
func (e *Export) hasPolygon(record *imageRecord, o *annotation.Object) bool {
	if e.target.format.polygons {
		return o.Runs != nil || len(o.Polygons()) > 0
	}
	return record.Generator == "" && len(o.Polygons()) == 1
}

// noteLabelChanges tells the user which labels are missing, or are not exported as they are.
func (e *Export) noteLabelChanges(index *classIndex) {
	if index.unlabelled > 0 {
		e.progress.Note("%d images have no labels, and are exported as images without objects.", index.unlabelled)
	}
	if index.outside.Boxes > 0 {
		e.progress.Note("%d boxes cross the border of their image, and are clipped to it.", index.outside.Boxes)
	}
	if index.outside.Keypoints > 0 {
		e.progress.Note("%d keypoints lie outside their image, and are exported as not labelled (visibility 0).",
			index.outside.Keypoints)
	}
	if index.boxedPoints > 0 {
		e.warn("Objects with keypoints but no area get a box of a tenth of the image, which this format needs. " +
			"If the trainer learns from their size, label their boxes too.")
	}
	if index.empty > 0 {
		e.progress.Note("%d objects have no extent in their image, and are left out.", index.empty)
	}
}

// mergeClass merges an object's keypoint names, skeleton (the pairs of keypoints that are joined) and mirror pairs
// (those that a horizontal flip swaps) into its class.
func mergeClass(class *loop.ObjectClass, object *annotation.Object) {
	order := object.Order // the names of its keypoints
	if order == nil {     // the shard was written by an earlier release
		order = lists.SortedKeys(object.Points)
	}

	// An object may lack some keypoints, so a new keypoint is inserted before the first known one that follows it:
	// merging [a b c] into [a c] puts b before c. Going backwards, next is the position of that known keypoint.
	next := len(class.Keypoints)
	for _, name := range slices.Backward(order) {
		if at := slices.Index(class.Keypoints, name); at >= 0 {
			next = at
		} else {
			class.Keypoints = slices.Insert(class.Keypoints, next, name)
		}
	}

	// An object that has all of the class's keypoints determines their order. It cannot have more, after the merge.
	if len(order) >= len(class.Keypoints) {
		class.Keypoints = slices.Clone(order)
	}

	known := func(pair [2]string) bool {
		return slices.Contains(class.Keypoints, pair[0]) && slices.Contains(class.Keypoints, pair[1])
	}
	for _, pair := range object.Skeleton {
		if known(pair) && !slices.Contains(class.Skeleton, pair) {
			class.Skeleton = append(class.Skeleton, pair)
		}
	}

	if class.Mirror == nil {
		class.Mirror = object.Mirror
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
		integerFirst := lists.OneIf(errA != nil) - lists.OneIf(errB != nil) // 0 if neither is an integer
		return cmp.Or(integerFirst, cmp.Compare(a, b))
	})

	for _, f := range e.header.Factors {
		levels := lists.Map(e.header.Levels[f.Name], e.renaming.present)
		isNotLevel := func(class string) bool { return !slices.Contains(levels, class) }
		if len(names) > 0 && !slices.ContainsFunc(names, isNotLevel) {
			names = levels
			break
		}
	}

	for _, name := range names {
		classes = append(classes, *cmp.Or(found[name], &loop.ObjectClass{Name: name}))
	}
	return classes
}
