package export

import (
	"fmt"
	"slices"

	"hone/dataset/media/annotation"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/evidence"
)

// This file gives real keypoints the classes and names of the samples' keypoints. A click or a row of a table has one
// name or none, whereas a sample has one for the object and one for each point.

// generatedClasses returns the classes of the samples' objects, or of the real ones that have replaced them.
func (f *Folder) generatedClasses() []loop.ObjectClass {
	classes := map[string]loop.ObjectClass{}
	for _, key := range lists.SortedKeys(f.samples) {
		for _, object := range f.recordOf(key).Objects {
			class := classes[object.Class]
			class.Name = object.Class
			mergeClass(&class, &object)
			classes[object.Class] = class
		}
	}
	return lists.SortedValues(classes)
}

// fitPoints returns the objects of a real image in the terms of the generated classes. Single points that are named
// after different keypoints of one class become one object. It fails if the names do not say which point is which.
func fitPoints(objects []annotation.Object, generated []loop.ObjectClass) (fitted []annotation.Object, _ error) {
	assembled := map[string]int{} // the position in fitted, by class
	for _, o := range objects {
		class, isPart := classOfPoints(&o, generated)
		if class == nil {
			fitted = append(fitted, o)
			continue
		}

		names := respell(o.Order, class.Keypoints)
		unknown := missingFrom(class.Keypoints, names)
		if len(names) == 1 && len(class.Keypoints) == 1 {
			names = class.Keypoints
		} else if len(unknown) == len(names) {
			return nil, fmt.Errorf("the keypoints of %s are %s, but those of the samples are %s: "+
				"give both the same names", o.Class, classList(names), classList(class.Keypoints))
		}

		points := map[string]*annotation.Point{}
		for i, name := range names {
			points[name] = o.Points[o.Order[i]]
		}
		if at, isBegun := assembled[class.Name]; isPart && isBegun {
			if fitted[at].Points[names[0]] != nil {
				return nil, fmt.Errorf("it has several points %s: give those of each %s one group_id",
					names[0], class.Name)
			}
			fitted[at].AddPoint(names[0], points[names[0]])
			continue
		}
		if isPart {
			assembled[class.Name] = len(fitted)
		}

		o.Class = class.Name
		o.Points = points
		o.Order = slices.Concat(class.Keypoints, missingFrom(class.Keypoints, names))
		fitted = append(fitted, o)
	}
	return fitted, nil
}

// classOfPoints returns the generated class with keypoints that an object with keypoints belongs to, or nil. isPart is
// set if the object is only one of its several points.
func classOfPoints(o *annotation.Object, generated []loop.ObjectClass) (_ *loop.ObjectClass, isPart bool) {
	if len(o.Order) == 0 {
		return nil, false
	}

	var named []loop.ObjectClass
	names := lists.Map(generated, func(c loop.ObjectClass) string { return c.Name })
	if i := evidence.MatchClasses(names, []string{o.Class})[0]; i >= 0 {
		named = generated[i : i+1]
	}
	isSinglePoint := len(o.Order) == 1 && !o.HasArea()
	if named == nil && isSinglePoint {
		hasPoint := func(c loop.ObjectClass) bool { return evidence.NewClasses(nil /* renamed */, c.Keypoints).Has(o.Class) }
		named = lists.Filter(generated, hasPoint)
		isPart = len(named) == 1 && len(named[0].Keypoints) > 1
	}
	if named == nil && len(generated) == 1 && o.Class == annotation.UnnamedClass {
		named = generated
	}

	if len(named) != 1 || len(named[0].Keypoints) == 0 {
		return nil, false
	}
	return &named[0], isPart
}
