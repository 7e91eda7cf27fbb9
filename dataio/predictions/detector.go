package predictions

import (
	"bytes"
	"context"
	"encoding/csv"
	"errors"
	"fmt"
	"image"
	"io/fs"
	"os"
	"slices"
	"strconv"
	"strings"

	"hone/dataio/summary"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/internal/spreadsheet"
	"hone/media/annotation"
	"hone/media/detection"
)

// maxDetections limits the detections of a table, which are all held in memory.
const maxDetections = 10_000_000

// Detector reads the boxes of one model.
type Detector struct {
	Source
	// Trained has the model's classes by their numbers in the training data. Stated has them in the order of their numbers,
	// if the user has stated it.
	Trained map[int]string
	Stated  []string
	// Objects has the true objects of the labelled images, and Categories their classes by number. The objects only choose
	// among the possible numberings.
	Objects    map[string][]annotation.Object
	Categories map[int]string
	// SizeOf returns the size of an upright image, for boxes that are fractions of it.
	SizeOf func(image string) (image.Point, error)
	// Known is what earlier tables of the same command have shown.
	Known Findings
}

// Boxes has the detections of a model. An image without any has no entry.
type Boxes struct {
	ByImage map[string][]detection.Detection
	// HasShapes is set if the table also has masks or keypoints.
	HasShapes bool
	Findings  Findings
	// Note says how the classes are numbered, or is "".
	Note string
}

// boxTally is the state of a reading.
type boxTally struct {
	*Detector
	classes summary.Classes
	layouts *layouts
	byImage map[string][]detection.Detection
	count   int
	// spellings has each class in the table, and heading is the word of their column.
	spellings map[string]string
	heading   string
	hasShapes bool
}

// Read reads a table, or a folder with a file for each image. The caller adds the path to an error.
func (d *Detector) Read(ctx context.Context, path string) (*Boxes, error) {
	t := &boxTally{Detector: d, byImage: map[string][]detection.Detection{}, spellings: map[string]string{}}
	t.classes.Add(slices.Concat(lists.SortedValues(d.Trained), d.Stated, lists.SortedValues(d.Categories))...)
	rows := newScanner(d.Source, new(summary.Classes), t.add)
	rows.scanText = rows.scanYOLO
	t.layouts = &rows.layouts

	err := rows.scan(ctx, path)
	switch {
	case errors.Is(err, errNoFiles) && !d.Known.HasClasses && !hasLabelsFolder(path):
		return nil, errors.New("it has no boxes: write one table into it, or add project={results} save_txt save_conf to yolo predict")
	case errors.Is(err, errNoFiles) || errors.Is(err, errNoRows) || (err == nil && t.count == 0): // it has found no object
		return &Boxes{Findings: d.Known}, nil
	case err != nil:
		return nil, err
	}

	if err := t.scaleFractions(); err != nil {
		return nil, err
	}
	if !d.Known.HasClasses { // a later model that misplaces its boxes is a poor one
		if err := detection.CheckLayout(t.images()); err != nil {
			return nil, err
		}
	}
	return t.nameClasses()
}

// hasLabelsFolder reports whether YOLO has saved its text files in a folder. It writes none for an image without objects.
func hasLabelsFolder(dir string) (found bool) {
	_ = fs.WalkDir(os.DirFS(dir), ".", func(_ string, entry fs.DirEntry, err error) error { // the scanner has reported any error
		found = found || (err == nil && entry.IsDir() && entry.Name() == "labels")
		return nil
	})
	return found
}

func (t *boxTally) add(r row) error {
	objects, err := t.objectsIn(r.layout, r.cells)
	for _, o := range objects {
		if _, isKnown := t.spellings[o.Class]; !isKnown { // a cell keeps its whole line in memory
			class := strings.Clone(o.Class)
			t.spellings[class] = class
		}
		o.Class = t.spellings[o.Class]
		t.heading = o.heading
		t.byImage[r.image] = append(t.byImage[r.image], o.Detection)
	}

	t.count += len(objects)
	if t.count > maxDetections {
		return fmt.Errorf("it has over %s: write only each image's best ones", humanize.Count(maxDetections, "detection"))
	}
	return err
}

// images returns the images that have detections or objects.
func (t *boxTally) images() (images []detection.Image) {
	for _, name := range lists.SortedKeys(lists.Set(slices.Concat(lists.SortedKeys(t.byImage), lists.SortedKeys(t.Objects)))) {
		images = append(images, detection.Image{Found: t.byImage[name], Objects: t.Objects[name]})
	}
	return images
}

func (t *boxTally) scaleFractions() error {
	if !detection.AreFractions(t.images()) {
		return nil
	}
	for name, found := range t.byImage {
		size, err := t.SizeOf(name)
		if err != nil {
			return fmt.Errorf("the size of %s: %w", humanize.Printable(name), err)
		}
		for i := range found {
			box := &found[i].Box
			box.X *= float64(size.X)
			box.Y *= float64(size.Y)
			box.Width *= float64(size.X)
			box.Height *= float64(size.Y)
		}
	}
	return nil
}

// nameClasses replaces the spellings by the classes. One that stands for no class stays, and so finds no object.
func (t *boxTally) nameClasses() (*Boxes, error) {
	spellings := lists.SortedKeys(t.spellings)
	boxes := &Boxes{ByImage: t.byImage, HasShapes: t.hasShapes, Findings: Findings{HasClasses: true, Orders: t.Known.Orders}}
	var numbering summary.Numbering
	areNames := slices.Contains(nameWords, t.heading) && !slices.ContainsFunc(spellings, t.isUnknown)
	if t.classes.AreNumbers(spellings) && !areNames {
		numbering, boxes.Findings.Orders = t.chooseNumbering(spellings)
	}

	classes := map[string]string{}
	for _, spelling := range spellings {
		classes[spelling] = spelling
		if number, _ := summary.ClassNumber(spelling); numbering.Classes[number] != "" {
			classes[spelling] = numbering.Classes[number]
		}
		classes[spelling] = t.classes.Spell(classes[spelling])
	}
	if !t.Known.HasClasses && lists.Count(lists.SortedValues(classes), t.isUnknown) == len(classes) {
		return nil, fmt.Errorf("its classes (%s) are not those of the training data (%s). %s", shown(spellings),
			shown(lists.SortedValues(t.Trained)), new(summary.Reader).ClassesRemedy())
	}

	for _, found := range t.byImage {
		for i := range found {
			found[i].Class = classes[found[i].Class]
		}
	}
	boxes.Note = describeNumbering(numbering)
	return boxes, nil
}

func (t *boxTally) isUnknown(class string) bool { return !t.classes.Has(class) }

// numberings returns the ways in which a detector may number its classes, the most likely first.
func (t *boxTally) numberings() (all []summary.Numbering) {
	if !slices.Contains(numberWords, t.heading) {
		all = append(all, numberedByNames(lists.SortedValues(t.Trained)))
	}
	if len(t.Stated) > 0 {
		stated := summary.InOrder("your list", t.Stated)
		return append(all, stated, stated.FromOne())
	}
	fromZero := summary.InOrder("the order of the training data", lists.SortedValues(t.Trained))
	trained := summary.Numbering{Source: "the training data", Classes: t.Trained}
	return append(all, trained, fromZero, fromZero.FromOne(), summary.Numbering{Source: "the test set", Classes: t.Categories})
}

// chooseNumbering returns the numbering of the table, and the sources of those that remain possible. The labels cannot
// bring back a refuted one, or a model that confuses its classes would seem to be right.
func (t *boxTally) chooseNumbering(spellings []string) (best summary.Numbering, orders []string) {
	possible := lists.Filter(t.numberings(), func(n summary.Numbering) bool { return len(n.Classes) > 0 })
	if possible == nil {
		return best, nil
	}
	possible = narrowed(possible, func(n summary.Numbering) bool { return slices.Contains(t.Known.Orders, n.Source) })
	possible = narrowed(possible, func(n summary.Numbering) bool {
		return !slices.ContainsFunc(spellings, func(spelling string) bool {
			number, _ := summary.ClassNumber(spelling)
			return n.Classes[number] == ""
		})
	})

	var votes summary.Votes
	for _, m := range t.images() {
		for i, object := range m.Objects {
			if found := detection.Best(m.Found, &m.Objects[i]); found >= 0 {
				number, _ := summary.ClassNumber(m.Found[found].Class)
				votes.Add(strconv.Itoa(number), t.classes.Spell(object.Class))
			}
		}
	}
	isPreferred := func(a, b summary.Numbering) bool {
		return votes.Prefer(meaningOf(a, &t.classes), meaningOf(b, &t.classes))
	}

	best = possible[0]
	for _, other := range possible {
		if isPreferred(other, best) {
			best = other
		}
	}
	for _, other := range possible {
		if !isPreferred(best, other) {
			orders = append(orders, other.Source)
		}
	}
	return best, orders
}

// WriteCSV writes a table of boxes, with the classes' names.
func (b *Boxes) WriteCSV(path string) error {
	lines := [][]string{{"file", "prediction", "confidence", "xmin", "ymin", "xmax", "ymax"}}
	for _, name := range lists.SortedKeys(b.ByImage) {
		for _, d := range b.ByImage[name] {
			numbers := []float64{d.Score, d.Box.X, d.Box.Y, d.Box.X + d.Box.Width, d.Box.Y + d.Box.Height}
			cells := lists.Map(numbers, func(number float64) string { return strconv.FormatFloat(number, 'f', -1, 64) })
			lines = append(lines, append([]string{name, d.Class}, cells...))
		}
	}
	return writeCSV(path, lines)
}

func writeCSV(path string, lines [][]string) error {
	lines = lists.Map(lines, func(cells []string) []string { return lists.Map(cells, spreadsheet.Escape) })
	var content bytes.Buffer
	if err := csv.NewWriter(&content).WriteAll(lines); err != nil {
		return err
	}
	return os.WriteFile(path, content.Bytes(), 0o600)
}
