package annotation

import (
	"bytes"
	"encoding/json"
	"errors"
	"image"
	"image/color"
	"math"
	"slices"

	"hone/dataset/media/imagefile"
	"hone/internal/lists"
)

// StandardFiles returns the objects of an imported image as boxes.json and, if they have any, keypoints.json and
// mask.png. It clips them to the image, and omits crowds and objects outside it. Mere points get no boxes.json.
func StandardFiles(p *Picture) (map[string][]byte, error) {
	var objects []Object
	hasBoxes := slices.ContainsFunc(p.Objects, func(o Object) bool { return o.HasArea() })
	for _, o := range p.Objects {
		o.Clip(p.Width, p.Height)
		if hasBoxes && !o.HasArea() {
			o.BoxPoints(p.Width, p.Height)
		}
		if (o.HasArea() || (o.HasPoints() && !hasBoxes)) && !o.Crowd {
			objects = append(objects, o)
		}
	}

	type box struct {
		Class    string      `json:"class"`
		Box      Box         `json:"box"`
		Polygons [][]float64 `json:"segmentation,omitempty"`
	}
	boxes := []box{}
	for _, o := range objects {
		boxes = append(boxes, box{o.Class, o.Box, o.Polygons()})
	}

	files := map[string][]byte{}
	var err error
	if hasBoxes || len(objects) == 0 {
		files["boxes.json"], err = json.Marshal(boxes)
	}
	if err != nil {
		return nil, err
	}

	if posed, hasPoints := lists.First(objects, func(o Object) bool { return len(o.Order) > 0 }); hasPoints {
		files["keypoints.json"], err = encodeKeypoints(objects, posed.Order)
		if err != nil {
			return nil, err
		}
	}

	hasRunLengths := func(o Object) bool { return bytes.HasPrefix(o.Segmentation, []byte("{")) }
	if len(objects) > 0 && lists.Count(objects, hasRunLengths) == len(objects) {
		files["mask.png"], err = encodeMask(objects, p.Width, p.Height)
	}
	return files, err
}

// MarshalJSON writes the points in their order.
func (o orderedPoints) MarshalJSON() ([]byte, error) {
	var entries [][]byte
	for _, name := range o.names {
		entry, err := json.Marshal(map[string]*Point{name: o.points[name]})
		if err != nil {
			return nil, err
		}
		entries = append(entries, entry[1:len(entry)-1])
	}
	return slices.Concat([]byte("{"), bytes.Join(entries, []byte(",")), []byte("}")), nil
}

// encodeKeypoints lists every object. One without keypoints gets those of the names, all unlabelled.
func encodeKeypoints(objects []Object, names []string) ([]byte, error) {
	type pose struct {
		Class  string        `json:"class"`
		Points orderedPoints `json:"points"`
	}
	return json.Marshal(lists.Map(objects, func(o Object) pose {
		if len(o.Order) == 0 {
			o.Order = names
		}
		return pose{o.Class, orderedPoints{o.Order, o.Points}}
	}))
}

// encodeMask draws COCO's run-length encoded masks into one image. Where they overlap, the later object wins.
func encodeMask(objects []Object, width, height int) ([]byte, error) {
	bounds := image.Rect(0, 0, width, height)
	var mask interface {
		image.Image
		Set(x, y int, c color.Color)
	} = image.NewGray(bounds)
	valueOf := func(number int) color.Color { return color.Gray{Y: uint8(number)} }
	if len(objects) > math.MaxUint8 {
		mask = image.NewGray16(bounds)
		valueOf = func(number int) color.Color { return color.Gray16{Y: uint16(number)} }
	}

	for i, o := range objects {
		counts, err := runLengths(o.Segmentation)
		if err != nil || lists.Sum(counts) != width*height || slices.Min(counts) < 0 || slices.Max(counts) > width*height {
			return nil, errors.New("the run lengths of a segmentation do not cover the image")
		}

		// The runs alternate between background and object, and go down the columns.
		value := valueOf(i + 1)
		from := 0
		for run, length := range counts {
			for pixel := from; run%2 == 1 && pixel < from+length; pixel++ {
				mask.Set(pixel/height, pixel%height, value)
			}
			from += length
		}
	}

	return imagefile.EncodePNG(mask)
}

// runLengths returns the counts of a COCO segmentation: a list, or the compressed string of pycocotools.
func runLengths(segmentation []byte) (counts []int, _ error) {
	var listed struct{ Counts []int }
	if json.Unmarshal(segmentation, &listed) == nil {
		return listed.Counts, nil
	}
	var compressed struct{ Counts string }
	if err := json.Unmarshal(segmentation, &compressed); err != nil {
		return nil, err
	}

	// A character has five bits of a signed number, the lowest first, and a bit that says whether more follow. From the
	// fourth on, a number is the difference from the last count of the same kind.
	const offset, bits, moreBit, signBit = '0', 5, 0x20, 0x10
	number := 0
	shift := 0
	for _, c := range []byte(compressed.Counts) {
		chunk := int(c) - offset
		number |= (chunk & (moreBit - 1)) << shift
		shift += bits
		if chunk&moreBit != 0 {
			continue
		}

		if chunk&signBit != 0 {
			number |= -1 << shift
		}
		if len(counts) > 2 {
			number += counts[len(counts)-2]
		}
		counts = append(counts, number)
		number = 0
		shift = 0
	}
	return counts, nil
}
