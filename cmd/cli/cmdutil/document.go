package cmdutil

import (
	"github.com/urfave/cli/v3"

	"hone/api/spec/specfile"
)

// ReadDocument reads a file, or stdin for "-".
func ReadDocument(cmd *cli.Command, path string) ([]byte, error) {
	if path == "-" {
		return specfile.ReadFrom(cmd.Reader, path)
	}
	return specfile.Read(path)
}

// ParseFile parses the document in a file, or stdin for "-". An error of parse is prefixed with the path.
func ParseFile[T any](cmd *cli.Command, path string, parse func([]byte) (T, error)) (parsed T, err error) {
	text, err := ReadDocument(cmd, path)
	if err != nil {
		return parsed, err
	}
	parsed, err = parse(text)
	if err != nil {
		return parsed, specfile.WithPath(path, err)
	}
	return parsed, nil
}
