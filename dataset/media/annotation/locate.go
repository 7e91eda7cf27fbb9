package annotation

import (
	"image"
	"math"

	"hone/dataset/media/imagefile"
	"hone/loop"
)

// Locate returns the class and the box of each object of a generated or imported sample, and the size of its upright
// image. It accepts the same variants as [Summarise]. Without boxes, each connected region of one value in the mask is
// an object, which has no class.
func Locate(members []loop.Member) ([]Object, image.Point) {
	var p Picture
	main, _ := MainImage(members)
	if p.open(main) != nil {
		return nil, image.Point{}
	}
	size := image.Pt(p.Width, p.Height)

	_, p.Objects = readTextLabels(members)
	if objects := p.UprightBoxes(main.Bytes); objects != nil {
		return objects, size
	}
	if mask := findMask(members); mask != nil {
		return maskRegions(mask, size), size
	}
	if imported, err := ReadImported(members); err == nil && imported != nil && p.Objects == nil {
		return imported.UprightBoxes(main.Bytes), size
	}
	return nil, size
}

// UprightBoxes returns the class and the clipped box of each object except crowds. original is the image file, whose
// EXIF orientation is applied to the boxes if the labels have ignored it.
func (p *Picture) UprightBoxes(original []byte) (objects []Object) {
	orientation := imagefile.Orientation(original)
	for _, listed := range p.Objects {
		o := Object{Class: listed.Class, Box: listed.Box}
		o.Clip(p.Width, p.Height)
		if orientation != p.Orientation {
			o.Box = o.Box.turned(orientation, p.Width, p.Height)
		}
		if o.HasArea() && !listed.Crowd {
			objects = append(objects, o)
		}
	}
	return objects
}

// turned applies one of the EXIF orientations 5 to 8, which swap the axes, to a box in an image of the given size.
func (b Box) turned(orientation, width, height int) Box {
	if orientation == 6 || orientation == 7 {
		b.Y = float64(height) - b.Y - b.Height
	}
	if orientation == 7 || orientation == 8 {
		b.X = float64(width) - b.X - b.Width
	}
	return Box{X: b.Y, Y: b.X, Width: b.Height, Height: b.Width}
}

// Scaled converts a box between two sizes of its image.
func (b Box) Scaled(from, to image.Point) Box {
	x := float64(to.X) / float64(from.X)
	y := float64(to.Y) / float64(from.Y)
	return Box{X: rounded(x * b.X), Y: rounded(y * b.Y), Width: rounded(x * b.Width), Height: rounded(y * b.Height)}
}

// maskRegions returns the regions of a mask as objects in an image of the given size. It returns nil if the mask has
// another shape, as when only the image has an EXIF orientation.
func maskRegions(mask *Plane, size image.Point) (objects []Object) {
	if stretch := float64(mask.Size.X*size.Y) / float64(mask.Size.Y*size.X); math.Abs(stretch-1) > 0.05 {
		return nil
	}

	for _, region := range mask.regions() {
		if region.area() >= minRegionPixels {
			region.deriveBox(mask.Size.Y)
			objects = append(objects, Object{Box: region.Box.Scaled(mask.Size, size)})
		}
	}
	return objects
}
