package export

import (
	"context"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"hone/api"
	"hone/dataset/files/realdata"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/arms"
)

// Numbering has the classes of a training, with their numbers in the format of its data.
type Numbering struct {
	Format  string
	Classes []api.NumberedClass
}

// Numbering returns the classes that the last [Folder.Update] has written.
func (f *Folder) Numbering() Numbering {
	n := Numbering{Format: f.Format}
	if f.HasPolygons {
		n.Format = "yolo-seg"
	}
	for _, number := range lists.SortedKeys(f.Classes) {
		name := f.Classes[number]
		n.Classes = append(n.Classes, api.NumberedClass{Number: number, Name: name, Keypoints: f.keypoints[name]})
	}
	return n
}

// ValidationNumbering returns the classes that a [Folder] takes from validation data. There are none if those are
// missing or cannot be read.
func ValidationNumbering(name string, options realdata.Options) Numbering {
	n := Numbering{Format: options.Format}
	f := Folder{Format: options.Format, Reading: options}
	f.Validation, _ = filepath.Abs(name) // without a working directory, nothing is found
	if name == "" || !hasObjects(f.Format) || f.loadValidation() != nil {
		return n
	}

	v := f.readValidation(nil)
	if v.hasPolygons {
		n.Format = "yolo-seg"
	}
	for i, id := range v.ids {
		number, _ := strconv.Atoi(id) // no training succeeds with another ID
		class := v.classes[i]
		n.Classes = append(n.Classes, api.NumberedClass{Number: number, Name: class.Name, Keypoints: class.Keypoints})
	}
	lists.SortBy(n.Classes, func(class api.NumberedClass) int { return class.Number })
	return n
}

// DatasetNumbering returns the classes of the experiment from which a dataset stems. It is zero if there is none.
func DatasetNumbering(ctx context.Context, client *api.Client, d *api.Dataset) (Numbering, error) {
	name := d.Campaign
	if arms.IsDataset(d.Name) {
		name = strings.TrimSuffix(d.Name, arms.Dataset(""))
	} else if d.Mixture != nil {
		name = humanize.Unversioned(d.Mixture.Sources[0].Dataset)
	}

	var c api.Campaign
	var terms api.ExperimentTerms
	var err error
	for name != "" && err == nil {
		c, err = client.Campaign(ctx, name)
		name = humanize.Unversioned(c.From)
	}
	if c.Membership.Experiment != "" {
		terms, err = client.ExperimentTerms(ctx, c.Membership.Experiment)
	}

	problem, isProblem := errors.AsType[*api.Problem](err)
	if errors.Is(err, loop.ErrNotFound) || (isProblem && problem.Status == http.StatusGone) {
		return Numbering{}, nil
	}
	return Numbering{Format: terms.Format, Classes: terms.Classes}, err
}

// declared returns the numbering for the annotation files of a format, or nil if it has no classes of objects. In
// another format than the training's, the classes keep their order, and count from firstID.
func (n *Numbering) declared(format string, firstID int) *validationSet {
	if len(n.Classes) == 0 || n.Format == imageFolder {
		return nil
	}

	v := &validationSet{file: "the experiment"}
	for i, class := range n.Classes {
		if FolderFormat(n.Format) != FolderFormat(format) {
			class.Number = firstID + i
		}
		v.classes = append(v.classes, loop.ObjectClass{Name: class.Name, Keypoints: class.Keypoints})
		v.ids = append(v.ids, strconv.Itoa(class.Number))
	}
	return v
}

// FolderFormat returns the format of a [Folder] that has the layout of an export's format.
func FolderFormat(format string) string { return strings.TrimSuffix(format, "-seg") }

// addClassFolders gives each class of the training a folder, because readers number the sorted folders.
func (e *Export) addClassFolders() error {
	n := &e.options.Numbering
	if n.Format != imageFolder || len(n.Classes) == 0 {
		return nil
	}

	trained := lists.Map(n.Classes, func(class api.NumberedClass) string { return class.Name })
	present := subfolders(e.target.imageRoot())
	if added := missingFrom(trained, present); len(added) > 0 {
		e.warn("The training did not have " + classList(added) + ", so readers number the classes differently.")
	}
	empty := lists.Filter(missingFrom(present, trained), canNameFolder)
	if len(empty) > 0 {
		e.warn("No sample has " + classList(empty) + ". Empty folders keep the training's class numbers; " +
			"torchvision needs allow_empty=True for them.")
	}
	for _, class := range empty {
		if err := os.MkdirAll(filepath.Join(e.target.imageRoot(), class), 0o777); err != nil {
			return err
		}
	}
	return nil
}

// inDeclaredOrder returns the declared classes, followed by the samples' others. A space that registers them in this
// order numbers its other datasets like the training too.
func inDeclaredOrder(generated []loop.ObjectClass, declared []string) []loop.ObjectClass {
	classes := slices.Clone(generated)
	names := lists.Map(generated, func(class loop.ObjectClass) string { return class.Name })
	for _, name := range sortedUnion(missingFrom(names, declared), nil) {
		if class := (loop.ObjectClass{Name: name}); class.Validate() == nil {
			classes = append(classes, class)
		}
	}
	lists.SortBy(classes, func(class loop.ObjectClass) uint { return uint(slices.Index(declared, class.Name)) })
	return classes
}
