package folder

import (
	"cmp"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"hone/internal/activity"
	"hone/internal/invalid"
	"hone/internal/lists"
)

// The package documentation explains the terms. In short: the file a/x.seg.png has the stem a/x, the word seg and the
// type png, and becomes the member seg.png of the example a/x. All the words of a name together, such as
// left.seg in x.left.seg.png, are its qualifier.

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
		describedExt, ok := strings.CutSuffix(f.Ext, ".json")
		if ok && slices.ContainsFunc(e.Files, func(o File) bool { return o.Ext == describedExt }) {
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

// Group finds the examples among the paths of a folder, which need not exist yet. words lists the name parts that
// identify members, such as seg in x.seg.png. If it is nil, Group infers them from all file names. The files in
// classDirs never join the examples of another folder.
func Group(files fs.FS, paths, words []string, classDirs ...string) (*Folder, error) {
	isMemberWord := isWord
	if words != nil {
		isMemberWord = func(s string) bool { return slices.Contains(words, s) }
	}

	f := &Folder{}
	var names []parsedName
	for _, file := range paths {
		if slices.Contains(Metadata, path.Base(file)) && path.Dir(file) != "." {
			return nil, invalid.Errorf(file, "it describes only the files in its own folder").
				WithRemedy("import the folder %s separately", path.Dir(file))
		}
		switch n, hasExtension := parseName(file, isMemberWord); {
		case IsBareDICOM(files, file):
			names = append(names, parsedName{path: file, stem: file, fileType: "dcm"})
		case hasExtension:
			names = append(names, n)
		default:
			f.LeftOut = append(f.LeftOut, file)
		}
	}

	examples := f.group(names, words != nil)
	mergeSiblingDirs(examples, lists.Set(classDirs))
	for _, name := range lists.SortedKeys(examples) {
		f.Examples = append(f.Examples, Example{name, examples[name]})
	}
	f.dropAuxiliaryExamples(files)
	return f, nil
}

// Walk calls visit for every file except hidden, system and temporary files.
func Walk(files fs.FS, visit func(file string) error) error {
	return walk(files, visit, func(string) {})
}

// walk is [Walk], and also calls visitHidden for the hidden files in the folders that it enters.
func walk(files fs.FS, visit func(file string) error, visitHidden func(file string)) error {
	return fs.WalkDir(files, ".", func(file string, entry fs.DirEntry, err error) error {
		base := path.Base(file)
		switch {
		case err != nil:
			return err
		case file == ".": // the root is not hidden
		case IsHidden(base):
			if entry.IsDir() {
				return fs.SkipDir
			}
			visitHidden(file)
		case entry.IsDir(), IsSystemFile(base): // there is nothing to visit
		default:
			activity.CountFile()
			return visit(file)
		}
		return nil
	})
}

// IsHidden reports whether [Walk] skips a file or folder of that name as hidden, or as a system's folder.
func IsHidden(name string) bool {
	return strings.HasPrefix(name, ".") || slices.Contains(systemFolders, strings.ToLower(name))
}

// IsSystemFile reports whether [Walk] skips a file of that name. Names with ~$ are the lock files of Microsoft Office.
func IsSystemFile(name string) bool {
	return slices.Contains(systemFiles, strings.ToLower(name)) || strings.HasPrefix(name, "~$")
}

// systemFolders hold the thumbnails, snapshots and deleted files of operating systems and network drives.
var systemFolders = []string{
	"__macosx", "network trash folder", "temporary items", // macOS
	"$recycle.bin", "recycler", "system volume information", // Windows
	"lost+found",                      // Linux
	"@eadir", "#recycle", "#snapshot", // Synology
	"@__thumb", "@recycle", "@recently-snapshot", // QNAP
	"~snapshot", // NetApp
}

// systemFiles are files that Windows and macOS create automatically.
var systemFiles = []string{"thumbs.db", "ehthumbs.db", "desktop.ini", "icon\r"}

// group returns the files of each example, by the example's name. For each stem, it decides whether the qualifiers
// belong to the members' names or to the examples' names. If the caller listed the words (explicit), they always belong
// to the members. Otherwise:
//
//	files                                examples              because
//	x.png x.seg.png                      x                     a file of x has no qualifier
//	x.left.png x.right.png y.left.png    x, y                  most qualified stems have left
//	john.smith.png mary.jones.png        john.smith, ...       no qualifier is in most of them
//	x.image.png x.boxes.json             x                     the only qualified stem, and the types differ
//	x.left.png x.right.png               x.left, x.right       the only qualified stem, with one type
func (f *Folder) group(names []parsedName, explicit bool) map[string][]File {
	stems := map[string][]parsedName{}
	for _, n := range names {
		stems[n.stem] = append(stems[n.stem], n)
	}

	// The number of stems that have each qualifier, and that have any qualifier.
	stemsPerQualifier := map[string]int{}
	qualifiedStems := 0
	for _, sameStem := range stems {
		qualifiers := qualifiersOf(sameStem)
		for q := range qualifiers {
			stemsPerQualifier[q]++
		}
		qualifiedStems += min(len(qualifiers), 1)
	}

	examples := map[string][]File{}

	// The first file treated as a member, and as a separate example, for the notes.
	var firstMember, firstSeparate *parsedName
	for _, key := range lists.SortedKeys(stems) {
		sameStem := stems[key]

		// If x.png exists, then x is an example, and x.seg.png is one of its members.
		hasUnqualified := slices.ContainsFunc(sameStem, func(n parsedName) bool { return n.qualifier == "" })

		areMembers := explicit || hasUnqualified || qualifiersNameMembers(sameStem, stemsPerQualifier, qualifiedStems)
		for i := range sameStem {
			n := &sameStem[i]
			if areMembers {
				examples[n.stem] = append(examples[n.stem], File{n.path, n.memberName()})
				if n.qualifier != "" {
					firstMember = cmp.Or(firstMember, n)
				}
			} else {
				name := n.qualifiedStem()
				examples[name] = append(examples[name], File{n.path, strings.ToLower(n.fileType)})
				firstSeparate = cmp.Or(firstSeparate, n)
			}
		}
	}

	if !explicit && firstMember != nil {
		f.Notes = append(f.Notes, fmt.Sprintf(
			"%s is treated as member %s of example %s; use --members to list the name parts that identify members.",
			firstMember.path, firstMember.memberName(), firstMember.stem))
	}

	if !explicit && firstSeparate != nil {
		f.Notes = append(f.Notes,
			fmt.Sprintf("%s is treated as an example named %s; with --members %s it is a member of %s.",
				firstSeparate.path, firstSeparate.qualifiedStem(), firstSeparate.qualifier, firstSeparate.stem))
	}
	return examples
}

// qualifiersOf returns the set of qualifiers in names that share a stem.
func qualifiersOf(sameStem []parsedName) map[string]bool {
	var qualifiers map[string]bool // allocated lazily: most stems have no qualifiers
	for _, n := range sameStem {
		if n.qualifier != "" {
			if qualifiers == nil {
				qualifiers = map[string]bool{}
			}
			qualifiers[n.qualifier] = true
		}
	}
	return qualifiers
}

// qualifiersNameMembers reports whether the qualifiers of a stem's files, which all have one, are member names. It
// decides the last four rows of the table at group.
func qualifiersNameMembers(sameStem []parsedName, stemsPerQualifier map[string]int, qualifiedStems int) bool {
	qualifiers := qualifiersOf(sameStem)
	if qualifiedStems == 1 {
		return len(qualifiers) == len(sameStem) &&
			slices.ContainsFunc(sameStem, func(n parsedName) bool { return n.fileType != sameStem[0].fileType })
	}

	for q := range qualifiers {
		if 2*stemsPerQualifier[q] > qualifiedStems {
			return true
		}
	}
	return false
}

// imageDirs are the names of image folders, whose siblings hold further files of the same examples.
var imageDirs = []string{"images", "image", "imgs", "img", "jpegimages"}

// mergeSiblingDirs moves the files of examples such as labels/a and masks/a into the example images/a.
func mergeSiblingDirs(examples map[string][]File, isClass map[string]bool) {
	// imageDirsIn maps a parent folder to the image folders in it.
	imageDirsIn := map[string][]string{}
	for name := range examples {
		for dir := path.Dir(name); dir != "."; dir = path.Dir(dir) {
			parent := path.Dir(dir)
			if slices.Contains(imageDirs, strings.ToLower(path.Base(dir))) {
				imageDirsIn[parent] = lists.AppendUnique(imageDirsIn[parent], dir)
			}
		}
	}

	if len(imageDirsIn) == 0 {
		return
	}

	for _, name := range lists.SortedKeys(examples) {
		target, dir := imageExampleFor(name, examples, imageDirsIn)
		if target == "" || isClass[dir] {
			continue
		}
		for _, f := range examples[name] {
			// An auxiliary file such as labels/a.txt keeps its member name if that is free. Any other file is
			// prefixed with its folder's name: masks/a.png becomes masks.png.
			taken := slices.ContainsFunc(examples[target], func(o File) bool { return o.Ext == f.Ext })
			if taken || !isAuxiliary(f.Ext) {
				f.Ext = strings.ToLower(path.Base(dir)) + "." + f.Ext
			}
			examples[target] = append(examples[target], f)
		}

		delete(examples, name)
	}
}

// imageExampleFor finds the example with the same relative path in an image folder beside one of name's folders. For
// labels/train/a, target is images/train/a and dir is labels. target is "" if there is none.
func imageExampleFor(name string, examples map[string][]File, imageDirsIn map[string][]string) (target, dir string) {
	for dir = path.Dir(name); dir != "."; dir = path.Dir(dir) {
		siblings := imageDirsIn[path.Dir(dir)]
		if slices.Contains(siblings, dir) {
			break // the example is itself in an image folder
		}

		slices.Sort(siblings)
		for _, images := range siblings {
			if target = images + strings.TrimPrefix(name, dir); examples[target] != nil {
				return target, dir
			}
		}
	}
	return "", ""
}

// auxiliaryTypes are the types of files that usually describe other files.
var auxiliaryTypes = []string{"txt", "json", "jsonl", "ndjson", "yaml", "yml", "toml",
	"ini", "cfg", "xml", "csv", "tsv", "parquet", "xlsx", "html", "md", "rst", "pdf",
	"names", "data", "cache", "log", "py", "sh"}

// isAuxiliary reports whether a member name, such as boxes.json, has one of the auxiliaryTypes. Type needs a whole file
// name, so any stem is put before it.
func isAuxiliary(ext string) bool {
	first, _, _ := strings.Cut(Type("x."+ext), ".") // txt for txt.gz
	return slices.Contains(auxiliaryTypes, first)
}

// dropAuxiliaryExamples drops the examples that consist only of auxiliary files, such as a stray notes.txt. If all
// examples do, as in a folder of texts, it drops only documentation. It also detects the COCO files among them.
func (f *Folder) dropAuxiliaryExamples(files fs.FS) {
	isAllAuxiliary := func(example Example) bool {
		return !slices.ContainsFunc(example.Files, func(file File) bool { return !isAuxiliary(file.Ext) })
	}
	isFolderOfTexts := !slices.ContainsFunc(f.Examples, func(example Example) bool { return !isAllAuxiliary(example) })
	var kept []Example
	for _, example := range f.Examples {
		if !isAllAuxiliary(example) {
			kept = append(kept, example)
			continue
		}

		// A COCO file is neither an example nor left out.
		before := len(f.COCO)
		for _, file := range example.Files {
			if Type(file.Path) == "json" && isCOCO(files, file.Path) {
				f.COCO = append(f.COCO, file.Path)
			}
		}

		if len(f.COCO) > before {
			continue
		}
		if isFolderOfTexts && !slices.Contains(docFiles, strings.ToLower(path.Base(example.Name))) {
			kept = append(kept, example)
			continue
		}

		for _, file := range example.Files {
			f.LeftOut = append(f.LeftOut, file.Path)
		}
	}

	f.Examples = kept
	slices.Sort(f.LeftOut)
}

// docFiles are the names of documentation files that accompany any kind of data.
var docFiles = []string{"readme", "license", "licence", "changelog"}
