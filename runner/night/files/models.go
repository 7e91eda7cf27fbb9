package files

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"hone/api"
	"hone/internal/filetree"
	"hone/internal/humanize"
)

// FindModel describes the file or folder that a pattern names in a night's {results}, with its companions.
func (r Results) FindModel(day, pattern string) (*api.NightModel, error) {
	path, err := r.findPath(day, pattern)
	if err != nil {
		return nil, err
	}
	model := &api.NightModel{Path: path, Companions: map[string]string{}}
	model.SHA256, err = Digest(path)
	if err != nil || filetree.IsDir(path) {
		return model, err
	}

	for _, entry := range filetree.Entries(filepath.Dir(path)) {
		if !isCompanion(entry.Name(), filepath.Base(path)) {
			continue
		}
		digest, err := Digest(filepath.Join(filepath.Dir(path), entry.Name()))
		if err == nil { // an empty file, or a dead link, is no part of a model
			model.Companions[entry.Name()] = digest
		}
	}
	return model, nil
}

// isCompanion reports whether a file belongs to the model file beside it, as model.onnx.data and model.onnx_data do to model.onnx,
// or model.bin to model.xml.
func isCompanion(name, model string) bool {
	stem := strings.TrimSuffix(model, filepath.Ext(model))
	return name != model && (strings.HasPrefix(name, stem+".") || strings.HasPrefix(name, model+"_"))
}

// partsOf returns the digests of a model and of its companions, by name.
func partsOf(model *api.NightModel) map[string]string {
	parts := map[string]string{filepath.Base(model.Path): model.SHA256}
	maps.Copy(parts, model.Companions)
	return parts
}

// isIn reports whether a folder has a whole model.
func isIn(dir string, model *api.NightModel) bool {
	for name, recorded := range partsOf(model) {
		if digest, err := Digest(filepath.Join(dir, name)); err != nil || digest != recorded {
			return false
		}
	}
	return true
}

func (r Results) findPath(day, pattern string) (string, error) {
	dir := r.OfNight(day)
	names, _ := fs.Glob(os.DirFS(dir), filepath.Clean(pattern)) // a malformed pattern matches nothing
	if len(names) == 1 {
		return filepath.Join(dir, names[0]), nil
	}

	var files []string
	for path, entry := range filetree.Walk(dir) {
		if name, _ := filepath.Rel(dir, path); !entry.IsDir() && !isHonesFile.MatchString(name) {
			files = append(files, name)
		}
	}
	return "", fmt.Errorf("the training has left %d files that match %s in %s, which has %s", len(names), pattern, dir,
		humanize.Printable(humanize.List(humanize.Abbreviate(files, 12))))
}

var isHonesFile = regexp.MustCompile(`^\.?hone-`)

// visitFiles calls visit for each file of a model, in order. It follows links, because trainers link to their best
// checkpoint. name is "." if the model is a file.
func visitFiles(model string, visit func(name string, info fs.FileInfo) error) error {
	const maxDepth = 32 // ends a cycle of links
	var walk func(name string, depth int) error
	walk = func(name string, depth int) error {
		info, err := os.Stat(filepath.Join(model, name))
		switch {
		case err != nil:
			return err
		case info.Mode().IsRegular():
			return visit(name, info)
		case !info.IsDir() || depth == maxDepth:
			return fmt.Errorf("%s is neither a file nor a folder of files", filepath.Join(model, name))
		}

		entries, err := os.ReadDir(filepath.Join(model, name))
		for i := 0; i < len(entries) && err == nil; i++ {
			err = walk(filepath.Join(name, entries[i].Name()), depth+1)
		}
		return err
	}
	return walk(".", 0)
}

// Digest returns the SHA-256 of a file. For a folder, it is that of the lines that sha256sum prints for its files.
func Digest(model string) (string, error) {
	var ofFile, list []byte
	var size int64
	err := visitFiles(model, func(name string, info fs.FileInfo) error {
		file, err := os.Open(filepath.Join(model, name))
		if err != nil {
			return err
		}
		defer file.Close()

		hash := sha256.New()
		_, err = io.Copy(hash, file)
		ofFile = hash.Sum(nil)
		list = fmt.Appendf(list, "%x  %s\n", ofFile, name)
		size += info.Size()
		return err
	})
	switch {
	case err != nil:
		return "", err
	case size == 0:
		return "", fmt.Errorf("%s is empty", model)
	case filetree.IsDir(model):
		return fmt.Sprintf("%x", sha256.Sum256(list)), nil
	}
	return fmt.Sprintf("%x", ofFile), nil
}

// Keep makes a durable copy of a night's model, unless there is one, and checks it against the recorded digests.
func (r Results) Keep(n *api.Night) error {
	dir := r.copyDir(n.Day)
	if isIn(dir, n.Model) {
		return nil
	}

	partial := dir + ".partial"
	if err := copyModel(n.Model, filepath.Dir(n.Model.Path), partial); err != nil {
		return err
	}
	if err := filetree.RemoveAll(dir); err != nil { // a damaged copy, or that of a night which was run again
		return err
	}
	return os.Rename(partial, dir)
}

// Lend replaces a folder with a further copy of a night's model, which a trainer may change. It returns that copy's path.
func (r Results) Lend(n *api.Night, dir string) (string, error) {
	if err := r.Keep(n); err != nil {
		return "", err
	}
	return filepath.Join(dir, filepath.Base(n.Model.Path)), copyModel(n.Model, r.copyDir(n.Day), dir)
}

// copyModel replaces the folder to with a copy of the model in the folder from.
func copyModel(model *api.NightModel, from, to string) error {
	if err := filetree.RemoveAll(to); err != nil {
		return err
	}
	for name := range partsOf(model) {
		if !filepath.IsLocal(name) {
			return fmt.Errorf("the history names the file %q of the model %s, which is outside its folder", name, model.Name)
		}
		err := copyFiles(filepath.Join(from, name), filepath.Join(to, name))
		if errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("this copy of the project no longer has the model %s: %w", model.Name, err)
		}
		if err != nil {
			return err
		}
	}

	if !isIn(to, model) {
		return fmt.Errorf("%s has changed since the model %s was trained", filepath.Join(from, filepath.Base(model.Path)), model.Name)
	}
	return nil
}

// copyFiles copies a file or a folder.
func copyFiles(from, to string) error {
	return visitFiles(from, func(name string, info fs.FileInfo) error {
		return copyDurably(filepath.Join(from, name), filepath.Join(to, name), info.Mode().Perm())
	})
}

func copyDurably(from, to string, mode fs.FileMode) error {
	source, err := os.Open(from)
	if err != nil {
		return err
	}
	defer source.Close()

	if err := os.MkdirAll(filepath.Dir(to), 0o755); err != nil {
		return err
	}
	target, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return err
	}
	_, err = io.Copy(target, source)
	return errors.Join(err, target.Sync(), target.Close())
}
