package export

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"hone/dataset/files/realdata"
	"hone/dataset/media/annotation"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/evidence"
)

// This file makes the classes of a [Folder] mean the same as those of the user's validation data.

// validationSet describes the user's validation data in the format yolo or coco.
type validationSet struct {
	// images is the folder that YOLO's data.yaml names for validation.
	images string
	// file declares the classes, and ids has the number of each. file is empty if there is none.
	file    string
	classes []loop.ObjectClass
	ids     []string
	// unused has the classes that are known to have no objects.
	unused map[string]bool
	// hasBoxes and hasPolygons say what its YOLO labels are. Neither is set if that is unknown.
	hasBoxes, hasPolygons bool
	// records has the images and their objects, if the data must be converted, in the order of source's examples.
	records []imageRecord
	source  *realdata.Set
}

func (v *validationSet) names() []string {
	return lists.Map(v.classes, func(class loop.ObjectClass) string { return class.Name })
}

// renumber gives the index the classes of the validation data, with their numbers, followed by any others that the
// samples have. generated lists the samples' classes. It returns warnings if the two differ.
func (c *classIndex) renumber(v *validationSet, generated []string) (warnings []string, _ error) {
	own := map[string]loop.ObjectClass{} // with the samples' keypoints
	for _, class := range c.classes {
		own[class.Name] = class
	}
	c.classes = nil
	c.ids = nil

	names := respell(v.names(), generated)
	for i, class := range v.classes {
		id, err := strconv.Atoi(v.ids[i])
		if err != nil {
			return nil, fmt.Errorf("%s: the class %q needs a whole number as its ID", v.file, class.Name)
		}
		if slices.Contains(generated, names[i]) {
			var warning string
			class, warning = withKeypointOrder(own[names[i]], class.Keypoints)
			warnings = append(warnings, warning)
		}
		c.classes = append(c.classes, class)
		c.ids = append(c.ids, id)
	}

	for _, name := range missingFrom(names, generated) {
		c.classes = append(c.classes, own[name])
		c.ids = append(c.ids, slices.Max(c.ids)+1)
	}

	isRelevant := func(name string) bool { return !v.unused[name] || slices.Contains(generated, name) }
	warning := compareClasses(generated, lists.Filter(names, isRelevant))
	if warning != "" && slices.Equal(generated, []string{annotation.UnnamedClass}) {
		warning += " The generator can name its objects' classes in boxes.json, or in a table's column label."
	}
	return lists.Filter(append(warnings, warning), func(w string) bool { return w != "" }), nil
}

// withKeypointOrder gives a class of the samples the keypoints of the validation data, in their order. If the names do
// not match, the class keeps its own, and the warning says so.
func withKeypointOrder(class loop.ObjectClass, validation []string) (_ loop.ObjectClass, warning string) {
	if len(class.Keypoints) == 0 || len(validation) == 0 {
		return class, ""
	}

	names := respell(validation, class.Keypoints)
	if len(missingFrom(names, class.Keypoints)) > 0 {
		return class, fmt.Sprintf("The keypoints of %s are in the order %s, but the validation data have %s. "+
			"Give both the same names (in data.yaml, kpt_names), so that a column means the same point.",
			class.Name, strings.Join(class.Keypoints, ", "), strings.Join(validation, ", "))
	}
	class.Keypoints = names
	return class, ""
}

// respell returns the validation classes in the samples' spelling. Distinct classes of either side stay distinct.
func respell(validation, generated []string) []string {
	return lists.Map(validation, evidence.NewClasses(nil /* renamed */, generated, validation).Spell)
}

// missingFrom returns those of the others that are not among the classes.
func missingFrom(classes, others []string) []string {
	isKnown := lists.Set(classes)
	return lists.Filter(others, func(class string) bool { return !isKnown[class] })
}

// compareClasses returns a warning if the samples and the validation data have different classes.
func compareClasses(generated, validation []string) string {
	sentence := func(subject string, classes []string) string {
		return humanize.Optional(" Only the "+subject+" have %s.", humanize.List(lists.Head(classes, 12)))
	}
	differences := sentence("samples", missingFrom(validation, generated)) +
		sentence("validation data", missingFrom(generated, validation))
	return humanize.Optional("The samples and the validation data have different classes.%s", differences)
}

// presentClasses returns the classes of the folder's images or objects, sorted.
func (f *Folder) presentClasses() []string {
	isPresent := map[string]bool{}
	for key := range f.samples {
		record := f.recordOf(key)
		if f.Format == imageFolder {
			isPresent[filepath.Dir(record.File)] = true
			continue
		}
		for _, object := range record.Objects {
			isPresent[object.Class] = true
		}
	}

	// The levels are the classes, unless the samples name others.
	classes := lists.SortedKeys(isPresent)
	if slices.ContainsFunc(f.Levels, func(level string) bool { return isPresent[level] }) {
		return sortedUnion(classes, lists.Filter(f.Levels, canNameFolder))
	}
	return classes
}

// completeClassFolders gives every class a folder in both splits of an image folder, because readers number the classes
// by each split's sorted folders. It creates val. generated has the samples' classes, sorted.
func (f *Folder) completeClassFolders(generated []string) error {
	// A validation class takes the samples' spelling, so that both splits sort alike.
	var folders []string
	if f.Validation != "" {
		folders = f.validationFolders()
	}
	validation := respell(lists.Map(folders, f.renaming.present), generated)

	// Folders such as images and labels are no classes, and are left as they are.
	sharesClass := slices.ContainsFunc(generated, func(class string) bool { return slices.Contains(validation, class) })
	all := generated
	if sharesClass {
		all = sortedUnion(generated, validation)
	}
	if warning := compareClasses(generated, validation); warning != "" && (sharesClass || len(validation) > 1) {
		const fewSamplesPerClass = 5
		if len(missingFrom(generated, validation)) > 0 && len(f.samples) < fewSamplesPerClass*len(all) {
			warning += " So few samples may lack a class by chance."
		}
		f.Warn(warning + " Add the missing images, or remove the class: its folder is empty, " +
			"so torchvision fails, and timm numbers the other classes wrongly.")
	}

	f.Classes = maps.Collect(slices.All(all))
	for _, warning := range classFolderWarnings(all) {
		f.Warn(warning)
	}

	for _, class := range all {
		if err := os.MkdirAll(f.classDir(class), 0o777); err != nil {
			return err
		}
	}
	if !sharesClass {
		if err := f.linkValidation(); err != nil {
			return err
		}
		return f.convertListedClasses(generated)
	}
	return f.linkClassFolders(all, folders, validation)
}

func sortedUnion(a, b []string) []string { return lists.SortedKeys(lists.Set(slices.Concat(a, b))) }

// validationFolders lists the folders of the validation data that may be classes.
func (f *Folder) validationFolders() []string {
	set := f.real
	if set.Format == realdata.FormatClassFolders {
		return lists.SortedKeys(lists.Set(lists.SortedValues(set.ClassFolders())))
	}
	if set.Dir != f.Validation && set.Split == "" { // a file is named
		return nil
	}
	return subfolders(set.Path(set.ClassRoot()))
}

// subfolders lists the folders in dir, sorted, except hidden ones. It returns nil if dir is no folder.
func subfolders(dir string) (names []string) {
	entries, _ := os.ReadDir(dir)
	for _, entry := range entries {
		info, err := os.Stat(filepath.Join(dir, entry.Name())) // follows links
		if err == nil && info.IsDir() && !strings.HasPrefix(entry.Name(), ".") && entry.Name() != "__MACOSX" {
			names = append(names, entry.Name())
		}
	}
	return names
}
