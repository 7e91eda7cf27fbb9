package importing

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"hone/dataio/importing/folder"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/loop"
	"hone/media/annotation"
)

// labelFile returns the index of an example's YOLO label file, or -1. A text file on its own is the example, not a
// label.
func labelFile(files []folder.File) int {
	return slices.IndexFunc(files, func(f folder.File) bool { return f.Ext == "txt" && len(files) > 1 })
}

// openYOLO reads the class names for a folder of images with YOLO labels. It returns nil for any other folder.
func (s *Source) openYOLO(f *folder.Folder) (*annotation.YOLOLabel, error) {
	if !slices.ContainsFunc(f.Examples, func(e folder.Example) bool { return labelFile(e.Files) >= 0 }) {
		return nil, nil
	}

	y, file, err := folder.ReadYOLO(s.name)
	if y == nil || err != nil {
		return nil, err
	}
	s.classes, s.classIDs = folder.YOLOClasses(y)
	s.Notes = append(s.Notes,
		fmt.Sprintf("The labels are read as those of YOLO, with the %d classes of %s.", len(s.classes), file))
	return y, nil
}

// addClassNames gives an example a label.json that maps the class numbers in its YOLO labels to names.
// dataset has the classes of the whole folder; the label gets only those that the example uses.
func (s *Source) addClassNames(example *labelledExample, dataset *annotation.YOLOLabel) (err error) {
	if slices.ContainsFunc(example.files, func(f folder.File) bool { return f.Ext == "label.json" }) {
		return nil
	}

	label := annotation.YOLOLabel{
		Names:     map[string]string{},
		Shape:     dataset.Shape, // YOLO's kpt_shape
		Flip:      dataset.Flip,  // YOLO's flip_idx
		Keypoints: map[string][]string{},
	}

	if labelIndex := labelFile(example.files); labelIndex >= 0 {
		text, err := s.read(example.files[labelIndex].Path)
		if err != nil {
			return &loop.Error{Field: example.location, Problem: err.Error()}
		}

		// Each line describes one object, and starts with its class number.
		isLineBreak := func(r rune) bool { return r == '\n' || r == '\r' }
		for _, line := range strings.FieldsFunc(strings.TrimPrefix(string(text), "\ufeff"), isLineBreak) {
			fields := strings.Fields(line)
			if len(fields) == 0 {
				continue
			}
			n, err := strconv.ParseFloat(fields[0], 64)
			if err != nil {
				continue // an export reports the invalid line
			}

			number := humanize.Decimal(n) // 3 and 3.0 are the same class
			label.Names[number] = dataset.Names[number]
			if dataset.Names[number] == "" {
				return invalid.Errorf(example.files[labelIndex].Path, "class %s has no name in the list of %d classes",
					number, len(dataset.Names)).
					WithRemedy("add its name to the list of classes")
			}

			if names := dataset.Keypoints[number]; names != nil {
				label.Keypoints[number] = names
			}
		}
	}

	example.label, err = json.Marshal(map[string]any{"yolo": label})
	return err
}

// registerClasses registers the source's classes with the space, in the source's order. It returns a note about the
// first class whose number differs from the source's.
func (i *Import) registerClasses(ctx context.Context) (notes []string) {
	s := i.source
	if len(s.classes) == 0 {
		return nil
	}

	all, err := i.client.RegisterClasses(ctx, i.Space.Name, s.classes)
	if err != nil {
		return []string{
			fmt.Sprintf("The order of its classes was not recorded, so exports will number them by name: %v", err),
		}
	}

	// An export numbers a class by its position among all classes of the space, starting at classNumberBase.
	for k, class := range s.classes {
		position := slices.IndexFunc(all, func(c loop.ObjectClass) bool { return c.Name == class.Name })
		number := strconv.Itoa(s.classNumberBase + position)
		if number != s.classIDs[k] {
			return []string{
				fmt.Sprintf("Exports number classes consecutively and consistently across the space: %s, which is %s here, will be %s.",
					class.Name, s.classIDs[k], number),
			}
		}
	}
	return nil
}
