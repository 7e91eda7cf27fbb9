package importer

import (
	"archive/tar"
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"hash"
	"io"
	"io/fs"
	"os"
	"path"
	"strings"

	"hone/dataset/files/asset/inspect"
	"hone/dataset/files/asset/source"
	"hone/dataset/media/quality/fingerprint"
	"hone/internal/invalid"
	"hone/loop"
)

// candidate is an item on its way through the gates, with the results of inspecting its files. An asset of one file is
// stored as that file; an asset of several, such as a model with textures, is stored as a tar archive.
type candidate struct {
	item  source.Item
	asset loop.Asset

	// files lists the asset's files, and references the files that a model refers to, by their paths in the item's
	// root.
	files, references []string
	// base is the deepest directory that contains all files. The stored asset names its files relative to base.
	base string
	// edits has, by path, the corrections of references that are applied to the stored copy of a file.
	edits map[string][]inspect.Edit

	thumbnail   []byte
	fingerprint *fingerprint.Fingerprint
	// replaces is set if the catalogue has an asset of the same name. note is the inspection's Report.Note.
	replaces bool
	note     string
	// extent is the longest side of a model, in metres. It is valid only if hasExtent.
	extent    float64
	hasExtent bool
	// gate and reason are set if the candidate is rejected.
	gate, reason string
}

// reject records why a gate rejected the candidate, and returns the candidate.
func (c *candidate) reject(gate string, err error) *candidate {
	// The reason omits the field of a validation error.
	if fieldErr, ok := invalid.As(err); ok {
		err = &loop.Error{Problem: fieldErr.Problem, Remedy: fieldErr.Remedy}
	}
	c.gate = gate
	c.reason = err.Error()
	return c
}

// rejected reports whether a gate has rejected the candidate.
func (c *candidate) rejected() bool { return c.gate != "" }

// read opens, measures and hashes the item, and completes c.asset.
func (c *candidate) read() error {
	root, err := os.OpenRoot(c.item.Root)
	if err != nil {
		return err
	}
	defer root.Close()

	info, err := root.Stat(c.item.Path)
	switch {
	case err != nil:
		err = fmt.Errorf("it is no file within %s: %w", c.item.Root, errors.Unwrap(err))
	case info.IsDir():
		err = c.readDirectory(root.FS())
	case info.Mode().IsRegular():
		err = c.readFile(root)
	default:
		err = errors.New("it is not a plain file")
	}
	if err != nil {
		return err
	}

	asset := &c.asset
	if asset.Kind == "" {
		return errors.New("its format is unknown: --kind, or a column kind, imports it unopened")
	}

	// Move base up until it contains every file: a model may refer to files outside its own directory.
	c.base = path.Dir(c.item.Path)
	for _, name := range c.files {
		for c.base != "." && !strings.HasPrefix(name, c.base+"/") {
			c.base = path.Dir(c.base)
		}
	}

	asset.File = strings.TrimPrefix(c.item.Path, c.base+"/")
	asset.Files = len(c.files)
	if err := c.computeDigest(); err != nil {
		return err
	}
	return asset.Validate()
}

// readFile inspects the item's file, and compares it with the checksum that its source declares, if any.
func (c *candidate) readFile(root *os.Root) error {
	report, err := inspect.Open(root.FS(), c.item.Path)
	if report != nil { // the textures of a rejected model are not imported as assets either
		c.references = report.References
	}
	if err != nil {
		return err
	}

	c.applyReport(report)
	if file, err := root.Open(c.item.Path); err == nil {
		return errors.Join(source.Verify(file, c.item.Declared.Digest), file.Close())
	}
	return nil
}

// applyReport records the inspection of the item's file. A declared kind or attribute takes precedence over the
// measured one.
func (c *candidate) applyReport(report *inspect.Report) {
	c.files = append([]string{c.item.Path}, report.References...)
	c.edits = report.Edits
	c.thumbnail = report.Thumbnail
	c.fingerprint = report.Fingerprint
	c.note = report.Note
	c.extent = report.Extent
	c.hasExtent = report.Kind == "model" && report.Extent >= 0

	asset := &c.asset
	asset.Kind = cmp.Or(asset.Kind, report.Kind)
	asset.Format = report.Format
	for key, value := range report.Attributes {
		asset.Attributes[key] = cmp.Or(asset.Attributes[key], value)
	}
	if c.fingerprint != nil {
		asset.Fingerprint = c.fingerprint.Encode()
	}
}

// computeDigest sets the asset's size and digest from its content.
func (c *candidate) computeDigest() error {
	hasher := &countingHash{Hash: sha256.New()}
	err := c.writeContent(hasher)
	c.asset.Bytes = hasher.n
	c.asset.Digest = loop.Digest(hasher.Sum(nil))
	return err
}

// readDirectory makes one asset of a directory, such as a checkpoint with its configuration. Each file of a known
// format other than text must open.
func (c *candidate) readDirectory(root fs.FS) error {
	folder, _ := fs.Sub(root, c.item.Path) // the path is valid
	c.edits = map[string][]inspect.Edit{}

	// Hidden files and directories are left out.
	err := fs.WalkDir(root, c.item.Path, func(name string, d fs.DirEntry, err error) error {
		hidden := err == nil && strings.HasPrefix(d.Name(), ".")
		switch {
		case hidden && d.IsDir():
			return fs.SkipDir
		case err != nil || d.IsDir() || hidden:
			return err
		case len(c.files) == loop.MaxAssetFiles || !loop.ValidAssetPath(name):
			return fmt.Errorf("it has more than %d files, or one with an unusable name", loop.MaxAssetFiles)
		}

		if info, err := fs.Stat(root, name); err != nil || !info.Mode().IsRegular() {
			return fmt.Errorf("%s is not a plain file within the folder", name)
		}

		c.files = append(c.files, name)
		if inspect.Kind(name) == "" || inspect.Kind(name) == "text" {
			return nil
		}
		report, err := inspect.Open(folder, strings.TrimPrefix(name, c.item.Path+"/"))
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}

		// The report's paths are relative to the directory, and those of c.edits to the root.
		for edited, edits := range report.Edits {
			c.edits[path.Join(c.item.Path, edited)] = edits
		}
		// Only a checkpoint gives the directory its kind. Any other kind must be declared.
		if report.Kind == "checkpoint" {
			c.asset.Kind = cmp.Or(c.asset.Kind, report.Kind)
		}
		return nil
	})
	if err == nil && len(c.files) < 2 {
		err = errors.New("it is a directory with fewer than two files: name the file itself")
	}

	c.asset.Format = "directory"
	return err
}

// countingHash counts the bytes that it hashes.
type countingHash struct {
	hash.Hash
	n int64
}

func (h *countingHash) Write(p []byte) (int, error) {
	h.n += int64(len(p))
	return h.Hash.Write(p)
}

// writeContent writes the asset's file, or a tar of its files that depends only on their names and bytes.
func (c *candidate) writeContent(w io.Writer) error {
	root, err := os.OpenRoot(c.item.Root)
	if err != nil {
		return err
	}
	defer root.Close()

	// add writes one file: to the archive if the asset has several, and otherwise directly to w.
	archive := tar.NewWriter(w)
	add := func(name string) error {
		file, err := root.Open(name)
		if err != nil {
			return err
		}
		defer file.Close()

		info, err := file.Stat()
		if err != nil {
			return err
		}

		content, size := withEdits(file, info.Size(), c.edits[name])
		dst := w
		if len(c.files) > 1 {
			dst = archive
			err = archive.WriteHeader(&tar.Header{Name: strings.TrimPrefix(name, c.base+"/"), Size: size, Mode: 0o644})
		}
		if err == nil {
			_, err = io.Copy(dst, content)
		}
		return err
	}

	for _, name := range c.files {
		if err := add(name); err != nil {
			return err
		}
	}
	if len(c.files) == 1 {
		return nil
	}
	return archive.Close()
}

// withEdits returns a reader of the file with the edits applied, and the resulting size. The edits are in order.
func withEdits(file io.ReaderAt, fileSize int64, edits []inspect.Edit) (content io.Reader, size int64) {
	var pieces []io.Reader // unchanged ranges and replacements, in turn
	size = fileSize
	offset := int64(0)
	for _, edit := range edits {
		pieces = append(pieces, io.NewSectionReader(file, offset, edit.From-offset), strings.NewReader(edit.Text))
		size += int64(len(edit.Text)) - (edit.To - edit.From)
		offset = edit.To
	}
	return io.MultiReader(append(pieces, io.NewSectionReader(file, offset, fileSize-offset))...), size
}

// discard removes the candidate's download, if it has one. A failure only wastes space.
func (c *candidate) discard() {
	if c.item.URL != "" && c.item.Root != "" {
		_ = os.RemoveAll(c.item.Root)
	}
}
