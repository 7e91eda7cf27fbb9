package folder

import (
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"strings"

	"hone/internal/lists"
)

// readCOCOFiles reads all COCO files of a folder.
func readCOCOFiles(s *Search) (*Annotations, error) {
	files := lists.Filter(s.ofType("json"), func(file string) bool { return isCOCO(s.Files, file) })
	if len(files) == 0 {
		return nil, nil
	}

	found := &Annotations{Files: lists.Set(files)}
	index := IndexOf(s.Paths)
	exists := lists.Set(s.Paths)
	listedIn := map[string]string{}
	positions := map[string]int{}
	var numberings []Numbering
	for _, file := range files {
		coco, images, err := s.readCOCOImages(file, index)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
		numberings = append(numberings, Numbering{File: file, Classes: coco.Classes, IDs: coco.IDs})
		found.Notes = append(found.Notes, coco.Notes...)

		for _, image := range images {
			switch earlier := listedIn[image.Image]; {
			case earlier != "" && earlier != file && found.Images[positions[image.Image]].merge(s.Files, image):
			case earlier != "" && !(s.NeedsNoImages && earlier == file):
				return nil, Conflictf("%s is listed in %s, and again in %s: keep one", image.Image, earlier, file)
			case exists[image.Image], s.NeedsNoImages:
				listedIn[image.Image] = file
				positions[image.Image] = len(found.Images)
				found.Images = append(found.Images, image)
			case s.isReal():
				found.Missing = append(found.Missing, image.Image)
			default:
				return nil, fmt.Errorf("%s lists the image %q, which the folder does not have", file, image.Image)
			}
		}
	}

	found.Numbering = commonNumbering(numberings)
	return found, nil
}

func (s *Search) readCOCOImages(file string, index Files) (_ *COCO, images []Annotated, _ error) {
	f, err := s.Files.Open(file)
	if err != nil {
		return nil, nil, err
	}
	defer f.Close()
	coco, err := ReadCOCO(f)
	if err != nil {
		return nil, nil, err
	}

	isBelowFile := func(image string) bool { return strings.HasPrefix(image, path.Dir(file)+"/") }
	hasOwnImages := s.isReal() && slices.ContainsFunc(s.Images, isBelowFile)
	for i := range coco.Len() {
		record, err := coco.Record(i)
		if err != nil {
			return nil, nil, err
		}

		name := fmt.Sprint(record[FileName])
		image, err := index.Find(name, file)
		switch {
		case hasOwnImages && !isBelowFile(image) && err == nil && name == path.Base(name):
			image = path.Join(path.Dir(file), name) // it is missing, even if another batch has an image of that name
		case err != nil && s.NeedsNoImages:
			image = name
		case err != nil:
			return nil, nil, fmt.Errorf("%w: write its folder in file_name", err)
		}

		label, err := json.Marshal(record)
		if err != nil {
			return nil, nil, err
		}
		images = append(images, Annotated{Image: image, Label: label})
	}
	return coco, images, nil
}
