package export

import (
	"fmt"
	"iter"
	"os"
	"path"
	"path/filepath"
	"strconv"
	"strings"

	"hone/dataio/importing/folder"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
)

// convertedDir has the validation data in the layout of the samples, if the user's are in another. val still leads to
// the originals.
const convertedDir = "val_converted"

// convertedValidation returns the validation data if they have objects in another format than the folder's, or nil.
func (f *Folder) convertedValidation() *validationSet {
	if f.triedConverting {
		return f.converted
	}
	f.triedConverting = true

	var err error
	f.converted, err = readForConversion(f.Validation, f.Format)
	if err != nil {
		problem, _, _ := strings.Cut(err.Error(), ": add {") // that remedy is for a generator's command
		f.Warn(fmt.Sprintf("The validation data are not converted to %s, because of the %s.", f.Format, problem))
	}
	return f.converted
}

// ConvertedCOCO returns the COCO file into which the validation data were converted, or "".
func (f *Folder) ConvertedCOCO() string {
	if f.converted == nil || f.Format != "coco" {
		return ""
	}
	return filepath.Join(f.Dir, convertedDir, annotationsFile)
}

func readForConversion(dir, format string) (*validationSet, error) {
	search := &folder.Search{Files: os.DirFS(dir), Skip: []string{strings.ToUpper(format)}}
	search.Paths, _ = folder.List(search.Files) // what cannot be listed is left to the trainer
	search.Names, _, _ = folder.ReadYOLO(dir)   // without them, reading YOLO labels fails
	found, err := folder.ReadAnnotations(search)
	if found == nil {
		return nil, err
	}

	v := &validationSet{images: path.Join(convertedDir, imagesDir), file: dir, hasBoxes: true}
	stemOf := func(file string) string { return strings.TrimSuffix(file, path.Ext(file)) }
	stems := lists.Set(lists.Map(found.Images, func(a folder.Annotated) string { return stemOf(path.Base(a.Image)) }))
	classes := map[string]loop.ObjectClass{}
	for _, image := range found.Images {
		picture, err := image.Read(search.Files)
		if err != nil {
			return nil, err
		}

		// Outcomes name the images, so they keep their names if those are unique.
		name := path.Base(image.Image)
		if len(stems) < len(found.Images) {
			name = strings.ReplaceAll(image.Image, "/", "_")
		}
		v.records = append(v.records, imageRecord{File: name, Width: picture.Width, Height: picture.Height, Objects: picture.Objects})
		v.sources = append(v.sources, filepath.Join(dir, image.Image))

		for _, object := range picture.Objects {
			isUnwritten := object.Crowd && format == "yolo"
			if !isUnwritten && len(classes[object.Class].Keypoints) == 0 {
				classes[object.Class] = loop.ObjectClass{Name: object.Class, Keypoints: object.Order}
			}
		}
	}
	if len(classes) == 0 {
		return nil, fmt.Errorf("labels, which have no object in %s", humanize.Count(len(found.Images), "image"))
	}

	firstID := boolToInt(format == "coco")
	v.classes = lists.SortedValues(classes)
	v.ids = lists.Tabulate(len(v.classes), func(i int) string { return strconv.Itoa(firstID + i) })
	return v, nil
}

// linkConverted links the images of the validation data into convertedDir, and returns that folder with their records.
// dir is "" if the data need no conversion.
func (e *Export) linkConverted(index *classIndex) (dir string, _ iter.Seq2[imageRecord, error], _ error) {
	v := e.validation
	if v == nil || v.records == nil {
		return "", nil, nil
	}

	dir = filepath.Join(e.target.dir, convertedDir)
	if err := os.MkdirAll(filepath.Join(dir, imagesDir), 0o777); err != nil {
		return "", nil, err
	}
	for i, record := range v.records {
		if err := os.Symlink(v.sources[i], filepath.Join(dir, imagesDir, record.File)); err != nil {
			return "", nil, err
		}
	}

	// The index has the classes of the validation data first, in the samples' spelling.
	spelling := map[string]string{}
	for i, class := range v.classes {
		spelling[class.Name] = index.classes[i].Name
	}
	return dir, func(yield func(imageRecord, error) bool) {
		for _, record := range v.records {
			record.Objects = append(record.Objects[:0:0], record.Objects...)
			for i := range record.Objects {
				record.Objects[i].Class = spelling[record.Objects[i].Class]
			}
			if !yield(record, nil) {
				return
			}
		}
	}, nil
}
