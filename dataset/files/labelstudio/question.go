package labelstudio

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"image"
	"image/jpeg"
	"slices"

	"golang.org/x/image/draw"

	"hone/api"
	"hone/dataset/media/imagefile"
)

const (
	// exampleKey is the key of the example's name in a task's data.
	exampleKey = "example"
	// modelVersion is that of all predictions. Label Studio fills in only the predictions of one version for each project,
	// whereas the open tasks are those of several nights' models.
	modelVersion = "hone"
)

// newTask is a task that Label Studio imports.
type newTask struct {
	Data        map[string]string `json:"data"`
	Meta        meta              `json:"meta"`
	Predictions []prediction      `json:"predictions,omitempty"`
}

// meta is what a task has besides the data that people see. Label Studio lists it without the image.
type meta struct {
	Hone provenance `json:"hone"`
}

// provenance says what Hone has made a task from. A task of a file has only Model.
type provenance struct {
	Example string `json:"example,omitempty"`
	// AskedAt is the time of the first request for the example's dataset version. Another server, or one that was
	// restored from a backup, may give another photograph the same name, but not at the same time.
	AskedAt string `json:"asked_at,omitempty"`
	// Model has made the task's prediction.
	Model string `json:"model,omitempty"`
	// Width and Height are those of the photograph, of which the task may have a reduced copy.
	Width  int `json:"width,omitempty"`
	Height int `json:"height,omitempty"`
}

type prediction struct {
	ModelVersion string           `json:"model_version"`
	Result       []map[string]any `json:"result,omitempty"`
}

// FileTask returns an entry of a file of tasks, for the configuration of [NewConfig]. Its image has a URL and a size, which
// is zero if it is unknown.
func FileTask(question *api.LabelQuestion, tool string, item api.LabelledItem, url string, size image.Point) any {
	own := form{control: "regions", image: "image", imageKey: "image", classes: question.Classes}
	task := own.newTask(item, url, size)
	if tool != Rectangle || task.Predictions == nil {
		return task.Data
	}
	return task
}

// newTask returns the task for an example. It has the predicted boxes whose classes the form offers.
func (f *form) newTask(item api.LabelledItem, url string, size image.Point) *newTask {
	task := &newTask{Data: map[string]string{exampleKey: item.Example, f.imageKey: url}}
	if item.Prediction == nil || size == (image.Point{}) {
		return task
	}

	percent := func(pixels float64, side int) float64 { return min(max(100*pixels/float64(side), 0), 100) }
	var regions []map[string]any
	for i, predicted := range item.Prediction.Boxes {
		box := predicted.Box
		left := percent(box[0], size.X)
		top := percent(box[1], size.Y)
		width := percent(box[0]+box[2], size.X) - left
		height := percent(box[1]+box[3], size.Y) - top
		if width <= 0 || height <= 0 || !slices.Contains(f.classes, predicted.Class) {
			continue
		}
		regions = append(regions, map[string]any{
			"id":              fmt.Sprint("hone", i),
			"type":            "rectanglelabels",
			"from_name":       f.control,
			"to_name":         f.image,
			"original_width":  size.X,
			"original_height": size.Y,
			"value": map[string]any{
				"x":               left,
				"y":               top,
				"width":           width,
				"height":          height,
				"rotation":        0,
				"rectanglelabels": []string{predicted.Class},
			},
		})
	}
	if regions != nil {
		task.Meta.Hone.Model = item.Prediction.Model
		task.Predictions = []prediction{{ModelVersion: modelVersion, Result: regions}}
	}
	return task
}

// Label Studio's list of tasks loads the images of a whole page in one response, so a large file is reduced.
const (
	maxImageBytes  = 1 << 20
	reducedSide    = 2048
	reducedQuality = 85
)

// dataURI returns the URI with which a task shows an upright PNG or JPEG file, and the size of that file's image.
func dataURI(content []byte) (uri string, size image.Point, _ error) {
	file, err := imagefile.Open(content, imagefile.MaxPhotographPixels)
	if err != nil {
		return "", size, err
	}
	format := file.Format
	if len(content) > maxImageBytes {
		format = "jpeg"
		content, err = reduced(content)
	}
	uri = "data:image/" + format + ";base64," + base64.StdEncoding.EncodeToString(content)
	return uri, image.Pt(file.Width, file.Height), err
}

// reduced returns an image file as a JPEG of at most reducedSide pixels per side.
func reduced(content []byte) ([]byte, error) {
	img, err := imagefile.Decode(content, imagefile.MaxPhotographPixels)
	if err != nil {
		return nil, err
	}
	size := img.Bounds().Size()
	longer := max(size.X, size.Y, reducedSide)
	small := image.NewRGBA(image.Rect(0, 0, max(1, size.X*reducedSide/longer), max(1, size.Y*reducedSide/longer)))
	draw.Draw(small, small.Rect, image.White, image.Point{}, draw.Src) // the editor's background
	draw.BiLinear.Scale(small, small.Rect, img, img.Bounds(), draw.Over, nil)

	var out bytes.Buffer
	err = jpeg.Encode(&out, small, &jpeg.Options{Quality: reducedQuality})
	return out.Bytes(), err
}
