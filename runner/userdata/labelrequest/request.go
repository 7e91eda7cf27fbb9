// Package labelrequest has people label photographs for a project with a training script.
//
// It copies the chosen photographs into the folder of the key labels, and opens a label request for them. People answer
// in either place. Each gets the answers of the other, and later runs read only the folder.
package labelrequest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"strings"
	"time"

	"github.com/google/renameio/v2"

	"hone/api"
	"hone/dataset/files/groundtruth"
	"hone/dataset/files/labelled"
	"hone/internal/activity"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/internal/private"
	"hone/internal/wait"
	"hone/loop"
	"hone/loop/evidence"
	"hone/runner/project"
	"hone/runner/training/checks"
	"hone/runner/userdata/photos"
)

const (
	pollInterval  = 500 * time.Millisecond
	requestPrefix = "labels-"
)

// Asker asks for a project's labels.
type Asker struct {
	*project.Project
	photos.Session
	// TrainingPaths are those that the training command names.
	TrainingPaths []string
}

// Ask returns once the folder has the answers of the request. After an interruption, it continues the same request.
func (a *Asker) Ask(ctx context.Context) error {
	request, err := a.openRequest(ctx)
	if err != nil {
		return err
	}
	files := fileNames(request.Examples)
	if err := a.copyPhotographs(files); err != nil {
		return err
	}

	a.explain(&request)
	for request.Open > 0 {
		if !wait.Sleep(ctx, pollInterval) {
			return ctx.Err()
		}
		request, err = a.Client.LabelRequest(ctx, request.Space, request.Name)
		if err != nil {
			return err
		}
	}

	answers := lists.Map(request.Examples, func(item api.LabelledItem) api.Label {
		item.Example = files[item.Example]
		return item.Label
	})
	file, err := labelled.WriteAnswers(a.Script.Labels.Folder, a.Script.Format, answers)
	if err != nil {
		return fmt.Errorf("%w: correct it with hone label import %s FILE --overrule, or put the labels into %s",
			err, request.Name, a.Path(a.Script.Labels.Folder))
	}
	a.Notef("The labels are now in %s. Make any corrections there.", a.Path(file))
	if n := lists.Count(request.Examples, isFromFolder); n > 0 {
		a.Notef("Warning: the request had %s from an earlier folder, without any outlines, keypoints or later corrections.",
			humanize.Count(n, "label"))
	}
	return nil
}

// openRequest returns the request for the project's photographs, and creates it if necessary.
func (a *Asker) openRequest(ctx context.Context) (request api.LabelRequest, _ error) {
	key := a.Script.Labels
	space := a.BaseCampaign.Space
	pool, err := photos.Find(ctx, a.Session, "from", key.From, space)
	if err == nil && pool.Folder == nil {
		err = fmt.Errorf("from: %s is a dataset; name a folder of photographs", key.From)
	}
	if err != nil {
		return request, err
	}

	// A stored request never changes, so other photographs or classes need another name.
	classes := a.OfferedClasses()
	name := fmt.Sprintf("%s%.6s", requestPrefix, project.DigestOfValues(pool.Dataset, key.Ask, classes))
	request, err = a.Client.LabelRequest(ctx, space, name)
	if !errors.Is(err, loop.ErrNotFound) {
		return request, err
	}

	chosen, err := a.choose(ctx, lists.Filter(pool.Folder.Paths(), api.ValidExample))
	if err == nil {
		err = pool.Import(ctx, a.Session, space) // for the web UI
	}
	if err != nil {
		return request, err
	}
	question := api.LabelQuestion{Name: name, Classes: classes, Dataset: pool.Dataset}
	return a.Client.RequestLabels(ctx, space, api.NewLabelRequest{LabelQuestion: question, Examples: chosen})
}

// choose selects the photographs, and fails before anyone labels a test image.
func (a *Asker) choose(ctx context.Context, candidates []string) ([]string, error) {
	defer activity.Begin("Choosing the photographs to label")()

	key := a.Script.Labels
	chosen, err := labelled.Choose(ctx, key.From, candidates, key.Ask)
	if err != nil {
		return nil, err
	}
	paths := lists.Map(chosen, func(name string) string { return filepath.Join(key.From, name) })
	warn := func(warning string) { a.Notef("Warning: %s", warning) }
	return chosen, checks.RefuseTestImages(ctx, a.Project, a.TrainingPaths, paths, warn)
}

func (a *Asker) needsRegions() bool { return a.Script.Format == "yolo" || a.Script.Format == "coco" }

// OfferedClasses returns the possible answers, or nil if any text is one.
func (a *Asker) OfferedClasses() []string {
	if len(a.Script.Classes) > 0 || a.Script.Format == "files" {
		return a.Script.Classes
	}

	open := groundtruth.OpenClasses
	if a.needsRegions() {
		open = groundtruth.OpenBoxes
	}
	found := map[string]bool{}
	for _, dir := range a.Script.EvaluationData() {
		set, _ := open(dir, a.Reading("")) // the class factor is the fallback
		for _, example := range cmp.Or(set, &groundtruth.Set{}).Examples {
			found[example.Class] = true
			for _, object := range example.Objects {
				found[object.Class] = true
			}
		}
	}

	delete(found, "")
	if len(found) == 0 {
		return evidence.ClassNames(&a.Space, a.ClassFactor())
	}
	return lists.SortedKeys(found)
}

// fileNames returns a name for each photograph's copy. It has no folder, which would be taken for a class, and a stem
// of its own, by which label files refer to it.
func fileNames(items []api.LabelledItem) map[string]string {
	files := map[string]string{}
	isTaken := map[string]bool{}
	for _, item := range items {
		extension := path.Ext(item.Example)
		stem := strings.ReplaceAll(strings.TrimSuffix(item.Example, extension), "/", "_")
		for isTaken[strings.ToLower(stem)] {
			stem += "_"
		}
		isTaken[strings.ToLower(stem)] = true
		files[item.Example] = stem + extension
	}
	return files
}

func (a *Asker) copyPhotographs(files map[string]string) error {
	key := a.Script.Labels
	if err := private.MkdirNamed(key.Folder); err != nil {
		return err
	}

	for example, file := range files {
		content, err := os.ReadFile(filepath.Join(key.From, example))
		if err != nil {
			return err
		}
		target := filepath.Join(key.Folder, file)
		if existing, err := os.ReadFile(target); err == nil && string(existing) != string(content) {
			return fmt.Errorf("%s is another image than %s in %s: move it, or name another folder", target, example, key.From)
		}
		if err := renameio.WriteFile(target, content, 0o640); err != nil {
			return err
		}
	}
	return nil
}

// explain says how to answer a request, if it is open.
func (a *Asker) explain(request *api.LabelRequest) {
	if request.Open == 0 {
		return
	}
	key := a.Script.Labels
	a.Notef("Hone has copied %s into %s, and waits for %s.", humanize.Count(request.Total, "varied photograph"),
		a.Path(key.Folder), humanize.Count(request.Open, "label"))
	a.Notef("To use your own tool, press Ctrl-C, and repeat the command once that folder has %s.",
		labelled.Needs(a.Script.Format))

	server, _, _ := strings.Cut(a.Client.Servers.String(), ",") // this form of the address has no password
	switch {
	case !a.needsRegions():
		a.Notef(`Or open %s/labels/%s/%s, or fill in a spreadsheet:
   hone label export %[3]s %[3]s.csv --server %[1]s
   hone label import %[3]s %[3]s.csv --server %[1]s`, server, request.Space, request.Name)
	case len(request.Classes) == 0:
		a.Notef(`For Label Studio, list the classes in hone.yaml, as in "classes: [nut, bolt]".`)
	default:
		prefix := humanize.ShellQuote("/data/local-files/?d=" + filepath.Base(key.From) + "/")
		a.Notef(`Or use Label Studio, as docs/labelling.md describes:
   hone label export %[2]s tasks.json --tool rectangle --url-prefix %[3]s --server %[1]s
   hone label import %[2]s project.json --server %[1]s`, server, request.Name, prefix)
	}
}
