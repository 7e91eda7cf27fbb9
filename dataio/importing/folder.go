package importing

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"hone/dataio/importing/folder"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
)

// openFolder finds the examples in a folder. If the folder contains a COCO file, the images that it lists are the
// examples.
func (s *Source) openFolder(space *loop.Space, o Options) error {
	contents, err := folder.Read(s.root.FS(), o.Members)
	if err != nil {
		return err
	}

	switch {
	case len(contents.COCO) == 1:
		s.Notes = append(s.Notes, contents.COCO[0]+" is a COCO annotation file: its images are the examples.")
		file, err := s.root.Open(contents.COCO[0])
		if err != nil {
			return err
		}
		return s.openCOCO(file, contents.COCO[0], space, o)
	case len(contents.COCO) > 1:
		first := filepath.Join(s.name, filepath.FromSlash(contents.COCO[0]))
		return invalid.Errorf(s.name, "%s and %s are both COCO annotation files", contents.COCO[0], contents.COCO[1]).
			WithRemedy("import one of them: hone import %s --root %s", first, s.name)
	}

	if o.Path != "" || o.ID != "" {
		return optionErrorf("--path and --id apply to a table, and %s is a folder without %s",
			s.name, strings.Join(folder.Metadata, " or "))
	}

	labels := s.readOtherFormats(contents)

	// Factor values come from folder names, and from an example's JSON sidecar file, which takes precedence.
	levels := contents.Levels(space, o.Ignore)
	s.LeftOut = contents.LeftOut
	s.Notes = contents.Notes
	yolo, err := s.openYOLO(contents) // nil unless the folder has YOLO labels
	if err != nil {
		return err
	}

	s.noteSplits(contents.Examples)
	s.examples = func(yield func(*labelledExample, error) bool) {
		for _, found := range contents.Examples {
			example := &labelledExample{
				id:       found.Name,
				location: humanize.Printable(filepath.Join(s.name, filepath.FromSlash(found.Name))),
				files:    found.Files,
				values:   levels.Of(found.Name),
				label:    labelOf(found, labels),
			}
			err := s.readSidecar(example, found.Description(), space, o.Ignore)
			if err == nil && yolo != nil && example.label == nil {
				err = s.addClassNames(example, yolo)
			}
			if !yield(example, err) {
				return
			}
		}
	}

	return nil
}

// splitNames matches the usual folder names of training and evaluation splits.
var splitNames = regexp.MustCompile(`(?i)(?:^|/)(train|training|val|valid|validation|test|testing)(?:\d{4})?/`)

// noteSplits warns if the examples come from the folders of several splits.
func (s *Source) noteSplits(examples []folder.Example) {
	var splits []string
	for _, example := range examples {
		if m := splitNames.FindStringSubmatch(example.Name); m != nil {
			splits = lists.AppendUnique(splits, m[1])
		}
	}

	if len(splits) > 1 {
		s.Notes = append(s.Notes,
			fmt.Sprintf("Warning: the folders %s become one dataset with one split. To keep training and evaluation apart, import them separately.",
				humanize.List(splits)))
	}
}

// readSidecar reads factor values from an example's sidecar: a JSON file of the same name, such as a.json beside a.png.
// file is "" if there is none.
func (s *Source) readSidecar(example *labelledExample, file string, space *loop.Space, ignore []string) error {
	if file == "" {
		return nil
	}

	text, err := s.read(file)
	if err != nil {
		return &loop.Error{Field: example.location, Problem: err.Error()}
	}
	text = bytes.TrimSpace(bytes.TrimPrefix(text, []byte("\ufeff")))
	if !bytes.HasPrefix(text, []byte("{")) {
		return nil // only a JSON object can name factors
	}

	record, err := readRecord(text)
	if err != nil {
		return invalid.Errorf(example.location, "its JSON is invalid: %s", err)
	}

	for column, value := range record {
		isFactor := space.Factor(column) >= 0
		if isFactor && value != nil && !slices.Contains(ignore, column) {
			example.values[column] = value
		}
	}
	return nil
}

// readRecord parses one JSON object, and keeps its numbers exact.
func readRecord(text []byte) (record map[string]any, err error) {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	if err := decoder.Decode(&record); err != nil {
		return nil, err
	}
	if _, err := decoder.Token(); !errors.Is(err, io.EOF) {
		return nil, errors.New("unexpected data after the JSON object")
	}
	return record, nil
}

// openIfCOCO opens a file if it contains COCO annotations, and returns nil otherwise.
func openIfCOCO(name string) (*os.File, error) {
	if !strings.EqualFold(filepath.Ext(name), ".json") {
		return nil, nil
	}

	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	if folder.IsCOCO(f) {
		_, err = f.Seek(0, io.SeekStart)
		return f, err
	}
	return nil, f.Close()
}

// openCOCO reads COCO annotations as a table with one row per image, and closes f. The images may be anywhere below the
// root; relativePath is the path of f relative to the root.
func (s *Source) openCOCO(f *os.File, relativePath string, space *loop.Space, o Options) error {
	defer f.Close()

	coco, err := folder.ReadCOCO(f)
	if err != nil {
		return invalid.Errorf(f.Name(), "its annotations are invalid: %s", err)
	}

	s.Notes = append(s.Notes, coco.Notes...)
	s.classes = coco.Classes
	s.classIDs = coco.IDs
	s.classNumberBase = 1 // COCO numbers its categories from 1
	files, err := folder.Index(s.root.FS())
	if err != nil {
		return err
	}

	records := func(yield func(record, error) bool) {
		for i := range coco.Len() {
			values, err := coco.Record(i)
			where := fmt.Sprintf("%s, images[%d]", f.Name(), i)

			// Replace the file name in the annotations with the image's actual path below the root.
			if file, ok := values[folder.FileName].(string); ok {
				values[folder.FileName], err = files.Find(file, relativePath)
				if err != nil {
					err = &loop.Error{Field: where, Problem: err.Error()}
				}
			}

			if !yield(record{values, where}, err) {
				return
			}
		}
	}

	return s.openRecords(coco.Columns(), records, space, &o)
}
