package project

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"hone/dataset/media/imagefile"
	"hone/internal/activity"
	"hone/internal/datadir"
	"hone/internal/lists"
)

// This file finds the files of a project that may be code or configuration, and identifies their versions. The type
// sources uses it to tell whether the project was edited.

const (
	// A subfolder with more than maxEntries entries is a dataset, and is not searched.
	maxEntries = 1000
	// A file of more than maxRead bytes is identified by its stamp instead of its content.
	maxRead = 4 << 20
)

var (
	codeExtensions = strings.Fields(
		`.py .pyx .sh .bash .r .jl .lua .rb .pl .js .cjs .mjs .ts .go .rs .c .cc .cpp .cu .h .hpp .java .m`)
	// configExtensions mark configuration, which programs often find without naming it.
	configExtensions = strings.Fields(`.yaml .yml .toml .ini .cfg .conf .env .gin`)
	imageExtensions  = lists.Map(imagefile.Extensions, func(extension string) string { return "." + extension })
	// scratchExtensions mark caches, logs, and the files of editors and compilers.
	scratchExtensions = strings.Fields(`.cache .log .out .err .pyc .swp .swo .tmp .bak .orig`)
	// otherExtensions mark files that are neither code nor configuration: those above, and sound, arrays, checkpoints
	// and archives.
	otherExtensions = slices.Concat(imageExtensions, scratchExtensions, strings.Fields(
		`.exr .hdr .dcm .wav .flac .mp3 .mp4 .pdf
		.npy .npz .h5 .parquet .arrow .tfrecord .pt .pth .ckpt .safetensors .onnx .zip .tar .gz .zst`))
	// otherNames are patterns for the names of files and folders that are neither code nor configuration.
	otherNames = strings.Fields(`.hone hone-results hone-kept report.html .git* .hg .svn .dvc .idea .vscode
		.ipynb_checkpoints .*cache __pycache__ node_modules wandb mlruns lightning_logs .DS_Store ._* .#* #*# *~ README*`)
	// toolMarkers are the entries that identify an environment or a cache.
	toolMarkers = []string{"pyvenv.cfg", "conda-meta", "CACHEDIR.TAG"}
)

func hasExtension(name string, extensions []string) bool {
	return slices.Contains(extensions, strings.ToLower(filepath.Ext(name)))
}

// isCode reports whether a file is one that jobs do not write: a program, or a document at the top of the project.
func isCode(name string) bool { return isCodeWith(name, codeExtensions) }

func isCodeWith(name string, extensions []string) bool {
	isDocument := filepath.Dir(name) == "." && hasExtension(name, []string{".yaml", ".yml", ".toml"})
	return isDocument || hasExtension(name, extensions)
}

// Stamp changes whenever a file is written. That of a missing file is zero.
type Stamp struct {
	Size     int64 `json:"size"`
	Modified int64 `json:"modified"` // in nanoseconds
}

func stampOf(info fs.FileInfo) Stamp {
	if info == nil {
		return Stamp{}
	}
	return Stamp{Size: info.Size(), Modified: info.ModTime().UnixNano()}
}

// digestOf identifies a file's content. It is "" if the file cannot be read, which the project's programs cannot
// either.
func digestOf(name string) string {
	activity.CountFile()
	info, err := os.Stat(name)
	if err == nil && info.Size() > maxRead {
		return fmt.Sprint(stampOf(info))
	}
	text, err := os.ReadFile(name)
	if err != nil {
		return ""
	}
	if name == "hone.yaml" || name == "hone.yml" {
		text = slotsLine.ReplaceAll(text, nil)
		text = labelStudioKey.ReplaceAll(text, nil)
	}
	return fmt.Sprintf("%x", sha256.Sum256(text))
}

// slotsLine matches the keys that change no result. Setting one is no edit, so that a run resumes with it.
var slotsLine = regexp.MustCompile(`(?m)^(slots|gpus|unit_timeout|start_timeout):.*\n?`)

// labelStudioKey matches nightly's key label_studio, which changes no result either: on a line of its own, or within braces
// with one of its commas.
var labelStudioKey = regexp.MustCompile(`(?m)^ +label_studio: *[^\s,}]+,? *(#.*)?\r?$\n?|` +
	`, *label_studio: *[^\s,}]+|label_studio: *[^\s,}]+, *`)

// commandLines returns all of the project's commands as one text.
func (p *Project) commandLines() string {
	return strings.Join(append(lists.SortedValues(p.Gates), p.Setup, p.generatorText(), p.BeforeCommand(), p.Train), "\n")
}

// listFiles returns the files that may be code or configuration: those in the project's folder, at any depth and
// behind links, and those elsewhere that its commands name.
func (p *Project) listFiles() map[string]fs.FileInfo { return p.listFilesExcept(p.ignores) }

// listFilesExcept is like listFiles, with another rule for the files and folders to leave out.
func (p *Project) listFilesExcept(skip func(name string) bool) map[string]fs.FileInfo {
	defer activity.Begin("Listing the project's files")()

	files := map[string]fs.FileInfo{}
	addFiles(files, ".", skip, map[string]bool{})

	// Any word of a command may be the path of a file outside the project, such as ../shared/train.py.
	isSeparator := func(c rune) bool { return strings.ContainsRune(" \t\n\"'=;", c) }
	for _, word := range append(strings.FieldsFunc(p.commandLines(), isSeparator), p.documentNames()...) {
		name := filepath.Clean(word)
		info, err := os.Stat(name)
		if err == nil && info.Mode().IsRegular() && !filepath.IsLocal(name) && !skip(name) {
			files[name] = info
		}
	}
	return files
}

// addFiles adds a file, or the files in and below a folder. visited has the resolved paths of the folders so far, so
// that a cycle of links ends.
func addFiles(files map[string]fs.FileInfo, path string, skip func(name string) bool, visited map[string]bool) {
	if path != "." && (skip(path) || datadir.Owns(path)) {
		return
	}
	info, err := os.Stat(path)
	if err == nil && info.Mode().IsRegular() {
		activity.CountFile()
		files[path] = info
	}
	if err != nil || !info.IsDir() || isExportedValidation(path) { // its link would hide the originals
		return
	}

	absolute, _ := filepath.Abs(path)
	resolved, err := filepath.EvalSymlinks(absolute)
	if err != nil || visited[resolved] {
		return
	}
	visited[resolved] = true
	for _, entry := range sourceEntries(path) {
		addFiles(files, filepath.Join(path, entry), skip, visited)
	}
}

// sourceEntries returns the sorted names in a folder, unless it is a dataset, a cache or a Python environment.
func sourceEntries(dir string) []string {
	folder, err := os.Open(dir)
	if err != nil {
		return nil // the project's programs cannot list it either
	}
	defer folder.Close()

	// Read only enough names to recognise a dataset.
	names, _ := folder.Readdirnames(maxEntries + 1)
	isMarker := func(name string) bool { return slices.Contains(toolMarkers, name) }
	if dir != "." && (len(names) > maxEntries || slices.ContainsFunc(names, isMarker)) {
		return nil
	}

	// Only the project's own folder can have more names.
	rest, _ := folder.Readdirnames(0)
	return slices.Sorted(slices.Values(append(names, rest...)))
}

// ignores reports whether changes to a file or folder do not count as edits of the project.
func (p *Project) ignores(name string) bool {
	return hasExtension(name, otherExtensions) || matchesAny(name, otherNames) || p.declaresIgnored(name)
}

// isNeverSource reports whether Hone's own rules ignore a file, or one of the project's folders that contains it.
func isNeverSource(name string) bool {
	parent := filepath.Dir(name)
	hasParent := parent != "." && filepath.IsLocal(parent)
	return new(Project).ignores(name) || datadir.Owns(name) || (hasParent && isNeverSource(parent))
}

// ignoresData is like ignores, but keeps data such as images and checkpoints.
func (p *Project) ignoresData(name string) bool { return isScratch(name) || p.declaresIgnored(name) }

// IsUnderIgnore reports whether a pattern of the key ignore covers a file, or one of the folders that contain it.
func (p *Project) IsUnderIgnore(name string) bool {
	matches := func(name string) bool { return matchesAny(name, p.Ignore) }
	if dir, err := os.Getwd(); err == nil { // the project's folder
		name = strings.TrimPrefix(filepath.Clean(name), dir+"/")
	}
	return matches(name) || slices.ContainsFunc(parentsOf(name), matches)
}

// declaresIgnored reports whether hone.yaml names a path under ignore, or as the camera's folder, which grows every day.
func (p *Project) declaresIgnored(name string) bool {
	return matchesAny(name, p.Ignore) || name == p.cameraFolder
}

// isScratch reports whether a file or folder is a log, a cache, or belongs to a tool.
func isScratch(name string) bool {
	return hasExtension(name, scratchExtensions) || matchesAny(name, otherNames)
}

// matchesAny reports whether a pattern matches a path, or its last element.
func matchesAny(name string, patterns []string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		pattern = filepath.Clean(pattern)
		matchesPath, _ := filepath.Match(pattern, name) // the patterns are valid
		matchesBase, _ := filepath.Match(pattern, filepath.Base(name))
		return matchesPath || matchesBase
	})
}

// isOwnStream reports whether file is this process's standard output or error, as in `hone run > notes.txt`.
func isOwnStream(file fs.FileInfo) bool {
	return slices.ContainsFunc([]*os.File{os.Stdout, os.Stderr}, func(stream *os.File) bool {
		info, err := stream.Stat()
		return err == nil && os.SameFile(info, file)
	})
}

// IsImageFile reports whether a file has the extension of an image.
func IsImageFile(name string) bool { return imagefile.HasExtension(name) }
