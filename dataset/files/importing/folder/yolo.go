package folder

import (
	"bytes"
	"fmt"
	"os"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"hone/api/spec/spelling"
	"hone/dataset/media/annotation"
	"hone/dataset/media/imagefile"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/internal/usertext"
)

func isYAML(file string) bool { return Type(file) == "yaml" || Type(file) == "yml" }

// ReadYOLONames reads a file with a class on each line, or a YAML file. It returns nil if that has no key names.
func ReadYOLONames(file string) (*annotation.YOLOLabel, error) {
	content, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	text, err := usertext.Decode(content)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	return parseYOLONames(file, string(text))
}

func parseYOLONames(file, text string) (*annotation.YOLOLabel, error) {
	if isYAML(file) {
		return parseYOLOData(file, []byte(text))
	}
	return &annotation.YOLOLabel{Names: byNumber(splitLines(strings.TrimSpace(text)))}, nil
}

// yoloLine matches the start of a label file: a class number, and at least four coordinates below 2.
var yoloLine = regexp.MustCompile(`^\d+(\.0*)?([ \t]+-?([01]|[01]?\.\d+|[01]\.|[\d.]+[eE]-\d+|[01](\.\d+)?[eE]\+00)){4}(\s|$)`)

// readYOLOFiles reads a folder of YOLO labels. An image without a label file has no objects.
func readYOLOFiles(s *Search) (*Annotations, error) {
	own, err := s.readClassLists(s.Paths)
	if err != nil {
		return nil, err
	}
	hasNames := own != nil || s.Names != nil || len(slices.Concat(s.OuterLists...)) > 0
	files, certain := s.labelFiles("txt", yoloLine.MatchString)
	if len(certain) == 0 && (!s.seemsToBeYOLO(hasNames) || len(s.boxTables()) > 0) {
		return nil, nil
	}
	images, labels, err := s.pairLabels(files, certain)
	if err != nil {
		return nil, err
	}

	found := &Annotations{Files: map[string]bool{}}
	var numberings []Numbering
	var list classList
	var label []byte
	var dirs [2]string
	for _, image := range images {
		file := labels[image]

		// The list depends only on the folders. An image without labels can do with any list.
		if next := [2]string{path.Dir(file), path.Dir(image)}; file != "" && next != dirs {
			dirs = next
			list, err = s.classListOf(own, dirs[:]...)
			if err != nil {
				return nil, err
			}
			label = list.label()
			numberings = append(numberings, list.numbering())
		}
		if err := s.checkClasses(file, list.names); err != nil {
			return nil, err
		}

		found.Images = append(found.Images, Annotated{Image: image, Label: label, Lines: file})
		found.Files[file] = true
	}

	if label == nil {
		list, _ = s.classListOf(own) // no label depends on it
		label = list.label()
	}
	for i := 0; i < len(images) && found.Images[i].Label == nil; i++ {
		found.Images[i].Label = label
	}

	for _, list := range own {
		found.Files[list.file] = true
	}
	delete(found.Files, "")
	found.Numbering = commonNumbering(numberings)
	return found, nil
}

// yoloNames returns the classes on which the folder's lists agree, or else those of the search.
func (s *Search) yoloNames() (_ *annotation.YOLOLabel, file string, _ error) {
	own, err := s.readClassLists(s.Paths)
	if err != nil {
		return nil, "", err
	}
	list, err := s.classListOf(own, lists.Map(own, func(list classList) string { return path.Dir(list.file) })...)
	return list.names, list.file, err
}

// seemsToBeYOLO reports whether a folder without a valid line of labels is meant as YOLO labels all the same: of images
// without objects, or faulty ones. That is so if it has a folder of labels, with a blank file or a list of classes, or
// nothing but images, classes and blank files.
func (s *Search) seemsToBeYOLO(hasNames bool) bool {
	hasOtherFiles := false
	for _, file := range s.Paths {
		isBlank := Type(file) == "txt" && s.isBlank(file)
		if (isBlank || hasNames) && Type(file) == "txt" && labelFolder.MatchString(file) {
			return true
		}
		hasOtherFiles = hasOtherFiles || !(isBlank || IsClassList(file) || imagefile.HasExtension(file))
	}
	return hasNames && !hasOtherFiles
}

// labelFolder matches the folders of YOLO, of KITTI, and of Replicator's KittiWriter.
var labelFolder = regexp.MustCompile(`(?i)(^|/)(labels|label_2|object_detection)/`)

// checkClasses rejects a label file that uses a class without a name. file may be "".
func (s *Search) checkClasses(file string, names *annotation.YOLOLabel) error {
	if file == "" {
		return nil
	}
	text, err := ReadText(s.Files, file)
	if err != nil {
		return err
	}

	for _, line := range splitLines(text) {
		class, isNumber := parseNumbers(lists.Head(strings.Fields(line), 1))
		switch {
		case !isNumber || len(class) == 0:
		case names == nil && s.isReal():
			return fmt.Errorf("%s numbers the classes, but %w: add classes.txt, with a class on each line", file, ErrNoClassList)
		case names == nil:
			return fmt.Errorf("%s numbers the classes, but %w: "+
				"add {names=FILE} to the command, with a class on each line of that file", file, ErrNoClassList)
		case names.Names[humanize.Decimal(class[0])] == "":
			return invalid.Errorf(file, "it has the class %g, which the list of classes lacks", class[0]).WithRemedy("add its name")
		}
	}
	return nil
}

// byNumber maps the position of each name, from "0", to the name.
func byNumber[T any](names []T) map[string]string {
	numbered := make(map[string]string, len(names))
	for i, name := range names {
		numbered[strconv.Itoa(i)] = strings.TrimSpace(fmt.Sprint(name))
	}
	return numbered
}

// yoloNamePaths matches the names of classes and keypoints in a data.yaml.
var yoloNamePaths = regexp.MustCompile(`^/names/|^/kpt_names/.+/-$`)

// parseYOLOData reads a data.yaml; it returns nil for other YAML.
func parseYOLOData(file string, text []byte) (*annotation.YOLOLabel, error) {
	if !bytes.HasPrefix(text, []byte("names:")) && !bytes.Contains(text, []byte("\nnames:")) {
		return nil, nil
	}

	var data struct {
		Names     any              `yaml:"names"`     // a list, or a mapping from class numbers
		Shape     []int            `yaml:"kpt_shape"` // the number of keypoints, and of values for each
		Flip      []int            `yaml:"flip_idx"`  // what each keypoint becomes in a mirrored image
		Keypoints map[int][]string `yaml:"kpt_names"` // by class number
	}
	if err := spelling.Unmarshal(text, &data, yoloNamePaths); err != nil {
		problem, _, _ := strings.Cut(err.Error(), "\n")
		return nil, invalid.Errorf(file, "its class names cannot be read: %s", problem)
	}

	y := &annotation.YOLOLabel{Names: map[string]string{}, Flip: data.Flip, Keypoints: map[string][]string{}}
	copy(y.Shape[:], data.Shape)
	for number, names := range data.Keypoints {
		y.Keypoints[strconv.Itoa(number)] = names
	}

	switch names := data.Names.(type) {
	case []any:
		y.Names = byNumber(names)
	case map[string]any:
		for number, name := range names {
			y.Names[number] = fmt.Sprint(name)
		}
	}
	return y, nil
}
