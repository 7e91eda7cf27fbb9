package importer

import (
	"archive/tar"
	"bufio"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"hash"
	"io"
	"io/fs"
	"os"
	"path"
	"strconv"
	"strings"

	"hone/api"
	"hone/cli/asset/inspect"
	"hone/cli/asset/source"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/internal/quality/fingerprint"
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

// read opens, measures and hashes the item, and completes c.asset. It returns the extent of a 3D model in metres, which
// the caller checks for plausibility, and -1 for anything else.
func (c *candidate) read() (extent float64, err error) {
	root, err := os.OpenRoot(c.item.Root)
	if err != nil {
		return 0, err
	}
	defer root.Close()

	asset := &c.asset
	extent = -1.0
	c.base = path.Dir(c.item.Path)

	info, err := root.Stat(c.item.Path)
	switch {
	case err != nil:
		return 0, fmt.Errorf("it is no file within %s: %w", c.item.Root, errors.Unwrap(err))
	case info.IsDir():
		if err := c.readDirectory(root.FS()); err != nil {
			return 0, err
		}
	case !info.Mode().IsRegular():
		return 0, errors.New("it is not a plain file")
	default:
		report, err := inspect.Open(root.FS(), c.item.Path)
		if report != nil { // the textures of a rejected model are not imported as assets either
			c.references = report.References
		}
		if err != nil {
			return 0, err
		}

		c.applyReport(report)
		if report.Kind == "model" {
			extent = report.Extent
		}

		// Compare the file with the checksum that its source declares, if any.
		if file, err := root.Open(c.item.Path); err == nil {
			if err := errors.Join(source.Verify(file, c.item.Declared.Digest), file.Close()); err != nil {
				return 0, err
			}
		}
	}

	if asset.Kind == "" {
		return 0, errors.New("its format is unknown: --kind, or a column kind, imports it unopened")
	}

	// Move base up until it contains every file: a model may refer to files outside its own directory.
	for _, name := range c.files {
		for c.base != "." && !strings.HasPrefix(name, c.base+"/") {
			c.base = path.Dir(c.base)
		}
	}

	asset.File = strings.TrimPrefix(c.item.Path, c.base+"/")
	asset.Files = len(c.files)
	if err := c.computeDigest(); err != nil {
		return 0, err
	}
	return extent, asset.Validate()
}

// applyReport records the inspection of the item's file. A declared kind or attribute takes precedence over the
// measured one.
func (c *candidate) applyReport(report *inspect.Report) {
	c.files = append([]string{c.item.Path}, report.References...)
	c.edits = report.Edits
	c.thumbnail = report.Thumbnail
	c.fingerprint = report.Fingerprint
	c.note = report.Note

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

		// Apply the edits while copying: pieces alternates between the file's unchanged ranges and the replacements.
		var pieces []io.Reader
		size := info.Size()
		offset := int64(0)
		for _, edit := range c.edits[name] {
			pieces = append(pieces, io.NewSectionReader(file, offset, edit.From-offset), strings.NewReader(edit.Text))
			size += int64(len(edit.Text)) - (edit.To - edit.From)
			offset = edit.To
		}
		pieces = append(pieces, io.NewSectionReader(file, offset, info.Size()-offset))

		dst := w
		if len(c.files) > 1 {
			dst = archive
			err = archive.WriteHeader(&tar.Header{Name: strings.TrimPrefix(name, c.base+"/"), Size: size, Mode: 0o644})
		}
		if err == nil {
			_, err = io.Copy(dst, io.MultiReader(pieces...))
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

// batchBytes is the size at which a batch is uploaded. A larger asset has a batch of its own.
const batchBytes = 64 << 20

// batch holds the candidates of one upload.
type batch struct {
	candidates []*candidate
	bytes      int64
}

func (b *batch) fits(c *candidate) bool {
	return len(b.candidates) < api.MaxAssetBatch && b.bytes+c.asset.Bytes <= batchBytes
}

func (b *batch) add(c *candidate) {
	b.candidates = append(b.candidates, c)
	b.bytes += c.asset.Bytes
}

// upload writes the batch to a temporary file, so that the client can retry the request, and posts it.
func (b *batch) upload(ctx context.Context, client *api.Client) error {
	file, err := os.CreateTemp("", "hone-assets-")
	if err != nil {
		return err
	}
	defer file.Close()

	if err := os.Remove(file.Name()); err != nil { // so that not even a kill leaves it behind
		return err
	}

	buffered := bufio.NewWriterSize(file, 1<<16)
	if err := cmp.Or(b.write(buffered), buffered.Flush()); err != nil {
		return err
	}
	if _, err := file.Seek(0, io.SeekStart); err != nil {
		return err
	}

	_, err = client.ImportAssets(ctx, file)
	return err
}

// write writes the body of an upload: a tar archive with the JSON list of the assets, followed by each asset's content
// and thumbnail, which are named by the asset's index in that list.
func (b *batch) write(w io.Writer) error {
	out := tar.NewWriter(w)
	writeEntry := func(name string, content []byte) error {
		err := out.WriteHeader(&tar.Header{Name: name, Size: int64(len(content))})
		if err == nil {
			_, err = out.Write(content)
		}
		return err
	}

	list, err := json.Marshal(lists.Map(b.candidates, func(c *candidate) *loop.Asset { return &c.asset }))
	if err == nil {
		err = writeEntry(api.AssetBatchList, list)
	}
	if err != nil {
		return err
	}

	for i, c := range b.candidates {
		if err := out.WriteHeader(&tar.Header{Name: strconv.Itoa(i), Size: c.asset.Bytes}); err != nil {
			return err
		}
		// The header has the size from the first reading. If it has changed since, the write or the flush fails.
		if err := cmp.Or(c.writeContent(out), out.Flush()); err != nil {
			return fmt.Errorf("read asset %q again, which may have changed meanwhile: %w", c.asset.Name, err)
		}

		if c.thumbnail != nil {
			if err := writeEntry(strconv.Itoa(i)+api.ThumbnailSuffix, c.thumbnail); err != nil {
				return err
			}
		}
	}
	return out.Close()
}
