package records

import (
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"strings"
)

// decoders has the function for each extension.
var decoders = map[string]func([]byte) ([]Record, error){
	".jsonl":   asText(decodeObjects),
	".ndjson":  asText(decodeObjects),
	".json":    asText(decodeDocument),
	".csv":     asText(decodeCSV),
	".tsv":     asText(decodeTSV),
	".parquet": decodeParquet,
	".arrow":   decodeArrow,
}

func extensionOf(path string) string {
	return filepath.Ext(strings.TrimSuffix(strings.ToLower(path), ".gz"))
}

// IsTable reports whether a file has the extension of a format that [Read] knows.
func IsTable(path string) bool { return decoders[extensionOf(path)] != nil }

// Read returns the rows of a file. The caller adds the file's name to an error.
func Read(path string) ([]Record, error) {
	if !IsTable(path) {
		return nil, errors.New("its format is unknown: save it as .jsonl, .json, .csv, .tsv, .parquet or .arrow")
	}
	content, err := os.ReadFile(path)
	if err == nil && strings.EqualFold(filepath.Ext(path), ".gz") {
		content, err = decompress(content)
	}
	if err != nil {
		return nil, err
	}
	return decoders[extensionOf(path)](content)
}

// HasList reports whether a regular JSON file has a list of rows, and not one object or conversation.
func HasList(path string) bool {
	if info, err := os.Lstat(path); err != nil || !info.Mode().IsRegular() {
		return false
	}
	content, _ := os.ReadFile(path) // Read reports an error
	rows, err := decodeDocument(content)
	whole, _ := decodeObjects(content)
	return err == nil && (len(rows) != 1 || !reflect.DeepEqual(rows, whole))
}

func decompress(content []byte) ([]byte, error) {
	reader, err := gzip.NewReader(bytes.NewReader(content))
	if err != nil {
		return nil, err
	}
	return io.ReadAll(reader)
}
