package files

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"

	"github.com/google/renameio/v2"

	"hone/analytics/verdicts/promotion"
	"hone/api"
	"hone/internal/filetree"
	"hone/internal/lists"
	"hone/runner/night/plan"
)

// This file has the link hone-results/production. A tool that follows links, such as scp -r, makes a folder of it.

// setAsideName matches the folders beside production that have its earlier contents.
var setAsideName = regexp.MustCompile(`^earlier-\d+-production$`)

// published returns the folder that has the files of production, which need not exist.
func (r Results) published() string {
	link := r.Production()
	target, err := os.Readlink(link)
	if err != nil {
		return link
	}
	if filepath.IsAbs(target) {
		return target
	}
	return filepath.Join(filepath.Dir(link), target)
}

// Inspect compares the loop's folder and production with the nights of a history. The link's target identifies a night of the
// project's own history, even if a service has added files there. Any other history may have other models for the same days.
func (r Results) Inspect(nights []*api.Night, isOwnHistory bool) (found plan.Results) {
	decided := lists.Filter(nights, promotion.IsDecided)
	found.HasModels = slices.ContainsFunc(filetree.Entries(filepath.Join(r.Dir, promotedDir)), fs.DirEntry.IsDir)
	if len(decided) > 0 {
		last := decided[len(decided)-1]
		found.HasLastModel = isOwnHistory || isIn(r.copyDir(last.Day), last.Model) || isIn(filepath.Dir(last.Model.Path), last.Model)
	}

	dir := r.published()
	if len(filetree.Entries(dir)) == 0 {
		return found
	}
	found.IsAccepted = setAsideName.MatchString(filepath.Base(dir))
	isKnown := slices.ContainsFunc(decided, func(n *api.Night) bool {
		return dir == r.copyDir(n.Day) && (isOwnHistory || isIn(dir, n.Model))
	})
	if dir == r.Production() {
		isKnown = hasOneOf(dir, decided)
	}
	if !isKnown {
		found.Unknown = dir
	}
	return found
}

// hasOneOf reports whether a folder has the model of one of some nights. It reads each file once.
func hasOneOf(dir string, nights []*api.Night) bool {
	digests := map[string]string{} // by name
	return slices.ContainsFunc(nights, func(n *api.Night) bool {
		name := filepath.Base(n.Model.Path)
		if _, isRead := digests[name]; !isRead {
			digests[name], _ = Digest(filepath.Join(dir, name)) // the folder may lack that name
		}
		return digests[name] == n.Model.SHA256
	})
}

// freeName returns a path for the earlier contents of production.
func (r Results) freeName() (path string) {
	for n := 1; path == "" || filetree.Exists(path); n++ {
		path = filepath.Join(filepath.Dir(r.Dir), fmt.Sprintf("earlier-%d-production", n))
	}
	return path
}

// Accept makes production lead to a copy of its present files, which no night replaces or deletes.
func (r Results) Accept() error {
	kept := r.freeName()
	if err := copyFiles(r.Production(), kept); err != nil {
		return errors.Join(err, filetree.RemoveAll(kept))
	}
	return r.link(kept)
}

// LendUnknown is like [Results.Lend] for a model that the history lacks. pattern names a model within {results}.
func (r Results) LendUnknown(pattern, dir string) (string, error) {
	names, _ := fs.Glob(os.DirFS(r.Production()), filepath.Base(pattern)) // a malformed pattern matches nothing
	if len(names) != 1 {
		return "", fmt.Errorf("%s has %d files that match %s", r.Production(), len(names), filepath.Base(pattern))
	}
	if err := filetree.RemoveAll(dir); err != nil {
		return "", err
	}
	return filepath.Join(dir, names[0]), copyFiles(r.Production(), dir)
}

// Publish makes the link production lead to a night's model, in one step.
func (r Results) Publish(n *api.Night) error {
	if r.published() == r.copyDir(n.Day) && filetree.IsDir(r.Production()) {
		return nil
	}
	if err := r.Keep(n); err != nil {
		return err
	}
	return r.link(r.copyDir(n.Day))
}

// link makes production lead to a folder. If production is no link, it is first renamed, because it may have a person's files.
func (r Results) link(dir string) error {
	link := r.Production()
	target, err := filepath.Rel(filepath.Dir(link), dir)
	if err != nil {
		return err
	}
	if r.published() == link && filetree.Exists(link) {
		if err := os.Rename(link, r.freeName()); err != nil {
			return err
		}
	}
	return renameio.Symlink(target, link)
}
