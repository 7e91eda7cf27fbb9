package importing

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"image"
	"io/fs"
	"path/filepath"
	"slices"

	"hone/dataset/files/realdata"
	"hone/dataset/media/annotation"
	"hone/dataset/media/imagefile"
	"hone/dataset/media/quality/neighbours"
	"hone/dataset/media/quality/objects"
	"hone/internal/lists"
	"hone/loop"
)

// maxStoredBoxes bounds the boxes of one photograph. An erasure finds a renamed copy only if its labels are small.
const maxStoredBoxes = 256

// Labelled are the photographs of a folder that have boxes or masks, without those for validation or testing. Each is
// imported with a file boxes.json. Of many photographs, a fixed random subset is used.
type Labelled struct {
	Images
	// Objects counts the objects.
	Objects int
	// IsWholeFolder is set if the photographs can stand for their folder: they are enough, and few others lack labels.
	IsWholeFolder bool

	set *realdata.Set
}

// objectReader returns the objects of a photograph, given its content, in the pixels of the upright image.
type objectReader func(content []byte) ([]annotation.Object, error)

// FindLabelled reads the labels of a folder's split for training. A folder without boxes or masks is no error.
func FindLabelled(ctx context.Context, dir string, options realdata.Options) (*Labelled, error) {
	options.Use = realdata.Training
	set, err := realdata.Open(dir, options)
	if err != nil {
		return nil, err
	}
	readers, err := objectReaders(set, options.Format)
	if err != nil {
		return nil, err
	}

	m := &Labelled{Images: Images{dir: set.Dir, boxes: map[string][]byte{}}, set: set}
	paths := set.WithoutEvaluationFolders(lists.SortedKeys(readers))
	shuffle(paths)

	hasher := sha256.New()
	seen := map[loop.Digest]bool{}
	empty := 0
	for _, path := range paths {
		if m.Len() == objects.MaxPhotographs || ctx.Err() != nil {
			break
		}
		digest, boxes, err := m.readBoxes(path, readers[path])
		if err != nil {
			m.Skipped = append(m.Skipped, fmt.Sprintf("%s: %v", path, err))
			continue
		}

		// Photographs without objects serve the camera, but must not crowd out the others.
		if len(boxes) == 0 {
			empty++
		}
		if seen[digest] || (len(boxes) == 0 && empty > objects.MaxPhotographs/2) {
			continue
		}
		seen[digest] = true

		m.boxes[path], err = json.Marshal(boxes)
		if err != nil {
			return nil, err
		}
		m.paths = append(m.paths, path)
		m.Objects += len(boxes)
		fmt.Fprintf(hasher, "%q %s %s\n", path, digest, m.boxes[path])
	}

	m.Digest = loop.Digest(hasher.Sum(nil))
	m.IsWholeFolder = m.Len() >= neighbours.MinReal && len(set.Images)-len(readers) < neighbours.MinReal
	return m, ctx.Err()
}

// objectReaders returns a reader for each image that has labels of objects or, if none has, a mask.
func objectReaders(set *realdata.Set, format string) (map[string]objectReader, error) {
	read := set.ReadObjects
	if format == "files" {
		read = set.ReadObjectsBesideTexts
	}
	if err := read(); err != nil {
		return nil, err
	}
	if set.NeedsMasks() {
		return maskReaders(set)
	}

	readers := map[string]objectReader{}
	for _, example := range set.Examples {
		readers[example.Image] = func(content []byte) ([]annotation.Object, error) {
			picture, err := example.Read(set.Files)
			if err != nil {
				return nil, err
			}
			return picture.UprightBoxes(content), nil
		}
	}
	return readers, nil
}

func maskReaders(set *realdata.Set) (map[string]objectReader, error) {
	err := set.ReadMasks()
	readers := map[string]objectReader{}
	for _, example := range set.Examples {
		readers[example.Image] = func(content []byte) ([]annotation.Object, error) {
			mask, err := fs.ReadFile(set.Files, example.Masks[0])
			// Images are decoded by their content, so any known name serves.
			located, _ := annotation.Locate([]loop.Member{{Ext: "image.png", Bytes: content}, {Ext: "mask.png", Bytes: mask}})
			return located, err
		}
	}
	return readers, err
}

// storedBox is an entry of boxes.json.
type storedBox struct {
	Class string         `json:"class"`
	Box   annotation.Box `json:"box"`
}

// readBoxes returns a photograph's digest, and its boxes in the pixels of its stored copy.
func (m *Labelled) readBoxes(path string, read objectReader) (loop.Digest, []storedBox, error) {
	content, file, err := m.read(context.Background(), path) // an image waits for nothing
	if err != nil {
		return loop.Digest{}, nil, err
	}
	located, err := read(content)

	size := image.Pt(file.Width, file.Height)
	boxes := []storedBox{}
	for _, o := range located {
		o.Box = o.Box.Scaled(size, imagefile.ReducedSize(size))
		if o.HasArea() {
			boxes = append(boxes, storedBox{Class: cmp.Or(o.Class, "object"), Box: o.Box})
		}
	}
	boxes = objects.Subset(boxes, maxStoredBoxes, func(b storedBox) string { return b.Class })
	return sha256.Sum256(content), boxes, err
}

// HasLabelsElsewhere reports whether all label files lie beside the folder, and not within it.
func (m *Labelled) HasLabelsElsewhere() bool {
	return len(m.set.LabelFiles) > 0 && !slices.ContainsFunc(m.set.LabelFiles, filepath.IsLocal)
}
