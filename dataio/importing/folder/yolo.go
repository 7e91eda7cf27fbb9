package folder

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/goccy/go-yaml"

	"hone/internal/invalid"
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
			isYAML := Type(name) == "yaml" || Type(name) == "yml"
			isList := name == "classes.txt" || Type(name) == "names"
			if strings.HasPrefix(relativeDir, "..") { // a parent folder may have unrelated YAML files
				isYAML = name == "data.yaml" || name == "dataset.yaml"
			}
			if !isYAML && !isList {
				continue
			}
			if info, err := entry.Info(); err != nil || info.Size() > maxYOLONamesBytes || info.IsDir() {
				continue
			}

			file = filepath.Join(dir, relativeDir, entry.Name())
			text, err := os.ReadFile(file)
			if err != nil {
				return nil, "", err
			}

			text = bytes.TrimPrefix(text, []byte("\ufeff")) // a byte order mark
			if isList {
				lines := strings.Split(strings.TrimSpace(string(text)), "\n")
				return &annotation.YOLOLabel{Names: byNumber(lines)}, file, nil
			}
			if y, err := parseYOLOData(file, text); y != nil || err != nil {
				return y, file, err
			}
		}
	}

	return nil, "", nil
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
