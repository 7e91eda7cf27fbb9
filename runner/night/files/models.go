package files

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"

	"github.com/google/renameio/v2"

	"hone/api"
	"hone/internal/filetree"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/runner/project"
	"hone/verdicts/promotion"
)

// The files of the last keptNights nights stay, and so do the last keptModels promoted models. Some models stay for good.
const (
	keptNights = 7
	keptModels = 7
)

// The folders within [Results].
const (
	logsDir     = "logs"
	promotedDir = "promoted"
	classesDir  = "classes"
)

// Results is a loop's folder in hone-results. It has {results} and the log of each recent night, and a copy of each
// recently promoted model.
type Results struct{ Dir string }

// OfNight returns the folder {results} of a night.
func (r Results) OfNight(day string) string { return filepath.Join(r.Dir, day) }

// Log returns the path of a night's log.
func (r Results) Log(day string) string { return filepath.Join(r.Dir, logsDir, day+".log") }

// Production returns the link that leads to the model in production.
func (r Results) Production() string { return filepath.Join(filepath.Dir(r.Dir), "production") }

func (r Results) copyDir(day string) string { return filepath.Join(r.Dir, promotedDir, day) }

// Promoted returns the path of the copy of a night's model.
func (r Results) Promoted(n *api.Night) string {
	return filepath.Join(r.copyDir(n.Day), filepath.Base(n.Model.Path))
}

func (r Results) classesFile(day string) string { return filepath.Join(r.Dir, classesDir, day+".json") }

// Classes are those of a night's model.
type Classes struct {
	// Trained has them by their numbers in {data}.
	Trained map[int]string
	// Predicted has them by the numbers that predict writes, as the fixed set's labels have shown. It is nil if predict
	// writes their names, or if the model has not been tested.
	Predicted map[int]string `json:",omitempty"`
}

// SaveClasses keeps the classes of a night's model.
func (r Results) SaveClasses(day string, classes Classes) error {
	if err := os.MkdirAll(filepath.Join(r.Dir, classesDir), 0o755); err != nil {
		return err
	}
	return project.WriteState(r.classesFile(day), classes)
}

// Classes returns the classes of a night's model, which are zero if they were not saved.
func (r Results) Classes(day string) (classes Classes, err error) {
	err = new(project.Project).ReadState(r.classesFile(day), &classes)
	return classes, err
}

// FindModel returns the file or folder that a pattern names in a night's {results}.
func (r Results) FindModel(day, pattern string) (string, error) {
	dir := r.OfNight(day)
	names, _ := fs.Glob(os.DirFS(dir), filepath.Clean(pattern)) // a malformed pattern matches nothing
	if len(names) == 1 {
		return filepath.Join(dir, names[0]), nil
	}

	var files []string
	for path, entry := range filetree.Walk(dir) {
		if name, _ := filepath.Rel(dir, path); !entry.IsDir() && !isHonesFile.MatchString(name) {
			files = append(files, name)
		}
	}
	return "", fmt.Errorf("the training has left %d files that match %s in %s, which has %s", len(names), pattern, dir,
		humanize.Printable(humanize.List(humanize.Abbreviate(files, 12))))
}

var isHonesFile = regexp.MustCompile(`^\.?hone-`)

// visitFiles calls visit for each file of a model, in order. It follows links, because trainers link to their best
// checkpoint. name is "." if the model is a file.
func visitFiles(model string, visit func(name string, info fs.FileInfo) error) error {
	const maxDepth = 32 // ends a cycle of links
	var walk func(name string, depth int) error
	walk = func(name string, depth int) error {
		info, err := os.Stat(filepath.Join(model, name))
		switch {
		case err != nil:
			return err
		case info.Mode().IsRegular():
			return visit(name, info)
		case !info.IsDir() || depth == maxDepth:
			return fmt.Errorf("%s is neither a file nor a folder of files", filepath.Join(model, name))
		}

		entries, err := os.ReadDir(filepath.Join(model, name))
		for i := 0; i < len(entries) && err == nil; i++ {
			err = walk(filepath.Join(name, entries[i].Name()), depth+1)
		}
		return err
	}
	return walk(".", 0)
}

// Digest returns the SHA-256 of a file. For a folder, it is that of the lines that sha256sum prints for its files.
func Digest(model string) (string, error) {
	var ofFile, list []byte
	var size int64
	err := visitFiles(model, func(name string, info fs.FileInfo) error {
		file, err := os.Open(filepath.Join(model, name))
		if err != nil {
			return err
		}
		defer file.Close()

		hash := sha256.New()
		_, err = io.Copy(hash, file)
		ofFile = hash.Sum(nil)
		list = fmt.Appendf(list, "%x  %s\n", ofFile, name)
		size += info.Size()
		return err
	})
	switch {
	case err != nil:
		return "", err
	case size == 0:
		return "", fmt.Errorf("%s is empty", model)
	case filetree.IsDir(model):
		return fmt.Sprintf("%x", sha256.Sum256(list)), nil
	}
	return fmt.Sprintf("%x", ofFile), nil
}

// Keep makes a durable copy of a night's model, unless there is one, and checks it against the recorded digest.
func (r Results) Keep(n *api.Night) error {
	dir := r.copyDir(n.Day)
	if digest, _ := Digest(r.Promoted(n)); digest == n.Model.SHA256 {
		return nil
	}

	partial := dir + ".partial"
	target := filepath.Join(partial, filepath.Base(n.Model.Path))
	if err := filetree.RemoveAll(partial); err != nil {
		return err
	}
	err := visitFiles(n.Model.Path, func(name string, info fs.FileInfo) error {
		return copyDurably(filepath.Join(n.Model.Path, name), filepath.Join(target, name), info.Mode().Perm())
	})
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("this copy of the project no longer has the model %s: %w", n.Model.Name, err)
	}
	if err != nil {
		return err
	}
	if digest, err := Digest(target); err != nil || digest != n.Model.SHA256 {
		return errors.Join(err, fmt.Errorf("%s has changed since the model %s was trained", n.Model.Path, n.Model.Name))
	}

	if err := filetree.RemoveAll(dir); err != nil { // a damaged copy
		return err
	}
	return os.Rename(partial, dir)
}

func copyDurably(from, to string, mode fs.FileMode) error {
	source, err := os.Open(from)
	if err != nil {
		return err
	}
	defer source.Close()

	if err := os.MkdirAll(filepath.Dir(to), 0o755); err != nil {
		return err
	}
	target, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return err
	}
	_, err = io.Copy(target, source)
	return errors.Join(err, target.Sync(), target.Close())
}

// Publish makes the link production lead to a night's model, in one step.
func (r Results) Publish(n *api.Night) error {
	link := r.Production()
	target, err := filepath.Rel(filepath.Dir(link), r.copyDir(n.Day))
	if err != nil {
		return err
	}

	present, err := os.Readlink(link)
	switch {
	case present == target && filetree.IsDir(link):
		return nil
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("%s is not Hone's link to the model in production: move it elsewhere", link)
	}
	if err := r.Keep(n); err != nil {
		return err
	}
	return renameio.Symlink(target, link)
}

// nightFile matches the names of a night's folders, its log and its classes.
var nightFile = regexp.MustCompile(`^(?:earlier-\d+-)?(\d{4}-\d\d-\d\d)(?:\.log|\.json|\.partial)?$`)

// Prune deletes the files of the loop's older nights, and its older models, except the lasting ones.
func (r Results) Prune(s *promotion.Standing) (err error) {
	daysOf := func(nights []*api.Night) map[string]bool {
		return lists.Set(lists.Map(nights, func(n *api.Night) string { return n.Day }))
	}
	lasting := s.Lasting()
	for _, n := range lasting { // a model that was never promoted has no copy yet
		if !filetree.Exists(r.copyDir(n.Day)) && filetree.Exists(n.Model.Path) {
			if err := r.Keep(n); err != nil {
				return err
			}
		}
	}

	isOfLoop := daysOf(s.Nights)
	recent := lastOf(s.Nights, keptNights)
	withCopies := slices.Concat(lastOf(s.Promoted, keptModels), lastOf(s.Promotions, keptModels), lasting)
	isKeptIn := map[string]map[string]bool{
		r.Dir:                             daysOf(recent),
		filepath.Join(r.Dir, logsDir):     daysOf(recent),
		filepath.Join(r.Dir, promotedDir): daysOf(withCopies),
		filepath.Join(r.Dir, classesDir):  daysOf(slices.Concat(recent, withCopies)),
	}

	for dir, isKept := range isKeptIn {
		for _, entry := range filetree.Entries(dir) {
			if match := nightFile.FindStringSubmatch(entry.Name()); match != nil && isOfLoop[match[1]] && !isKept[match[1]] {
				err = errors.Join(err, filetree.RemoveAll(filepath.Join(dir, entry.Name())))
			}
		}
	}
	return err
}

func lastOf(nights []*api.Night, n int) []*api.Night { return nights[max(0, len(nights)-n):] }
