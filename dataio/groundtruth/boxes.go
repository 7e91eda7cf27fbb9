package groundtruth

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"

	"hone/dataio/importing/folder"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/media/annotation"
)

// OpenBoxes reads a COCO file, or a folder of images with annotations in any format that an import reads. Of a folder
// with several splits, it reads the one for validation.
func OpenBoxes(name string) (*Set, error) {
	info, err := os.Stat(name)
	if err != nil {
		return nil, err
	}

	files := []string{name}
	dir := filepath.Dir(name)
	if info.IsDir() {
		files = findCOCO(name)
		dir = name
	}

	var set *Set
	switch len(files) {
	case 0:
		set, err = readFolder(name)
	case 1:
		set, err = readCOCO(dir, files[0])
	default:
		err = fmt.Errorf("it has several COCO files (%s): name one as the ground truth", humanize.List(files))
	}
	if err != nil {
		return nil, fmt.Errorf("the ground truth %s: %w", name, err)
	}

	set.index()
	return set, nil
}

// findCOCO returns the COCO files in a folder or its subfolders, or else those that are named after it in the folder
// annotations beside it. Of several, it prefers those for validation.
func findCOCO(dir string) (files []string) {
	add := func(parent, pattern, word string) {
		names, _ := fs.Glob(os.DirFS(parent), pattern) // the pattern is valid
		for _, name := range names {
			if strings.Contains(name, word) && isCOCO(filepath.Join(parent, name)) {
				files = append(files, filepath.Join(parent, name))
			}
		}
	}

	add(dir, "*.json", "")
	add(dir, "*/*.json", "")
	if files == nil {
		add(filepath.Join(dir, "..", "annotations"), "*.json", filepath.Base(dir))
	}

	isValidation := func(file string) bool { return strings.Contains(strings.TrimPrefix(file, filepath.Clean(dir)), "val") }
	if preferred := lists.Filter(files, isValidation); preferred != nil {
		return preferred
	}
	return files
}

func isCOCO(name string) bool {
	file, err := os.Open(name)
	if err != nil {
		return false
	}
	defer file.Close()
	return folder.IsCOCO(file)
}

// ID returns the same text for the spellings of an ID in JSON, such as 7, 7.0 and "7".
func ID(raw json.RawMessage) string {
	var text string
	if json.Unmarshal(raw, &text) == nil {
		return text
	}
	return strings.TrimSuffix(string(raw), ".0")
}

// cocoImage is a record of [folder.COCO].
type cocoImage struct {
	ID          json.RawMessage
	File        string `json:"file_name"`
	Annotations []struct {
		Category string
		Box      annotation.Box  `json:"bbox"`
		Crowd    json.RawMessage `json:"iscrowd"`
	}
}

// readCOCO reads a COCO file. It needs no images.
func readCOCO(dir, name string) (*Set, error) {
	file, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	coco, err := folder.ReadCOCO(file)
	if err != nil {
		return nil, err
	}

	set := &Set{Dir: dir, IsCOCO: true, Classes: map[int]string{}}
	for i, class := range coco.Classes {
		set.addClass(coco.IDs[i], class.Name)
	}

	for i := range coco.Len() {
		record, err := coco.Record(i)
		if err != nil {
			return nil, err
		}
		text, _ := json.Marshal(record) // it was decoded from JSON
		var image cocoImage
		if err := json.Unmarshal(text, &image); err != nil {
			return nil, fmt.Errorf("images[%d]: %w", i, err)
		}

		example := Example{File: image.File, ID: ID(image.ID)}
		for _, a := range image.Annotations {
			isCrowd := ID(a.Crowd) == "1" || ID(a.Crowd) == "true"
			if a.Category != "" { // COCO's evaluation skips a category that is not listed
				example.Objects = append(example.Objects, annotation.Object{Class: a.Category, Box: a.Box, Crowd: isCrowd})
			}
		}
		set.Examples = append(set.Examples, example)
	}
	return set, nil
}

func (s *Set) addClass(number, class string) {
	if number, err := strconv.Atoi(number); err == nil {
		s.Classes[number] = class
	}
}

// readFolder reads the annotated images of a folder.
func readFolder(name string) (*Set, error) {
	// YOLO has the labels of images/test in labels/test.
	set := &Set{Dir: name, Classes: map[int]string{}}
	subfolder := ""
	for _, images := range []string{filepath.Clean(name), filepath.Dir(filepath.Clean(name))} {
		if _, err := os.Stat(filepath.Join(images, "..", "labels")); err == nil && filepath.Base(images) == "images" {
			set.Dir = filepath.Dir(images)
			subfolder = strings.TrimPrefix(filepath.Clean(name), images)
		}
	}

	search, err := newSearch(set.Dir, subfolder)
	if err != nil {
		return nil, err
	}
	search.Names, _, _ = folder.ReadYOLO(set.Dir) // without them, reading YOLO labels fails
	found, err := folder.ReadAnnotations(search)
	if err != nil {
		problem, _, _ := strings.Cut(err.Error(), ": add {") // that remedy is for a generator's command
		return nil, fmt.Errorf("cannot read the %s", problem)
	}
	if found == nil {
		return nil, fmt.Errorf("it has no boxes in a format such as %s or %s", folder.FormatCOCO, folder.FormatYOLO)
	}

	if search.Names != nil {
		for number, class := range search.Names.Names {
			set.addClass(number, class)
		}
	}

	for _, image := range found.Images {
		picture, err := image.Read(search.Files)
		if err != nil {
			return nil, err
		}
		set.Examples = append(set.Examples, Example{File: image.Image, Objects: picture.Objects})
	}
	return set, nil
}

var (
	imageFile  = regexp.MustCompile(`(?i)\.(png|jpe?g|webp|tiff?|bmp)$`)
	maskFolder = regexp.MustCompile(`(?i)(^|/)(masks?|segmentation\w*)/`)
)

// newSearch lists the files of one set in a folder. subfolder, such as /test, selects those in images/test and
// labels/test. Of several splits, it selects the one for validation.
func newSearch(dir, subfolder string) (*folder.Search, error) {
	search := &folder.Search{Files: os.DirFS(dir)}
	paths, err := folder.List(search.Files)
	if err != nil {
		return nil, err
	}
	if subfolder != "" {
		paths = lists.Filter(paths, func(file string) bool {
			return strings.HasPrefix(file, "images"+subfolder+"/") || strings.HasPrefix(file, "labels"+subfolder+"/")
		})
	}

	bySplit := map[string][]string{}
	for _, file := range paths {
		if match := splitFolder.FindStringSubmatch(file); match != nil {
			split := strings.ToLower(match[1])
			bySplit[split] = append(bySplit[split], file)
		}
	}
	if len(bySplit) > 1 {
		paths = bySplit["val"]
	}
	if len(bySplit) > 1 && paths == nil {
		return nil, errors.New("it has a training and a test split: name the folder of one as the ground truth")
	}

	// Unlike in a renderer's output, images with the same number are different examples.
	search.Paths = paths
	search.Images = lists.Filter(paths, func(file string) bool {
		return imageFile.MatchString(file) && !maskFolder.MatchString(file)
	})
	return search, nil
}
