package export

import (
	"iter"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"hone/dataset/files/importing/folder"
	"hone/dataset/files/realdata"
	"hone/internal/lists"
	"hone/loop"
)

// convertedDir has the validation data in the layout of the samples, if the user's are in another. val still leads to
// the data in their own layout.
const convertedDir = "val_converted"

// ConvertedCOCO returns the COCO file that was written from the validation data, or "". An evaluation set that is named
// after another of their splits has none.
func (f *Folder) ConvertedCOCO(evalSet string) string {
	if f.real == nil || f.real.HasOtherSplitFor(evalSet) {
		return ""
	}
	if file := f.reducedCOCO(); file != "" {
		return filepath.Join(f.Dir, validationDir, file)
	}
	if !f.isConverted || f.Format != "coco" {
		return ""
	}
	return filepath.Join(f.Dir, convertedDir, annotationsFile)
}

// COCOFileOf returns the file of a [Folder] in the format coco that has the labels of a result of [ReadValidation].
func COCOFileOf(name string, set *realdata.Set) string {
	f := &Folder{Format: "coco", Validation: filepath.Clean(name), real: set}
	f.readValidation(nil)
	if f.isConverted {
		return path.Join(convertedDir, annotationsFile)
	}
	return validationDir + "/" + set.Numbering.File // it may begin with ".."
}

// convert takes the images and objects of a set. Classes without numbers are numbered alphabetically.
func (v *validationSet) convert(set *realdata.Set, format string, generated []loop.ObjectClass) {
	v.images = path.Join(convertedDir, imagesDir)
	v.source = set
	names := convertedNames(set)
	classes := map[string]loop.ObjectClass{}
	v.hasPolygons = v.hasPolygons || set.Format == realdata.FormatMasks
	for i, e := range set.Examples {
		record := imageRecord{File: names[i], Width: e.Width, Height: e.Height, Objects: e.Objects}
		if fitted, err := fitPoints(e.Objects, generated); err == nil && v.file == "" { // renumber warns of other names
			record.Objects = fitted
		}
		record.boxPoints()
		v.records = append(v.records, record)

		for _, object := range record.Objects {
			v.hasPolygons = v.hasPolygons && (len(object.Polygons()) > 0 || object.Runs != nil)
			isUnwritten := object.Crowd && format == "yolo"
			if !isUnwritten && len(classes[object.Class].Keypoints) == 0 {
				classes[object.Class] = loop.ObjectClass{Name: object.Class, Keypoints: object.Order}
			}
		}
	}
	v.hasBoxes = !v.hasPolygons

	if v.file == "" && len(classes) > 0 {
		firstID := lists.OneIf(format == "coco")
		v.file = set.Dir
		v.classes = lists.SortedValues(classes)
		v.ids = lists.Tabulate(len(v.classes), func(i int) string { return strconv.Itoa(firstID + i) })
	}
}

// convertedNames returns a name without folders for each example. Outcomes name the images, so they keep their names if
// those are unique.
func convertedNames(set *realdata.Set) []string {
	root := set.SplitRoot()
	stems := lists.Set(lists.Map(set.Examples, func(e realdata.Example) string { return folder.Stem(e.Image) }))
	return lists.Map(set.Examples, func(e realdata.Example) string {
		if len(stems) == len(set.Examples) {
			return withUsualExtension(path.Base(e.Image))
		}
		return withUsualExtension(strings.ReplaceAll(strings.TrimPrefix(e.Image, root+"/"), "/", "_"))
	})
}

// withUsualExtension renames the JPEG files that Ultralytics and torchvision would skip.
func withUsualExtension(file string) string {
	if fileType := folder.Type(file); fileType == "jpe" || fileType == "jfif" {
		return strings.TrimSuffix(file, path.Ext(file)) + ".jpg"
	}
	return file
}

// convertListedClasses sorts validation images into class folders, if a list has their classes. generated has those of
// the samples.
func (f *Folder) convertListedClasses(generated []string) error {
	set := f.real
	if set.Format == realdata.FormatClassFolders || set.Examples == nil {
		return nil
	}

	listed := lists.SortedKeys(lists.Set(lists.Map(set.Examples, func(e realdata.Example) string { return e.Class })))
	spelled := respell(lists.Map(listed, f.renaming.present), generated)
	if warning := compareClasses(generated, spelled); warning != "" {
		f.Warn(warning)
	}
	if len(lists.Filter(spelled, canNameFolder)) < len(spelled) {
		return nil
	}

	for i, name := range convertedNames(set) {
		example := set.Examples[i]
		dir := filepath.Join(f.Dir, convertedDir, spelled[slices.Index(listed, example.Class)])
		if err := os.MkdirAll(dir, 0o777); err != nil {
			return err
		}
		if err := os.Symlink(set.Path(example.Image), filepath.Join(dir, name)); err != nil {
			return err
		}
	}
	return nil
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
		if err := placeImage(v.source, v.source.Examples[i], filepath.Join(dir, imagesDir, record.File)); err != nil {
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

// placeImage links an example's image, or copies it without an EXIF orientation that its labels ignore.
func placeImage(set *realdata.Set, example realdata.Example, to string) error {
	if !example.IgnoresOrientation {
		return os.Symlink(set.Path(example.Image), to)
	}
	picture, err := example.Read(set.Files)
	if err != nil {
		return err
	}
	return writeAtomic(to, picture.Content)
}
