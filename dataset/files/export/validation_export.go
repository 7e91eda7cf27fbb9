package export

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"hone/internal/filetree"
	"hone/loop"
)

// This file gives an [Export] the validation data, as a [Folder] has them. Each run links them again.

// finishWithValidation creates val, and writes the annotation files.
func (e *Export) finishWithValidation(ctx context.Context) error {
	f := &Folder{
		Dir:        e.target.dir,
		Format:     FolderFormat(e.options.Format),
		Warn:       e.warn,
		Validation: e.options.Validation,
		Reading:    e.options.Reading,
		renaming:   e.renaming,
	}
	if err := f.loadValidation(); err != nil {
		return err
	}

	if hasObjects(f.Format) {
		trained := e.options.Numbering.declared(f.Format, 0)
		e.validation = f.readValidation(cmp.Or(trained, &validationSet{}).classes)
		if err := e.validation.addTrained(trained, e.renaming); err != nil {
			return err
		}
	}

	val := filepath.Join(f.Dir, validationDir)
	removeLinks(val)
	if err := os.RemoveAll(filepath.Join(f.Dir, convertedDir)); err != nil {
		return err
	}
	if err := e.target.format.finish(ctx, e); err != nil {
		return err
	}

	var err error
	if f.Format == imageFolder {
		err = f.completeClassFolders(subfolders(e.target.imageRoot()))
	} else {
		err = f.linkValidation()
	}
	if errors.Is(err, fs.ErrExist) {
		return loop.Conflict("--to", "%s has files in place of the links to the validation data: move it away", val)
	} else if err != nil {
		return err
	}
	return f.linkToCopies()
}

// removeLinks deletes the links and the empty folders of a tree. Other files may be the user's only copies.
func removeLinks(path string) {
	info, err := os.Lstat(path)
	if err != nil || info.Mode().IsRegular() {
		return
	}
	if info.IsDir() {
		for _, entry := range filetree.Entries(path) {
			removeLinks(filepath.Join(path, entry.Name()))
		}
	}
	_ = os.Remove(path) // a folder with files stays
}

// addTrained adds the classes that only the training had, which may be nil. It fails if the two number one differently.
func (v *validationSet) addTrained(trained *validationSet, r renaming) error {
	if trained == nil {
		return nil
	}

	names := respell(r.inValidation(v).names(), trained.names())
	ids := v.ids
	for i, class := range trained.classes {
		position := slices.Index(ids, trained.ids[i])
		switch {
		case position < 0 && !slices.Contains(names, class.Name):
			v.classes = append(v.classes, class)
			v.ids = append(v.ids, trained.ids[i])
		case position < 0 || names[position] != class.Name:
			return loop.Conflict("validation", "the training gave the class %q the number %s, but %s no longer does: "+
				"restore its classes, or remove the key from hone.yaml, and repeat the command",
				class.Name, trained.ids[i], v.file)
		}
	}
	v.file = cmp.Or(v.file, trained.file)
	return nil
}
