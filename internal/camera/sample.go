package camera

import (
	"encoding/json"
	"errors"
	"fmt"
	"image"
	"regexp"
	"slices"

	"hone/internal/annotation"
	"hone/internal/imagefile"
	"hone/internal/lists"
	"hone/loop"
)

// jpegQuality is the quality at which the camera stores an image that the generator stored as a JPEG.
const jpegQuality = 95

// directionsName matches the names of files whose values are directions, which would have to turn with the image.
var directionsName = regexp.MustCompile(`normal|flow|motion|vector|disparity`)

// Apply returns a sample's files after the camera. A PNG or JPEG image keeps its name and type, and an image of another
// format becomes image.png. If some file cannot follow the framing, the geometry stays, and obstacle says why.
func Apply(members []loop.Member, s Settings, seed uint64) (_ []loop.Member, obstacle string, _ error) {
	x, err := open(members)
	if err != nil {
		return nil, "", err
	}

	var f *framing
	if s.movesPixels() {
		obstacle = x.readLabels()
		if obstacle == "" {
			f = x.moveLabels(newFraming(x.image.size, s))
		}
	}

	b := repeated
	if x.hasPositions() {
		b = flat
	}
	p := newPicture(x.image)
	p.photograph(s, f, b, seed)

	main := &x.members[x.main]
	if x.format == "jpeg" {
		main.Bytes = p.raster().jpeg(jpegQuality)
	} else {
		main.Bytes = p.raster().png()
	}
	if x.format != "jpeg" && x.format != "png" {
		main.Ext = "image.png"
	}
	return x.members, obstacle, nil
}

// Labels describes how a sample's labels restrict the framing.
type Labels struct {
	// Obstacle says why the geometry must stay, or is empty.
	Obstacle string
	// Positions is set if some label has to follow the framing.
	Positions bool
	// LooseBoxes is set if there are boxes without a mask, which a rotation makes larger than their objects.
	LooseBoxes bool
}

// Inspect returns a sample's upright image with 8 bits per value, and describes its labels.
func Inspect(members []loop.Member) (image.Image, Labels, error) {
	x, err := open(members)
	if err != nil {
		return nil, Labels{}, err
	}

	labels := Labels{Obstacle: x.readLabels(), Positions: x.hasPositions()}
	labels.LooseBoxes = x.index(annotation.Boxes) >= 0 && x.index(annotation.Mask) < 0

	// Stretch the used bits of a 16-bit image to the whole range.
	p := newPicture(x.image)
	p.white = float32(x.image.maxValue())
	return p.raster().image(), labels, nil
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

// sampleFiles holds a sample while the camera changes it. Its maps are keyed by positions in members.
type sampleFiles struct {
	members []loop.Member
	// main is the position of the image, and format is that file's format.
	main   int
	format string
	image  *raster

	// The remaining fields hold the files that follow the framing.
	aligned     map[int]*raster
	arrays      []int
	objectFiles map[int]objectFile
	objects     []annotation.Object
}

// open decodes a sample's image.
func open(members []loop.Member) (*sampleFiles, error) {
	main, ok := annotation.MainImage(members)
	if !ok {
		return nil, errors.New("the camera needs an image: name one of the sample's files image.png or image.jpg")
	}

	x := &sampleFiles{members: slices.Clone(members), aligned: map[int]*raster{}, objectFiles: map[int]objectFile{}}
	x.main = slices.IndexFunc(members, func(m loop.Member) bool { return m.Ext == main.Ext })
	file, err := imagefile.Open(main.Bytes, loop.MaxPixels)
	if err == nil {
		x.format = file.Format
		x.image, err = decode(main.Bytes, false /* exact */)
	}
	if err != nil {
		return nil, fmt.Errorf("the camera needs an image, but %s %w", main.Ext, err)
	}
	return x, nil
}

// index returns the position of the first file of a kind, or -1.
func (x *sampleFiles) index(kind annotation.Kind) int {
	return slices.IndexFunc(x.members, func(m loop.Member) bool { return annotation.KindOf(m.Ext) == kind })
}

func (x *sampleFiles) hasPositions() bool { return len(x.aligned)+len(x.arrays)+len(x.objectFiles) > 0 }

// readLabels reads the files that follow the framing. It returns why one of them cannot, or "".
func (x *sampleFiles) readLabels() (obstacle string) {
	for i, m := range x.members {
		if i == x.main {
			continue
		}
		if problem := x.readLabel(i); problem != "" {
			return m.Ext + " " + problem
		}
	}
	if len(x.objectFiles) == 0 {
		return ""
	}

	// Read checks that the boxes, the keypoints and the mask agree, and gives each object a box.
	labelled, err := annotation.Read(x.members)
	switch {
	case err != nil:
		return err.Error()
	case labelled == nil:
		return "the image of a sample with boxes or keypoints must be named image.png or image.jpg"
	}
	x.objects = labelled.Objects
	return ""
}

// readLabel reads the file at a position. It returns why the file cannot follow the framing, or "".
func (x *sampleFiles) readLabel(i int) (problem string) {
	m := x.members[i]
	kind := annotation.KindOf(m.Ext)
	file, notAnImage := imagefile.Open(m.Bytes, loop.MaxPixels)
	_, _, isAlignedArray := splitArray(m.Bytes, x.image.size)

	switch {
	case kind == annotation.Class:
	case geometryKeys[kind] != "":
		var objects objectFile
		if json.Unmarshal(m.Bytes, &objects) != nil || objects.hasOtherPositions(geometryKeys[kind]) {
			return "has numbers besides its " + string(kind) + ", which may be positions"
		}
		x.objectFiles[i] = objects
	case directionsName.MatchString(m.Ext) && (notAnImage == nil || isAlignedArray):
		return "seems to hold directions or displacements"
	case isAlignedArray:
		x.arrays = append(x.arrays, i)
	case notAnImage != nil:
		if mayHoldPositions(m.Ext, m.Bytes) {
			return "may hold positions, in a format that Hone does not know"
		}
	case file.Format != "png" && file.Format != "jpeg":
		return "is an image, but no PNG or JPEG"
	case image.Pt(file.Width, file.Height) != x.image.size:
		return "has another size than the image"
	default:
		r, err := decode(m.Bytes, true /* exact */)
		if err != nil {
			return err.Error()
		}
		x.aligned[i] = r
	}
	return ""
}

// moveLabels applies a framing to the files that readLabels has read, and returns it. If no labelled object would stay
// in the image, the sample's class might become wrong: then it changes nothing, and returns nil.
func (x *sampleFiles) moveLabels(f *framing) *framing {
	moved := map[int]*raster{}
	for i, r := range x.aligned {
		moved[i] = new(*r)
		moved[i].values = nearest(f, r.values)
		if slices.Max(r.values) > 0 && slices.Max(moved[i].values) == 0 { // a mask would become empty
			return nil
		}
	}

	if len(x.objects) > 0 {
		mask := x.index(annotation.Mask)
		objects := moveObjects(f, x.objects, x.aligned[mask], moved[mask])
		if lists.Count(objects, func(o *annotation.Object) bool { return o != nil }) == 0 {
			return nil
		}
		for i, file := range x.objectFiles {
			x.members[i].Bytes = file.encode(geometryKeys[annotation.KindOf(x.members[i].Ext)], objects)
		}
		if moved[mask] != nil {
			renumber(moved[mask], objects)
		}
	}

	for i, r := range moved {
		if file, _ := imagefile.Open(x.members[i].Bytes, loop.MaxPixels); file.Format == "jpeg" {
			x.members[i].Bytes = r.jpeg(jpegQuality)
		} else {
			x.members[i].Bytes = r.png()
		}
	}
	for _, i := range x.arrays {
		header, values, _ := splitArray(x.members[i].Bytes, f.size)
		x.members[i].Bytes = slices.Concat(header, nearest(f, values))
	}
	return f
}
