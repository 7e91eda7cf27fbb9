package folder

import (
	"cmp"
	"encoding/json"
	"fmt"
	"image"
	"math"
	"slices"

	"hone/internal/lists"
	"hone/media/imagefile"
)

// This file converts the shapes of labelling tools into objects, and collects those by image.

// shape is an object as COCO annotates it. Segmentation has polygons or run lengths.
type shape struct {
	box
	Segmentation  any       `json:"segmentation,omitempty"`
	Keypoints     []float64 `json:"keypoints,omitempty"`
	KeypointNames []string  `json:"keypoint_names,omitempty"`
}

// hasArea is false for the zero shape, which stands for one that cannot be converted.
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
	// hasUnusable is set if a shape was left out.
	hasUnusable bool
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
	return s
}

// collector gathers the objects of a folder's label files, and counts what it cannot use.
type collector struct {
	*finder
	search   *Search
	found    Annotations
	drawings map[string]*drawing
	// listedIn has the label file of each image.
	listedIn map[string]string
}

// collect calls read for each label file. It returns nil if there is none.
func (s *Search) collect(files []string, read func(c *collector, file string) error) (*Annotations, error) {
	if len(files) == 0 {
		return nil, nil
	}
	c := &collector{
		finder:   s.newFinder(),
		search:   s,
		found:    Annotations{Files: lists.Set(files)},
		drawings: map[string]*drawing{},
		listedIn: map[string]string{},
	}
	for _, file := range files {
		if err := read(c, file); err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
	}
	return c.finish()
}

// open returns the drawing of an image, which a label file calls name. If image is "", the drawing is left out.
func (c *collector) open(image, name, file string) (*drawing, error) {
	if image == "" {
		c.found.LeftOut.Add("labels that name no single image", name+" in "+file)
		return &drawing{}, nil
	}
	if earlier := cmp.Or(c.listedIn[image], file); earlier != file {
		return nil, Conflictf("%s has labels here and in %s: keep one", image, earlier)
	}

	c.listedIn[image] = file
	c.drawings[image] = cmp.Or(c.drawings[image], &drawing{})
	return c.drawings[image], nil
}

// add adds an object to a drawing, or counts it as left out. where describes it for the user.
func (c *collector) add(d *drawing, s shape, class, where string) {
	switch {
	case !s.hasArea():
		c.found.LeftOut.Add("shapes that enclose no area", where)
		d.hasUnusable = true
	case class == "":
		c.found.LeftOut.Add("shapes without a class", where)
		d.hasUnusable = true
	default:
		s.Category = class
		d.shapes = append(d.shapes, s)
	}
}

func (c *collector) finish() (*Annotations, error) {
	for _, image := range lists.SortedKeys(c.drawings) {
		d := c.drawings[image]
		if d.hasUnusable && len(d.shapes) == 0 { // its objects would be taught as background
			continue
		}

		label, err := json.Marshal(struct {
			Shapes []shape `json:"annotations"`
			Width  float64 `json:"width,omitempty"`
			Height float64 `json:"height,omitempty"`
		}{append([]shape{}, d.shapes...), d.width, d.height})
		if err != nil {
			return nil, fmt.Errorf("%s: %w", c.listedIn[image], err)
		}
		c.found.Images = append(c.found.Images, Annotated{Image: image, Label: label})
	}

	if len(c.found.Images) == 0 && len(c.found.LeftOut) > 0 {
		return nil, fmt.Errorf("no image has a usable box, polygon or mask; there are only %s", c.found.LeftOut)
	}
	return &c.found, nil
}
