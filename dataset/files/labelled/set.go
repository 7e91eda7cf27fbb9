package labelled

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"hone/dataset/files/importing/folder"
	"hone/dataset/files/realdata"
	"hone/dataset/files/records"
	"hone/dataset/media/annotation"
	"hone/dataset/media/imagefile"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
)

// ErrNoLabels means that a folder has no labels of the kind that a format needs.
var ErrNoLabels = errors.New("has no labels")

// Set is a folder's labelled examples.
type Set struct {
	Dir      string
	Examples []Example
	// Source says what was read, and what was left out.
	Source *realdata.Set
	// Classes has the classes of the examples or of their objects, sorted.
	Classes []string
}

// Example is one labelled example.
type Example struct {
	// Path is that of its main file.
	Path string
	// ImageDigest is the SHA-256 of its picture's content. It is zero unless the format has pictures.
	ImageDigest loop.Digest
	// HasFileAsPicture is set if that content is the whole file at Path.
	HasFileAsPicture bool

	// labels is its picture without the content.
	labels *annotation.Picture
	read   func() (*Content, error)
	digest loop.Digest
}

// Content is an example with its labels. The format decides which field is set.
type Content struct {
	// Picture is for imagefolder, yolo and coco.
	Picture *annotation.Picture
	// Members is for files. They have the names that a generator would give them, and the main file comes first.
	Members []loop.Member
	// Record is for jsonl.
	Record records.Record

	// files has those from which Picture was read, if they have the standard names.
	files []loop.Member
	// lostOrientation is set if Picture lacks the EXIF orientation of its file, because the labels ignore that.
	lostOrientation bool
}

// AsSample returns the files that a generator would write for the example.
func (c *Content) AsSample() (members []loop.Member, err error) {
	files := map[string][]byte{}
	switch {
	case c.Members != nil:
		return c.Members, nil
	case c.Record != nil:
		return []loop.Member{c.Record.AsMember()}, nil
	case c.files != nil:
		return c.files, nil
	case c.Picture != nil:
		members = []loop.Member{{Ext: c.Picture.Name, Bytes: c.Picture.Content}}
		files, err = annotation.StandardFiles(c.Picture)
	}

	for _, name := range lists.SortedKeys(files) {
		members = append(members, loop.Member{Ext: name, Bytes: files[name]})
	}
	return members, err
}

// Read reads the examples of a folder for a format of training data, such as yolo.
func Read(dir string, options realdata.Options) (*Set, error) {
	set, err := list(dir, options)
	if err != nil {
		return nil, err
	}
	return set, set.verify()
}

// LacksLabels reports whether [Read] would return ErrNoLabels.
func LacksLabels(dir string, options realdata.Options) bool {
	_, err := list(dir, options)
	return errors.Is(err, ErrNoLabels)
}

// list finds the examples, which are not verified yet.
func list(dir string, options realdata.Options) (*Set, error) {
	options.Use = realdata.Training
	source, err := realdata.Open(dir, options)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", dir, err)
	}

	r := &reader{Set: Set{Dir: dir, Source: source}}
	layout := layouts[options.Format]
	if err := layout.read(r); err != nil {
		return nil, fmt.Errorf("%s: %w", dir, err)
	}
	if len(r.Examples) == 0 {
		suspicion, _ := source.SuspectMasks()
		return nil, fmt.Errorf("%s %w for the format %s, which needs %s within that folder%s%s",
			dir, ErrNoLabels, options.Format, layout.needs, humanize.Optional("; it has %s", source.LeftOut().String()),
			humanize.Optional(". %s", strings.TrimSuffix(suspicion, ".")))
	}

	source.Examples = r.found
	return &r.Set, nil
}

// Join returns the examples of two sets. Either may be nil.
func Join(a, b *Set) *Set {
	if a == nil || b == nil {
		return cmp.Or(a, b)
	}

	source := *a.Source
	source.Examples = slices.Concat(a.Source.Examples, b.Source.Examples)
	return &Set{
		Dir:      a.Dir + " and " + b.Dir,
		Examples: slices.Concat(a.Examples, b.Examples),
		Source:   &source,
		Classes:  lists.SortedKeys(lists.Set(slices.Concat(a.Classes, b.Classes))),
	}
}

// Needs describes the labels that a format needs.
func Needs(format string) string { return layouts[format].needs }

// verify reads each example, and sets its digest and the classes.
func (s *Set) verify() error {
	classes := map[string]bool{}
	for i := range s.Examples {
		example := &s.Examples[i]
		content, err := example.read()
		if err == nil && content.Picture != nil {
			err = imagefile.Damage(content.Picture.Content)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", example.Path, err)
		}
		example.digest, example.ImageDigest = content.digests()

		if picture := content.Picture; picture != nil {
			example.labels = withoutContent(picture)
			example.HasFileAsPicture = !content.lostOrientation
			s.Source.Examples[i].Class = picture.Class
			s.Source.Examples[i].Objects = picture.Objects
			classes[picture.Class] = true
			for _, object := range picture.Objects {
				classes[object.Class] = true
			}
		}
	}

	delete(classes, "")
	s.Classes = lists.SortedKeys(classes)
	return nil
}

// Paths returns the examples' main files.
func (s *Set) Paths() []string {
	return lists.Map(s.Examples, func(e Example) string { return e.Path })
}

// Load returns an example's content, which the caller may change.
func (e *Example) Load() (*Content, error) {
	content, err := e.read()
	var digest loop.Digest
	if err == nil {
		digest, _ = content.digests()
	}
	if err != nil || digest != e.digest {
		return nil, fmt.Errorf("%s or its labels changed during the run, so the arms would not be comparable: "+
			"run again with --fresh", e.Path)
	}
	return content, nil
}

// Labels returns an example's picture as [Read] has found it, but without the content. The caller may change it and the
// fields of its objects. It is nil unless the format has pictures.
func (e *Example) Labels() *annotation.Picture {
	if e.labels == nil {
		return nil
	}
	return withoutContent(e.labels)
}

func withoutContent(picture *annotation.Picture) *annotation.Picture {
	labels := *picture
	labels.Content = nil
	labels.Objects = slices.Clone(picture.Objects)
	return &labels
}

// digests identifies the whole example, and its picture's content.
func (c *Content) digests() (whole, image loop.Digest) {
	hash := sha256.New()
	described := Content{Record: c.Record}
	if c.Picture != nil {
		image = sha256.Sum256(c.Picture.Content)
		hash.Write(image[:])
		described.Picture = withoutContent(c.Picture)
	}
	_ = json.NewEncoder(hash).Encode(described) // its numbers and raw messages were validated when they were read
	for _, member := range c.Members {
		fmt.Fprintln(hash, member.Ext, len(member.Bytes))
		hash.Write(member.Bytes)
	}
	return loop.Digest(hash.Sum(nil)), image
}

// reader holds the state of one call of Read.
type reader struct {
	Set
	// found has an entry for each example, for the source's summary.
	found []realdata.Example
}

func (r *reader) add(main string, read func() (*Content, error)) {
	r.Examples = append(r.Examples, Example{Path: r.Source.Path(main), read: read})
	r.Source.MarkUsed(main)
	r.found = append(r.found, realdata.Example{Annotated: folder.Annotated{Image: main}})
}
