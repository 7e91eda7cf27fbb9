package annotation

import (
	"cmp"
	"fmt"
	"image"
	"slices"

	"hone/dataset/media/imagefile"
	"hone/loop"
)

// instanceMask is a decoded mask file of the image's size. Value N belongs to the N-th object that another file lists.
type instanceMask struct{ *Plane }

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

	pixels, err := decode(file)
	if err != nil {
		return nil, decodeError(file.Ext, err)
	}
	mask := &instanceMask{newPlane(file, pixels)}
	return mask, p.checkMaskSize(mask.Plane)
}

func (p *Picture) checkMaskSize(mask *Plane) error {
	if mask.Size == image.Pt(p.Width, p.Height) {
		return nil
	}
	return fileError(mask.name, fmt.Sprintf("it has %d x %d pixels, and %s %d x %d",
		mask.Size.X, mask.Size.Y, p.Name, p.Width, p.Height), "give both the same size")
}

// listsObjects reports whether a file other than the mask lists the objects.
func (p *Picture) listsObjects() bool {
	return slices.Contains(p.Kinds, Boxes) || slices.Contains(p.Kinds, Keypoints)
}

// at returns the value of a pixel: the number of its object, or 0 for the background.
func (m *instanceMask) at(x, y int) int { return int(m.At(x, y)) }

func (m *instanceMask) unlistedValueError(value, objects int) error {
	return fileError(m.name, fmt.Sprintf("it has the value %d, and there are %d objects", value, objects),
		"0 is the background, and N the N-th object")
}

// extents returns the bounding rectangle of each listed object's pixels, which is empty if it has none. Unlike the
// run-length encoding of addMask, it needs no memory per pixel.
func (m *instanceMask) extents(objects int) ([]image.Rectangle, error) {
	extents := make([]image.Rectangle, objects)
	for y := range m.Size.Y {
		for x := range m.Size.X {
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

// addMask assigns the mask's pixels to the listed objects.
func (p *Picture) addMask(file loop.Member) error {
	mask, err := p.openMask(file, decodeImage)
	if err != nil {
		return err
	}

	// Empty runs, unlike nil, say that the sample has a mask in which the object has no pixels.
	for i := range p.Objects {
		p.Objects[i].Runs = []Run{}
	}
	mask.findRuns()
	for _, run := range mask.runs {
		if int(run.value) > len(p.Objects) {
			return mask.unlistedValueError(int(run.value), len(p.Objects))
		}
		p.Objects[run.value-1].addRun(run.Run)
	}
	return nil
}

// addObjectsOfMask reads a mask whose objects no other file lists. Without classes, they have that of the image.
func (p *Picture) addObjectsOfMask(file loop.Member, meaning MaskMeaning) error {
	plane, err := meaning.ReadPlane(file)
	if err != nil {
		return err
	}
	if err := p.checkMaskSize(plane); err != nil {
		return err
	}
	if values := plane.Values(); meaning.Kind == "" && len(values) > 1 && values[len(values)-1]&colourBit != 0 {
		return fileError(file.Ext, "it has colours, such as "+ListValues(values), "write a single-channel PNG, or "+MaskRemedy)
	}

	objects, err := meaning.objects(plane)
	for _, o := range objects {
		if meaning.Kind != Classes {
			o.Class = cmp.Or(p.Class, o.Class)
		}
		p.Objects = append(p.Objects, o.Object)
		p.MaskValues = append(p.MaskValues, o.value)
	}
	if meaning.Kind == "" {
		p.MaskDoubt = plane.doubt()
	}
	return err
}
