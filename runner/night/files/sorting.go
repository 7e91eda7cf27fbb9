package files

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"

	"golang.org/x/text/unicode/norm"

	"hone/api"
	"hone/api/queuename"
	"hone/dataset/files/importing"
	"hone/internal/filetree"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/internal/private"
	"hone/loop"
	"hone/loop/evidence"
	"hone/loop/sample"
	"hone/runner/night/plan"
)

const (
	// noneFolder takes the photographs that show none of the classes.
	noneFolder = "none of these"
	// sortingAuthor is the author of the labels, unless a secure server records the token's name.
	sortingAuthor = "a sorted folder"
)

// Sorting is a folder in which people label photographs by moving each into the folder of its class. The server's
// digests say which example a file is, so the label of an unchanged copy survives the loss of any other file.
type Sorting struct{ Dir string }

// Queue is the label queue for which a [Sorting] has copies.
type Queue struct {
	Client         *api.Client
	Space, Dataset string
	// IsErased recognises a photograph that the server has erased (C35).
	IsErased func([]loop.Member) bool
	// Renamed has the present name for each former name of a class. A folder may have either.
	Renamed map[string]string
}

// DigestOfFile returns the SHA-256 of a file.
func DigestOfFile(path string) (string, error) {
	content, err := os.ReadFile(path)
	return fmt.Sprintf("%x", sha256.Sum256(content)), err
}

// Offer copies photographs of [Images] into the folder, under their own file names. Those that share a name with each
// other, or with a file that is there, get a longer one.
func (s *Sorting) Offer(photographs []*plan.Photograph, classes []string) error {
	err := makeSharedDir(s.Dir)
	for _, class := range append(slices.Clip(classes), noneFolder) {
		if filepath.IsLocal(class) && filepath.Base(class) == class {
			err = errors.Join(err, makeSharedDir(filepath.Join(s.Dir, class)))
		}
	}

	present := s.names()
	index := s.readIndex(present)
	isOffered := lists.Set(lists.Map(present, index.sampleOf))
	missing := lists.Filter(photographs, func(p *plan.Photograph) bool { return !isOffered[keyOf(p.Digest)] })

	uses := map[key]int{} // by name
	for _, name := range present {
		uses[nameKey(name)]++
	}
	for _, p := range missing {
		for _, name := range copyNames(p) {
			uses[nameKey(name)]++
		}
	}

	sources := map[string]string{} // by name
	for _, p := range missing {
		names := copyNames(p)
		name, isUnique := lists.First(names, func(name string) bool { return uses[nameKey(name)] == 1 })
		if !isUnique {
			name = names[len(names)-1]
		}
		sources[name] = p.Path
		index[nameKey(name)] = keyOf(p.Digest)
	}

	err = errors.Join(err, s.writeIndex(index))
	for name, source := range sources {
		err = errors.Join(err, filetree.Copy(source, filepath.Join(s.Dir, name)))
	}
	return err
}

// RemoveEmpty removes the outdated folders of classes, unless they have files.
func (s *Sorting) RemoveEmpty(isOutdated func(folder string) bool) {
	for _, entry := range filetree.Entries(s.Dir) {
		if entry.IsDir() && isOutdated(entry.Name()) {
			_ = os.Remove(filepath.Join(s.Dir, entry.Name())) // the next night collects its files, and tries again
		}
	}
}

// makeSharedDir makes a folder that its group may change, if that group may read it. A scheduler runs the nights as
// another user than the people who sort.
func makeSharedDir(dir string) error {
	const groupReads, groupWrites = 0o040, 0o020
	if err := private.MkdirAll(dir, private.Group); err != nil {
		return err
	}
	if info, err := os.Stat(dir); err == nil && info.Mode()&groupReads != 0 {
		_ = os.Chmod(dir, info.Mode()|groupWrites) // a person may own the folder
	}
	return nil
}

// MentionSorting adds the folder to the step that asks for the labels of a dataset's queue. The server, which writes the
// steps, does not know the folder.
func MentionSorting(steps []api.LoopStep, dataset, folder string) {
	for i, step := range steps {
		if step.Request == queuename.Of(dataset) {
			steps[i].Summary += fmt.Sprintf(" Sort the files in %s, or use a label tool.", folder)
		}
	}
}

// placedFile is a file in the folder.
type placedFile struct {
	// name is relative to the folder. class is the name of its subfolder, or "" if it has not been sorted.
	name, class string
	// content is the key of the sample that the file is, and named that of the one after which it is named. People may
	// rename a copy, or save it again.
	content, named key
	isErased       bool
}

// collection is one call of [Sorting.Collect].
type collection struct {
	Queue
	*Sorting
	// classes has those of all requests, and noneFolder. isOpen has an entry for each example of all requests.
	classes []string
	isOpen  map[string]bool
	// unused has the files that give no label, by the reason.
	unused map[string][]string
}

// Collect records the labels of the sorted copies, and deletes the copies that need no label any more. It never deletes
// another file, and no file makes it fail. It returns warnings about the files that it cannot use.
func (s *Sorting) Collect(ctx context.Context, queue Queue) (warnings []string, _ error) {
	c := &collection{Queue: queue, Sorting: s, unused: map[string][]string{}}
	if err := c.run(ctx); err != nil {
		return nil, err
	}
	_ = s.writeIndex(s.readIndex(s.names())) // drops the deleted copies; the next night tries again

	for _, reason := range lists.SortedKeys(c.unused) {
		warnings = append(warnings, fmt.Sprintf("In %s, the night cannot use %s: %s.", s.Dir,
			humanize.List(humanize.Abbreviate(c.unused[reason], maxShown)), reason))
	}
	return lists.Head(warnings, maxReasons), nil
}

func (c *collection) leave(reason string, placed ...placedFile) {
	for _, file := range placed {
		c.unused[reason] = append(c.unused[reason], file.name)
	}
}

func (c *collection) remove(placed ...placedFile) {
	for _, file := range placed {
		if err := os.Remove(filepath.Join(c.Dir, file.name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			c.leave("it is no longer needed, but cannot be deleted", file)
		}
	}
}

func (c *collection) run(ctx context.Context) error {
	placed := c.list()
	c.remove(lists.Filter(placed, func(f placedFile) bool { return f.isErased })...)
	placed = slices.DeleteFunc(placed, func(f placedFile) bool { return f.isErased })
	if len(placed) == 0 {
		return nil
	}

	err := c.readQueue(ctx)
	if errors.Is(err, loop.ErrNotFound) {
		sorted := lists.Filter(placed, func(f placedFile) bool { return f.class != "" })
		c.leave(notAsked, sorted...)
		return nil
	}
	if err != nil {
		return err
	}
	examples, err := c.identify(ctx, placed)
	if err != nil {
		return err
	}

	copies := map[string][]placedFile{} // by example
	for _, file := range placed {
		switch example := cmp.Or(examples[file.content], examples[file.named]); {
		case example != "":
			copies[example] = append(copies[example], file)
		case file.class == "" && file.content == file.named: // its photograph has expired
			c.remove(file)
		default:
			c.leave(notAsked, file)
		}
	}
	for _, example := range lists.SortedKeys(copies) {
		if err := c.settle(ctx, example, copies[example]); err != nil {
			return err
		}
	}
	return nil
}

const notAsked = "no night on this server has asked for it. Move it to the folder under the key labels, or delete it"

// list reads the folder's files.
func (c *collection) list() (placed []placedFile) {
	names := c.names()
	index := c.readIndex(names)
	for _, name := range names {
		file := placedFile{name: name, named: index.sampleOf(name)}
		if dir := filepath.Dir(name); dir != "." {
			file.class = dir
		}
		content, err := importing.ReadPhotograph(filepath.Join(c.Dir, name))
		if err != nil {
			c.leave("it "+err.Error(), file)
			continue
		}

		members := []loop.Member{{Ext: extensionOf(name), Bytes: content}}
		digest, _ := sample.SampleDigest(members) // a file with an invalid extension is no copy
		file.content = keyOf(digest)
		file.isErased = c.IsErased(members)
		placed = append(placed, file)
	}

	// Cameras reuse names. Beside the unchanged copy, another file of its name may be a different photograph.
	isUnchanged := lists.Set(lists.Map(placed, func(f placedFile) key { return f.content }))
	for i, file := range placed {
		if file.content != file.named && isUnchanged[file.named] && !digestName.MatchString(filepath.Base(file.name)) {
			placed[i].named = 0
		}
	}
	return placed
}

func (c *collection) readQueue(ctx context.Context) error {
	all, err := c.Client.LabelQueue(ctx, c.Space, c.Dataset, true /* expired */)
	if err != nil {
		return err
	}
	current, err := c.Client.LabelQueue(ctx, c.Space, c.Dataset, false /* expired */)

	c.classes = lists.AppendUnique(all.Classes, noneFolder)
	c.isOpen = map[string]bool{}
	for _, item := range all.Examples {
		c.isOpen[item.Example] = false
	}
	for _, item := range current.Examples {
		c.isOpen[item.Example] = item.At == ""
	}
	return err
}

// identify returns the requested examples by their keys. It reads the newest versions until it knows all files. The
// server keeps the photographs that are out for labelling in another dataset once their versions have expired.
func (c *collection) identify(ctx context.Context, placed []placedFile) (map[key]string, error) {
	examples := map[key]string{}
	unknown := slices.Clone(placed)
	for _, dataset := range []string{c.Dataset, queuename.Awaited(c.Dataset)} {
		for row, err := range RowsOfVersions(ctx, c.Client, dataset) {
			if err != nil {
				return nil, err
			}
			found := keyOf(row.Digest)
			if _, isRequested := c.isOpen[row.Example]; !isRequested || examples[found] != "" {
				continue
			}
			examples[found] = row.Example
			unknown = slices.DeleteFunc(unknown, func(f placedFile) bool { return f.content == found || f.named == found })
			if len(unknown) == 0 {
				return examples, nil
			}
		}
	}
	return examples, nil
}

// settle records the label that the copies of an example give, and deletes them unless they are still needed.
func (c *collection) settle(ctx context.Context, example string, copies []placedFile) error {
	sorted := lists.Filter(copies, func(f placedFile) bool { return f.class != "" })
	classes := lists.SortedKeys(lists.Set(lists.Map(sorted, func(f placedFile) string { return c.classOf(f.class) })))
	switch {
	case len(classes) > 1:
		c.leave("it is in the folders "+humanize.List(classes), sorted[0])
	case len(classes) == 1 && len(c.classes) > 1 && !slices.Contains(c.classes, classes[0]):
		c.leave(c.explainClass(classes[0]), sorted...)
	case len(classes) == 1:
		err := c.record(ctx, example, classes[0])
		if errors.Is(err, loop.ErrConflict) && !c.isOpen[example] {
			c.leave("it has another answer already. Delete the file, or correct that answer on the label page", sorted...)
			return nil
		}
		if isRefusal(err) {
			c.leave(err.Error(), sorted...)
			return nil
		}
		if err != nil {
			return err
		}
		c.remove(copies...)
	case !c.isOpen[example]:
		c.remove(copies...)
	}
	return nil
}

// classOf returns the class of which a folder's name is a spelling, or else that name.
func (c *collection) classOf(dir string) string {
	composed := lists.Map(c.classes, norm.NFC.String) // macOS writes accents as separate characters
	class := evidence.NewClasses(c.Renamed, composed).SpellAs(composed)(norm.NFC.String(dir))
	if match := slices.Index(composed, class); match >= 0 {
		return c.classes[match]
	}
	return dir
}

func (c *collection) explainClass(unknown string) string {
	guess := humanize.Optional(" Did you mean %q?", humanize.Nearest(unknown, c.classes))
	return fmt.Sprintf("%q is none of the classes %s.%s To add it, make the generator draw it, and add its folder to the test "+
		"images, or its name to the key classes. The files can stay, and count from the second night after that",
		unknown, humanize.List(humanize.Abbreviate(c.classes, maxNamed)), guess)
}

func (c *collection) record(ctx context.Context, example, class string) error {
	label := api.Label{Example: example, Class: class}
	if class == noneFolder {
		label = api.Label{Example: example, None: true}
	}
	_, err := c.Client.RecordLabels(ctx, c.Space, api.Labels{Labels: []api.Label{label}, Author: sortingAuthor})
	return err
}

// isRefusal reports whether the server has rejected a label, as for an unknown class.
func isRefusal(err error) bool {
	problem, isProblem := errors.AsType[*api.Problem](err)
	return isProblem && problem.Status >= http.StatusBadRequest && problem.Status < http.StatusInternalServerError
}
