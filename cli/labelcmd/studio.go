package labelcmd

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/cmplx"
	"os"
	"slices"

	"github.com/urfave/cli/v2"

	"hone/internal/invalid"
	"hone/internal/lists"
)

// task is a task in Label Studio's export.
type task struct {
	ID          int
	Data        struct{ Example string }
	Annotations []annotation
}

// annotation is one person's work on a task.
type annotation struct {
	// CompletedBy is a user's number, or an object with an email address.
	CompletedBy any  `json:"completed_by"`
	Skipped     bool `json:"was_cancelled"`
	GroundTruth bool `json:"ground_truth"`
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
		// Rotation is in degrees, clockwise around the corner X, Y.
		X, Y, Width, Height, Rotation float64
		Points                        [][2]float64
		RLE                           []int // a brush region's mask, in Label Studio's run-length encoding
	}
}

// readTasks returns the answers in Label Studio's JSON export. A skipped task stays open, for someone else to label. Of
// a task's annotations, only the ground truth counts, if one is marked as that.
func readTasks(_ *cli.Context, file string) (answers []answer, _ error) {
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
			a := answer{author: work.author(), position: fmt.Sprint("task ", t.ID)}
			a.Example = t.Data.Example
			if err := a.setLabel(work.Result); err != nil {
				return nil, fmt.Errorf("%s: %s: %w", file, a.position, err)
			}
			hasRegions = hasRegions || a.regionClasses != nil
			answers = append(answers, a)
		}
	}

	// An empty annotation is an image without objects in a project with regions, but no answer in one with choices.
	return lists.Filter(answers, func(a answer) bool { return hasRegions || a.Class != "" }), nil
}

func (a *annotation) author() string {
	if user, ok := a.CompletedBy.(map[string]any); ok {
		return fmt.Sprint(user["email"])
	}
	return fmt.Sprint("label-studio:", a.CompletedBy)
}

// setLabel sets the answer's class from one choice, or its annotation from any number of regions.
func (a *answer) setLabel(results []result) (err error) {
	objects := []map[string]any{}
	for _, r := range results {
		v := &r.Value
		classes := slices.Concat(v.Choices, v.RectangleLabels, v.PolygonLabels, v.BrushLabels)
		if len(classes) != 1 || (r.Type == "choices" && len(results) > 1) {
			return errors.New("needs one choice, or else rectangles, polygons or brush regions of one class each")
		}
		if r.Type == "choices" {
			a.Class = classes[0]
			return nil
		}

		object := r.object()
		object["class"] = classes[0]
		objects = append(objects, object)
		a.regionClasses = append(a.regionClasses, classes[0])
	}

	a.Annotation, err = json.Marshal(objects)
	return err
}

// object converts a region to an object of Hone's annotations, in pixels and without its class.
func (r *result) object() map[string]any {
	v := &r.Value
	size := [2]float64{r.Width, r.Height}
	pixels := func(p [2]float64) [2]float64 { return [2]float64{p[0] * r.Width / 100, p[1] * r.Height / 100} }
	switch r.Type {
	case "brushlabels":
		return map[string]any{"size": size, "label_studio_rle": v.RLE}
	case "polygonlabels":
		return map[string]any{"size": size, "polygon": lists.Map(v.Points, pixels)}
	}

	// The region is a rectangle, perhaps rotated. Return the box that encloses it, clipped to the image. The rotation
	// applies to pixels, since percentages have another scale on each axis. With a corner written as the complex number
	// x+yi, rotating it is a multiplication.
	origin := pixels([2]float64{v.X, v.Y})
	sides := pixels([2]float64{v.Width, v.Height})
	rotation := cmplx.Rect(1, v.Rotation*math.Pi/180)
	var xs, ys []float64
	for _, corner := range []complex128{0, complex(sides[0], 0), complex(0, sides[1]), complex(sides[0], sides[1])} {
		xs = append(xs, min(max(origin[0]+real(corner*rotation), 0), r.Width))
		ys = append(ys, min(max(origin[1]+imag(corner*rotation), 0), r.Height))
	}

	left := slices.Min(xs)
	top := slices.Min(ys)
	return map[string]any{"box": []float64{left, top, slices.Max(xs) - left, slices.Max(ys) - top}}
}
