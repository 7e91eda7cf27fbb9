package annotation

import (
	"cmp"
	"fmt"
	"image"
	"slices"

	"hone/loop"
	"hone/media/imagefile"
	"hone/media/quality/fastpng"
)

// instanceMask is a decoded mask file of the image's size. Value N belongs to the N-th object.
type instanceMask struct {
	name  string // of the file, for error messages
	plane image.Image
	// greyScale is the factor by which the decoder scales grey values of 1, 2 and 4 bits.
	greyScale int
	// objectsListed is true if another file lists the objects.
	objectsListed bool
}

// decodeImage decodes a file as it is stored. Its error starts with the file's name in the sample, which is m.Ext.
func decodeImage(m loop.Member) (image.Image, error) {
	decoded, err := imagefile.Decode(m.Bytes, loop.MaxPixels)
	if err != nil {
		return nil, fmt.Errorf("%s %w", m.Ext, err)
	}
	return decoded, nil
}

// openMask decodes a mask file, and checks that it has one channel and the size of the image.
func (p *Picture) openMask(file loop.Member, decode func(loop.Member) (image.Image, error)) (*instanceMask, error) {
	if err := checkSingleChannel(file.Ext, file.Bytes); err != nil {
		return nil, err
	}

	plane, err := decode(file)
	if err != nil {
		return nil, decodeError(file.Ext, err)
	}
	if size := plane.Bounds().Size(); size != image.Pt(p.Width, p.Height) {
		return nil, fileError(file.Ext, fmt.Sprintf("it has %d x %d pixels, and %s %d x %d",
			size.X, size.Y, p.Name, p.Width, p.Height), "give both the same size")
	}

	mask := &instanceMask{
		name:          file.Ext,
		plane:         plane,
		greyScale:     1,
		objectsListed: slices.Contains(p.Kinds, Boxes) || slices.Contains(p.Kinds, Keypoints),
	}

	// The decoder stretches grey values of fewer than 8 bits to 0-255, which would change the objects' numbers.
	const bitDepthOffset = 24 // in a PNG file
	_, grey := plane.(*image.Gray)
	if grey && fastpng.HasSignature(file.Bytes) && file.Bytes[bitDepthOffset] < 8 {
		mask.greyScale = 255 / (1<<file.Bytes[bitDepthOffset] - 1)
	}
	return mask, nil
}

// at returns the value of a pixel: the number of its object, or 0 for the background.
func (m *instanceMask) at(x, y int) int {
	switch plane := m.plane.(type) {
	case *image.Paletted:
		return int(plane.Pix[y*plane.Stride+x])
	case *image.Gray16:
		return int(plane.Pix[y*plane.Stride+2*x])<<8 | int(plane.Pix[y*plane.Stride+2*x+1])
	case *image.Gray:
		v := int(plane.Pix[y*plane.Stride+x])
		if m.greyScale > 1 {
			v /= m.greyScale
		}
		return v
	}

	// Any other type is read through its red channel, reduced to 8 bits.
	origin := m.plane.Bounds().Min
	r, _, _, _ := m.plane.At(origin.X+x, origin.Y+y).RGBA()
	return int(r >> 8)
}

func (m *instanceMask) unlistedValueError(value, objects int) error {
	return fileError(m.name, fmt.Sprintf("it has the value %d, and there are %d objects", value, objects),
		"0 is the background, and N the N-th object")
}

// extents returns the bounding rectangle of each listed object's pixels, which is empty if it has none. Unlike the
// run-length encoding of addMask, it needs no memory per pixel.
func (m *instanceMask) extents(objects int) ([]image.Rectangle, error) {
	extents := make([]image.Rectangle, objects)
	size := m.plane.Bounds().Size()
	for y := range size.Y {
		for x := range size.X {
			switch value := m.at(x, y); {
			case value == 0:
			case value > objects:
				return nil, m.unlistedValueError(value, objects)
			case extents[value-1].Max.Y == 0: // the object's first pixel
				extents[value-1] = image.Rect(x, y, x+1, y+1)
			default:
				r := &extents[value-1]
				r.Min.X = min(r.Min.X, x)
				r.Max.X = max(r.Max.X, x+1)
				r.Max.Y = y + 1 // rows are read from the top, so Min.Y never changes
			}
		}
	}

	return extents, nil
}

// addMask assigns the mask's pixels to the objects. If no file lists objects, each distinct value becomes an object of
// the image's class.
func (p *Picture) addMask(mask *instanceMask) error {
	class := cmp.Or(p.Class, "object")
	for i := range p.Width * p.Height {
		// Runs index pixels in column-major order.
		value := mask.at(i/p.Height, i%p.Height)
		if value == 0 {
			continue
		}
		if value > len(p.Objects) && mask.objectsListed {
			return mask.unlistedValueError(value, len(p.Objects))
		}

		for value > len(p.Objects) {
			p.Objects = append(p.Objects, Object{Class: class})
		}

		// Extend the object's last run if it ends just before this pixel, or else start a new run.
		o := &p.Objects[value-1]
		if last := len(o.Runs) - 1; last >= 0 && o.Runs[last].From+o.Runs[last].Length == i {
			o.Runs[last].Length++
		} else {
			o.Runs = append(o.Runs, Run{From: i, Length: 1})
		}
	}

	if !mask.objectsListed { // drop the placeholders for values that no pixel has
		for i, o := range p.Objects {
			if o.Runs != nil {
				p.MaskValues = append(p.MaskValues, i+1)
			}
		}
		p.Objects = slices.DeleteFunc(p.Objects, func(o Object) bool { return o.Runs == nil })
	}

	// Empty runs, unlike nil, say that the sample has a mask in which the object has no pixels.
	for i := range p.Objects {
		if p.Objects[i].Runs == nil {
			p.Objects[i].Runs = []Run{}
		}
	}
	return nil
}
