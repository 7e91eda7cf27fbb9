package files

import (
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"strings"

	"hone/dataset/files/groundtruth"
	"hone/dataset/files/realdata"
	"hone/internal/filetree"
	"hone/internal/lists"
)

// TestImages is the fixed set as the command predict gets a copy of it: its examples in one folder, without their labels.
type TestImages struct {
	// Path is {images}. It is a file if the set is one table.
	Path string
	// Classes has the true class of each file there, or "".
	Classes map[string]string
	// originals has the path of each example, by its name there with and without the extension.
	originals map[string]string
}

// LinkTests replaces dir with links to a set's examples. source is the set's path, which is used as it is if Hone finds
// no examples there.
func LinkTests(set *realdata.Set, source, dir string) (*TestImages, error) {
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
		return &TestImages{Path: source}, nil
	}

	images := &TestImages{Path: dir, Classes: map[string]string{}, originals: map[string]string{}}
	names := groundtruth.FlatNames(examples)
	for i, example := range examples {
		name := names[i]
		if err := linkExample(set, example, filepath.Join(dir, name)); err != nil {
			return nil, fmt.Errorf("link the fixed set: %w", err)
		}
		images.Classes[name] = example.Class
		images.originals[name] = set.Path(example.Image)
		images.originals[strings.TrimSuffix(name, path.Ext(name))] = set.Path(example.Image)
	}
	return images, nil
}

// linkExample links a file, or copies it without an EXIF orientation that its labels ignore.
func linkExample(set *realdata.Set, example realdata.Example, to string) error {
	if !example.IgnoresOrientation {
		original, _ := filepath.Abs(set.Path(example.Image)) // the working directory is the project's
		return os.Symlink(original, to)
	}
	picture, err := example.Read(set.Files)
	if err != nil {
		return err
	}
	return os.WriteFile(to, picture.Content, 0o644)
}

// Original returns the path of the example that a table names, or else that name.
func (t *TestImages) Original(name string) string {
	if original, found := t.originals[path.Base(strings.ReplaceAll(name, `\`, "/"))]; found {
		return original
	}
	return name
}
