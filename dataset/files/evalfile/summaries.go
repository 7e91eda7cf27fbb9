package evalfile

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"hone/api/spec/spelling"
	"hone/dataset/files/summary"
	"hone/dataset/files/tablefile"
	"hone/internal/lists"
	"hone/internal/usertext"
	"hone/loop/aggregate"
)

// This file hands the contents of a file to package summary, and writes its results as outcomes.

const (
	// maxSummaryBytes limits a file that is searched for a summary. Of a longer text, only the end is.
	maxSummaryBytes = 32 << 20
	maxYAMLBytes    = 1 << 20
	headBytes       = 64 << 10
)

// readHead returns the beginning of a file as text, or "" if it cannot be read. Reading the whole file reports why.
func readHead(path string) string {
	text, err := tablefile.OpenLog(path)
	if err != nil {
		return ""
	}
	defer text.Close()

	head, _ := io.ReadAll(io.LimitReader(text, headBytes))
	return string(head)
}

// readTail returns a text, or at least its last maxSummaryBytes.
func readTail(path string) (tail string, isWhole bool, _ error) {
	text, err := tablefile.OpenLog(path)
	if err != nil {
		return "", false, err
	}
	defer text.Close()

	var previous []byte
	for {
		block, err := io.ReadAll(io.LimitReader(text, maxSummaryBytes))
		if err != nil || len(block) < maxSummaryBytes {
			return string(previous) + string(block), previous == nil, err
		}
		previous = block
	}
}

func (r *reading) readPrinted() (*summary.Summary, error) {
	text, _, err := readTail(r.path)
	if err != nil {
		return nil, err
	}
	return r.reader.ReadPattern(text, r.Pattern)
}

// mayBeOfHarness reports whether a file begins like the results of lm-evaluation-harness, and the user has not chosen a
// part or a figure by its path.
func (r *reading) mayBeOfHarness(head string) bool {
	isPath := func(name string) bool { return strings.Contains(name, ".") && strings.Contains(name, ",") }
	isChosen := cmp.Or(r.Table.Sheet, "results") != "results" || slices.ContainsFunc(r.Table.Rename, isPath)
	return !isChosen && strings.Contains(head, `"results"`) && strings.Contains(head, `"alias"`)
}

func (r *reading) readHarness() (*summary.Summary, error) {
	text, _, err := readTail(r.path)
	if err != nil {
		return nil, err
	}
	return r.reader.ReadHarness(r.decodeDocument(text))
}

// findSummary returns the file's summary, or nil if it has none. table is nil if the file is no ordinary table. isKeyed
// says that its rows are the members of a JSON object, and so no log.
func (r *reading) findSummary(ctx context.Context, table *tablefile.TableFile, isKeyed bool) (*summary.Summary, error) {
	s, document, unusable := r.readContents(table)
	if s != nil || (unusable != nil && !summary.IsUnusable(unusable)) {
		return s, unusable
	}

	var err error
	if table != nil && !isKeyed {
		s, err = r.readCells(ctx, table, document)
	}

	// The figures of a JSON object may lie beside the table in it.
	if s == nil || len(s.Classes()) == 0 {
		record, recordErr := r.reader.ReadLog(summary.Record(document, r.Table.Sheet))
		if record != nil && (len(record.Classes()) > 0 || (s == nil && err == nil)) {
			return record, nil
		}
		if table == nil {
			err = recordErr
		}
	}

	if s == nil && err == nil && !r.canPostRows(table) {
		err = unusable
	}
	return s, err
}

// canPostRows reports whether a table's rows are outcomes as they are.
func (r *reading) canPostRows(table *tablefile.TableFile) bool {
	if table == nil {
		return false
	}
	trial := *table // mapping the columns adds notes
	_, err := r.Columns.Fields(&trial)
	return err == nil
}

// readContents looks for a summary in the file as it is written, with its totals and without assuming a header. It also
// returns the file's JSON document, if it is one.
func (r *reading) readContents(table *tablefile.TableFile) (_ *summary.Summary, document any, _ error) {
	start, isFile := readStart(r.path)
	switch {
	case !isFile, bytes.HasPrefix(start, []byte("PAR1")), bytes.HasPrefix(start, []byte("ARROW1")):
		return nil, nil, nil
	case bytes.HasPrefix(start, []byte("\x93NUMPY")):
		s, err := r.reader.ReadArray(start)
		return s, nil, err
	case bytes.HasPrefix(start, []byte("PK\x03\x04")):
		cells, _ := tablefile.SplitSheet(start, r.Table.Sheet) // opening the table reports a damaged workbook
		s, err := r.readTable(cells)
		return s, nil, err
	}

	text, isWhole, err := readTail(r.path)
	if err != nil {
		return nil, nil, err
	}

	if document := r.decodeDocument(text); document != nil && isWhole {
		s, err := r.reader.ReadJSON(document, r.Table.Sheet)
		return s, document, err
	}
	if table != nil && strings.HasPrefix(filepath.Ext(r.path), ".json") {
		return nil, nil, nil
	}

	// A text may be delimited, or have tables between other lines. Its name says which is more likely.
	var cells summary.Table
	if isWhole {
		cells, _ = tablefile.SplitText(text) // opening the table reports malformed lines
	}
	attempts := []func() (*summary.Summary, error){
		func() (*summary.Summary, error) { return r.reader.ReadText(text) },
		func() (*summary.Summary, error) { return r.readTable(cells) },
	}
	if slices.Contains([]string{".csv", ".tsv"}, strings.ToLower(filepath.Ext(r.results.Name))) {
		slices.Reverse(attempts)
	}
	for _, attempt := range attempts {
		if s, err := attempt(); s != nil || err != nil {
			return s, nil, err
		}
	}
	return nil, nil, nil
}

// classPaths matches the places where a YAML document may name a class.
var classPaths = regexp.MustCompile(
	`^key$|/-/(class|label|name)$|/(class|label|name|classes|labels|names|class_names|target_names|columns|index)/-$`)

// decodeDocument returns the one JSON or YAML document that a text is, or nil. Python prints a dictionary as valid YAML.
func (r *reading) decodeDocument(text string) (document any) {
	extension := strings.ToLower(filepath.Ext(r.results.Name))
	isYAML := extension == ".yaml" || extension == ".yml" || (strings.HasPrefix(text, "{'") && extension != ".log")
	if isYAML && len(text) <= maxYAMLBytes {
		converted, _ := spelling.ToJSON([]byte(text), classPaths) // any other text gives no document
		text = string(converted)
	}

	decoder := json.NewDecoder(tablefile.ValidJSON(strings.NewReader(text)))
	decoder.UseNumber()
	if decoder.Decode(&document) == nil && !decoder.More() {
		return document
	}
	return nil
}

// readStart returns the first maxSummaryBytes of a file. The path may also be a pattern for several files.
func readStart(path string) (start []byte, isFile bool) {
	file, err := os.Open(path)
	if err != nil {
		return nil, false
	}
	defer file.Close()

	start, err = io.ReadAll(io.LimitReader(file, maxSummaryBytes))
	return start, err == nil
}

// readTable reads cells, without the columns that the user ignores.
func (r *reading) readTable(cells summary.Table) (*summary.Summary, error) {
	return r.reader.ReadTable(cells.Without(r.Table.Ignore))
}

// readCells reads an ordinary table as a summary or a log.
func (r *reading) readCells(ctx context.Context, table *tablefile.TableFile, document any) (*summary.Summary, error) {
	const maxCells = 20_000_000
	if table.Rows*int64(len(table.Columns)) > maxCells && !r.reader.WholeSet {
		return nil, nil
	}

	cells, err := r.originalCells(ctx)
	if err != nil {
		return nil, err
	}

	s, unusable := r.reader.ReadTable(cells)
	if s != nil || (unusable != nil && !summary.IsUnusable(unusable)) {
		return s, unusable
	}

	// A user who has mapped all columns of a log gets a row for each of its rows, of which sealing keeps the last.
	canPostRows := r.canPostRows(table)
	if canPostRows && r.Training == nil {
		return nil, nil
	}
	if s, err := r.readLog(cells, document); s != nil || err != nil {
		return s, err
	}
	if unusable != nil && !canPostRows {
		return nil, unusable
	}
	return nil, r.refuseLog(table)
}

// originalCells returns the cells of an ordinary table under their own headings.
func (r *reading) originalCells(ctx context.Context) (summary.Table, error) {
	// A model that has diverged logs NaN, which must not pass for a row without the metric. In a JSON document, the
	// table reader turns it into an empty string.
	options := r.Table
	options.Rename = nil
	options.Keep = append([]string{"NaN", "nan"}, options.Keep...)
	if strings.HasPrefix(filepath.Ext(r.path), ".json") {
		options.Keep = append(options.Keep, "")
	}
	original, err := r.openTable(ctx, options)
	if err != nil {
		return nil, err
	}
	defer original.Close()
	return original.Cells(ctx)
}

// logRemedy says how a project declares that its results are a log.
var logRemedy = "for a log with a row per epoch or step, " + summary.TaskRemedy("top1") +
	", and name its column in hone.yaml, as in rename: {val_acc: top1}"

// refuseLog returns an error for a project's log that lacks the verdict's metric, because its rows would count as
// examples.
func (r *reading) refuseLog(table *tablefile.TableFile) error {
	switch {
	case r.Training == nil || r.column(table, "epoch", "step") == "" || r.column(table, correctField, predictionField) != "":
		return nil
	case r.reader.WholeSet:
		return fmt.Errorf("it has no column %s. Its columns are %s. Name one with %s",
			r.reader.Verdict, columnsOf(table), r.reader.RenameRemedy("COLUMN", r.reader.Verdict))
	}
	return fmt.Errorf("it has no examples; %s. Its columns are %s", logRemedy, columnsOf(table))
}

// writeSummary writes the outcomes of a summary, unless reading it has failed.
func (r *reading) writeSummary(s *summary.Summary, err error) error {
	if err != nil {
		return r.errorf("%w", err)
	}
	isGarbled := func(class string) bool { return strings.ContainsRune(class, utf8.RuneError) }
	if class, isFound := lists.First(s.Classes(), isGarbled); isFound {
		return r.errorf("the class %q %w", class, usertext.ErrEncoding)
	}
	r.results.Kind = s.Description()
	r.results.Add(s.Remarks)
	if r.results.Origin == "" {
		r.results.Origin = r.originOf(s)
	}

	var totals []row
	if len(s.Whole) > 0 {
		totals = append(totals, totalRow(aggregate.WholeSet, s.Whole))
	}
	for _, class := range lists.SortedKeys(s.ByClass) {
		total := totalRow(aggregate.Class(class), s.ByClass[class])
		r.setClass(total, class)
		totals = append(totals, total)
	}

	counted := lists.Map(s.Counts, func(count summary.Count) countedRow {
		outcome := row{correctField: count.Correct}
		r.setClass(outcome, count.Label)
		if count.Prediction != "" && !r.space.HasColumn(predictionField) {
			outcome[predictionField] = count.Prediction
		}
		return countedRow{row: outcome, group: count.Label, examples: count.Examples}
	})
	if len(totals)+len(counted) == 0 {
		return r.errorf("it has no class with examples")
	}

	omitted, err := r.omittedCounts(s.Examples(), len(totals) > 0)
	if err != nil {
		return err
	}
	return r.writeCounted(totals, append(counted, omitted...))
}

// originOf identifies the part of the file that a summary comes from.
func (r *reading) originOf(s *summary.Summary) string {
	if s.Line > 0 {
		return fmt.Sprintf("%s, line %d", r.path, s.Line)
	}
	return strings.TrimSpace(r.source + " " + cmp.Or(s.Part, r.Table.Sheet))
}

func totalRow(name string, metrics summary.Metrics) row {
	total := row{exampleField: name}
	for metric, value := range metrics {
		total[metric] = value
	}
	return total
}
