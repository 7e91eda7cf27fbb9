package importing

import (
	"context"
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strconv"
	"strings"

	"hone/dataset/files/importing/folder"
	"hone/dataset/media/annotation"
	"hone/internal/humanize"
	"hone/loop"
)

// addYOLO gives an example its YOLO labels, if file is not "", and a label.json that maps their class numbers to names.
// list has all classes; the label gets only those that the example uses.
func (x *labelledExample) addYOLO(files fs.FS, file string, list json.RawMessage) error {
	var label annotation.YOLOLabel
	var text string
	err := json.Unmarshal(list, &label)
	if err == nil && file != "" {
		text, err = folder.ReadText(files, file)
	}
	if err != nil {
		return &loop.Error{Field: x.location, Problem: err.Error()}
	}
	if file != "" && !slices.ContainsFunc(x.files, func(f folder.File) bool { return f.Ext == "txt" }) {
		x.lines = []byte(text)
	}

	// Each line describes one object, and starts with its class number. An export reports an invalid line.
	isUsed := map[string]bool{}
	for _, line := range strings.FieldsFunc(text, func(r rune) bool { return r == '\n' || r == '\r' }) {
		var number float64
		if _, err := fmt.Sscan(line, &number); err == nil {
			isUsed[humanize.Decimal(number)] = true // 3 and 3.0 are the same class
		}
	}
	maps.DeleteFunc(label.Names, func(number, _ string) bool { return !isUsed[number] })
	maps.DeleteFunc(label.Keypoints, func(number string, _ []string) bool { return !isUsed[number] })

	x.label, err = json.Marshal(map[string]any{"yolo": label})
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
