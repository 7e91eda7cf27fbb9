package embedded

import (
	"errors"
	"os"
	"path/filepath"
	"strings"

	"hone/python"
)

// ProvidePython writes this binary's version of the Python package into dir, from where child processes import it.
func ProvidePython(dir string) error {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return err
	}
	return errors.Join(python.Write(dir), prependPath("PYTHONPATH", dir))
}

// prependPath puts a folder first in an environment variable that lists folders.
func prependPath(variable, dir string) error {
	return os.Setenv(variable, strings.TrimSuffix(dir+":"+os.Getenv(variable), ":"))
}
