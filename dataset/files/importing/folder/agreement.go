package folder

import (
	"bytes"
	"io/fs"
	"math"
	"slices"

	"hone/dataset/media/annotation"
	"hone/internal/lists"
	"hone/loop/evidence"
)

// This file decides whether two label files say the same.

// Agree reports whether two readings of an image have the same objects, apart from crowds. nil has none.
func Agree(files fs.FS, a, b *Annotated) bool {
	var objects [2][]annotation.Object
	for i, reading := range []*Annotated{a, b} {
		if reading == nil {
			continue
		}
		if picture, err := reading.Read(files); err == nil { // reading the example reports the error
			objects[i] = lists.Filter(picture.Objects, func(o annotation.Object) bool { return !o.Crowd })
		}
	}

	classOf := func(o annotation.Object) string { return o.Class }
	classes := evidence.NewClasses(nil /* renamed */, lists.Map(objects[0], classOf), lists.Map(objects[1], classOf))
	return hasAll(objects[0], objects[1], classes) && hasAll(objects[1], objects[0], classes)
}

// hasAll reports whether each of the others is among some objects. Converters round and clip the boxes.
func hasAll(objects, others []annotation.Object, classes *evidence.Classes) bool {
	isNear := func(a, b, size float64) bool { return math.Abs(a-b) <= 2+size/4 }
	return !slices.ContainsFunc(others, func(a annotation.Object) bool {
		return !slices.ContainsFunc(objects, func(b annotation.Object) bool {
			hasPlace := isNear(a.Box.X, b.Box.X, a.Box.Width) && isNear(a.Box.Y, b.Box.Y, a.Box.Height)
			hasSize := isNear(a.Box.Width, b.Box.Width, a.Box.Width) && isNear(a.Box.Height, b.Box.Height, a.Box.Height)
			return hasPlace && hasSize && classes.Spell(a.Class) == classes.Spell(b.Class)
		})
	})
}

// ByImage indexes the images.
func (a *Annotations) ByImage() map[string]*Annotated {
	byImage := map[string]*Annotated{}
	for i := range a.Images {
		byImage[a.Images[i].Image] = &a.Images[i]
	}
	return byImage
}

// merge replaces an image's labels by those of another file, if they have more details, such as keypoints. It reports
// whether the two agree.
func (a *Annotated) merge(files fs.FS, other Annotated) bool {
	_, err := fs.Stat(files, a.Image) // without it, neither would seem to have objects
	agrees := bytes.Equal(a.Label, other.Label) || (err == nil && Agree(files, a, &other))
	has := func(label []byte, key string) bool { return bytes.Contains(label, []byte(`"`+key+`":`)) }
	adds := func(key string) bool { return has(other.Label, key) && !has(a.Label, key) }
	if agrees && (adds("keypoints") || (adds("segmentation") && !has(a.Label, "keypoints"))) {
		*a = other
	}
	return agrees
}

// areCopies reports whether two files have the same words.
func (s *Search) areCopies(a, b string) bool {
	first, errA := fs.ReadFile(s.Files, a)
	second, errB := fs.ReadFile(s.Files, b)
	return errA == nil && errB == nil && slices.EqualFunc(bytes.Fields(first), bytes.Fields(second), bytes.Equal)
}
