package labelled

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"

	"hone/dataset/files/importing/folder"
	"hone/dataset/files/realdata"
	"hone/dataset/media/annotation"
	"hone/dataset/media/imagefile"
	"hone/internal/lists"
	"hone/loop"
)

const needsObjects = "labels in a format such as COCO, YOLO, Pascal VOC or LabelMe, " +
	"a table with the columns filename, x and y in pixels, or the folders images and masks"

// layouts has a reader for each format of training data.
var layouts = map[string]struct {
	read  func(*reader) error
	needs string
}{
	"imagefolder": {(*reader).readClasses, "a folder for each class, or labels.csv with each file and its class"},
	"yolo":        {(*reader).readObjects, needsObjects},
	"coco":        {(*reader).readObjects, needsObjects},
	"files":       {(*reader).readFiles, "the layout of {data}, such as images and masks, or labels.txt with each file and its text"},
	"jsonl":       {(*reader).readTables, "a table, such as *.jsonl or *.csv, whose rows have the keys of the samples"},
}

// readClasses reads a list of files with their classes, or else a folder for each class.
func (r *reader) readClasses() error {
	err := r.Source.ReadClasses()
	examples := lists.Filter(r.Source.Examples, func(e realdata.Example) bool { return imagefile.HasExtension(e.Image) })
	lists.SortBy(examples, func(e realdata.Example) string { return e.Image })
	for _, example := range examples {
		r.add(example.Image, func() (*Content, error) {
			return r.asPicture(r.members(example.Image, nil, map[string][]byte{"class.txt": []byte(example.Class)}))
		})
	}
	return err
}

// readObjects reads boxes, polygons and keypoints in any known format, or else masks.
func (r *reader) readObjects() error {
	if err := r.Source.ReadObjects(); err != nil {
		return err
	}
	if r.Source.NeedsMasks() {
		return r.readMasks()
	}

	for _, example := range r.Source.Examples {
		r.add(example.Image, func() (*Content, error) {
			picture, err := example.Read(r.Source.Files)
			return &Content{Picture: picture, lostOrientation: example.IgnoresOrientation}, err
		})
	}
	return nil
}

func (r *reader) readMasks() error {
	err := r.Source.ReadMasks()
	for _, example := range r.Source.Examples {
		r.add(example.Image, func() (*Content, error) { return r.asPicture(r.members(example.Image, example.Masks, nil)) })
	}
	return err
}

// readFiles reads images or sounds with any labels: further files, a list of texts, objects, or else class folders.
func (r *reader) readFiles() error {
	source := r.Source
	source.KeepMainFiles()
	objects, objectsErr := r.objectFiles()
	areRows := source.Format == folder.FormatRows
	texts, listErr := source.ReadList("text")
	rows := source.ReadRows()
	companions, companionsErr := source.Companions()
	for _, err := range []error{objectsErr, listErr, companionsErr} {
		if err != nil && (len(rows) == 0 || !errors.Is(err, folder.ErrUnclearColumns)) { // the trainer knows them
			return err
		}
	}

	source.Format = cmp.Or(source.Format, "files")
	hasObjects := len(objects) > 0 && !areRows
	classes := source.ClassFolders()
	hasOnlyRows := !hasObjects && len(companions)+len(texts) == 0
	for _, main := range source.Images {
		labels := map[string][]byte{}
		if hasObjects {
			maps.Copy(labels, objects[main])
		}
		others := companions[main]
		if text, isListed := texts[main]; isListed {
			labels["text.txt"] = []byte(text)
		}
		if class := classes[main]; class != "" && !hasObjects && len(others)+len(texts) == 0 {
			labels["class.txt"] = []byte(class)
		}
		if rows[main] != nil && (hasOnlyRows || len(labels)+len(others) > 0) {
			labels[folder.RowsMember] = rows[main]
			maps.Copy(labels, objects[main])
		}

		if len(labels)+len(others) > 0 {
			source.MarkUsed(others...)
			r.add(main, func() (*Content, error) { return r.members(main, others, labels) })
		}
	}
	return nil
}

// objectFiles returns the objects of each image, in the files that a generator would write.
func (r *reader) objectFiles() (map[string]map[string][]byte, error) {
	if err := r.Source.ReadObjectsBesideTexts(); err != nil {
		return nil, err
	}

	files := map[string]map[string][]byte{}
	for _, example := range r.Source.Examples {
		picture, err := example.Read(r.Source.Files)
		if err == nil {
			files[example.Image], err = annotation.StandardFiles(picture)
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", example.Image, err)
		}
	}
	return files, nil
}

// members reads an example's files. labels has further members by their names, for which files take precedence.
func (r *reader) members(main string, others []string, labels map[string][]byte) (*Content, error) {
	content := &Content{}
	files := map[string]string{}
	for _, file := range append([]string{main}, others...) {
		name := r.memberName(file, main)
		if files[name] != "" && name == maskMember {
			return nil, r.Source.TwoMasksError(main, files[name], file)
		}
		if files[name] != "" {
			return nil, fmt.Errorf("both %s and %s belong to it: keep one", files[name], file)
		}
		files[name] = file

		data, err := fs.ReadFile(r.Source.Files, file)
		if err == nil && name == maskMember && folder.Type(file) != "png" {
			data, err = r.maskAsPNG(loop.Member{Ext: file, Bytes: data})
		}
		if err != nil {
			return nil, err
		}
		content.Members = append(content.Members, loop.Member{Ext: name, Bytes: data})
	}

	for _, name := range lists.SortedKeys(labels) {
		if files[name] == "" {
			content.Members = append(content.Members, loop.Member{Ext: name, Bytes: labels[name]})
		}
	}
	return content, nil
}

const maskMember = "mask.png"

func (r *reader) maskAsPNG(file loop.Member) ([]byte, error) {
	plane, err := r.Source.Meaning().ReadPlane(file)
	if err != nil {
		return nil, err
	}
	return plane.PNG()
}

// memberName returns the name that a generator would give a file: depth/7.npy is depth.npy.
func (r *reader) memberName(file, main string) string {
	fileType := folder.Type(file)
	isBesideMain := path.Dir(file) == path.Dir(main)
	switch {
	case file == main && imagefile.HasExtension(file):
		return "image." + fileType
	case r.Source.IsMask(file):
		return maskMember
	case isBesideMain && fileType == "txt":
		return "text.txt"
	case isBesideMain:
		return folder.Extension(file)
	}
	return path.Base(path.Dir(file)) + "." + fileType
}

// asPicture converts the result of members.
func (r *reader) asPicture(content *Content, err error) (*Content, error) {
	if err != nil {
		return nil, err
	}
	picture, err := r.Source.Meaning().ReadImported(content.Members)
	if err == nil && picture == nil {
		err = imagefile.ErrUnreadable
	}
	return &Content{Picture: picture, files: content.Members}, err
}
