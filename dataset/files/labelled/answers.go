package labelled

import (
	"cmp"
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/google/renameio/v2"

	"hone/api"
	"hone/dataset/files/realdata"
	"hone/dataset/media/annotation"
	"hone/internal/lists"
	"hone/loop"
)

// WriteAnswers stores labels in a folder, so that [Read] finds them for the format. Each label's example is the name of
// its file there. It returns the path of the file that it has written.
func WriteAnswers(dir, format string, answers []api.Label) (string, error) {
	name, content, err := encodeAnswers(format, answers)
	if err != nil {
		return "", err
	}
	path := filepath.Join(dir, name)
	return path, renameio.WriteFile(path, content, 0o644)
}

// CheckAnswer returns an error if [WriteAnswers] cannot store an answer for a format.
func CheckAnswer(format string, answer api.Label) error {
	_, _, err := encodeAnswers(format, []api.Label{answer})
	return err
}

func encodeAnswers(format string, answers []api.Label) (file string, content []byte, err error) {
	if format == "yolo" || format == "coco" {
		content, err = encodeCOCO(answers)
		return "annotations.json", content, err
	}
	content, err = encodeList(answers)
	return "labels.txt", content, err
}

// Answers returns the set's labels as answers to a request. Each label's example is the path of its file.
func (s *Set) Answers() ([]api.Label, error) {
	answers := lists.Map(s.Source.WithoutClass(), func(file string) api.Label {
		return api.Label{Example: s.Source.Path(file), None: true}
	})
	for _, example := range s.Examples {
		content, err := example.Load()
		if err != nil {
			return nil, err
		}
		answer := content.answer()
		answer.Example = example.Path
		answers = append(answers, answer)
	}
	return answers, nil
}

// answer returns an example's class, text or boxes. Of any other labels, it only names the files.
func (c *Content) answer() (answer api.Label) {
	if c.Picture == nil {
		return answerOfFiles(c.Members)
	}
	if len(c.Picture.Objects) == 0 {
		return api.Label{Class: c.Picture.Class, None: c.Picture.Class == ""}
	}

	regions := lists.Map(c.Picture.Objects, func(o annotation.Object) region {
		return region{Class: o.Class, Box: []float64{o.Box.X, o.Box.Y, o.Box.Width, o.Box.Height}}
	})
	answer.Annotation, _ = json.Marshal(regions) // the numbers were validated when they were read
	return answer
}

func answerOfFiles(members []loop.Member) (answer api.Label) {
	if len(members) == 2 && (members[1].Ext == "text.txt" || members[1].Ext == "class.txt") {
		if text := strings.TrimSpace(string(members[1].Bytes)); api.ValidExample(text) {
			return api.Label{Class: text}
		}
	}

	names := lists.Map(members, func(m loop.Member) string { return m.Ext })
	answer.Annotation, _ = json.Marshal(map[string][]string{"files": names}) // strings always marshal
	return answer
}

// encodeList lists each file with its class or text.
func encodeList(answers []api.Label) (list []byte, _ error) {
	for _, answer := range answers {
		if answer.Annotation != nil {
			return nil, fmt.Errorf("the answer for %s has regions, but this format takes a class or a text", answer.Example)
		}
		list = fmt.Appendf(list, "%s\t%s\n", answer.Example, cmp.Or(answer.Class, realdata.NoClass))
	}
	return list, nil
}

// region is an object in an answer.
type region struct {
	Class   string       `json:"class"`
	Box     []float64    `json:"box"`
	Polygon [][2]float64 `json:"polygon,omitempty"`
}

type cocoEntry map[string]any

// encodeCOCO converts rectangles and polygons. "None of these" is an image without objects.
func encodeCOCO(answers []api.Label) ([]byte, error) {
	var images []cocoEntry
	var classes []string
	annotations := []cocoEntry{}
	for _, answer := range answers {
		var regions []region
		isValid := answer.None || json.Unmarshal(answer.Annotation, &regions) == nil
		lacksShape := func(r region) bool { return len(r.Box) != 4 && len(r.Polygon) < 3 }
		if !isValid || slices.ContainsFunc(regions, lacksShape) {
			return nil, fmt.Errorf("the answer for %s has neither rectangles nor polygons", answer.Example)
		}

		imageID := len(images) + 1
		images = append(images, cocoEntry{"id": imageID, "file_name": answer.Example})
		for _, r := range regions {
			classes = lists.AppendUnique(classes, r.Class)
			entry := r.shape()
			entry["id"] = len(annotations) + 1
			entry["image_id"] = imageID
			entry["category_id"] = slices.Index(classes, r.Class) + 1
			annotations = append(annotations, entry)
		}
	}

	categories := lists.Tabulate(len(classes), func(i int) cocoEntry { return cocoEntry{"id": i + 1, "name": classes[i]} })
	return json.Marshal(cocoEntry{"images": images, "annotations": annotations, "categories": categories})
}

func (r *region) shape() cocoEntry {
	if len(r.Box) == 4 {
		return cocoEntry{"bbox": r.Box}
	}

	var xs, ys, outline []float64
	for _, point := range r.Polygon {
		xs = append(xs, point[0])
		ys = append(ys, point[1])
		outline = append(outline, point[:]...)
	}
	left := slices.Min(xs)
	top := slices.Min(ys)
	box := []float64{left, top, slices.Max(xs) - left, slices.Max(ys) - top}
	return cocoEntry{"bbox": box, "segmentation": [][]float64{outline}}
}
