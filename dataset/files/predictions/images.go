package predictions

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"strings"

	"hone/dataset/files/groundtruth"
	"hone/dataset/media/detection"
	"hone/internal/lists"
)

// This file decides which image each row of a table is about. A number may be an image's ID in a COCO file, or the stem
// of another image, so one reading must hold for the whole table.

// The ways in which a table names its images.
const (
	byIDs   = "IDs"
	byFiles = "files"
)

// Images are the images that a model was applied to.
type Images struct {
	files []string
	index *groundtruth.Index
	byID  map[string]string
	// sharedIDs is the error for a table with IDs if several images have the same.
	sharedIDs error
}

// NewImages returns the files of one folder.
func NewImages(files []string) *Images {
	return &Images{files: files, index: groundtruth.NewIndex("", files)}
}

// ImagesOf returns the examples of a ground truth. Each is known by its File.
func ImagesOf(truth *groundtruth.Set) *Images {
	return &Images{files: lists.Map(truth.Examples, func(e groundtruth.Example) string { return e.File }), index: truth.Index}
}

// UseIDs lets a table name the images by their IDs in a ground truth. files has the image of each example, or "".
func (m *Images) UseIDs(truth *groundtruth.Set, files []string) {
	if !truth.IsCOCO {
		return
	}
	m.byID = map[string]string{}
	for i, example := range truth.Examples {
		m.byID[example.ID] = files[i]
	}
	if labels := truth.Source.LabelFiles; len(labels) > 1 && len(m.byID) < len(truth.Examples) {
		m.sharedIDs = fmt.Errorf("its image IDs may be those of %s or of %s: name one as the ground truth",
			truth.Source.Path(labels[0]), truth.Source.Path(labels[1]))
	}
	delete(m.byID, "")
}

// ByName returns a [Source].Find for the files of one folder.
func ByName(files []string) func(name string) string {
	images := NewImages(files)
	return func(name string) string {
		image, _ := images.find(byFiles, name) // an ambiguous name refers to no image
		return image
	}
}

// find returns the image that a name refers to in one reading, or "".
func (m *Images) find(reading, name string) (string, error) {
	if reading == byIDs {
		if image := m.byID[strings.TrimSuffix(name, ".0")]; image != "" {
			return image, m.sharedIDs
		}
		return "", nil
	}

	file, err := m.index.FindImage(name)
	if file < 0 {
		return "", err
	}
	return m.files[file], nil
}

// mayName reports whether a name refers to an image in either reading.
func (m *Images) mayName(name string) bool {
	image, err := m.find(byFiles, name)
	withID, _ := m.find(byIDs, name)
	return image != "" || err != nil || withID != ""
}

// StrayError is the error for a row about none of the images.
type StrayError struct{ Name string }

func (e *StrayError) Error() string {
	if e.Name == "" {
		return "a box names no image: add the column file"
	}
	return fmt.Sprintf("%.200q is none of the images: name each by its file or its stem", e.Name)
}

// Reading gives each name of a table its image.
type Reading struct {
	ImageOf map[string]string
	kind    string
}

// read applies a reading to all names. Its ImageOf is nil if a name has no image in it.
func (m *Images) read(kind string, names []string) (Reading, error) {
	imageOf := map[string]string{}
	for _, name := range names {
		image, err := m.find(kind, name)
		if image == "" || err != nil {
			return Reading{}, err
		}
		imageOf[name] = image
	}
	return Reading{ImageOf: imageOf, kind: kind}, nil
}

// Resolve returns the reading of a table's sorted names. mayBeIDs is set if their column may have IDs; fitOf then decides
// between IDs and stems. If the model has found next to nothing in both, the choice hardly matters, and it returns both.
func (m *Images) Resolve(names []string, mayBeIDs bool, fitOf func(Reading) detection.Fit) ([]Reading, error) {
	if stray, found := lists.First(names, func(name string) bool { return !m.mayName(name) }); found {
		return nil, &StrayError{Name: stray}
	}
	ids, idErr := m.read(byIDs, names)
	files, fileErr := m.read(byFiles, names)
	switch {
	case mayBeIDs && idErr != nil:
		return nil, idErr
	case ids.ImageOf == nil && files.ImageOf == nil:
		return nil, cmp.Or(fileErr, idErr, errors.New("it names some images by their IDs, and others by their files: "+namesRemedy))
	case ids.ImageOf == nil, !mayBeIDs && files.ImageOf != nil:
		return []Reading{files}, nil
	case files.ImageOf == nil, maps.Equal(ids.ImageOf, files.ImageOf):
		return []Reading{ids}, nil
	}

	idFit := fitOf(ids)
	fileFit := fitOf(files)
	switch {
	case idFit.Beats(fileFit):
		return []Reading{ids}, nil
	case fileFit.Beats(idFit):
		return []Reading{files}, nil
	case idFit.IsNegligible() && fileFit.IsNegligible():
		return []Reading{ids, files}, nil
	}
	name, _ := lists.First(names, func(name string) bool { return ids.ImageOf[name] != files.ImageOf[name] })
	return nil, fmt.Errorf("its image_id %s is the ID of %s, but the stem of %s, and the predictions fit both alike: %s",
		shown([]string{name}), shown([]string{ids.ImageOf[name]}), shown([]string{files.ImageOf[name]}), namesRemedy)
}

const namesRemedy = "give each row the name of its image's file, as file_name"
