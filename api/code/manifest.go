package code

import (
	"crypto/sha256"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
)

const (
	// MaxFiles bounds a manifest.
	MaxFiles = 20_000
	// MaxBytes bounds the files that are sent.
	MaxBytes = 1 << 30
	// maxParents bounds the leading ".." of a file that is sent.
	maxParents = 8
)

// Manifest has everything that a project's samples depend on, apart from their scenarios and the machine.
type Manifest struct {
	Command   string            `json:"command"`
	Edits     string            `json:"edits,omitempty" doc:"A YAML document with only the key edit"`
	Install   string            `json:"install,omitempty"`
	Variables map[string]string `json:"variables,omitempty" doc:"The digests of the declared environment variables"`
	Files     []InputFile       `json:"files" doc:"Sorted by path"`
	Folders   []string          `json:"folders,omitempty" doc:"The folders that the generator names, which may be empty"`
	Complete  []string          `json:"complete,omitempty" doc:"The folders that must have no further file of the listed types"`
}

// InputFile is a file that a generator may read.
type InputFile struct {
	Path   string      `json:"path" doc:"From the project's folder, or absolute"`
	Bytes  int64       `json:"bytes"`
	Digest loop.Digest `json:"digest"`

	IsSampled    bool `json:"sampled,omitempty" doc:"The digest covers only parts of the content"`
	IsExecutable bool `json:"executable,omitempty"`
	IsCode       bool `json:"code,omitempty"`
	IsNamed      bool `json:"named,omitempty" doc:"The generator names it, or its folder"`
	IsInstalled  bool `json:"installed,omitempty" doc:"The installation depends on it"`
	IsUnsent     bool `json:"unsent,omitempty" doc:"Every worker needs a copy of its own"`
	IsIncidental bool `json:"incidental,omitempty" doc:"Nothing in the generator leads to it, so workers do not compare it"`
}

// In returns the file's path for a project in dir.
func (f *InputFile) In(dir string) string { return pathIn(dir, f.Path) }

func pathIn(dir, path string) string {
	if filepath.IsAbs(path) {
		return path
	}
	return filepath.Join(dir, path)
}

// Parents returns the number of folders by which the path leads out of the project.
func (f *InputFile) Parents() (n int) {
	for strings.HasPrefix(f.Path[3*n:], "../") {
		n++
	}
	return n
}

// digestIn reads the file of a project in dir.
func (f *InputFile) digestIn(dir string) (loop.Digest, error) {
	const parts, partSize = 8, 4 << 10

	file, err := os.Open(f.In(dir))
	if err != nil {
		return loop.Digest{}, err
	}
	defer file.Close()

	var content io.Reader = file
	if f.IsSampled {
		content = io.MultiReader(lists.Tabulate(parts, func(i int) io.Reader {
			return io.NewSectionReader(file, f.Bytes/parts*int64(i), partSize)
		})...)
	}
	sum := sha256.New()
	_, err = io.Copy(sum, content)
	return loop.Digest(sum.Sum(nil)), err
}

// DigestOfVariable identifies the value of an environment variable.
func DigestOfVariable(name string) string {
	return fmt.Sprintf("%.8x", sha256.Sum256([]byte(name+"="+os.Getenv(name))))
}

// callFilesMark is an entry of Variables that no environment can have, because of its "=". Unlike a new field, it is a
// part of the identity for earlier releases too, and their workers find it equal.
const callFilesMark = "format=files"

// KeepCallFiles asks workers to give samples the files of their whole call: see package callfiles.
func (m *Manifest) KeepCallFiles() {
	if m.Variables == nil {
		m.Variables = map[string]string{}
	}
	m.Variables[callFilesMark] = DigestOfVariable(callFilesMark)
}

// KeepsCallFiles reports whether [Manifest.KeepCallFiles] was called.
func (m *Manifest) KeepsCallFiles() bool { return m.Variables[callFilesMark] != "" }

// declaredVariables returns Variables without that mark, which an experiment of an earlier release lacks.
func (m *Manifest) declaredVariables() map[string]string {
	variables := maps.Clone(m.Variables)
	delete(variables, callFilesMark)
	return variables
}

// Read sets the digests and Complete from the working directory. Beyond twice [MaxBytes], it reads only parts of the
// largest files, and first of those that are not sent.
func (m *Manifest) Read() (err error) {
	lists.SortBy(m.Files, func(f InputFile) string { return fmt.Sprintf("%t %020d %s", f.IsUnsent, f.Bytes, f.Path) })
	var total int64
	for i := range m.Files {
		f := &m.Files[i]
		total += f.Bytes
		f.IsSampled = total > 2*MaxBytes
		f.Digest, err = f.digestIn(".")
		if err != nil {
			return err
		}
	}
	lists.SortBy(m.Files, func(f InputFile) string { return f.Path })

	// A generator may list a folder of data that it names.
	folders := map[string]bool{}
	for _, f := range m.Files {
		if dir := filepath.Dir(f.Path); f.IsNamed && !f.IsCode && dir != "." {
			folders[dir] = true
		}
	}
	watch := NewWatch(m, ".")
	m.Complete = lists.Filter(lists.SortedKeys(folders), func(dir string) bool { return watch.furtherFile(dir) == "" })
	return nil
}

// Sent returns the files that workers can fetch.
func (m *Manifest) Sent() []InputFile {
	return lists.Filter(m.Files, func(f InputFile) bool { return !f.IsUnsent })
}

// Only returns a manifest with some of the files.
func (m *Manifest) Only(keep func(InputFile) bool) *Manifest {
	part := *m
	part.Files = lists.Filter(m.Files, keep)
	dropped := lists.Filter(m.Files, func(f InputFile) bool { return !keep(f) })
	incomplete := lists.Set(lists.Map(dropped, func(f InputFile) string { return filepath.Dir(f.Path) }))
	part.Complete = lists.Filter(m.Complete, func(dir string) bool { return !incomplete[dir] })
	return &part
}

// Compared returns a manifest with the files that the generator can depend on.
func (m *Manifest) Compared() *Manifest {
	return m.Only(func(f InputFile) bool { return !f.IsIncidental })
}

// SizeOf returns the bytes of some files.
func SizeOf(files []InputFile) int64 {
	return lists.SumOf(files, func(f InputFile) int64 { return f.Bytes })
}

// Measure gives the number and the size of some files.
func Measure(files []InputFile) string {
	return humanize.Count(len(files), "file") + ", " + humanize.Size(SizeOf(files))
}

// Summarise is like [Measure], and names the first files with their folders.
func Summarise(files []InputFile) string {
	names := slices.Compact(lists.Map(files, func(f InputFile) string { return humanize.Printable(topOf(&f)) }))
	return Measure(files) + humanize.Optional(": %s", humanize.List(humanize.Abbreviate(names, 8)))
}

// topOf returns a file's outermost folder with a slash, or its name if it has none.
func topOf(f *InputFile) string {
	start := min(3*f.Parents()+1, len(f.Path))
	if i := strings.Index(f.Path[start:], "/"); i >= 0 {
		return f.Path[:start+i+1]
	}
	return f.Path
}

// CheckSize returns an error if the files are too many or too large to send. It needs no digests.
func (m *Manifest) CheckSize() error {
	sent := m.Sent()
	if len(m.Files) <= MaxFiles && SizeOf(sent) <= MaxBytes {
		return nil
	}

	counts := map[string]int{}
	for i := range m.Files {
		counts[topOf(&m.Files[i])]++
	}
	folders := lists.SortedKeys(counts)
	lists.SortByDescending(folders, func(dir string) int { return counts[dir] })
	fullest := ""
	if n := counts[folders[0]]; n > 100 {
		fullest = fmt.Sprintf(", and %s has %s", humanize.Printable(folders[0]), humanize.Count(n, "file"))
	}

	lists.SortByDescending(sent, func(f InputFile) int64 { return f.Bytes })
	largest := lists.Map(lists.Head(sent, 5), func(f InputFile) string {
		return fmt.Sprintf("%s (%s)", humanize.Printable(f.Path), humanize.Size(f.Bytes))
	})
	return invalid.Errorf("", "the generator has %s with %s, but at most %s files and %s can be sent. The largest are %s%s",
		humanize.Count(len(m.Files), "file"), humanize.Size(SizeOf(sent)), humanize.Thousands(MaxFiles),
		humanize.Size(MaxBytes), humanize.List(largest), fullest).
		WithRemedy("list what it does not read under ignore in hone.yaml; for large inputs, see docs/reference/sent-code.md#what-is-sent")
}

// Validate checks that writing the files that are sent stays within one folder.
func (m *Manifest) Validate() error {
	if len(m.Files) > MaxFiles {
		return invalid.TooMany("files", len(m.Files), "files", MaxFiles)
	}
	for i, f := range m.Files {
		isClean := f.Path == filepath.Clean(f.Path) && (i == 0 || m.Files[i-1].Path < f.Path)
		canBeSent := f.Parents() <= maxParents && filepath.IsLocal(f.Path[3*f.Parents():])
		hasSize := f.Bytes >= 0 && f.Bytes < 1<<48
		if !isClean || !hasSize || (!f.IsUnsent && !canBeSent) {
			return invalid.Errorf("files", "%.200q is out of order, or has an invalid path or size", f.Path)
		}
	}
	if dir, isOutside := lists.First(m.Folders, func(dir string) bool { return !filepath.IsLocal(dir) }); isOutside {
		return invalid.Errorf("folders", "%.200q is outside the project", dir)
	}
	return nil
}

// FirstEdit names something that was edited since an earlier manifest, or returns "". An added or a removed file counts
// only if the generator names it.
func (m *Manifest) FirstEdit(earlier *Manifest) string {
	if fmt.Sprint(m.Command, m.Edits, m.Install, m.declaredVariables()) !=
		fmt.Sprint(earlier.Command, earlier.Edits, earlier.Install, earlier.declaredVariables()) {
		return "the generator's command or variables"
	}

	for _, pair := range [][2]*Manifest{{m, earlier}, {earlier, m}} {
		others := pair[1].Files
		for _, f := range pair[0].Files {
			i, isShared := slices.BinarySearchFunc(others, f, func(a, b InputFile) int { return strings.Compare(a.Path, b.Path) })
			if (isShared && others[i].Digest != f.Digest) || (!isShared && f.IsNamed) {
				return humanize.Printable(f.Path)
			}
		}
	}
	return ""
}
