package testimages

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"strings"

	"hone/api"
	"hone/dataset/files/groundtruth"
	"hone/dataset/files/importing"
	"hone/dataset/files/importing/folder"
	"hone/dataset/files/realdata"
	"hone/dataset/media/imagefile"
	"hone/internal/activity"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/evidence"
	"hone/runner/userdata/realimages"
	"hone/runner/workspace"
)

// This file finds the image that an outcome names. A grey tile is better than the image of another example.

// Truth has the data that an evaluation set may have been read from.
type Truth struct {
	sets []*groundtruth.Set
	// byPath has their files, by absolute path.
	byPath  map[string]*file
	classes map[*groundtruth.Set]*evidence.Classes
	// Withholds reports whether a file must not be sent. It may be nil.
	Withholds func(path string) bool
}

// file is an example of some evaluation data.
type file struct {
	set   *groundtruth.Set
	index int
}

// truthOf reads a set's ground truth and, unless the project states that, the test data that its training names.
func truthOf(ws *workspace.Workspace, set string) *Truth {
	sources := []string{ws.Script.GroundTruthOf(set)}
	_, isStated := ws.Script.GroundTruth[set]
	if !isStated && ws.Script.OwnGroundTruth(set) == "" {
		sources = append(sources, ws.Trainer.NamedTests(set)...)
	}

	truth := ReadTruth(lists.Filter(sources, func(source string) bool { return source != "" }), ws.Reading(set))
	if !ws.IsEmbedded() { // the project's own server keeps its data in the project
		truth.Withholds = func(path string) bool { return ws.IsUnderIgnore(path) || ws.IsUnderIgnore(resolved(path)) }
	}
	return truth
}

// ReadTruth leaves out a source that cannot be read, which the training's results have not needed.
func ReadTruth(sources []string, options realdata.Options) *Truth {
	t := &Truth{byPath: map[string]*file{}, classes: map[*groundtruth.Set]*evidence.Classes{}}
	for _, name := range sources {
		source, err := groundtruth.Read(name, options)
		if err != nil {
			continue
		}
		if source.Examples == nil { // only the trainer knows the labels
			source.Examples = lists.Map(source.Images, func(image string) realdata.Example {
				return realdata.Example{Annotated: folder.Annotated{Image: image}}
			})
		}

		set := groundtruth.NewSet(source)
		t.sets = append(t.sets, set)
		t.classes[set] = evidence.NewClasses(nil /* renamed */, source.ClassNames())
		for i := range set.Examples {
			t.byPath[resolved(set.Path(i))] = &file{set, i}
		}
	}
	return t
}

// resolved returns the absolute path of a file, without links if it exists.
func resolved(path string) string {
	path, _ = filepath.Abs(path) // the working directory is the project's
	if target, err := filepath.EvalSymlinks(path); err == nil {
		return target
	}
	return path
}

// Choose returns the examples whose images fit into a budget of bytes, by name: the experiments of one project then
// share their packs.
func (t *Truth) Choose(
	ctx context.Context, examples []Example, isErased func([]loop.Member) bool, budget int64,
) (chosen []importing.Prepared) {
	isWhole := lists.SumOf(lists.SortedKeys(t.byPath), sizeOf) <= budget
	for _, example := range examples {
		if ctx.Err() != nil {
			return nil
		}
		if !isWhole && !example.IsFailed {
			continue
		}
		file := t.find(example)
		if file == nil || sizeOf(file.path()) > budget || !api.ValidExample(example.Name) {
			continue
		}
		if t.Withholds != nil && t.Withholds(file.path()) {
			continue
		}

		activity.CountFile()
		members, err := file.members()
		if err == nil && !isErased(members) {
			budget -= sizeOf(file.path())
			chosen = append(chosen, importing.Prepared{Name: example.Name, Load: file.members})
		}
	}
	lists.SortBy(chosen, func(p importing.Prepared) string { return p.Name })
	return chosen
}

// sizeOf returns 0 for a missing file.
func sizeOf(path string) int64 {
	info, err := os.Stat(path)
	if err != nil {
		return 0
	}
	return info.Size()
}

// find returns an example's file, or nil.
func (t *Truth) find(example Example) *file {
	if exact := t.byPath[resolved(example.Name)]; exact != nil {
		return exact
	}
	if strings.Trim(example.Name, "0123456789") == "" { // it is more likely a row's position than a file's name
		return nil
	}

	// Splits often number their files alike, so the end of a path counts only if nothing contradicts it.
	var fitting []*file
	for _, set := range t.sets {
		index, _ := set.Find(example.Name) // an ambiguous name refers to no example
		if index >= 0 && (&file{set, index}).fits(example, t.classes[set]) {
			fitting = append(fitting, &file{set, index})
		}
	}
	if len(fitting) != 1 {
		return nil
	}
	return fitting[0]
}

// fits reports whether a file has an example's class, and the content of the file that the example's name may lead to.
func (f *file) fits(example Example, classes *evidence.Classes) bool {
	class := f.set.Examples[f.index].Class
	if class != "" && example.Label != "" && classes.Spell(example.Label) != class {
		return false
	}
	if _, err := os.Stat(example.Name); err != nil {
		return true
	}
	named, _ := importing.ReadPhotograph(example.Name) // an unreadable file equals no image
	own, err := importing.ReadPhotograph(f.path())
	return err == nil && bytes.Equal(named, own)
}

func (f *file) path() string { return f.set.Path(f.index) }

// members returns the image with its labels, unless the web UI could not show it. An erasure recognises the image by
// its bytes, so it is not reduced.
func (f *file) members() ([]loop.Member, error) {
	if !imagefile.HasExtension(f.path()) {
		return nil, imagefile.ErrUnreadable
	}
	members, err := realimages.SampleOf(f.set.Source, f.index)
	if err != nil {
		return nil, err
	}
	return members, importing.CheckHeader(members[0].Bytes)
}
