package export

import (
	"encoding/json"
	"image"
	"iter"
	"path/filepath"

	"hone/dataset/media/annotation"
	"hone/internal/lists"
	"hone/loop"
)

// Example is a sample or a real example, as a [Folder] gives it to a trainer.
type Example struct {
	Key    string
	IsReal bool
	// Digest and Place are zero for a real example.
	Digest loop.Digest
	Place  loop.Place

	// Row is its line in the format jsonl, without Hone's metadata. The fields below are for the other formats.
	Row map[string]any
	// Files has the paths of its files, the main one first.
	Files []string
	// SHA256 is that of the main file. Size is zero unless that is an image whose size is known.
	SHA256  loop.Digest
	Size    image.Point
	Class   string
	Text    *string
	Objects []annotation.Object
	// LabelFiles has the digests of the further files in the format files, by their folders.
	LabelFiles map[string]loop.Digest
}

// Examples yields what the last Update has written, by key. It omits the repetitions of real examples.
func (f *Folder) Examples() iter.Seq[Example] {
	return func(yield func(Example) bool) {
		for _, key := range lists.SortedKeys(f.samples) {
			if !f.isRepetition(key) && !yield(f.example(key)) {
				return
			}
		}
	}
}

func (f *Folder) example(key string) Example {
	sample := f.samples[key]
	example := Example{Key: key, IsReal: f.IsReal(key), Digest: sample.digest, Place: sample.place}
	if f.Format == "jsonl" {
		_ = json.Unmarshal(sample.line, &example.Row) // a writer has encoded it
		delete(example.Row, metadataKey)
		return example
	}

	record := f.recordOf(key)
	example.SHA256 = record.SHA256
	example.Size = image.Pt(record.Width, record.Height)
	example.Text = record.Text
	example.Objects = record.Objects

	root := filepath.Join(f.Dir, imagesDir)
	switch f.Format {
	case imageFolder:
		root = f.classDir("")
		example.Class = filepath.Dir(record.File)
	case plainFiles:
		root = f.Dir
		example.Class = record.Class
		example.LabelFiles = map[string]loop.Digest{}
	}

	example.Files = []string{filepath.Join(root, record.File)}
	for file, digest := range record.Others {
		example.Files = append(example.Files, filepath.Join(root, file))
		example.LabelFiles[filepath.Dir(file)] = digest
	}
	return example
}
