package folder

import (
	"encoding/json"
	"fmt"
	"image"
	"math"
	"slices"

	"hone/dataset/media/imagefile"
	"hone/internal/lists"
)

// This file converts the shapes of labelling tools into objects, and collects those by image.

// shape is an object as COCO annotates it. Segmentation has polygons or run lengths.
type shape struct {
	box
	Segmentation  any       `json:"segmentation,omitempty"`
	Keypoints     []float64 `json:"keypoints,omitempty"`
	KeypointNames []string  `json:"keypoint_names,omitempty"`

	// group joins the parts and the points of an object, or is "". A mask has isSet for the pixels in its region.
	group  string
	region image.Rectangle
	isSet  func(x, y int) bool
}

// isEmpty is true for the zero shape, which stands for one that cannot be converted.
func (s shape) isEmpty() bool { return !s.hasArea() && s.KeypointNames == nil }

func (s shape) hasArea() bool { return s.Box[2] > 0 && s.Box[3] > 0 }

// coordinates decodes a JSON list of numbers. A plain slice would take null for 0.
type coordinates []float64

// UnmarshalJSON also accepts numbers in quotes.
func (c *coordinates) UnmarshalJSON(text []byte) error {
	var words []json.Number
	err := json.Unmarshal(text, &words)
	numbers, ok := parseNumbers(lists.Map(words, json.Number.String))
	if err != nil || !ok || len(numbers)%2 != 0 {
		return fmt.Errorf("the coordinates %.60q are not pairs of numbers", text)
	}
	*c = numbers
	return nil
}

// boxAround returns the smallest box around points, which are given as x, y, x, y and so on.
func boxAround(points []float64) (s shape) {
	if len(points) == 0 || len(points)%2 != 0 {
		return s
	}
	for axis := range 2 {
		values := lists.Tabulate(len(points)/2, func(i int) float64 { return points[2*i+axis] })
		s.Box[axis] = roundPixels(slices.Min(values))
		s.Box[axis+2] = roundPixels(slices.Max(values) - slices.Min(values))
	}
	return s
}

// roundPixels removes the noise of floating-point arithmetic.
func roundPixels(x float64) float64 { return math.Round(x*1e4) / 1e4 }

// polygonShape returns an object of one or more parts, each of which needs three points.
func polygonShape(parts ...[]float64) shape {
	if slices.ContainsFunc(parts, func(points []float64) bool { return len(points) < 6 }) {
		return shape{}
	}
	s := boxAround(slices.Concat(parts...))
	s.Segmentation = parts
	return s
}

// ellipseOutline returns points on an ellipse around the origin.
func ellipseOutline(radiusX, radiusY float64) (points []float64) {
	const corners = 32
	for i := range corners {
		sin, cos := math.Sincos(2 * math.Pi * float64(i) / corners)
		points = append(points, radiusX*cos, radiusY*sin)
	}
	return points
}

// place turns points clockwise around the origin, and moves the origin to x, y.
func place(points []float64, degrees, x, y float64) (placed []float64) {
	sin, cos := math.Sincos(degrees * math.Pi / 180)
	for p := range slices.Chunk(points, 2) {
		placed = append(placed, roundPixels(x+p[0]*cos-p[1]*sin), roundPixels(y+p[0]*sin+p[1]*cos))
	}
	return placed
}

func isImageSize(width, height float64) bool {
	return width >= 1 && height >= 1 && width*height <= imagefile.MaxPhotographPixels
}

// drawing is what a label file says about one image. The size is 0 if the file does not state it.
type drawing struct {
	width, height float64
	shapes        []shape
	points        []point
	// file has the labels of image.
	image, file string
	// hasUnusable is set if a shape was left out.
	hasUnusable bool
	// placesLoosePoints lets a point without a group belong to the shape around it. An export can undo that.
	placesLoosePoints bool
}

// maskShape returns the object that has some pixels of a region. isSet takes coordinates within the region.
func (d *drawing) maskShape(region image.Rectangle, isSet func(x, y int) bool) shape {
	if !isImageSize(d.width, d.height) {
		return shape{}
	}
	size := image.Pt(int(d.width), int(d.height))
	visible := region.Intersect(image.Rectangle{Max: size})

	// COCO's runs go down the columns, and alternate between background and object.
	var counts []int
	var extent image.Rectangle
	end := 0
	for x := visible.Min.X; x < visible.Max.X; x++ {
		for y := visible.Min.Y; y < visible.Max.Y; y++ {
			if !isSet(x-region.Min.X, y-region.Min.Y) {
				continue
			}
			pixel := x*size.Y + y
			if pixel > end || counts == nil {
				counts = append(counts, pixel-end, 0)
			}
			counts[len(counts)-1]++
			end = pixel + 1
			extent = extent.Union(image.Rect(x, y, x+1, y+1))
		}
	}

	s := boxAround([]float64{float64(extent.Min.X), float64(extent.Min.Y), float64(extent.Max.X), float64(extent.Max.Y)})
	s.Segmentation = map[string][]int{"size": {size.Y, size.X}, "counts": append(counts, size.X*size.Y-end)}
	s.region = extent
	s.isSet = func(x, y int) bool { return image.Pt(x, y).In(extent) && isSet(x-region.Min.X, y-region.Min.Y) }
	return s
}

// join returns the object that two polygons or two masks form, or else the zero shape.
func (d *drawing) join(a, b shape) shape {
	first, isFirstPolygon := a.Segmentation.([][]float64)
	second, isSecondPolygon := b.Segmentation.([][]float64)
	switch {
	case isFirstPolygon && isSecondPolygon:
		return polygonShape(slices.Concat(first, second)...)
	case a.isSet != nil && b.isSet != nil:
		region := a.region.Union(b.region)
		return d.maskShape(region, func(x, y int) bool {
			x += region.Min.X
			y += region.Min.Y
			return a.isSet(x, y) || b.isSet(x, y)
		})
	}
	return shape{}
}

// collector gathers the objects of a folder's label files, and counts what it cannot use.
type collector struct {
	*finder
	search *Search
	found  Annotations
	// drawings has those of all files, and latest the last one of each image.
	drawings []*drawing
	latest   map[string]*drawing
}

// collect calls read for each label file. It returns nil if there is none.
func (s *Search) collect(files []string, read func(c *collector, file string) error) (*Annotations, error) {
	if len(files) == 0 {
		return nil, nil
	}
	c := &collector{
		finder: s.newFinder(),
		search: s,
		found:  Annotations{Files: lists.Set(files)},
		latest: map[string]*drawing{},
	}
	for _, file := range files {
		if err := read(c, file); err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
	}
	c.placePoints()
	return c.finish()
}

// open returns the drawing of an image, which a label file calls name. If image is "", the drawing is left out.
func (c *collector) open(image, name, file string) *drawing {
	if image == "" {
		c.found.LeftOut.Add("labels that name no single image", name+" in "+file)
		return &drawing{}
	}
	if !c.isOpen(image, file) {
		c.latest[image] = &drawing{image: image, file: file}
		c.drawings = append(c.drawings, c.latest[image])
	}
	return c.latest[image]
}

func (c *collector) isOpen(image, file string) bool {
	return c.latest[image] != nil && c.latest[image].file == file
}

// add adds an object to a drawing, or counts it as left out. where describes it for the user.
func (c *collector) add(d *drawing, s shape, class, where string) {
	switch {
	case s.isEmpty():
		c.found.LeftOut.Add("shapes that enclose no area", where)
		d.hasUnusable = true
	case class == "":
		c.found.LeftOut.Add("shapes without a class", where)
		d.hasUnusable = true
	default:
		s.Category = class
		d.addPart(s)
	}
}

// addPart adds a shape to the object of its class and group, or else as a new object.
func (d *drawing) addPart(s shape) {
	for i := 0; s.group != "" && i < len(d.shapes); i++ {
		if d.shapes[i].group != s.group || d.shapes[i].Category != s.Category {
			continue
		}
		if whole := d.join(d.shapes[i], s); whole.hasArea() {
			whole.Category = s.Category
			whole.group = s.group
			d.shapes[i] = whole
			return
		}
	}
	d.shapes = append(d.shapes, s)
}

func (c *collector) finish() (*Annotations, error) {
	byImage := map[string]*Annotated{}
	listedIn := map[string]string{}
	for _, d := range c.drawings {
		if d.hasUnusable && len(d.shapes) == 0 { // its objects would be taught as background
			continue
		}

		label, err := json.Marshal(struct {
			Shapes []shape `json:"annotations"`
			Width  float64 `json:"width,omitempty"`
			Height float64 `json:"height,omitempty"`
		}{append([]shape{}, d.shapes...), d.width, d.height})
		if err != nil {
			return nil, fmt.Errorf("%s: %w", d.file, err)
		}

		image := Annotated{Image: d.image, Label: label}
		if byImage[d.image] == nil {
			byImage[d.image] = &image
			listedIn[d.image] = d.file
		} else if !byImage[d.image].merge(c.search.Files, image) {
			return nil, Conflictf("%s has different labels in %s and in %s: keep one", d.image, listedIn[d.image], d.file)
		}
	}
	c.found.Images = lists.Map(lists.SortedValues(byImage), func(image *Annotated) Annotated { return *image })

	if len(c.found.Images) == 0 && len(c.found.LeftOut) > 0 {
		return nil, fmt.Errorf("no image has a usable box, polygon, mask or point; there are only %s", c.found.LeftOut)
	}
	return &c.found, nil
}
