package cmdutil

import (
	"github.com/urfave/cli/v2"

	"hone/spec/specfile"
)

// ReadDocument reads a file, or stdin for "-".
func ReadDocument(c *cli.Context, path string) ([]byte, error) {
	if path == "-" {
		return specfile.ReadFrom(c.App.Reader, path)
	}
	return specfile.Read(path)
}

// ParseFile parses the document in a file, or stdin for "-". An error of parse is prefixed with the path.
func ParseFile[T any](c *cli.Context, path string, parse func([]byte) (T, error)) (parsed T, err error) {
	text, err := ReadDocument(c, path)
	if err != nil {
		return parsed, err
	}
	parsed, err = parse(text)
	if err != nil {
		return parsed, specfile.WithPath(path, err)
	}
	return parsed, nil
}
