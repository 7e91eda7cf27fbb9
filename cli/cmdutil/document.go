package cmdutil

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/urfave/cli/v2"

	"hone/internal/lists"
	"hone/spec"
)

// maxDocument is the size limit of a space, policy or campaign document, in bytes.
const maxDocument = 16 << 20

// ReadDocument reads a file, or stdin for "-".
func ReadDocument(c *cli.Context, path string) ([]byte, error) {
	r := c.App.Reader
	if path != "-" {
		f, err := os.Open(path)
		if err != nil {
			return nil, err
		}
		defer f.Close()
		r = f
	}

	text, err := io.ReadAll(io.LimitReader(r, maxDocument+1))
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", path, err)
	}
	if len(text) > maxDocument {
		return nil, fmt.Errorf("read %s: more than %d bytes", path, maxDocument)
	}
	return text, nil
}

// fileError is a validation error in a document file.
type fileError struct {
	path string
	err  error
}

// InFile prefixes err with the file's path, as PATH:LINE:COLUMN if err has a position, so that editors and
// terminals can link to it.
func InFile(path string, err error) error { return &fileError{path, err} }

func (e *fileError) Error() string {
	problems, ok := errors.AsType[spec.Errors](e.err)
	if !ok {
		return e.path + ": " + e.err.Error()
	}
	lines := lists.Map(problems, func(problem *spec.Error) string { return e.path + ":" + problem.Error() })
	return strings.Join(lines, "\n")
}

func (e *fileError) Unwrap() error { return e.err }

// ParseFile parses the document in a file, or stdin for "-". An error of parse is prefixed with the path.
func ParseFile[T any](c *cli.Context, path string, parse func([]byte) (T, error)) (parsed T, err error) {
	text, err := ReadDocument(c, path)
	if err != nil {
		return parsed, err
	}
	parsed, err = parse(text)
	if err != nil {
		return parsed, InFile(path, err)
	}
	return parsed, nil
}
