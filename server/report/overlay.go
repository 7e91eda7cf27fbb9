package report

import (
	"fmt"
	"html/template"
	"image"
	"image/color"
	"slices"
	"strings"

	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/media/annotation"
)

const (
	// overlaySide is the longer side of an overlay's coordinates, so that one font size suits images of any size.
	overlaySide = 1000
	// An overlay draws up to maxDrawnObjects. A thumbnail names their classes if there are at most maxNamedObjects.
	maxDrawnObjects = 255 // a byte numbers them
	maxNamedObjects = 8
)

// overlay has an image's labels as SVG shapes, which stay sharp at any size, and which the reader can hide.
type overlay struct {
	Width, Height float64
	// Masks is a transparent image with a tint for each object's mask, or "".
	Masks   template.URL
	Objects []drawnObject
	// Omitted counts the objects that are not drawn.
	Omitted int
	// objectAt numbers the object whose mask has each pixel, from 1. It is nil without masks.
	objectAt *image.Paletted
}

// drawnObject is an object in an overlay's coordinates. Box, Polygons and Skeleton are SVG paths.
type drawnObject struct {
	Class, Colour           string
	Box, Polygons, Skeleton string
	Keypoints               []drawnPoint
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

// newOverlay draws labels for an image that is shown at a size. [palette.apply] adds the colours and Masks.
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
		out.objectAt = image.NewPaletted(image.Rectangle{Max: size}, nil)
		for i, object := range objects {
			out.fill(object.Runs, labels, uint8(i+1))
		}
	}
	return out
}

// fill gives the pixels of a mask an object's number. The runs count the original image's pixels column by column.
func (o *overlay) fill(runs []annotation.Run, labels *annotation.Picture, number uint8) {
	size := o.objectAt.Rect.Size()
	for _, run := range runs {
		for i := run.From; i < run.From+run.Length; i++ {
			x := i / labels.Height
			y := i % labels.Height
			o.objectAt.SetColorIndex(x*size.X/labels.Width, y*size.Y/labels.Height, number)
		}
	}
}

// palette gives the classes of one page distinct colours, in the order in which they appear.
type palette map[string]color.RGBA

func (p palette) colourOf(class string) color.RGBA {
	const green, goldenAngle = 120, 137
	if _, isKnown := p[class]; !isKnown {
		p[class] = brightColour(green + (360-goldenAngle)*len(p))
	}
	return p[class]
}

// apply returns a copy of an image, which may be nil, whose labels have the palette's colours.
func (p palette) apply(img *labelledImage) *labelledImage {
	if img == nil || img.Overlay == nil {
		return img
	}

	coloured := *img.Overlay
	coloured.Objects = slices.Clone(coloured.Objects)
	tints := color.Palette{color.Transparent}
	for i, object := range coloured.Objects {
		colour := p.colourOf(object.Class)
		coloured.Objects[i].Colour = hexColour(colour)
		tints = append(tints, color.NRGBA{R: colour.R, G: colour.G, B: colour.B, A: 128})
	}
	if coloured.objectAt != nil {
		masks := *coloured.objectAt
		masks.Palette = tints
		coloured.Masks = losslessURI(&masks)
	}

	out := *img
	out.Overlay = &coloured
	return &out
}

func (o *overlay) drawObject(object *annotation.Object, scale float64, hasBox bool) drawnObject {
	at := func(x, y float64) string { return xy(scale*x, scale*y) }
	out := drawnObject{Class: humanize.Truncate(object.Class, 40, "…")}

	box := object.Box
	if hasBox {
		out.Box = fmt.Sprintf("M%sh%.1fv%.1fh%.1fz", at(box.X, box.Y), scale*box.Width, scale*box.Height, -scale*box.Width)
	}

	// The class stands above the box, but within the image.
	const lineHeight, gap = 45, 12
	out.Label = drawnPoint{X: tenths(max(0, scale*box.X)), Y: tenths(max(lineHeight, scale*box.Y-gap))}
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
