package importing

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"hone/dataset/files/importing/folder"
	"hone/dataset/files/realdata"
	"hone/dataset/media/imagefile"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
)

// This file adds the labels that package realdata reads to a folder's examples.

// readObjects returns the labelled images of a folder. Labels that cannot be read stay ordinary files, unless they are in
// conflict.
func (s *Source) readObjects(set *realdata.Set) (map[string]folder.Annotated, error) {
	err := set.ReadObjects()
	if _, isInvalid := invalid.As(err); isInvalid || errors.Is(err, folder.ErrConflict) {
		return nil, &loop.Error{Field: s.name, Problem: err.Error()}
	}
	if err != nil {
		s.Notes = append(s.Notes, fmt.Sprintf("Warning: no objects are imported, because of the %s.", err))
	}

	labels := map[string]folder.Annotated{}
	for _, example := range set.Examples {
		labels[example.Image] = example.Annotated
	}
	if len(labels) == 0 {
		return labels, nil
	}

	s.classes = set.Numbering.Classes
	s.classIDs = set.Numbering.IDs
	if set.Format == folder.FormatCOCO {
		s.classNumberBase = 1
	}
	s.Notes = append(s.Notes, fmt.Sprintf("The labels of %s are read as those of %s%s.",
		humanize.Count(len(labels), "image"), set.Format, humanize.Optional(", with the classes of %s", set.Numbering.File)))

	var unlabelled folder.Omissions
	unlabelled.Add("images", lists.Filter(set.Images, func(image string) bool { return labels[image].Label == nil })...)
	if unlabelled != nil && !set.IsRendered() {
		s.Notes = append(s.Notes, fmt.Sprintf("Warning: there are no labels for some %s.", unlabelled))
	}
	return labels, nil
}

// mainImages returns one image of each example that has any: x.png, rather than x.seg.png.
func mainImages(examples []folder.Example) (images []string) {
	for _, example := range examples {
		files := lists.Filter(example.Files, func(f folder.File) bool { return imagefile.HasExtension(f.Path) })
		lists.SortBy(files, func(f folder.File) int { return strings.Count(strings.TrimPrefix(f.Ext, "image."), ".") })
		if files != nil {
			images = append(images, files[0].Path)
		}
	}
	return images
}

// attachMasks makes a_mask.png the member mask.png of the example a, unless it has labels of its own.
func attachMasks(examples []folder.Example) []folder.Example {
	byName := map[string]*folder.Example{}
	for i := range examples {
		byName[examples[i].Name] = &examples[i]
	}

	isMask := func(f folder.File) bool { return realdata.HasMaskSuffix(f.Path) }
	for i, example := range examples {
		end := strings.LastIndexAny(example.Name, "_-")
		if len(example.Files) != 1 || !isMask(example.Files[0]) || end < 0 || example.Files[0].Ext != "png" {
			continue
		}
		if owner := byName[example.Name[:end]]; owner != nil && owner.Files != nil && !slices.ContainsFunc(owner.Files, isMask) {
			owner.Files = append(owner.Files, folder.File{Path: example.Files[0].Path, Ext: "mask.png"})
			examples[i].Files = nil
		}
	}
	return lists.Filter(examples, func(e folder.Example) bool { return e.Files != nil })
}

// exampleOfImage returns an example with a single file.
func exampleOfImage(image string) folder.Example {
	return folder.Example{
		Name:  strings.TrimSuffix(image, path.Ext(image)),
		Files: []folder.File{{Path: image, Ext: folder.Type(image)}},
	}
}

// addObjects gives an example the objects of its image, unless it has a file label.json.
func (x *labelledExample) addObjects(files fs.FS, labels map[string]folder.Annotated) error {
	image, isLabelled := lists.First(x.files, func(f folder.File) bool { return labels[f.Path].Label != nil })
	if !isLabelled || slices.ContainsFunc(x.files, func(f folder.File) bool { return f.Ext == "label.json" }) {
		return nil
	}
	found := labels[image.Path]

	// The member mask.png would replace the objects, so an attached mask gets the name that masks/a.png has.
	for i, f := range x.files {
		if f.Ext == "mask.png" && !strings.HasSuffix(f.Path, ".mask.png") {
			x.files[i].Ext = "masks.png"
		}
	}

	var fields map[string]json.RawMessage
	if err := json.Unmarshal(found.Label, &fields); err != nil {
		return err
	}
	if fields["yolo"] != nil {
		return x.addYOLO(files, found.Lines, fields["yolo"])
	}

	// The further columns of a table stay in the label.
	_ = json.Unmarshal(x.label, &fields) // it is empty, or an object
	var err error
	x.label, err = json.Marshal(fields)
	return err
}

// noteLeftOut reports the splits of a folder, and its files that belong to no example.
func (s *Source) noteLeftOut(set *realdata.Set) {
	if len(set.Splits) > 1 {
		s.Notes = append(s.Notes,
			fmt.Sprintf("Warning: the splits %s become one dataset with one split. To keep training and evaluation apart, import them separately.",
				humanize.List(set.Splits)))
	}

	s.LeftOut = set.Unused()
	notes, warnings := set.Remarks()
	s.Notes = append(s.Notes, notes...)
	for _, warning := range warnings {
		s.Notes = append(s.Notes, "Warning: "+warning)
	}
}
