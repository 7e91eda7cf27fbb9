package project

import (
	"context"
	"crypto/sha256"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"syscall"

	"hone/internal/filetree"
	"hone/internal/gitignore"
	"hone/internal/lists"
	"hone/internal/private"
)

// This file recognises credentials and test data under other names.

const (
	// importsFile has the paths of the evaluation data that hone import has read in this project.
	importsFile = StateDir + "/imported.json"
	// minCopyBytes is the size below which files, such as the label "0", are equal by chance.
	minCopyBytes = 8
)

var (
	// descriptionName matches the files of a dataset that hold no examples.
	descriptionName = regexp.MustCompile(
		`(?i)^((readme|licen[cs]e|_?classes|class_names|label_?map)(\.\w+)?|.*\.names|data(set)?\.ya?ml)$`)
	// templateName matches a file such as .env.example, whose content is no secret.
	templateName = regexp.MustCompile(`\.(example|sample|template)\b`)
)

// isDescription reports whether a generator may share a file with a test set, as it does the list of classes.
func isDescription(name string) bool {
	return hasExtension(name, codeExtensions) || descriptionName.MatchString(filepath.Base(name))
}

// RecordImport notes that a folder, or a table and its files, are evaluation data. Outside a project, it does nothing.
func RecordImport(source string, files func() []string) error {
	root := resolve(Root())
	if !IsIn(root) {
		return nil
	}
	added := []string{source}
	if !filetree.IsDir(source) || filetree.IsWithin(root, resolve(source)) {
		added = lists.Filter(append(added, files()...), func(path string) bool { return !filetree.IsDir(path) })
	}

	var paths []string
	if err := new(Project).ReadState(InRoot(importsFile), &paths); err != nil {
		return err
	}
	for _, path := range added {
		relative, _ := filepath.Rel(root, resolve(path)) // both are absolute
		paths = append(paths, relative)
	}
	paths = lists.Filter(paths, func(path string) bool { return Exists(filepath.Join(root, path)) })

	dir := InRoot(StateDir)
	if err := private.MkdirAll(dir, private.ChosenGroup); err != nil {
		return err
	}
	gitignore.All(dir)
	return WriteState(InRoot(importsFile), lists.SortedKeys(lists.Set(paths)))
}

// findOriginals lists the files whose links and copies stay. names are the project's files and skipped folders.
func (s *selector) findOriginals(ctx context.Context, names []string) error {
	p := s.sources.project
	var imported []string
	if err := p.ReadState(importsFile, &imported); err != nil {
		return err
	}
	examples := slices.DeleteFunc(slices.Clone(s.sources.TestFiles), isDescription)
	secrets := lists.Filter(names, func(name string) bool {
		return isSecret(name) && !s.isCleared(name) && !templateName.MatchString(name) && !s.isToolState(name+"/any")
	})

	s.imported = listOriginals(ctx, imported)
	s.tests = listOriginals(ctx, append(p.Script.EvaluationData(), examples...), "train", "training")
	s.secrets = listOriginals(ctx, append(secrets, secretsOfUser()...))
	s.trainers = listOriginals(ctx, lists.Filter(lists.SortedKeys(s.trainingPaths), func(path string) bool {
		return path != "." && filepath.IsLocal(path) && !s.explicit[path]
	}))
	return ctx.Err()
}

// originals is a set of files. It reads one only when it is compared with a file of the same size.
type originals struct {
	// paths has the resolved files and folders.
	paths  pathSet
	inodes map[inode]bool
	// unread has the files by their size, and byStart those whose start has been read.
	unread  map[int64][]string
	byStart map[fileStart][]string
}

type inode struct{ device, number uint64 }

func inodeOf(info fs.FileInfo) inode {
	stat := info.Sys().(*syscall.Stat_t)
	return inode{uint64(stat.Dev), stat.Ino} //nolint:unconvert // the type differs between systems
}

type fileStart struct {
	size   int64
	digest [sha256.Size]byte
}

func startOf(name string, size int64) fileStart {
	sum := sha256.New()
	if file, err := os.Open(name); err == nil { // a file that cannot be read cannot be sent either
		defer file.Close()
		_, _ = io.CopyN(sum, file, 1<<20)
	}
	return fileStart{size, [sha256.Size]byte(sum.Sum(nil))}
}

// listOriginals does not enter the folders of some other splits, of which a generator may have copies.
func listOriginals(ctx context.Context, paths []string, otherSplits ...string) *originals {
	o := &originals{
		paths:   pathSet{},
		inodes:  map[inode]bool{},
		unread:  map[int64][]string{},
		byStart: map[fileStart][]string{},
	}
	listed := pathSet{}
	for _, path := range paths {
		if path == "" || listed[path] || ctx.Err() != nil {
			continue
		}
		skip := func(name string) bool {
			return ctx.Err() != nil || (name != path && slices.Contains(otherSplits, filepath.Base(name)))
		}
		o.paths[resolve(path)] = true
		walkData(path, skip, func(name string, info fs.FileInfo) {
			listed[name] = true
			o.inodes[inodeOf(info)] = true
			o.unread[info.Size()] = append(o.unread[info.Size()], name)
		})
	}
	return o
}

// haveLink reports whether a file is one of the originals, behind a symbolic or a hard link.
func (o *originals) haveLink(info fs.FileInfo) bool { return o.inodes[inodeOf(info)] }

// haveCopy reports whether a file has the content of one of the originals. The result is void once ctx has ended.
func (o *originals) haveCopy(ctx context.Context, name string, info fs.FileInfo) bool {
	size := info.Size()
	unread, hasSize := o.unread[size]
	if !hasSize || size < minCopyBytes || o.haveLink(info) {
		return o.haveLink(info)
	}

	for _, original := range unread {
		if ctx.Err() == nil {
			start := startOf(original, size)
			o.byStart[start] = append(o.byStart[start], original)
		}
	}
	o.unread[size] = nil
	return slices.ContainsFunc(o.byStart[startOf(name, size)], func(original string) bool {
		return filetree.HaveEqualContent(original, name)
	})
}
