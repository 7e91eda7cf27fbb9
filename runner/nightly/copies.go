package nightly

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"

	"hone/dataio/importing/folder"
	"hone/dataio/realdata"
	"hone/internal/filetree"
	"hone/internal/lists"
)

// TestCopy is the fixed set as the command predict gets it: copies of its examples in one folder, without their labels.
type TestCopy struct {
	// Path is {images}. It is a file if the set is one table.
	Path string
	// originals has the path of each example, by the name of its copy with and without the extension.
	originals map[string]string
}

// CopyTests replaces dir with copies of a set's examples. source is the set's path, which is copied as it is if Hone
// finds no examples there.
func CopyTests(set *realdata.Set, source, dir string) (*TestCopy, error) {
	if err := errors.Join(filetree.RemoveAll(dir), os.MkdirAll(dir, 0o755)); err != nil {
		return nil, err
	}

	examples := set.Examples
	if examples == nil {
		examples = lists.Map(set.Images, func(image string) (example realdata.Example) {
			example.Image = image
			return example
		})
	}
	if len(examples) == 0 {
		return copyWhole(source, dir)
	}

	copied := &TestCopy{Path: dir, originals: map[string]string{}}
	stems := lists.Set(lists.Map(examples, func(e realdata.Example) string { return folder.Stem(e.Image) }))
	for _, example := range examples {
		name := path.Base(example.Image)
		if len(stems) < len(examples) { // the readers of results know a file by this name too
			name = strings.ReplaceAll(example.Image, "/", "_")
		}
		if err := copyExample(set, example, filepath.Join(dir, name)); err != nil {
			return nil, fmt.Errorf("copy the fixed set: %w", err)
		}
		copied.originals[name] = set.Path(example.Image)
		copied.originals[strings.TrimSuffix(name, path.Ext(name))] = set.Path(example.Image)
	}
	return copied, nil
}

// copyExample copies a file, without an EXIF orientation that its labels ignore.
func copyExample(set *realdata.Set, example realdata.Example, to string) error {
	if !example.IgnoresOrientation {
		return copyContent(set.Path(example.Image), to)
	}
	picture, err := example.Read(set.Files)
	if err != nil {
		return err
	}
	return os.WriteFile(to, picture.Content, 0o644)
}

// copyContent copies a file, and never makes a link, through which a command could change the original.
func copyContent(from, to string) error {
	resolved, err := filepath.EvalSymlinks(from)
	if err != nil {
		return err
	}
	return errors.Join(os.MkdirAll(filepath.Dir(to), 0o755), filetree.Copy(resolved, to))
}

func copyWhole(source, dir string) (*TestCopy, error) {
	copied := &TestCopy{Path: filepath.Join(dir, filepath.Base(source))}
	return copied, visitFiles(source, func(name string, _ fs.FileInfo) error {
		return copyContent(filepath.Join(source, name), filepath.Join(copied.Path, name))
	})
}

// Original returns the path of the example whose copy a table names, or else that name.
func (c *TestCopy) Original(name string) string {
	if original, found := c.originals[path.Base(strings.ReplaceAll(name, `\`, "/"))]; found {
		return original
	}
	return name
}

// Has reports whether a table's value names one of the copies.
func (c *TestCopy) Has(name string) bool { return c.Original(name) != name }
