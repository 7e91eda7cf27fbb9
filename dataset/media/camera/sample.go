package camera

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"image"
	"regexp"
	"slices"
	"strings"

	"hone/dataset/media/annotation"
	"hone/dataset/media/callfiles"
	"hone/dataset/media/imagefile"
	"hone/loop"
)

// jpegQuality is the quality at which the camera stores an image that the generator stored as a JPEG.
const jpegQuality = 95

// directionsName matches the names of files whose values are directions, which would have to turn with the image.
var directionsName = regexp.MustCompile(`normal|flow|motion|vector|disparity`)

// sampleFiles holds a sample while the camera changes it. Integer keys are positions in members.
type sampleFiles struct {
	members []loop.Member
	// space is the generator's, and levels are the sample's, if they are known.
	space  *loop.Space
	levels []string
	// main is the position of the image. views has the image, and any other photographs of the same scene.
	main  int
	image *raster
	views map[int]*layer

	// These fields hold the files that follow the framing.
	layers      map[int]*layer
	objectFiles map[int]objectFile
	objects     []annotation.Object

	// classes maps the classes of the whole image to their files or factors.
	classes map[string]string
	// declaresClass is set if a file or key names a value as a class, and not merely as a label.
	declaresClass bool
	// doubt says why a framing may make some file false. mayCount is set if such a file has a number.
	doubt    string
	mayCount bool
	// otherImage names an image that is not known to be a view, mask or depth map.
	otherImage string
}

// open decodes a sample's image and its other views.
func open(members []loop.Member, s *loop.Space) (*sampleFiles, error) {
	members = annotation.WithoutImageCopy(members) // the copy would be taken for a label
	main, ok := annotation.MainImage(members)
	if !ok {
		return nil, errors.New("the camera needs an image: name one of the sample's files image.png or image.jpg")
	}
	first, err := openImage(main, false /* exact */)
	if err != nil {
		return nil, fmt.Errorf("the camera needs an image, but %s %w", main.Ext, err)
	}

	x := &sampleFiles{
		members:     slices.Clone(members),
		space:       s,
		main:        slices.IndexFunc(members, func(m loop.Member) bool { return m.Ext == main.Ext }),
		image:       first.raster,
		layers:      map[int]*layer{},
		objectFiles: map[int]objectFile{},
		classes:     map[string]string{},
	}
	x.views = map[int]*layer{x.main: first}

	for i, m := range members {
		if i == x.main || !viewWords.hasAllOf(stem(m.Ext)) {
			continue
		}
		view, err := openImage(m, false /* exact */)
		isAlike := err == nil && view.name == m.Ext && view.channels == x.image.channels
		if isAlike && (len(view.distinct()) > 2 || len(x.image.distinct()) <= 2) { // left.png may be a binary mask
			x.views[i] = view
		}
	}
	return x, nil
}

// openImage decodes a file as [decode] does. Unless it is a PNG or JPEG, the result is named image.png.
func openImage(m loop.Member, exact bool) (*layer, error) {
	file, err := imagefile.Open(m.Bytes, loop.MaxPixels)
	if err != nil {
		return nil, err
	}

	l := &layer{name: m.Ext, encode: (*raster).png}
	if file.Format == "jpeg" {
		l.encode = func(r *raster) []byte { return r.jpeg(jpegQuality) }
	} else if file.Format != "png" {
		l.name = "image.png"
	}
	l.raster, err = decode(m.Bytes, exact)
	return l, err
}

// index returns the position of the first file of a kind, or -1.
func (x *sampleFiles) index(kind annotation.Kind) int {
	return slices.IndexFunc(x.members, func(m loop.Member) bool { return annotation.KindOf(m.Ext) == kind })
}

func (x *sampleFiles) hasPositions() bool { return len(x.layers)+len(x.objectFiles) > 0 }

// readLabels reads the files that follow the framing. It returns why one of them cannot, or "".
func (x *sampleFiles) readLabels() (obstacle string) {
	for i, m := range x.members {
		if i == x.main || m.Ext == callfiles.Member {
			continue
		}
		if problem := x.readLabel(i); problem != "" {
			obstacle = cmp.Or(obstacle, m.Ext+" "+problem)
		}
	}
	if obstacle != "" || len(x.objectFiles) == 0 {
		return obstacle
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
	array := arrayLayer(m.Ext, m.Bytes, x.image.size)
	texts := textLabels{space: x.space}

	switch {
	case kind == annotation.Class && annotation.Check(m.Ext, m.Bytes) == nil:
		x.classes[strings.Trim(string(m.Bytes), "\" \r\n")] = m.Ext
		texts.declaresClass = true
	case geometryKeys[kind] != "":
		var objects objectFile
		if json.Unmarshal(m.Bytes, &objects) != nil {
			return "is not a list of objects"
		}
		texts.readFields(objects, geometryKeys[kind])
		if texts.mayHoldPositions {
			return "has numbers besides its " + string(kind) + ", which may be positions"
		}
		x.objectFiles[i] = objects
	case directionsName.MatchString(m.Ext) && (notAnImage == nil || array != nil):
		return "seems to hold directions or displacements"
	case array != nil:
		x.addLayer(i, array)
	case notAnImage == nil:
		return x.readImage(i, file)
	default:
		texts.readFile(m)
		if texts.mayHoldPositions {
			return "may hold positions, in a format that Hone does not know"
		}
	}

	for _, class := range texts.classes {
		x.classes[class] = m.Ext
	}
	if texts.inDoubt {
		x.doubt = cmp.Or(x.doubt, m.Ext+" has more than classes and IDs, perhaps a text, count or position")
	}
	x.declaresClass = x.declaresClass || texts.declaresClass
	x.mayCount = x.mayCount || texts.mayCount
	return ""
}

// readImage is readLabel for an image.
func (x *sampleFiles) readImage(i int, file *imagefile.File) (problem string) {
	m := x.members[i]
	switch {
	case file.Format != "png" && file.Format != "jpeg":
		problem = "is an image, but no PNG or JPEG"
	case image.Pt(file.Width, file.Height) != x.image.size:
		problem = "has another size than the image"
	}
	if x.views[i] != nil {
		x.doubt = cmp.Or(x.doubt, m.Ext+" is another view, whose calibration depends on the framing")
		return problem
	}

	l, err := openImage(m, true /* exact */)
	if err != nil {
		return cmp.Or(problem, err.Error())
	}
	l.name = m.Ext
	if !l.staysTrue(x.image) {
		x.otherImage = m.Ext
	}
	if problem == "" {
		x.addLayer(i, l)
	}
	return problem
}

func (x *sampleFiles) addLayer(i int, l *layer) {
	x.layers[i] = l
	if !l.staysTrue(x.image) {
		x.doubt = cmp.Or(x.doubt, l.name+" is not known to be a mask or depth map")
	}
}
