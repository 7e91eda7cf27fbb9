package importing

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"hone/dataset/files/importing/folder"
	"hone/dataset/files/realdata"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/internal/usertext"
	"hone/loop"
)

// openFolder finds the examples in a folder, and accounts for its other files.
func (s *Source) openFolder(ctx context.Context, space *loop.Space, o Options) error {
	set, err := realdata.Open(s.name, realdata.Options{Use: realdata.Whole, Files: s.files(), Space: space})
	if err != nil {
		return fmt.Errorf("%s: %w", s.name, err)
	}

	paths, err := s.list()
	if err != nil {
		return err
	}
	set.Omit(s.screening.leftOut())

	if table := metadataOf(s.name); table != "" {
		err = s.openMetadata(ctx, set, table, space, o)
	} else {
		err = s.openFiles(ctx, set, paths, space, o)
	}
	if err != nil {
		return err
	}

	for example, err := range s.examples {
		if err == nil { // the import reports it
			set.MarkUsed(lists.Map(example.files, func(f folder.File) string { return f.Path })...)
		}
	}
	s.noteLeftOut(set)
	return nil
}

// metadataOf returns the name of the table that describes a folder's files, or "".
func metadataOf(dir string) string {
	table, _ := lists.First(folder.Metadata, func(name string) bool {
		_, err := os.Stat(filepath.Join(dir, name))
		return err == nil
	})
	return table
}

// openMetadata makes the rows of that table the examples.
func (s *Source) openMetadata(ctx context.Context, set *realdata.Set, table string, space *loop.Space, o Options) error {
	set.KeepLabelFile(table)
	labels, err := s.readObjects(set)
	if err != nil {
		return err
	}
	s.name = filepath.Join(s.name, table)
	if err := s.openTable(ctx, space, o); err != nil {
		return err
	}

	// A table of boxes has a row for each object.
	hasRowPerObject := set.Format == folder.FormatBoxTable || set.Format == folder.FormatRows
	rows := s.examples
	s.examples = func(yield func(*labelledExample, error) bool) {
		seen := map[string]bool{}
		for example, err := range rows {
			if err == nil && seen[example.id] {
				continue
			}
			if err == nil {
				seen[example.id] = hasRowPerObject
				err = example.addObjects(set.Files, labels)
			}
			if !yield(example, err) {
				return
			}
		}
	}
	return nil
}

// openFiles groups a folder's files into examples. If it has a COCO file, the images that it lists are the examples.
func (s *Source) openFiles(ctx context.Context, set *realdata.Set, paths []string, space *loop.Space, o Options) error {
	contents, err := folder.Group(s.files(), paths, o.Members, lists.SortedKeys(set.ClassDirs)...)
	if err != nil {
		return err
	}

	switch {
	case len(contents.COCO) == 1:
		s.Notes = append(s.Notes, contents.COCO[0]+" is a COCO annotation file: its images are the examples.")
		set.MarkUsed(contents.COCO[0])
		if err := set.CheckFormats(); err != nil {
			return &loop.Error{Field: s.name, Problem: err.Error()}
		}
		file, err := s.files().Open(contents.COCO[0])
		if err != nil {
			return err
		}
		return s.openCOCO(ctx, file, s.shown(contents.COCO[0]), contents.COCO[0], space, o)
	case len(contents.COCO) > 1:
		first := filepath.Join(s.name, filepath.FromSlash(contents.COCO[0]))
		return invalid.Errorf(s.name, "%s and %s are both COCO annotation files", contents.COCO[0], contents.COCO[1]).
			WithRemedy("import one of them: hone import %s --root %s", first, s.name)
	}

	if o.Path != "" || o.ID != "" {
		return optionErrorf("--path and --id apply to a table, and %s is a folder without %s",
			s.name, strings.Join(folder.Metadata, " or "))
	}

	contents.Examples = attachMasks(contents.Examples)
	emptyDocuments := s.detachEmptyDocuments(contents.Examples)
	if err := s.screen(ctx, contents.Examples); err != nil {
		return err
	}
	s.screenUnpaired(append(emptyDocuments, contents.LeftOut...))
	set.Omit(s.screening.leftOut())

	isPhotograph := lists.Set(set.Images)
	set.Images = lists.Filter(mainImages(contents.Examples), func(image string) bool { return isPhotograph[image] })
	labels, err := s.readObjects(set)
	if err != nil {
		return err
	}
	isLabelFile := lists.Set(set.LabelFiles)
	contents.Examples = slices.DeleteFunc(contents.Examples, func(e folder.Example) bool {
		return len(e.Files) == 1 && isLabelFile[e.Files[0].Path] // such as _darknet.labels
	})
	if set.IsRendered() { // a renderer's other passes would each become an example
		contents.Examples = lists.Map(lists.SortedKeys(labels), exampleOfImage)
		contents.Notes = nil
	}

	// Factor values come from folder names, and from an example's JSON sidecar file, which takes precedence.
	levels := contents.Levels(space, o.Ignore)
	list := s.readList(set, levels, o.Ignore)
	s.Notes = append(contents.Notes, s.Notes...)
	s.examples = func(yield func(*labelledExample, error) bool) {
		for _, found := range contents.Examples {
			example := &labelledExample{
				id:       found.Name,
				location: humanize.Printable(filepath.Join(s.name, filepath.FromSlash(found.Name))),
				files:    found.Files,
				values:   levels.Of(found.Name),
			}
			list.addTo(example, space)
			err := s.readSidecar(example, found.Description(), space, o.Ignore)
			if err == nil {
				err = example.addObjects(set.Files, labels)
			}
			if !yield(example, err) {
				return
			}
		}
	}

	return nil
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
	record, err := parseSidecar(text)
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

// parseSidecar returns nil unless a sidecar is a JSON object, since only that can name factors.
func parseSidecar(content []byte) (map[string]any, error) {
	text, err := usertext.Decode(content)
	if !bytes.HasPrefix(bytes.TrimSpace(text), []byte("{")) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return readRecord(text)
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
// root; name is the path of f for messages, and relativePath its path relative to the root.
func (s *Source) openCOCO(
	ctx context.Context, f io.ReadCloser, name, relativePath string, space *loop.Space, o Options,
) error {
	defer f.Close()

	coco, err := folder.ReadCOCO(f)
	if err != nil {
		return invalid.Errorf(name, "its annotations are invalid: %s", err)
	}

	s.Notes = append(s.Notes, coco.Notes...)
	s.classes = coco.Classes
	s.classIDs = coco.IDs
	s.classNumberBase = 1 // COCO numbers its categories from 1
	paths, err := s.list()
	if err != nil {
		return err
	}
	files := folder.IndexOf(paths)

	records := func(yield func(record, error) bool) {
		for i := range coco.Len() {
			values, err := coco.Record(i)
			where := fmt.Sprintf("%s, images[%d]", name, i)

			// Replace the file name in the annotations with the image's actual path below the root.
			if file, ok := values[folder.FileName].(string); ok {
				values[folder.FileName], err = files.Find(file, relativePath)
				if err != nil {
					err = &loop.Error{Field: where, Problem: err.Error() + "; --root names the folder of its images"}
				}
			}

			if !yield(record{values, where}, err) {
				return
			}
		}
	}

	return s.openRecords(ctx, coco.Columns(), records, space, &o)
}
