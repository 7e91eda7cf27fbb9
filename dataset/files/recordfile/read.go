package recordfile

import (
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"

	"hone/dataset/files/records"
)

// Table is the content of a file.
type Table struct {
	Rows []records.Record
	// Notes tell the user of skipped lines and of guesses, in sentences that do not name the file.
	Notes []string

	// whole is a JSON document that may also be a single row. isNested is set if Rows are only one of its values.
	whole    records.Record
	isNested bool
	// isGenerated is set for the output of a generator.
	isGenerated bool
}

// Expect reads a document that may be one row as that, unless a writer of that many rows is likely to mean its table.
func (t *Table) Expect(rows int) {
	if t.whole != nil && (rows == 1 || (t.isNested && len(t.Rows) != rows)) {
		*t = Table{Rows: []records.Record{t.whole}}
	}
}

type decoder func(t *Table, content []byte) error

// decoders has the function for each extension that [records.IsTable] accepts.
var decoders = map[string]decoder{
	".jsonl":   asText((*Table).decodeLines),
	".ndjson":  asText((*Table).decodeLines),
	".json":    asText((*Table).decodeDocument),
	".csv":     asText((*Table).decodeCSV),
	".tsv":     asText((*Table).decodeTSV),
	".parquet": (*Table).decodeParquet,
	".arrow":   (*Table).decodeArrow,
}

// Read returns the rows of [ReadTable], or nil after an error.
func Read(path string) ([]records.Record, error) {
	table, err := ReadTable(path)
	if err != nil {
		return nil, err
	}
	return table.Rows, nil
}

// ReadTable reads a file. The caller adds the file's name to an error.
func ReadTable(path string) (*Table, error) { return readInto(&Table{}, path) }

// ReadGenerated is [ReadTable] for the output of a generator, in which an apostrophe is never an escape of Hone's.
func ReadGenerated(path string) (*Table, error) { return readInto(&Table{isGenerated: true}, path) }

func readInto(table *Table, path string) (*Table, error) {
	decode := decoders[records.Extension(path)]
	if decode == nil {
		return nil, errors.New("its format is unknown: save it as .jsonl, .json, .csv, .tsv, .parquet or .arrow")
	}
	content, err := os.ReadFile(path)
	if err == nil && strings.EqualFold(filepath.Ext(path), ".gz") {
		content, err = decompress(content)
	}
	if err != nil {
		return nil, err
	}
	return table, decode(table, content)
}

// HasList reports whether a regular JSON file has a list of rows, and not one object or conversation.
func HasList(path string) bool {
	if info, err := os.Lstat(path); err != nil || !info.Mode().IsRegular() {
		return false
	}
	content, _ := os.ReadFile(path) // Read reports an error
	rows, err := decodeList(content)
	return err == nil && !isOneRow(rows, content)
}

func decompress(content []byte) ([]byte, error) {
	reader, err := gzip.NewReader(bytes.NewReader(content))
	if err != nil {
		return nil, err
	}
	return io.ReadAll(reader)
}
