package predictions

import (
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"hone/dataset/files/groundtruth"
	"hone/dataset/files/records"
	"hone/dataset/files/summary"
	"hone/dataset/files/tabletext"
	"hone/internal/humanize"
	"hone/internal/lists"
)

const (
	// maxBytes limits a table, without its compression.
	maxBytes = 1 << 30
	// maxHeld limits the text that is in memory at once: a JSON value, or the lines in which the header is sought.
	maxHeld = 32 << 20
)

var (
	errNoRows   = errors.New("it has no rows with columns: write a row for each image, with the columns file and prediction")
	errNoFiles  = errors.New("it has neither one table nor a file for each image: write one table, such as predictions.csv")
	errTooLarge = errors.New("it has over 1 GiB: write only each image's best classes or objects")
	errTooLong  = errors.New("one JSON value, or its first 200 lines, have over 32 MiB: " +
		"write only each image's best classes or objects, as CSV or JSON lines")
)

// Source says which images a table is about.
type Source struct {
	// Find returns the image that a text names, or "".
	Find func(name string) string
	// Rename has Hone's name for some of the columns.
	Rename map[string]string
}

// isPath reports whether a text has an extension or a folder. Any other text may equal an image's stem by chance.
func isPath(text string) bool {
	return groundtruth.WithoutType(text) != text || strings.ContainsAny(text, `/\`)
}

// row is what a table says about an image. Its cells are valid until the next row.
type row struct {
	image  string
	layout *layout
	cells  []value
}

// scanner passes the rows of a file or folder to visit.
type scanner struct {
	Source
	layouts layouts
	visit   func(row) error
	// scanText reads a text file that is named after an image.
	scanText func(io.Reader) error

	// visitsStrays passes the rows about none of the images to visit too, with an empty image.
	visitsStrays bool

	// image is set while the file is that of one image.
	image string
	// lastName and lastImage save a search for each further row of an image.
	lastName, lastImage string
	// columns are those of the first row about an image, or else of the last row, for messages.
	columns []string
	rows    int
	// bytes counts all text so far, and held that since the last row.
	bytes, held int64
}

func newScanner(source Source, classes *summary.Classes, visit func(row) error) *scanner {
	s := &scanner{Source: source, layouts: layouts{rename: source.Rename, classes: classes}, visit: visit}
	s.scanText = s.scanRanks
	return s
}

// scan reads a table, or a folder with a file for each image.
func (s *scanner) scan(ctx context.Context, name string) error {
	info, err := os.Stat(name)
	if err != nil {
		return err
	}
	if info.IsDir() {
		return s.scanFolder(ctx, name)
	}

	s.image = s.imageOfFile(name)
	return s.checkRows(s.scanFile(ctx, name))
}

// checkRows takes the error of scanning one table, and returns one if the table had no row about an image.
func (s *scanner) checkRows(err error) error {
	switch {
	case err != nil || s.rows > 0:
		return err
	case s.columns == nil:
		return errNoRows
	}
	return fmt.Errorf("no row names one of the images: add the column file. Its columns are %s", shown(s.columns))
}

func (s *scanner) imageOfFile(name string) string {
	return s.Find(groundtruth.WithoutType(filepath.Base(name)))
}

func (s *scanner) scanFolder(ctx context.Context, dir string) error {
	var others []string
	// kinds has the folders and extensions of the images' files.
	kinds := map[string]bool{}
	kindOf := func(name string) string { return filepath.Join(filepath.Dir(name), records.Extension(name)) }
	err := fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || (!records.IsTable(name) && records.Extension(name) != ".txt") {
			return err
		}
		s.image = s.imageOfFile(name)
		if s.image == "" {
			others = append(others, name)
			return nil
		}
		kinds[kindOf(name)] = true
		if err := s.scanFile(ctx, filepath.Join(dir, name)); err != nil {
			return fmt.Errorf("%s: %w", humanize.Printable(name), err)
		}
		return nil
	})

	// Without such a file, its image would count as one on which the model has found nothing.
	stray, hasStray := lists.First(others, func(name string) bool { return kinds[kindOf(name)] && filepath.Base(name) != "classes.txt" })
	switch {
	case err == nil && hasStray:
		return fmt.Errorf("%s is named after none of the images: give each file its image's stem, "+
			"and write other files into another folder", humanize.Printable(stray))
	case err != nil || s.rows > 0:
		return err
	case len(kinds) > 0:
		return errNoRows
	case others == nil:
		return errNoFiles
	}
	return fmt.Errorf("it has neither one table nor a file for each image, but %s: write one table, such as predictions.csv", shown(others))
}

func (s *scanner) scanFile(ctx context.Context, name string) error {
	info, err := os.Stat(name)
	switch {
	case err != nil:
		return err
	case !info.Mode().IsRegular():
		return errors.New("it is no regular file")
	case info.Size() > maxBytes:
		return errTooLarge
	}
	file, err := os.Open(name)
	if err != nil {
		return err
	}
	defer file.Close()

	var content io.Reader = file
	if strings.EqualFold(filepath.Ext(name), ".gz") {
		content, err = gzip.NewReader(file)
	}
	if err != nil || info.Size() == 0 {
		return err
	}
	text := tabletext.NewText(readerFunc(func(buffer []byte) (int, error) {
		n, err := content.Read(buffer)
		if limitErr := s.count(ctx, n); limitErr != nil {
			return 0, limitErr
		}
		return n, err
	}))

	s.held = 0
	switch extension := records.Extension(name); {
	case extension == ".parquet":
		return s.scanParquet(ctx, file)
	case extension == ".json" || extension == ".jsonl" || extension == ".ndjson":
		return s.scanJSON(text)
	case extension == ".txt" && s.image != "":
		return s.scanText(text)
	case extension == ".csv" || extension == ".tsv" || extension == ".txt":
		return s.scanDelimited(text)
	}
	return errors.New("its format is unknown: save it as .csv, .tsv, .json, .jsonl or .parquet")
}

type readerFunc func([]byte) (int, error)

func (f readerFunc) Read(buffer []byte) (int, error) { return f(buffer) }

// count enforces the limits after some bytes were read.
func (s *scanner) count(ctx context.Context, bytes int) error {
	s.bytes += int64(bytes)
	s.held += int64(bytes)
	switch {
	case s.bytes > maxBytes:
		return errTooLarge
	case s.held > maxHeld:
		return errTooLong
	}
	return ctx.Err()
}

func (s *scanner) scanDelimited(text io.Reader) error {
	lines, err := tabletext.NewLines("", text)
	if err != nil {
		return err
	}
	grid, err := tabletext.NewGrid("", lines, false /* ragged */)
	if err != nil {
		return err
	}

	columns := s.layouts.of(grid.Header)
	cells := make([]value, len(grid.Header))
	for {
		line, err := grid.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}

		s.held = 0
		for i, cell := range line.Cells {
			cells[i] = value{text: strings.TrimSpace(cell)}
		}
		if _, err := s.add(columns, cells); err != nil {
			return err
		}
	}
}

// scanRanks reads the text that Ultralytics saves for an image: a line such as "0.93 cat" for each of its best classes.
func (s *scanner) scanRanks(text io.Reader) error {
	content, err := io.ReadAll(text)
	if err != nil {
		return err
	}
	columns := s.layouts.of([]string{"confidence", "name"})
	for line := range strings.Lines(string(content)) {
		score, class, _ := strings.Cut(strings.TrimSpace(line), " ")
		cells := []value{{text: score}, {text: class}}
		if score == "" {
			continue
		}
		if class == "" || !cells[0].isNumber() {
			return errors.New("a line is not a score and a class, as in 0.93 cat")
		}
		if _, err := s.add(columns, cells); err != nil {
			return err
		}
	}
	return nil
}

// add visits a row, if it is about one of the images.
func (s *scanner) add(columns *layout, cells []value) (isOfImage bool, _ error) {
	if s.rows == 0 {
		s.columns = columns.names
	}
	image := s.imageOf(columns, cells)
	switch {
	case image == "" && s.visitsStrays:
		return false, s.visit(row{layout: columns, cells: cells})
	case image == "":
		return false, nil
	}
	s.rows++
	return true, s.visit(row{image: image, layout: columns, cells: cells})
}

func (s *scanner) imageOf(columns *layout, cells []value) string {
	if columns.file < 0 {
		columns.file = s.findFileColumn(columns, cells)
	}
	if columns.file < 0 {
		return s.image
	}
	if name := cells[columns.file].text; name != s.lastName {
		s.lastName = strings.Clone(name)
		s.lastImage = s.Find(name)
	}
	return s.lastImage
}

// findFileColumn returns the column that names a row's image, or -1. A class or a row's number may equal an image's stem,
// so a stem counts only under a heading for files, or if it is a word that can mean nothing else.
func (s *scanner) findFileColumn(columns *layout, cells []value) int {
	candidates := lists.Filter(lists.Indices(len(cells)), func(i int) bool {
		return cells[i].text != "" && s.Find(cells[i].text) != ""
	})
	if i, found := lists.First(candidates, func(i int) bool { return isPath(cells[i].text) }); found {
		return i
	}
	if s.image != "" {
		return -1
	}
	for _, heading := range fileWords {
		// Beside an unknown image_id, the column id has the IDs of the detections.
		if i := slices.Index(columns.words, heading); slices.Contains(candidates, i) || (i >= 0 && heading == "imageid" && s.visitsStrays) {
			return i
		}
	}
	for _, i := range candidates {
		if !cells[i].isNumber() && !s.layouts.classes.Has(cells[i].text) {
			return i
		}
	}
	return -1
}

// shown abbreviates a table's texts for a message.
func shown(texts []string) string {
	short := lists.Map(humanize.Abbreviate(texts, 8), func(text string) string { return humanize.Truncate(text, 40, "…") })
	return humanize.Printable(humanize.List(short))
}
