// Package specfile reads the file of a document, and adds its path to the errors of package spec.
//
// [Decode] is the lenient counterpart of that package's parsers, for a project's hone.yaml.
package specfile

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"hone/api/spec"
	"hone/internal/lists"
	"hone/internal/usertext"
)

// maxBytes is the size limit of a document.
const maxBytes = 16 << 20

// Read returns the text of a document's file.
func Read(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return ReadFrom(f, path)
}

// ReadFrom returns the text of a document. path is for errors.
func ReadFrom(r io.Reader, path string) ([]byte, error) {
	text, err := io.ReadAll(io.LimitReader(usertext.NewReader(r), maxBytes+1))
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", path, err)
	}
	if len(text) > maxBytes {
		return nil, fmt.Errorf("read %s: more than %d bytes", path, maxBytes)
	}
	return text, nil
}

// fileError is a validation error in a document file.
type fileError struct {
	path string
	err  error
}

// WithPath prefixes err with the file's path, as PATH:LINE:COLUMN if err has a position, so that editors and
// terminals can link to it.
func WithPath(path string, err error) error { return &fileError{path, err} }

func (e *fileError) Error() string {
	problems, ok := errors.AsType[spec.Errors](e.err)
	if !ok {
		return e.path + ": " + e.err.Error()
	}
	lines := lists.Map(problems, func(problem *spec.Error) string { return e.path + ":" + problem.Error() })
	return strings.Join(lines, "\n")
}

func (e *fileError) Unwrap() error { return e.err }
