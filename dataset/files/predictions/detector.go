package predictions

import (
	"bytes"
	"cmp"
	"context"
	"encoding/csv"
	"errors"
	"fmt"
	"image"
	"io"
	"io/fs"
	"os"
	"slices"
	"strconv"
	"strings"

	"hone/dataset/files/summary"
	"hone/dataset/media/annotation"
	"hone/dataset/media/detection"
	"hone/dataset/media/imagefile"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/internal/spreadsheet"
)

// maxDetections limits the detections of a table, which are all held in memory.
const maxDetections = 10_000_000

// Detector reads the boxes of one model.
type Detector struct {
	Images *Images
	// Rename has Hone's name for some of the columns.
	Rename map[string]string
	// Trained has the model's classes by their numbers in the training data. Stated has them in the order of their numbers,
	// if the user has stated it. Others are further classes that the table may name.
	Trained        map[int]string
	Stated, Others []string
	// Objects has the true objects of the labelled images, and Categories their classes by number. The objects only choose
	// among the possible readings.
	Objects    map[string][]annotation.Object
	Categories map[int]string
	// SizeOf returns the size of an upright image, for boxes that are fractions of it. Without it, those are an error.
	SizeOf func(image string) (image.Point, error)
	// Known is what earlier tables of the same command have shown.
	Known Findings
	// IsOfTrainer is set for the COCO results that a trainer has written. IsOfHone is set for a table of [Boxes.WriteCSV].
	IsOfTrainer, IsOfHone bool
	// UsesFlags words the remedies for a command instead of a project.
	UsesFlags bool
}

// Boxes has the detections of a model. An image without any has no entry.
type Boxes struct {
	ByImage map[string][]detection.Detection
	// HasShapes is set if the table also has masks or keypoints.
	HasShapes bool
	// Unclear is set if a class number has no class, or may have another. A poor model's table can be so too.
	Unclear  error
	Findings Findings
	// Note says how the classes are numbered, or is "".
	Note string
}

// boxTally is the state of a reading.
type boxTally struct {
	*Detector
	Boxes
	classes summary.Classes
	wording summary.Reader
	layouts *layouts
	// byName has the detections by the table's name for their image. mayBeIDs is set if its column may have IDs.
	byName   map[string][]detection.Detection
	mayBeIDs bool
	count    int
	// spellings has each class in the table, and heading is the word of their column.
	spellings map[string]string
	heading   string
}

// Read reads a table, or a folder with a file for each image. The caller adds the path to an error.
func (d *Detector) Read(ctx context.Context, path string) (*Boxes, error) {
	return d.read(func(s *scanner) error {
		err := s.scan(ctx, path)
		if errors.Is(err, errNoFiles) && !d.Known.HasClasses && !hasLabelsFolder(path) {
			return errors.New("it has no boxes: write one table into it, or add project={results} save_txt save_conf to yolo predict")
		}
		return err
	})
}

// ReadJSON is like Read for a text that the caller has opened.
func (d *Detector) ReadJSON(text io.Reader) (*Boxes, error) {
	return d.read(func(s *scanner) error { return s.checkRows(s.scanJSON(text)) })
}

// ReadCells is like Read for the header and the rows of a table that the caller has parsed.
func (d *Detector) ReadCells(header []string, rows [][]string) (*Boxes, error) {
	return d.read(func(s *scanner) error {
		columns := s.layouts.of(header)
		for _, cells := range rows {
			if _, err := s.add(columns, lists.Map(cells, func(text string) value { return value{text: text} })); err != nil {
				return err
			}
		}
		return s.checkRows(nil)
	})
}

// read first takes the rows as they are. It then decides for the whole table which images, layout and classes they mean.
func (d *Detector) read(scan func(*scanner) error) (*Boxes, error) {
	t := &boxTally{Detector: d, byName: map[string][]detection.Detection{}, spellings: map[string]string{}}
	t.Findings = d.Known
	t.wording.UsesFlags = d.UsesFlags
	t.classes.Add(slices.Concat(lists.SortedValues(d.Trained), d.Stated, lists.SortedValues(d.Categories))...)
	t.classes.Add(d.Others...)

	asWritten := func(name string) string {
		if d.Images.mayName(name) {
			return strings.Clone(name) // a cell keeps its whole line in memory
		}
		return ""
	}
	rows := newScanner(Source{Find: asWritten, Rename: d.Rename}, new(summary.Classes), t.add)
	rows.scanText = rows.scanYOLO
	rows.visitsStrays = true
	t.layouts = &rows.layouts

	err := scan(rows)
	switch {
	case errors.Is(err, errNoFiles) || errors.Is(err, errNoRows) || (err == nil && t.count == 0): // it has found no object
		return &Boxes{Findings: d.Known}, nil
	case err != nil:
		return nil, err
	}

	reading, err := t.placeBoxes()
	if err == nil {
		err = t.nameClasses(reading)
	}
	if err != nil {
		return nil, err
	}
	return &t.Boxes, nil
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
	if r.image == "" {
		return t.checkStray(r)
	}
	objects, err := t.objectsIn(r.layout, r.cells)
	if err != nil && r.layout.file >= 0 {
		err = fmt.Errorf("a row of %s: %w", shown([]string{r.image}), err)
	}
	if objects != nil {
		t.mayBeIDs = r.layout.file >= 0 && slices.Contains(idWords, r.layout.words[r.layout.file])
	}
	for _, o := range objects {
		if _, isKnown := t.spellings[o.Class]; !isKnown { // a cell keeps its whole line in memory
			class := strings.Clone(o.Class)
			t.spellings[class] = class
		}
		o.Class = t.spellings[o.Class]
		t.heading = o.heading
		t.byName[r.image] = append(t.byName[r.image], o.Detection)
	}

	t.count += len(objects)
	if t.count > maxDetections {
		return fmt.Errorf("it has over %s: write only each image's best ones", humanize.Count(maxDetections, "detection"))
	}
	return err
}

// checkStray returns an error if a row about none of the images is a result. In JSON, it may only enclose the results.
func (t *boxTally) checkStray(r row) error {
	var name string
	for _, word := range slices.Backward(fileWords) {
		if i := slices.Index(r.layout.words, word); i >= 0 {
			name = r.cells[i].text
		}
	}
	if r.layout.file >= 0 {
		name = r.cells[r.layout.file].text
	}

	box, hasColumns, _ := t.boxIn(r.layout.words, lists.Map(r.cells, value.expanded)) // its columns may be lists
	if box != nil || (hasColumns && name != "") || imagefile.HasExtension(name) {
		return &StrayError{Name: name}
	}
	return nil
}

// images returns the images that have detections or objects.
func (t *boxTally) images(byImage map[string][]detection.Detection) (images []detection.Image) {
	for _, name := range lists.SortedKeys(lists.Set(slices.Concat(lists.SortedKeys(byImage), lists.SortedKeys(t.Objects)))) {
		images = append(images, detection.Image{Found: byImage[name], Objects: t.Objects[name]})
	}
	return images
}

// placeBoxes sets ByImage, and returns the kind of the reading.
func (t *boxTally) placeBoxes() (kind string, err error) {
	areFractions := !t.IsOfHone && detection.AreFractions(t.images(t.byName))
	if areFractions && t.SizeOf == nil {
		return "", errors.New("its boxes are fractions of the image: write them in pixels of the original image")
	}

	// A good model's table settles the reading of the later ones.
	names := lists.SortedKeys(t.byName)
	known, _ := t.Images.read(t.Known.Reading, names) // Resolve reports an error
	readings := []Reading{known}
	if t.Known.Reading == "" || known.ImageOf == nil {
		readings, err = t.Images.Resolve(names, t.mayBeIDs, func(reading Reading) detection.Fit {
			byImage, _ := t.place(reading, areFractions) // the chosen reading reports an error
			return detection.FitOf(t.images(byImage))
		})
	}
	if err != nil {
		return "", err
	}

	// A wrong layout makes every reading look poor, so it is sought in each. The first is the one that counts.
	for _, reading := range slices.Backward(readings) {
		t.ByImage, err = t.place(reading, areFractions)
		if err == nil && !t.Known.IsLayoutConfirmed && !t.IsOfHone { // once it is, misplaced boxes are a poor model's
			t.Findings.IsLayoutConfirmed, err = detection.CheckLayout(t.images(t.ByImage))
		}
		if err != nil {
			return "", err
		}
	}
	if detection.FitOf(t.images(t.ByImage)).IsGood() {
		t.Findings.Reading = readings[0].kind
	}
	return readings[0].kind, nil
}

// place returns the detections of each image in a reading, in pixels.
func (t *boxTally) place(reading Reading, areFractions bool) (map[string][]detection.Detection, error) {
	byImage := map[string][]detection.Detection{}
	for _, name := range lists.SortedKeys(t.byName) {
		file := reading.ImageOf[name]
		byImage[file] = append(byImage[file], t.byName[name]...)
	}
	if !areFractions {
		return byImage, nil
	}

	for _, file := range lists.SortedKeys(byImage) {
		size, err := t.SizeOf(file)
		if err != nil {
			return nil, fmt.Errorf("the size of %s: %w", humanize.Printable(file), err)
		}
		for i := range byImage[file] {
			box := &byImage[file][i].Box
			box.X *= float64(size.X)
			box.Y *= float64(size.Y)
			box.Width *= float64(size.X)
			box.Height *= float64(size.Y)
		}
	}
	return byImage, nil
}

// nameClasses replaces the spellings by the classes. One that stands for no class stays, and so finds no object.
func (t *boxTally) nameClasses(reading string) error {
	spellings := lists.SortedKeys(t.spellings)
	t.Findings.HasClasses = true
	var numbering summary.Numbering
	areNames := t.IsOfHone || (slices.Contains(nameWords, t.heading) && !slices.ContainsFunc(spellings, t.isUnknown))
	if t.classes.AreNumbers(spellings) && !areNames {
		numbering = t.chooseNumbering(spellings, reading)
	}

	classes := map[string]string{}
	for _, spelling := range spellings {
		number, _ := summary.ClassNumber(spelling)
		classes[spelling] = t.classes.Spell(cmp.Or(numbering.Classes[number], spelling))
	}
	if !t.Known.HasClasses && !t.IsOfHone && lists.Count(lists.SortedValues(classes), t.isUnknown) == len(classes) {
		return fmt.Errorf("its classes (%s) are not those of the training data (%s). %s", shown(spellings),
			shown(t.ownClasses()), t.wording.ClassesRemedy())
	}

	for _, found := range t.ByImage {
		for i := range found {
			found[i].Class = classes[found[i].Class]
		}
	}
	t.Note = describeNumbering(numbering)
	return nil
}

func (t *boxTally) isUnknown(class string) bool { return !t.classes.Has(class) }

// ownClasses returns the model's classes or, if its training is unknown, those of the test set.
func (t *boxTally) ownClasses() []string {
	if len(t.Trained) == 0 {
		return lists.SortedValues(t.Categories)
	}
	return lists.SortedValues(t.Trained)
}

// numberings returns the ways in which a detector may number its classes, the most likely first.
func (t *boxTally) numberings(reading string) []summary.Numbering {
	// Most detectors number the classes by the positions of their IDs.
	formsOf := func(source string, classes map[int]string) []summary.Numbering {
		fromZero := summary.InOrder("the order of "+source, lists.SortedValues(classes))
		return []summary.Numbering{{Source: source, Classes: classes}, fromZero, fromZero.FromOne()}
	}
	trained := formsOf("the training data", t.Trained)
	tested := formsOf("the test set", t.Categories)

	all := slices.Concat(trained, tested)
	switch stated := summary.InOrder("your list", t.Stated); {
	case len(t.Stated) > 0:
		all = []summary.Numbering{stated, stated.FromOne()}
	case t.IsOfTrainer && reading == byIDs: // it has read the test set's COCO file
		all = slices.Concat(tested, trained)
	}
	all = lists.Filter(all, func(n summary.Numbering) bool { return len(n.Classes) > 0 })

	// Ultralytics adds 1 to the numbers of YOLO's classes. Its earlier versions did not.
	if t.IsOfTrainer && reading == byFiles && all != nil && all[0].Classes[0] != "" {
		all = slices.Insert(all, 0, all[0].FromOne())
	}
	if names := numberedByNames(t.ownClasses()); len(names.Classes) > 0 && !slices.Contains(numberWords, t.heading) {
		all = slices.Insert(all, 0, names)
	}
	return all
}

// chooseNumbering returns the numbering of the table, and notes those that remain possible. The labels cannot bring back
// a refuted one, or a model that confuses its classes would seem to be right.
func (t *boxTally) chooseNumbering(spellings []string, reading string) summary.Numbering {
	possible := t.numberings(reading)
	if possible == nil {
		return summary.Numbering{}
	}
	numbers := lists.Map(spellings, func(spelling string) int {
		number, _ := summary.ClassNumber(spelling)
		return number
	})
	hasAll := func(n summary.Numbering) bool {
		return !slices.ContainsFunc(numbers, func(number int) bool { return number >= 0 && n.Classes[number] == "" })
	}
	possible = lists.Prefer(possible, func(n summary.Numbering) bool { return slices.Contains(t.Known.Orders, n.Source) })
	possible = lists.Prefer(possible, hasAll)

	var votes summary.Votes
	hasVotes := false
	for _, m := range t.images(t.ByImage) {
		for i, object := range m.Objects {
			if found := detection.Best(m.Found, &m.Objects[i]); found >= 0 {
				number, _ := summary.ClassNumber(m.Found[found].Class)
				votes.Add(strconv.Itoa(number), t.classes.Spell(object.Class))
				hasVotes = true
			}
		}
	}
	best, possible := summary.Choose(&votes, possible, func(n summary.Numbering) map[string]string { return meaningOf(n, &t.classes) })
	t.Findings.Orders = lists.Map(possible, func(n summary.Numbering) string { return n.Source })

	if !hasAll(best) {
		t.Unclear = fmt.Errorf("its class numbers (%s) are not those of the training data or the test set. %s",
			shown(spellings), strings.TrimSuffix(t.wording.ClassesRemedy(), "."))
	}
	for _, other := range possible {
		if hasVotes && !t.IsOfTrainer && len(t.Stated) == 0 && other.Classes[0] != "" { // a numbering from 1 is less likely
			t.Unclear = cmp.Or(t.Unclear, doubt(best, other, numbers, &t.wording))
		}
	}
	return best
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
