package folder

import (
	"cmp"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"

	"hone/loop"
)

// File is a file of an example.
type File struct {
	// Path is relative to the folder. Ext is the file's member name within its example, such as seg.png.
	Path, Ext string
}

// Example is a group of files that belong together.
type Example struct {
	// Name is the path prefix that the example's files share.
	Name  string
	Files []File
}

// Description returns the path of the example's JSON sidecar file: NAME.json or, as some tools write it, NAME.png.json.
// It returns "" if there is none.
func (e *Example) Description() string {
	for _, f := range e.Files {
		if f.Ext == "json" {
			return f.Path
		}
	}
	for _, f := range e.Files {
		if shown, ok := strings.CutSuffix(f.Ext, ".json"); ok && slices.ContainsFunc(e.Files, func(o File) bool { return o.Ext == shown }) {
			return f.Path
		}
	}
	return ""
}

// Folder is the result of scanning a folder.
type Folder struct {
	// Examples are sorted by name.
	Examples []Example
	// LeftOut lists the files that belong to no example.
	LeftOut []string
	// COCO lists the COCO annotation files.
	COCO []string
	// Notes tell the user about guesses that may be wrong.
	Notes []string
}

// Metadata lists the file names of tables that describe the other files in their folder.
var Metadata = []string{"metadata.csv", "metadata.jsonl", "metadata.parquet"}

// Read finds the examples in a folder. words lists the name parts that identify members, such as seg in x.seg.png. If
// it is nil, Read infers them from all file names in the folder.
func Read(files fs.FS, words []string) (*Folder, error) {
	word := isWord
	if words != nil {
		word = func(s string) bool { return slices.Contains(words, s) }
	}
	f := &Folder{}
	var names []name
	err := walk(files, func(file string) error {
		if slices.Contains(Metadata, path.Base(file)) && path.Dir(file) != "." {
			return &loop.Error{Field: file, Problem: "it describes only the files in its own folder", Remedy: fmt.Sprintf("import the folder %s separately", path.Dir(file))}
		}
		if n, ok := split(file, word); ok {
			names = append(names, n)
		} else {
			f.LeftOut = append(f.LeftOut, file)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	examples := f.group(names, words != nil)
	mergeSiblingDirs(examples)
	for _, name := range slices.Sorted(maps.Keys(examples)) {
		f.Examples = append(f.Examples, Example{name, examples[name]})
	}
	f.dropMetadataOnly(files)
	return f, nil
}

// walk calls visit for every file except hidden, system and temporary files.
func walk(files fs.FS, visit func(file string) error) error {
	return fs.WalkDir(files, ".", func(file string, entry fs.DirEntry, err error) error {
		base := path.Base(file)
		switch {
		case err != nil:
			return err
		case file == ".":
		case strings.HasPrefix(base, "."), base == "__MACOSX", base == "@eaDir":
			if entry.IsDir() {
				return fs.SkipDir
			}
		case entry.IsDir(), slices.Contains(systemFiles, strings.ToLower(base)), strings.HasPrefix(base, "~$"):
		default:
			return visit(file)
		}
		return nil
	})
}

// systemFiles are files that Windows and macOS create automatically.
var systemFiles = []string{"thumbs.db", "ehthumbs.db", "desktop.ini", "icon\r"}

// group groups files by stem, and decides whether their words belong to the example's name or to the member's. explicit
// is set if the caller listed the words.
func (f *Folder) group(names []name, explicit bool) map[string][]File {
	stems := map[string][]name{}
	for _, n := range names {
		stems[n.stem] = append(stems[n.stem], n)
	}
	common, worded := map[string]int{}, 0 // number of stems with each word, and with any word
	for _, alike := range stems {
		words := wordsOf(alike)
		for w := range words {
			common[w]++
		}
		worded += min(len(words), 1)
	}
	examples := map[string][]File{}
	var member, part *name // the first file treated each way, for the notes
	for _, key := range slices.Sorted(maps.Keys(stems)) {
		alike := stems[key]
		plain := slices.ContainsFunc(alike, func(n name) bool { return n.words == "" })
		whole := explicit || plain || wordsNameMembers(alike, common, worded)
		for i := range alike {
			n := &alike[i]
			switch {
			case whole:
				examples[n.stem] = append(examples[n.stem], File{n.path, n.ext()})
				if n.words != "" {
					member = cmp.Or(member, n)
				}
			default:
				examples[n.fullStem()] = append(examples[n.fullStem()], File{n.path, strings.ToLower(n.kind)})
				part = cmp.Or(part, n)
			}
		}
	}
	if !explicit && member != nil {
		f.Notes = append(f.Notes, fmt.Sprintf("%s is treated as member %s of example %s; use --members to list the name parts that identify members.", member.path, member.ext(), member.stem))
	}
	if !explicit && part != nil {
		f.Notes = append(f.Notes, fmt.Sprintf("%s is treated as an example named %s; with --members %s it is a member of %s.", part.path, part.fullStem(), part.words, part.stem))
	}
	return examples
}

// wordsOf returns the set of words in names that share a stem.
func wordsOf(alike []name) map[string]bool {
	var words map[string]bool // allocated lazily: most stems have no words
	for _, n := range alike {
		if n.words != "" {
			if words == nil {
				words = map[string]bool{}
			}
			words[n.words] = true
		}
	}
	return words
}

// wordsNameMembers reports whether the words of files that share a stem, and that all have words, are member names.
// They are if one of them occurs in most of the stems that have words. If only this stem has words, they are member
// names if the files differ in type and each has a different word.
func wordsNameMembers(alike []name, common map[string]int, worded int) bool {
	words := wordsOf(alike)
	if worded == 1 {
		return len(words) == len(alike) && slices.ContainsFunc(alike, func(n name) bool { return n.kind != alike[0].kind })
	}
	for w := range words {
		if 2*common[w] > worded {
			return true
		}
	}
	return false
}

// imageDirs are the names of image folders, whose siblings hold further files of the same examples.
var imageDirs = []string{"images", "image", "imgs", "img", "jpegimages"}

// mergeSiblingDirs moves the files of examples such as labels/a and masks/a into the example images/a.
func mergeSiblingDirs(examples map[string][]File) {
	// beside maps a parent folder to the image folders in it.
	beside := map[string][]string{}
	for name := range examples {
		for dir := path.Dir(name); dir != "."; dir = path.Dir(dir) {
			parent := path.Dir(dir)
			if slices.Contains(imageDirs, strings.ToLower(path.Base(dir))) && !slices.Contains(beside[parent], dir) {
				beside[parent] = append(beside[parent], dir)
			}
		}
	}
	if len(beside) == 0 {
		return
	}
	for _, name := range slices.Sorted(maps.Keys(examples)) {
		for dir := path.Dir(name); dir != "."; dir = path.Dir(dir) {
			if slices.Contains(beside[path.Dir(dir)], dir) {
				break // the example is itself in an image folder
			}
			slices.Sort(beside[path.Dir(dir)])
			i := slices.IndexFunc(beside[path.Dir(dir)], func(images string) bool { return examples[images+strings.TrimPrefix(name, dir)] != nil })
			if i < 0 {
				continue
			}
			to := beside[path.Dir(dir)][i] + strings.TrimPrefix(name, dir)
			for _, f := range examples[name] {
				taken := slices.ContainsFunc(examples[to], func(o File) bool { return o.Ext == f.Ext })
				if taken || !isMetadata(f.Ext) {
					f.Ext = strings.ToLower(path.Base(dir)) + "." + f.Ext
				}
				examples[to] = append(examples[to], f)
			}
			delete(examples, name)
			break
		}
	}
}

// metadataTypes are the types of files that usually describe other files.
var metadataTypes = []string{"txt", "json", "jsonl", "ndjson", "yaml", "yml", "toml", "ini", "cfg", "xml", "csv", "tsv", "parquet", "xlsx", "html", "md", "rst", "pdf",
	"names", "data", "cache", "log", "py", "sh"}

func isMetadata(ext string) bool {
	first, _, _ := strings.Cut(Type("x."+ext), ".") // txt for txt.gz
	return slices.Contains(metadataTypes, first)
}

// dropMetadataOnly drops the examples that consist only of metadata files, unless all examples do. It also detects the
// COCO files among them.
func (f *Folder) dropMetadataOnly(files fs.FS) {
	metadataOnly := func(e Example) bool {
		return !slices.ContainsFunc(e.Files, func(m File) bool { return !isMetadata(m.Ext) })
	}
	all := !slices.ContainsFunc(f.Examples, func(e Example) bool { return !metadataOnly(e) })
	var kept []Example
	for _, e := range f.Examples {
		if !metadataOnly(e) {
			kept = append(kept, e)
			continue
		}
		before := len(f.COCO)
		for _, m := range e.Files {
			if Type(m.Path) == "json" && isCOCO(files, m.Path) {
				f.COCO = append(f.COCO, m.Path)
			}
		}
		if len(f.COCO) > before {
			continue
		}
		if all && !slices.Contains(docFiles, strings.ToLower(path.Base(e.Name))) {
			kept = append(kept, e)
			continue
		}
		for _, m := range e.Files {
			f.LeftOut = append(f.LeftOut, m.Path)
		}
	}
	f.Examples = kept
	slices.Sort(f.LeftOut)
}

// docFiles are the names of documentation files that accompany any kind of data.
var docFiles = []string{"readme", "license", "licence", "changelog"}
