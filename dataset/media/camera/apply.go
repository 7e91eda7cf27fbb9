package camera

import (
	"image"
	"maps"
	"slices"
	"strconv"

	"hone/dataset/media/annotation"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/space"
)

// Apply returns a sample's files after the camera of its space. A PNG or JPEG image keeps its name and type, and an
// image of another format becomes image.png. If the labels rule out the framing or a part of it, obstacle says why.
func Apply(
	members []loop.Member, s *loop.Space, scenario loop.Scenario, seed uint64,
) (_ []loop.Member, obstacle string, _ error) {
	x, err := open(members, space.WithoutCamera(s))
	if err != nil {
		return nil, "", err
	}

	for i, f := range x.space.Factors {
		level := s.Text(i, scenario.Codes[i])
		x.levels = append(x.levels, level)
		if space.MayBeClass(f.Name, "" /* quotaBy */) {
			x.classes[level] = f.Name
		}
	}
	obstacle = x.apply(settingsOf(s, scenario), seed)
	return x.withImageCopy(members), obstacle, nil
}

// withImageCopy returns the members, with the image under its second name again if the originals had one.
func (x *sampleFiles) withImageCopy(originals []loop.Member) []loop.Member {
	kept := annotation.WithoutImageCopy(originals)
	changed := x.members[x.main]
	for _, m := range originals {
		isCopy := !slices.ContainsFunc(kept, func(other loop.Member) bool { return other.Ext == m.Ext })
		if isCopy && changed.Ext == kept[x.main].Ext { // otherwise the format has changed
			return append(x.members, loop.Member{Ext: m.Ext, Bytes: changed.Bytes})
		}
	}
	return x.members
}

// apply changes the members.
func (x *sampleFiles) apply(s Settings, seed uint64) (obstacle string) {
	if s.movesPixels() {
		obstacle = x.readLabels()
	}
	canMove := obstacle == ""

	s = maps.Clone(s)
	for name, reason := range x.blockedParameters() {
		if canMove && s[name] != 0 {
			delete(s, name)
			obstacle = reason
		}
	}

	var f *framing
	b := x.border()
	if canMove && s.movesPixels() {
		f = x.moveLabels(newFraming(x.image.size, s), b)
	}

	for i, view := range x.views {
		p := newPicture(view.raster)
		if i != x.main {
			p.view = view.name
		}
		p.photograph(s, f, b, seed)
		x.members[i] = loop.Member{Ext: view.name, Bytes: view.encode(p.raster())}
	}
	return obstacle
}

// blockedParameters returns the framing parameters that would make this sample's labels false, each with the reason.
func (x *sampleFiles) blockedParameters() map[string]string {
	blocked := map[string]string{}
	classes := slices.Concat(lists.SortedKeys(x.classes), objectClasses(x.objects))
	hasSide := func(name string) bool { return sideWords.hasAnyOf(name) || annotation.OtherSide(name, nil) != name }
	if class, ok := lists.First(classes, hasSide); ok {
		blocked["mirror"] = "a class has a side, as " + class + " does"
	}
	for _, l := range lists.SortedValues(x.layers) {
		if hasSide(stem(l.name)) {
			blocked["mirror"] = "a file's name has a side, as " + l.name + " does"
		}
	}

	for _, i := range lists.SortedKeys(x.views) {
		if i != x.main {
			blocked["mirror"] = x.views[i].name + " may be half of a rectified stereo pair"
			blocked["rotation"] = blocked["mirror"]
		}
	}
	return blocked
}

// border returns what lies beyond the render. If a mask has no value for nothing, it repeats its edge with the image.
func (x *sampleFiles) border() border {
	for _, l := range x.layers {
		if !x.numbersObjects(l) && !l.allowsZeroPadding() {
			return repeated
		}
	}
	if x.hasPositions() {
		return flat
	}
	return repeated
}

// numbersObjects reports whether a layer's values are the positions of the objects in their files.
func (x *sampleFiles) numbersObjects(l *layer) bool {
	return l.isStandardMask() && len(x.objectFiles) > 0
}

// moveLabels applies a framing to the files that readLabels has read, and returns it. If a label of the whole image
// might become false, it changes nothing, and returns nil.
func (x *sampleFiles) moveLabels(f *framing, b border) *framing {
	if b == repeated && slices.ContainsFunc(x.objects, f.extendsBeyondEdge) {
		return nil
	}

	moved := map[int]*raster{}
	for i, l := range x.layers {
		moved[i] = f.nearest(l.raster, b == repeated && !l.isDepth())
		if !l.keepsContent(moved[i], x.dependsOnEachValue(l)) {
			return nil
		}
	}

	if len(x.objects) > 0 {
		mask := x.index(annotation.Mask)
		var before *raster
		if mask >= 0 {
			before = x.layers[mask].raster
		}
		objects := moveObjects(f, x.objects, before, moved[mask])
		if !x.keepsObjects(objects) {
			return nil
		}

		for i, file := range x.objectFiles {
			x.members[i].Bytes = file.encode(geometryKeys[annotation.KindOf(x.members[i].Ext)], objects)
		}
		if mask >= 0 {
			renumber(moved[mask], objects)
		}
	}

	for i, r := range moved {
		x.members[i].Bytes = x.layers[i].encode(r)
	}
	return f
}

// dependsOnEachValue reports whether any value of a layer may be the reason for a label of the whole image.
func (x *sampleFiles) dependsOnEachValue(l *layer) bool {
	if x.numbersObjects(l) { // keepsObjects decides
		return false
	}
	hasInstances := l.isStandardMask() && len(l.distinct()) > maxStandardClasses
	return len(x.classes) > 0 || x.mayCount || (x.mayHaveClassFactor() && !hasInstances)
}

// mayHaveClassFactor reports whether a factor or a derived label may be the sample's class, without naming one of its
// objects. A worker does not know the campaign's quota_by.
func (x *sampleFiles) mayHaveClassFactor() bool {
	objects := objectClasses(x.objects)
	return len(x.space.Derived) > 0 || slices.ContainsFunc(x.space.Factors, func(f loop.Factor) bool {
		namesObject := slices.ContainsFunc(objects, func(class string) bool { return f.Level(class) >= 0 })
		return len(f.Levels) > 1 && isClass(f) && !namesObject
	})
}

// classIsCount reports whether one of the sample's classes is the number of all its objects, or of those of one class.
func (x *sampleFiles) classIsCount() bool {
	counts := map[string]int{}
	for _, o := range x.objects {
		counts[o.Class]++
	}
	isClass := func(count int) bool { return x.classes[strconv.Itoa(count)] != "" }
	return isClass(len(x.objects)) || slices.ContainsFunc(slices.Collect(maps.Values(counts)), isClass)
}

// keepsObjects reports whether enough objects remain for the sample's count, class and levels to stay true.
func (x *sampleFiles) keepsObjects(moved []*annotation.Object) bool {
	remaining := lists.Filter(moved, func(o *annotation.Object) bool { return o != nil })
	if x.mayCount || x.classIsCount() {
		return len(remaining) == len(x.objects)
	}

	// If the sample's class names no object, as "defective" does, any class of objects may be the reason for it.
	all := objectClasses(x.objects)
	needed := lists.Filter(all, func(c string) bool { return x.classes[c] != "" || slices.Contains(x.levels, c) })
	if (len(needed) == 0 && len(x.classes) > 0) || x.mayHaveClassFactor() {
		needed = all
	}

	kept := lists.Set(lists.Map(remaining, func(o *annotation.Object) string { return o.Class }))
	return len(kept) > 0 && !slices.ContainsFunc(needed, func(class string) bool { return !kept[class] })
}

func objectClasses(objects []annotation.Object) []string {
	return lists.SortedKeys(lists.Set(lists.Map(objects, func(o annotation.Object) string { return o.Class })))
}

// Transform applies the camera to an image of 8 bits per value, for a fit. If hasPositions, as in [Labels], it reflects
// the image at its edges: no photograph has the flat border of such samples, so a fit would zoom in only to hide that.
func Transform(img image.Image, s Settings, hasPositions bool, seed uint64) image.Image {
	b := repeated
	if hasPositions {
		b = reflected
	}

	r := typeOf(img)
	r.read(img)
	p := newPicture(r)
	p.photograph(s, newFraming(r.size, s), b, seed)
	return p.raster().image()
}
