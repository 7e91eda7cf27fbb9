package folder

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"

	"github.com/goccy/go-yaml"

	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
	"hone/media/annotation"
)

// maxYOLONamesBytes bounds a file that may hold class names. A larger one is skipped.
const maxYOLONamesBytes = 4 << 20

// ReadYOLO reads the class names of the YOLO dataset in dir, and returns the file that they came from: a YAML file with
// the key names, classes.txt or obj.names. It searches dir, dir/labels and, because dir may be a single split, up to
// two parent folders. It returns nil if there is no such file.
func ReadYOLO(dir string) (y *annotation.YOLOLabel, file string, err error) {
	for _, relativeDir := range []string{".", "labels", "..", "../.."} {
		entries, _ := os.ReadDir(filepath.Join(dir, relativeDir)) // skip folders that cannot be listed
		for _, entry := range entries {
			name := strings.ToLower(entry.Name())
			// A parent folder may have unrelated YAML files.
			isUnrelated := strings.HasPrefix(relativeDir, "..") && isYAML(name) && name != "data.yaml" && name != "dataset.yaml"
			if !isNamesFile(name) || isUnrelated {
				continue
			}
			if info, err := entry.Info(); err != nil || info.Size() > maxYOLONamesBytes || info.IsDir() {
				continue
			}

			file = filepath.Join(dir, relativeDir, entry.Name())
			if y, err := ReadYOLONames(file); y != nil || err != nil {
				return y, file, err
			}
		}
	}

	return nil, "", nil
}

func isYAML(file string) bool { return Type(file) == "yaml" || Type(file) == "yml" }

// isNamesFile reports whether a file may list the classes of YOLO labels.
func isNamesFile(file string) bool {
	return isYAML(file) || strings.EqualFold(path.Base(file), "classes.txt") || Type(file) == "names"
}

// ReadYOLONames reads a file with a class on each line, or a YAML file. It returns nil if that has no key names.
func ReadYOLONames(file string) (*annotation.YOLOLabel, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	return parseYOLONames(file, string(text))
}

func parseYOLONames(file, text string) (*annotation.YOLOLabel, error) {
	text = strings.TrimPrefix(text, "\ufeff") // a byte order mark
	if isYAML(file) {
		return parseYOLOData(file, []byte(text))
	}
	return &annotation.YOLOLabel{Names: byNumber(strings.Split(strings.TrimSpace(text), "\n"))}, nil
}

// yoloLine matches the start of a label file: a class number, and at least four coordinates below 2.
var yoloLine = regexp.MustCompile(`^\d+(\.0*)?([ \t]+-?([01]|[01]?\.\d+|[01]\.|[\d.]+[eE]-\d+|[01](\.\d+)?[eE]\+00)){4}(\s|$)`)

// readYOLOFiles reads a folder of YOLO labels. An image without a label file has no objects.
func readYOLOFiles(s *Search) (*Annotations, error) {
	names, namesFile, err := s.yoloNames()
	if err != nil {
		return nil, err
	}
	files, certain := s.labelFiles("txt", yoloLine.MatchString)
	if len(certain) == 0 && (!s.seemsToBeYOLO(names != nil) || len(s.boxTables()) > 0) {
		return nil, nil
	}
	images, labels, err := s.pairLabels(files, certain)
	if err != nil {
		return nil, err
	}

	if names == nil && len(certain) > 0 {
		return nil, fmt.Errorf("%s numbers the classes, but no classes.txt or data.yaml names them: "+
			"add {names=FILE} to the command, with a class on each line of that file", lists.SortedKeys(certain)[0])
	}
	label, err := json.Marshal(map[string]any{"yolo": cmp.Or(names, &annotation.YOLOLabel{})})
	if err != nil {
		return nil, err
	}

	found := &Annotations{Files: map[string]bool{namesFile: true}}
	for _, image := range images {
		if err := s.checkClasses(labels[image], names); err != nil {
			return nil, err
		}
		found.Images = append(found.Images, Annotated{Image: image, Label: label, Lines: labels[image]})
		found.Files[labels[image]] = true
	}
	return found, nil
}

// yoloNames returns the classes that the folder lists, or else those of the search.
func (s *Search) yoloNames() (_ *annotation.YOLOLabel, file string, _ error) {
	for _, file := range lists.Filter(s.Paths, isNamesFile) {
		text, err := readText(s.Files, file)
		if err != nil {
			return nil, "", err
		}
		if names, err := parseYOLONames(file, text); names != nil || err != nil {
			return names, file, err
		}
	}
	return s.Names, "", nil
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
		hasOtherFiles = hasOtherFiles || !(isBlank || isNamesFile(file) || annotation.KindOf("image."+Type(file)) != "")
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
	text, err := readText(s.Files, file)
	if err != nil {
		return err
	}

	for _, line := range splitLines(text) {
		class, isNumber := parseNumbers(lists.Head(strings.Fields(line), 1))
		if isNumber && len(class) == 1 && (names == nil || names.Names[humanize.Decimal(class[0])] == "") {
			return fmt.Errorf("%s has the class %g, which the list of classes lacks: add its name", file, class[0])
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
	if err := yaml.Unmarshal(text, &data); err != nil {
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

// YOLOClasses returns the classes in numeric order, and their numbers.
func YOLOClasses(y *annotation.YOLOLabel) (classes []loop.ObjectClass, numbers []string) {
	numbers = sortedNumbers(y.Names)
	for _, number := range numbers {
		classes = append(classes, y.Class(number))
	}
	return classes, numbers
}
