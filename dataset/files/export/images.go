package export

import (
	"bufio"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"

	"hone/api"
	"hone/dataset/files/importing/folder"
	"hone/dataset/media/annotation"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
)

// imagesDir holds the images in formats that store one file per sample.
const imagesDir = "images"

// imageRecord is one line of a shard that lists images. SHA256 is the digest of the image file, and Sample that of the
// whole sample.
type imageRecord struct {
	File    string              `json:"file"` // relative to target.imageRoot
	SHA256  loop.Digest         `json:"sha256"`
	Width   int                 `json:"width"`
	Height  int                 `json:"height"`
	Sample  loop.Digest         `json:"sample"`
	Weight  jsonFloat           `json:"importance_weight"`
	Objects []annotation.Object `json:"objects"`
	api.MadeBy
	api.InBlock
	// Example is the name under which the image was imported. Unlabelled is set if the image has no labels.
	Example    string `json:"example,omitempty"`
	Unlabelled bool   `json:"unlabelled,omitempty"`
	// Rotated is set if the image has an EXIF orientation.
	Rotated bool `json:"rotated,omitempty"`
	// Outside counts the labels that were clipped to the image.
	Outside annotation.OutOfBounds `json:"outside,omitzero"`
	// BoxedPoints counts the objects whose boxes were made for their keypoints.
	BoxedPoints int `json:"boxed_points,omitempty"`
	// In the format files, Others has the digests of the sample's further files, and Text the content of its text.txt.
	Others map[string]loop.Digest `json:"others,omitempty"`
	Text   *string                `json:"text,omitempty"`
	// Class is set only in that format too.
	Class string `json:"class,omitempty"`
	// Call is the folder that has the files of the sample's call, and NameInCall its path as that call wrote it.
	Call       string `json:"call,omitempty"`
	NameInCall string `json:"name_in_call,omitempty"`
}

// clip restricts the objects to the image. It affects only labels that were imported from COCO or YOLO: all others were
// clipped when they were read.
func (r *imageRecord) clip() {
	for i := range r.Objects {
		r.Outside.Add(r.Objects[i].Clip(r.Width, r.Height))
	}
}

// boxPoints gives a box to the objects that have only keypoints.
func (r *imageRecord) boxPoints() {
	r.Objects = slices.Clone(r.Objects)
	for i := range r.Objects {
		r.BoxedPoints += lists.OneIf(r.Objects[i].BoxPoints(r.Width, r.Height))
	}
}

// imageWriter writes each sample's image to its own file, and a shard that lists the images with their annotations.
type imageWriter struct {
	lines *json.Encoder
	e     *Export
	bytes int64 // total size of the image files
	// files and records are what the next flush writes.
	files   []pendingFile
	records []*imageRecord
}

// pendingFile is a file of a sample that is not written yet. setDigest completes its record.
type pendingFile struct {
	path      string
	content   []byte
	setDigest func(loop.Digest)
	// link, if set, replaces content.
	link *pendingLink
}

// pendingLink names an existing file.
type pendingLink struct {
	to     string
	digest loop.Digest
}

func (f *pendingFile) write() (loop.Digest, error) {
	if err := os.MkdirAll(filepath.Dir(f.path), 0o777); err != nil {
		return loop.Digest{}, err
	}
	if f.link != nil {
		return f.link.digest, linkOrCopy(f.link.to, f.path)
	}
	return sha256.Sum256(f.content), writeAtomic(f.path, f.content)
}

// flush writes and hashes the pending files on all cores, and then writes the lines of their records. Files are not
// synced individually: a rerun detects a file lost in a power failure by its digest.
func (w *imageWriter) flush() error {
	files := w.files
	records := w.records
	w.files = nil
	w.records = nil

	digests := make([]loop.Digest, len(files))
	errs := make([]error, len(files))
	lists.ParallelFor(runtime.GOMAXPROCS(0))(len(files), func(i int) { digests[i], errs[i] = files[i].write() })
	if err := cmp.Or(errs...); err != nil {
		return err
	}

	for i, f := range files {
		f.setDigest(digests[i])
		w.bytes += int64(len(f.content))
	}
	for _, record := range records {
		if err := w.lines.Encode(record); err != nil {
			return err
		}
	}
	return nil
}

func beginImages(out io.Writer, e *Export) shardWriter {
	return &imageWriter{lines: json.NewEncoder(out), e: e}
}

// write writes each sample's image file, and its line of the shard.
func (w *imageWriter) write(group []entry, _ []string) error {
	for _, item := range group {
		reader := w.e.options.Reading.Masks.Read
		imported := item.row.Example != "" && item.row.Generator == "" // the user's own data, not a generator's
		if imported {
			reader = w.e.options.Reading.Masks.ReadImported
		}

		members := item.sample.Members
		if w.e.options.Format == imageFolder { // its rows need not be objects
			members = lists.Filter(members, func(m loop.Member) bool { return m.Ext != folder.RowsMember })
		}
		annotated, err := folder.ReadPicture(members, reader)
		if err != nil && imported {
			return fmt.Errorf("example %s: %w", humanize.Printable(item.row.Example), err)
		}

		if err != nil {
			return fmt.Errorf(
				"%s: %w; hone sample withdraw %s withdraws it, and hone dataset publish creates a version without it; the labels gate rejects such samples",
				item.row.Key, err, item.row.Digest)
		}

		if err := w.addPicture(item.row, annotated, imported); err != nil {
			return err
		}
	}
	return w.flush()
}

// addPicture prepares an image file and its line of the shard, for flush. annotated is nil if the sample has no image.
func (w *imageWriter) addPicture(row *api.Row, annotated *annotation.Picture, imported bool) error {
	// A sample is labelled if it has boxes, keypoints or a mask. An imported image may lack them, because YOLO has
	// no label file for an image without objects.
	labelled := annotated != nil && slices.ContainsFunc(annotated.Kinds, annotation.Kind.Locates)
	class := ""
	var err error
	if w.e.options.Format == imageFolder {
		class, err = w.e.classFolderOf(row, annotated)
	} else if annotated == nil || (!labelled && !imported) {
		err = w.e.unlabelledError()
	}
	if err != nil {
		return fmt.Errorf("%s: %w", row.Key, err)
	}

	if w.e.options.Format != imageFolder {
		w.e.askAboutMask(cmp.Or(row.Example, "a sample"), annotated.MaskDoubt)
	}

	_, ext, _ := strings.Cut(annotated.Name, ".")
	if ext == "jpe" || ext == "jfif" { // Ultralytics would skip such files
		ext = "jpg"
	}

	record := imageRecord{
		File:       filepath.Join(class, row.Key+"."+ext),
		Width:      annotated.Width,
		Height:     annotated.Height,
		Sample:     row.Digest,
		Weight:     jsonFloat(row.Weight),
		Objects:    annotated.Objects,
		MadeBy:     row.MadeBy,
		InBlock:    row.InBlock,
		Example:    row.Example,
		Unlabelled: !labelled,
		Rotated:    annotated.Orientation != 1, // 1 is upright
		Outside:    annotated.OutOfBounds,
	}
	record.boxPoints()
	for i := range record.Objects { // boxPoints has copied them
		record.Objects[i].Class = w.e.renaming.present(record.Objects[i].Class)
	}

	w.files = append(w.files, pendingFile{
		path:      filepath.Join(w.e.target.imageRoot(), record.File),
		content:   annotated.Content,
		setDigest: func(digest loop.Digest) { record.SHA256 = digest },
	})
	w.records = append(w.records, &record)
	return nil
}

// imageRoot returns the folder of the images, or that of the folders for classes or for kinds of files.
func (t *target) imageRoot() string {
	if t.head.TrainFolder {
		return filepath.Join(t.dir, trainDir)
	}
	if t.head.Format == imageFolder || t.head.Format == plainFiles {
		return t.dir
	}
	return filepath.Join(t.dir, imagesDir)
}

// classFolderOf returns the folder of a sample's image, which is nil if it has none.
func (e *Export) classFolderOf(row *api.Row, image *annotation.Picture) (string, error) {
	if image == nil {
		return "", errors.New("it has no image, such as image.png: choose another format")
	}

	class := e.classOf(row, image.Class)
	switch {
	case class == "":
		return "", errors.New("it has no class: name the class factor in quota_by, or write class.txt")
	case !canNameFolder(class):
		return "", fmt.Errorf("the class %q cannot name a folder: rename it", class)
	}
	return class, nil
}

// splitName matches the names of folders that `datasets` takes for a split, unless it is told the files.
var splitName = regexp.MustCompile(
	`(^|[-._ 0-9])(train|training|validation|valid|val|dev|test|testing|eval|evaluation)($|[-._ 0-9])`)

// classFolderWarnings names the classes of an image folder with which `datasets` loads only some samples.
func classFolderWarnings(classes []string) (warnings []string) {
	if class, ok := lists.First(classes, splitName.MatchString); ok {
		warnings = append(warnings, fmt.Sprintf(`Hugging Face's load_dataset("imagefolder", data_dir=DIR) takes the `+
			`class %q for a split. Pass data_files="DIR/*/*" instead, where DIR has the classes.`, class))
	}
	if class, ok := lists.First(classes, func(class string) bool { return strings.HasPrefix(class, "__") }); ok {
		warnings = append(warnings, fmt.Sprintf("Hugging Face's load_dataset skips the class %q, because it starts "+
			"with two underscores. Rename it.", class))
	}
	return warnings
}

func finishImageFolder(_ context.Context, e *Export) error {
	for _, warning := range classFolderWarnings(subfolders(e.target.imageRoot())) {
		e.progress.Note("Warning: %s", warning)
	}
	return e.addClassFolders()
}

func (e *Export) unlabelledError() error {
	return invalid.Errorf("",
		"a sample for --format %s has an image and boxes.json, keypoints.json or mask.png, or was imported with COCO or YOLO labels",
		e.options.Format).
		WithRemedy("docs/generators.md describes these files; webdataset and parquet accept any files")
}

func (w *imageWriter) end() (Shard, error) { return Shard{Bytes: w.bytes}, nil }

// writeAtomic writes a small file under a temporary name and renames it. It does not sync.
func writeAtomic(path string, content []byte) error {
	partial := filepath.Join(filepath.Dir(path), "."+filepath.Base(path)+partialSuffix)
	err := os.WriteFile(partial, content, 0o666)
	if err == nil {
		err = os.Rename(partial, path)
	}
	if err != nil {
		_ = os.Remove(partial)
	}
	return err
}

// imagesIntact reports whether all images that a shard lists exist and match their digests.
func (t *target) imagesIntact(shard Shard) (bool, error) {
	for record, err := range t.imageRecords(shard) {
		if err != nil {
			return false, err
		}

		files := map[string]loop.Digest{record.File: record.SHA256}
		maps.Copy(files, record.Others)
		for file, want := range files {
			digest, err := hashFile(filepath.Join(t.imageRoot(), file))
			if errors.Is(err, fs.ErrNotExist) || (err == nil && digest != want) {
				return false, nil
			}
			if err != nil {
				return false, err
			}
		}
	}
	return true, nil
}

// imageRecords iterates over the lines of the given shards, in order.
func (t *target) imageRecords(shards ...Shard) iter.Seq2[imageRecord, error] {
	return func(yield func(imageRecord, error) bool) {
		for _, shard := range shards {
			file, err := os.Open(t.shardPath(shard.File))
			if err != nil {
				yield(imageRecord{}, err)
				return
			}

			lines := json.NewDecoder(bufio.NewReader(file))
			for range shard.Samples {
				var record imageRecord
				err := lines.Decode(&record)
				if !yield(record, err) || err != nil {
					_ = file.Close()
					return
				}
			}
			_ = file.Close()
		}
	}
}
