package importing

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"hone/dataio/importing/folder"
	"hone/internal/humanize"
	"hone/internal/lists"
)

// readOtherFormats returns the label.json of each image, if a folder has objects in another format than COCO or YOLO.
// It adjusts the folder's examples and notes. Labels that cannot be read stay ordinary files.
func (s *Source) readOtherFormats(contents *folder.Folder) (labels map[string][]byte) {
	paths := slices.Clone(contents.LeftOut)
	for _, example := range contents.Examples {
		paths = append(paths, lists.Map(example.Files, func(f folder.File) string { return f.Path })...)
	}
	slices.Sort(paths)

	search := &folder.Search{Files: s.root.FS(), Paths: paths, Skip: []string{folder.FormatCOCO, folder.FormatYOLO}}
	found, err := folder.ReadAnnotations(search)
	if err != nil {
		problem, _, _ := strings.Cut(err.Error(), ": add {") // that remedy is for a generator's command
		contents.Notes = append(contents.Notes, fmt.Sprintf("Warning: no objects are imported, because of the %s.", problem))
	}
	if found == nil {
		return nil
	}

	labels = map[string][]byte{}
	for _, image := range found.Images {
		labels[image.Image] = image.Label
	}

	// A renderer's other passes would each become an example.
	if found.ListsImages {
		contents.Examples = nil
		contents.Notes = nil
		contents.LeftOut = lists.Filter(paths, func(file string) bool { return labels[file] == nil })
		for _, image := range lists.SortedKeys(labels) {
			name := strings.TrimSuffix(image, path.Ext(image))
			files := []folder.File{{Path: image, Ext: folder.Type(image)}}
			contents.Examples = append(contents.Examples, folder.Example{Name: name, Files: files})
		}
	}

	contents.LeftOut = lists.Filter(contents.LeftOut, func(file string) bool { return !found.Files[file] })
	contents.Notes = append(contents.Notes,
		fmt.Sprintf("The labels of %s are read as those of %s.", humanize.Count(len(labels), "image"), found.Format))
	return labels
}

// labelOf returns the label.json of an example's image, unless the example has a file of that name.
func labelOf(example folder.Example, labels map[string][]byte) (label []byte) {
	for _, file := range example.Files {
		if file.Ext == "label.json" {
			return nil
		}
		if labels[file.Path] != nil {
			label = labels[file.Path]
		}
	}
	return label
}
