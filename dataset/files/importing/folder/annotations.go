package folder

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io/fs"
	"iter"
	"path"
	"slices"
	"strings"

	"hone/dataset/media/annotation"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/internal/usertext"
	"hone/loop"
)

// The formats that [ReadAnnotations] knows.
const (
	FormatCOCO        = "COCO"
	FormatYOLO        = "YOLO"
	FormatVOC         = "Pascal VOC"
	FormatKITTI       = "KITTI"
	FormatBasicWriter = "Replicator's BasicWriter"
	FormatSOLO        = "Unity's SOLO"
	FormatLabelMe     = "LabelMe"
	FormatCVAT        = "CVAT"
	FormatHuggingFace = "Hugging Face"
	FormatBoxTable    = "a table of boxes"
	// FormatRows is that of real data whose only labels are coordinates among their [ImageRows].
	FormatRows = "a table of coordinates"
)

// Annotations are the labelled images of a folder.
type Annotations struct {
	Format string
	Images []Annotated
	// Files has the paths of the annotation files.
	Files map[string]bool
	// LeftOut counts the shapes and rows that cannot be used. The caller must show it.
	LeftOut Omissions
	// Numbering is the zero value unless all labels number their classes in one way.
	Numbering Numbering
	// Missing has the images that a COCO file of real data lists, and the folder lacks. Notes has other defects.
	Missing, Notes []string
}

// Annotated is an image with its labels, in the form that an import stores.
type Annotated struct {
	Image string
	// Label is the content of label.json, and Lines the path of the YOLO labels, if there are any.
	Label []byte
	Lines string
}

// Read returns the image with its objects.
func (a *Annotated) Read(files fs.FS) (*annotation.Picture, error) {
	image, err := fs.ReadFile(files, a.Image)
	if err != nil {
		return nil, err
	}
	members := []loop.Member{{Ext: Type(a.Image), Bytes: image}, {Ext: "label.json", Bytes: a.Label}}

	if a.Lines != "" {
		lines, err := ReadText(files, a.Lines)
		if err != nil {
			return nil, err
		}
		members = append(members, loop.Member{Ext: "txt", Bytes: []byte(lines)})
	}

	picture, err := annotation.ReadImported(members)
	if err != nil {
		return nil, a.withOwnFiles(err)
	}
	if picture == nil {
		return nil, fmt.Errorf("%s has labels, but is no PNG, JPEG, WebP, TIFF or BMP image", a.Image)
	}
	return picture, nil
}

// withOwnFiles replaces the name of a member in an error, such as label.json, by that of the user's file.
func (a *Annotated) withOwnFiles(err error) error {
	problem, ok := invalid.As(err)
	if !ok {
		return fmt.Errorf("the labels of %s: %w", a.Image, err)
	}

	file := a.Image
	if a.Lines != "" && problem.Field == "txt" {
		file = a.Lines
	} else if !strings.HasPrefix(problem.Field, "image.") {
		file = "the labels of " + a.Image
	}
	return &loop.Error{Field: file, Problem: problem.Problem, Remedy: problem.Remedy}
}

// Search describes a folder in which to look for annotations.
type Search struct {
	Files fs.FS
	Paths []string
	// Images, if set, are the images that count. Otherwise they are found by their names, in which Levels denote no pass.
	Images, Levels []string
	// Names, if set, has the classes of YOLO labels, for a folder that does not list them.
	Names *annotation.YOLOLabel
	// Skip lists the formats that the caller reads in another way.
	Skip []string

	// Dir is the absolute path of a folder of real data, and "" for a generator's output. Images must then be set.
	Dir string
	// OuterLists has the lists of classes in each folder above it, the nearest first.
	OuterLists [][]string
	// NeedsNoImages keeps the entries of a COCO file whose images are missing.
	NeedsNoImages bool
}

func (s *Search) isReal() bool { return s.Dir != "" }

// readers has each format's reader, which returns nil for a folder in another format.
var readers = []struct {
	format string
	read   func(*Search) (*Annotations, error)
}{
	{FormatSOLO, readSOLO},
	{FormatBasicWriter, readBasicWriter},
	{FormatCOCO, readCOCOFiles},
	{FormatVOC, readVOC},
	{FormatKITTI, readKITTI},
	{FormatYOLO, readYOLOFiles},
	{FormatLabelMe, readLabelMe},
	{FormatCVAT, readCVAT},
	{FormatHuggingFace, readHuggingFace},
	{FormatBoxTable, readBoxTables},
	{FormatRows, readCoordinateRows},
}

// ReadAnnotations reads the objects that a folder's files locate in its images, at any depth. It returns nil if the
// folder is in none of the formats.
func ReadAnnotations(s *Search) (*Annotations, error) {
	for found, err := range EachFormat(s) {
		return found, err
	}
	return nil, nil
}

// EachFormat yields the annotations or the error of each format that a folder has.
func EachFormat(s *Search) iter.Seq2[*Annotations, error] {
	return func(yield func(*Annotations, error) bool) {
		isLabelled := false
		for _, reader := range readers {
			if slices.Contains(s.Skip, reader.format) || (reader.format == FormatRows && isLabelled) {
				continue
			}

			found, err := reader.read(s)
			switch {
			case err != nil:
				found = nil
				err = fmt.Errorf("labels in the format of %s: %w", reader.format, err)
			case found == nil:
				continue
			default:
				found.Format = reader.format
			}
			isLabelled = true
			if !yield(found, err) {
				return
			}
		}
	}
}

// List returns the paths of a folder's files, as [Walk] visits them.
func List(files fs.FS) (paths []string, err error) {
	err = Walk(files, func(file string) error {
		paths = append(paths, file)
		return nil
	})
	return paths, err
}

func (s *Search) ofType(fileType string) []string {
	return lists.Filter(s.Paths, func(file string) bool { return Type(file) == fileType })
}

func (s *Search) mainFiles() ([]string, error) {
	if s.Images != nil {
		return s.Images, nil
	}
	return mainFiles(s.Paths, s.Levels)
}

// ReadText returns the text of a file. After [usertext.ErrEncoding], the text still shows the file's format.
func ReadText(files fs.FS, file string) (string, error) {
	content, err := fs.ReadFile(files, file)
	if err != nil {
		return "", err
	}
	text, err := usertext.Decode(content)
	if err != nil {
		return string(text), fmt.Errorf("%s: %w", file, err)
	}
	return string(text), nil
}

func readJSON(files fs.FS, file string, into any) error {
	text, err := ReadText(files, file)
	if err != nil {
		return err
	}
	if err := json.Unmarshal([]byte(text), into); err != nil {
		return fmt.Errorf("%s: %w", file, err)
	}
	return nil
}

// splitLines returns the lines of a text, whichever line breaks it has.
func splitLines(text string) []string {
	return strings.Split(strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(text), "\n")
}

// box is an object as COCO annotates it. A crowd is a region that is neither an object nor background.
type box struct {
	Category string     `json:"category"`
	Box      [4]float64 `json:"bbox"`
	IsCrowd  bool       `json:"iscrowd,omitempty"`
}

// labelOf returns the label.json of an image. The size is 0 if the annotations do not state it.
func labelOf(boxes []box, width, height float64) ([]byte, error) {
	label := map[string]any{cocoAnnotations: append([]box{}, boxes...)}
	if width > 0 && height > 0 {
		label["width"] = width
		label["height"] = height
	}
	return json.Marshal(label)
}

// labelFiles returns the files of a type that may hold labels, if the first few of some folder do. isLabel judges the
// start of a file. certain has those that it has accepted.
func (s *Search) labelFiles(fileType string, isLabel func(head string) bool) (files []string, certain map[string]bool) {
	const triedPerFolder, headSize = 5, 64 << 10
	files = s.ofType(fileType)
	certain = map[string]bool{}
	tried := map[string]int{}
	head := make([]byte, headSize)
	for _, file := range files {
		if tried[path.Dir(file)] == triedPerFolder {
			continue
		}
		f, err := s.Files.Open(file)
		if err != nil {
			continue // reading the labels reports it
		}
		n, _ := f.Read(head)
		_ = f.Close()

		text, _ := usertext.Decode(head[:n]) // reading the labels reports a wrong encoding
		if text = bytes.TrimSpace(text); len(text) > 0 {
			tried[path.Dir(file)]++
			if isLabel(string(text)) {
				certain[file] = true
			}
		}
	}
	return files, certain
}

// pairLabels returns the label file of each image that has one. Only folders with a certain label file or a name for
// labels count, and any empty file. It is an error if a certain one has no image, because its image would seem to have no objects.
func (s *Search) pairLabels(files []string, certain map[string]bool) (images []string, labels map[string]string, _ error) {
	images, err := s.mainFiles()
	if err != nil {
		return nil, nil, err
	}

	isLabelFolder := lists.Set(lists.Map(lists.SortedKeys(certain), path.Dir))
	files = lists.Filter(files, func(file string) bool {
		mayHaveLabels := isLabelFolder[path.Dir(file)] || labelFolder.MatchString(file)
		return !IsClassList(file) && (mayHaveLabels || s.isBlank(file))
	})
	if s.isReal() {
		labels, err = s.PairByName(files, "" /* suffix */)
		if err == nil && len(labels) == 0 && len(certain) > 0 {
			err = fmt.Errorf("no image has the name of %s: name each label file like its image", lists.SortedKeys(certain)[0])
		}
		return images, labels, err
	}

	m := newMatcher(images)
	labels = map[string]string{}
	ranks := map[string]int{}
	for _, file := range files {
		image, rank := m.find(file)
		earlier, isPaired := labels[image]
		switch {
		case image == "" && certain[file] && s.Images == nil:
			return nil, nil, fmt.Errorf("no image has the name or the number of %s", file)
		case image == "", isPaired && (rank > ranks[image] || s.areCopies(earlier, file)):
		case isPaired && rank == ranks[image]:
			return nil, nil, fmt.Errorf("both %s and %s belong to %s: keep one", earlier, file, image)
		default:
			labels[image] = file
			ranks[image] = rank
		}
	}

	if len(labels) == 0 && len(certain) > 0 {
		return nil, nil, fmt.Errorf("no image has the name or the number of %s", lists.SortedKeys(certain)[0])
	}
	return images, labels, nil
}

func (s *Search) isBlank(file string) bool {
	const maxBlank = 8
	if info, err := fs.Stat(s.Files, file); err != nil || info.Size() > maxBlank {
		return false
	}
	text, err := ReadText(s.Files, file)
	return err == nil && strings.TrimSpace(text) == ""
}

// readPerImage reads a format that has a file for each image. parse returns the label.json for a file's text.
func (s *Search) readPerImage(
	fileType string, isLabel func(head string) bool, parse func(text string) ([]byte, error),
) (*Annotations, error) {
	files, certain := s.labelFiles(fileType, isLabel)
	if len(certain) == 0 {
		return nil, nil
	}
	_, labels, err := s.pairLabels(files, certain)
	if err != nil {
		return nil, err
	}

	found := &Annotations{Files: map[string]bool{}}
	for _, image := range lists.SortedKeys(labels) {
		file := labels[image]
		text, err := ReadText(s.Files, file)
		if err != nil && !isLeftToXML(file, err) {
			return nil, err
		}
		label, err := parse(text)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
		found.Images = append(found.Images, Annotated{Image: image, Label: label})
		found.Files[file] = true
	}
	return found, nil
}
