// Package python embeds the sources of the Python package. Only programs that hand them on import it, so that an edit of
// the sources leaves the other Go packages and their test results valid.
package python

import (
	"embed"
	"errors"
	"io/fs"
	"os"
)

// Package is the Python package, at src/hone. It has no dependencies, so it can be copied into a starter project. The
// pattern for the private subpackages excludes __pycache__.
//
//go:embed src/hone/*.py src/hone/_[a-z]*/*.py src/hone/py.typed
var Package embed.FS

// Tagger is the code that hone tag runs on top of Package, at src/hone/tag. It needs numpy and other packages, so a
// starter project does not include it.
//
//go:embed src/hone/tag/*.py src/hone/tag/*.html
var Tagger embed.FS

// Write replaces dir by a folder from which Python can import this binary's version of the package.
func Write(dir string) error {
	source, err := fs.Sub(Package, "src")
	if err != nil {
		return err
	}
	return errors.Join(os.RemoveAll(dir), os.CopyFS(dir, source))
}
