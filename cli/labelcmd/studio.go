package labelcmd

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/cmplx"
	"os"
	"reflect"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"hone/api"
	"hone/cli/cmdutil"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/runner/generation/results"
)

// maxMaskPixels bounds a mask, which a job decodes into four bytes per pixel.
const maxMaskPixels = 1 << 28

// task is a task in Label Studio's export.
type task struct {
	ID          int
	Data        struct{ Example string }
	Annotations []annotation
}

// annotation is one person's work on a task.
type annotation struct {
	// CompletedBy is a user's number, or an object with an email address.
	CompletedBy any    `json:"completed_by"`
	Skipped     bool   `json:"was_cancelled"`
	GroundTruth bool   `json:"ground_truth"`
	UpdatedAt   string `json:"updated_at"`
	Result      []result
}

// result is a choice (a class for the whole image) or a region (one object). Width and Height are the image's size in
// pixels, and the coordinates in Value are percentages of it. Type says which list in Value has the class.
type result struct {
	Type   string
	Width  float64 `json:"original_width"`
	Height float64 `json:"original_height"`
	Value  struct {
		Choices, RectangleLabels, PolygonLabels, BrushLabels []string
		// A coordinate is nil if it is null or missing.
		X, Y, Width, Height *float64
		Points              [][2]*float64
		Rotation            float64 // in degrees, clockwise around the corner X, Y
		RLE                 []int   // a brush region's mask, in Label Studio's run-length encoding
	}
}

// readProject returns the request's answers in the export of a project, which may also have the tasks of other
// requests, and of erased examples. It leaves those out, so that an old annotation can neither undo a correction nor
// block a later round. It names those that the space has not stored.
func readProject(c *cli.Context, request *api.LabelRequest, file string) ([]Answer, error) {
	answers, err := readTasks(file)
	asked := byExample(request.Examples)
	own := lists.Filter(answers, func(a Answer) bool { return asked[a.Example].Example != "" })
	if len(own) == len(answers) {
		return own, err
	}

	client := cmdutil.NewClient(c)
	requests, err := client.LabelRequests(c.Context, request.Space, false)
	if err != nil {
		return nil, err
	}
	if isQueue(request) { // it has the examples of these requests, of which there may be thousands
		requests = lists.Filter(requests, func(r api.LabelRequest) bool { return !hasName(&r, request.Name) })
	}
	items, err := results.Examples(c.Context, client, requests)
	stored := byExample(items)
	unrecorded := lists.Filter(answers, func(a Answer) bool {
		return asked[a.Example].Example == "" && !reflect.DeepEqual(a.Label, stored[a.Example].Label)
	})
	if len(unrecorded) == len(answers) {
		return answers, err // the file is for another request, and resolve rejects its first task
	}

	noteAnswers(c, "Left out new or changed answers that are not in "+request.Name+
		"; to record them, name their request", unrecorded)
	return own, err
}

// readTasks returns the answers in Label Studio's JSON export. A skipped task stays open, for someone else to label. Of
// a task's annotations, only the ground truth counts, if one is marked as that.
func readTasks(file string) (answers []Answer, _ error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	var tasks []task
	err = json.Unmarshal(text, &tasks)
	if err != nil || slices.ContainsFunc(tasks, func(t task) bool { return t.Data.Example == "" }) {
		return nil, invalid.Errorf(file, "is not a list of Label Studio's tasks with data.example").
			WithRemedy("import the tasks of hone label export, and export them as JSON, not JSON-MIN")
	}

	hasRegions := false
	for _, t := range tasks {
		annotations := lists.Filter(t.Annotations, func(a annotation) bool { return !a.Skipped })
		groundTruth := lists.Filter(annotations, func(a annotation) bool { return a.GroundTruth })
		if len(groundTruth) > 0 {
			annotations = groundTruth
		}

		for _, work := range annotations {
			a := Answer{Author: work.author(), position: fmt.Sprint("task ", t.ID), hasOwnTime: true}
			a.givenAt, _ = time.Parse(time.RFC3339, work.UpdatedAt) // without a time, it counts as old
			a.Example = t.Data.Example
			a.invalid = a.setLabel(work.Result)
			hasRegions = hasRegions || a.regionClasses != nil
			answers = append(answers, a)
		}
	}

	// An empty annotation is an image without objects in a project with regions, but no answer in one with choices.
	return lists.Filter(answers, func(a Answer) bool { return hasRegions || a.Annotation == nil }), nil
}

func (a *annotation) author() string {
	if user, ok := a.CompletedBy.(map[string]any); ok {
		return fmt.Sprint(user["email"])
	}
	return fmt.Sprint("label-studio:", a.CompletedBy)
}

// setLabel sets the answer's class from one choice, or its annotation from any number of regions.
func (a *Answer) setLabel(all []result) (err error) {
	objects := []map[string]any{}
	for i, r := range all {
		v := &r.Value
		classes := slices.Concat(v.Choices, v.RectangleLabels, v.PolygonLabels, v.BrushLabels)
		if len(classes) != 1 || (r.Type == "choices" && len(all) > 1) {
			return errors.New("needs one choice, or else rectangles, polygons or brush regions of one class each")
		}
		if r.Type == "choices" {
			a.None = classes[0] == results.NoneOfThese
			if !a.None {
				a.Class = classes[0]
			}
			return nil
		}

		// A job gets either the boxes of an image, or one mask.
		first := &all[0]
		isAlike := r.isRectangle() == first.isRectangle() && r.Width == first.Width && r.Height == first.Height
		if !isAlike {
			return errors.New("its regions mix rectangles and masks, or differ in the image's size")
		}
		object, err := r.object()
		if err != nil {
			return fmt.Errorf("region %d %w", i+1, err)
		}
		object["class"] = classes[0]
		objects = append(objects, object)
		a.regionClasses = append(a.regionClasses, classes[0])
	}

	a.Annotation, err = json.Marshal(objects)
	return err
}

func (r *result) isRectangle() bool { return r.Type == "rectanglelabels" }

// pixels converts a point from percentages of the image's size.
func (r *result) pixels(p [2]*float64) [2]float64 {
	return [2]float64{*p[0] * r.Width / 100, *p[1] * r.Height / 100}
}

// object converts a region to an object of Hone's annotations, in pixels and without its class. An error continues the
// words "region N".
func (r *result) object() (map[string]any, error) {
	v := &r.Value
	size := [2]float64{r.Width, r.Height}
	area := r.Width * r.Height
	isWhole := r.Width == math.Trunc(r.Width) && r.Height == math.Trunc(r.Height)
	isIncomplete := func(p [2]*float64) bool { return slices.Contains(p[:], nil) }
	switch {
	case min(r.Width, r.Height) < 1 || !isWhole:
		return nil, errors.New("lacks the image's size in pixels")
	case r.isRectangle():
		return r.box()
	case area > maxMaskPixels:
		return nil, fmt.Errorf("is a mask of more than %d pixels", maxMaskPixels)
	case r.Type == "brushlabels" && isCompleteMask(v.RLE, int(area)):
		return map[string]any{"size": size, "label_studio_rle": v.RLE}, nil
	case r.Type == "polygonlabels" && len(v.Points) >= 3 && !slices.ContainsFunc(v.Points, isIncomplete):
		return map[string]any{"size": size, "polygon": lists.Map(v.Points, r.pixels)}, nil
	}
	return nil, errors.New("is neither a complete mask of the image nor a polygon of at least three points")
}

// box returns the object for a rectangle.
func (r *result) box() (map[string]any, error) {
	v := &r.Value
	if slices.Contains([]*float64{v.X, v.Y, v.Width, v.Height}, nil) {
		return nil, errors.New("lacks a coordinate")
	}

	// The rectangle may be rotated. Return the box that encloses it, clipped to the image. The rotation applies to
	// pixels, since percentages have another scale on each axis. With a corner written as the complex number x+yi,
	// rotating it is a multiplication.
	origin := r.pixels([2]*float64{v.X, v.Y})
	sides := r.pixels([2]*float64{v.Width, v.Height})
	rotation := cmplx.Rect(1, v.Rotation*math.Pi/180)
	var xs, ys []float64
	for _, corner := range []complex128{0, complex(sides[0], 0), complex(0, sides[1]), complex(sides[0], sides[1])} {
		xs = append(xs, min(max(origin[0]+real(corner*rotation), 0), r.Width))
		ys = append(ys, min(max(origin[1]+imag(corner*rotation), 0), r.Height))
	}

	left := slices.Min(xs)
	top := slices.Min(ys)
	width := slices.Max(xs) - left
	height := slices.Max(ys) - top
	if width*height == 0 {
		return nil, errors.New("has no area within the image")
	}
	return map[string]any{"box": []float64{left, top, width, height}}, nil
}

// isCompleteMask reports whether Label Studio's run-length encoding has exactly four bytes for each pixel. The Python
// package's decoder, in regions.py, describes the format.
func isCompleteMask(rle []int, pixels int) bool {
	position := 0 // in bits
	read := func(count int) (value int) {
		for range count {
			value *= 2
			if position < 8*len(rle) {
				value += rle[position/8] >> (7 - position%8) & 1
			}
			position++
		}
		return value
	}

	remaining := read(32)
	valueBits := read(5) + 1
	lengthBits := lists.Tabulate(4, func(int) int { return read(4) + 1 })
	if remaining != 4*pixels || valueBits != 8 || slices.Min(rle) < 0 || slices.Max(rle) > 255 {
		return false
	}

	for remaining > 0 && position < 8*len(rle) {
		repeats := read(1) == 1
		length := read(lengthBits[read(2)]) + 1
		remaining -= length
		if repeats {
			length = 1
		}
		position += length * valueBits
	}
	return remaining == 0 && position <= 8*len(rle)
}
