package report

import (
	"fmt"
	"html/template"
	"image"
	"image/color"
	"slices"
	"strings"

	"hone/dataset/media/annotation"
	"hone/internal/humanize"
	"hone/internal/lists"
)

const (
	// overlaySide is the longer side of an overlay's coordinates, so that one font size suits images of any size.
	overlaySide = 1000
	// An overlay draws up to maxDrawnObjects. A thumbnail names their classes if there are at most maxNamedObjects.
	maxDrawnObjects = 255 // a byte numbers them
	maxNamedObjects = 8
	maxClassBytes   = 40
	// labelHeight is the height of a class's name, and labelGap its distance from the box.
	labelHeight = 45
	labelGap    = 12
)

// overlay has an image's labels as SVG shapes, which stay sharp at any size, and which the reader can hide.
type overlay struct {
	Width, Height float64
	// Masks is a transparent image with a tint for each object's mask, or "".
	Masks   template.URL
	Objects []drawnObject
	// Omitted counts the objects that are not drawn.
	Omitted int
}

// drawnObject is an object in an overlay's coordinates. Box, Polygons and Skeleton are SVG paths.
type drawnObject struct {
	Class, Colour           string
	Box, Polygons, Skeleton string
	Keypoints               []drawnPoint
	// Mark, if set, is a CSS class that replaces Colour: see [MarkedBoxes].
	Mark string
	// Label is where the class is written. It ends there if IsLabelFlipped, and begins there otherwise.
	Label          drawnPoint
	IsLabelFlipped bool
}

type drawnPoint struct {
	X, Y     float64
	Name     string
	Occluded bool
}

// IsCrowded reports whether the names of the classes would hide a thumbnail.
func (o *overlay) IsCrowded() bool { return len(o.Objects) > maxNamedObjects }

// newOverlay draws labels for an image that is shown at a size.
func newOverlay(labels *annotation.Picture, size image.Point) *overlay {
	scale := overlaySide / float64(max(labels.Width, labels.Height))
	objects := lists.Head(labels.Objects, maxDrawnObjects)
	out := &overlay{
		Width:   tenths(scale * float64(labels.Width)),
		Height:  tenths(scale * float64(labels.Height)),
		Omitted: len(labels.Objects) - len(objects),
	}

	hasBoxes := slices.Contains(labels.Kinds, annotation.Boxes)
	for i := range objects {
		out.Objects = append(out.Objects, out.drawObject(&objects[i], scale, hasBoxes))
	}

	if slices.ContainsFunc(objects, func(o annotation.Object) bool { return len(o.Runs) > 0 }) {
		out.Masks = losslessURI(drawMasks(objects, labels, size))
	}
	return out
}

// drawMasks tints the objects' masks in a transparent image. Their runs count the original's pixels column by column.
func drawMasks(objects []annotation.Object, labels *annotation.Picture, size image.Point) image.Image {
	masks := image.NewPaletted(image.Rectangle{Max: size}, color.Palette{color.Transparent})
	for _, object := range objects {
		index := uint8(len(masks.Palette))
		masks.Palette = append(masks.Palette, maskColour(classColour(object.Class)))
		for _, run := range object.Runs {
			for i := run.From; i < run.From+run.Length; i++ {
				x := i / labels.Height
				y := i % labels.Height
				masks.SetColorIndex(x*size.X/labels.Width, y*size.Y/labels.Height, index)
			}
		}
	}
	return masks
}

func (o *overlay) drawObject(object *annotation.Object, scale float64, hasBox bool) drawnObject {
	at := func(x, y float64) string { return xy(scale*x, scale*y) }
	out := drawnObject{Class: humanize.Truncate(object.Class, maxClassBytes, "…"), Colour: hexColour(classColour(object.Class))}

	box := object.Box
	if hasBox {
		out.Box = fmt.Sprintf("M%sh%.1fv%.1fh%.1fz", at(box.X, box.Y), scale*box.Width, scale*box.Height, -scale*box.Width)
	}

	// The class stands above the box, but within the image.
	out.Label = drawnPoint{X: tenths(max(0, scale*box.X)), Y: tenths(max(labelHeight, scale*box.Y-labelGap))}
	out.IsLabelFlipped = out.Label.X > 0.7*o.Width
	if out.IsLabelFlipped {
		out.Label.X = tenths(min(o.Width, scale*(box.X+box.Width)))
	}

	for _, polygon := range object.Polygons() {
		corners := lists.Tabulate(len(polygon)/2, func(i int) string { return at(polygon[2*i], polygon[2*i+1]) })
		out.Polygons += "M" + strings.Join(corners, " ") + "z"
	}

	for _, name := range lists.SortedKeys(object.Points) {
		if p := object.Points[name]; p != nil {
			point := drawnPoint{X: tenths(scale * p.X), Y: tenths(scale * p.Y), Name: name, Occluded: p.Occluded}
			out.Keypoints = append(out.Keypoints, point)
		}
	}
	for _, pair := range object.Skeleton {
		from := object.Points[pair[0]]
		to := object.Points[pair[1]]
		if from != nil && to != nil {
			out.Skeleton += "M" + at(from.X, from.Y) + " " + at(to.X, to.Y)
		}
	}
	return out
}
