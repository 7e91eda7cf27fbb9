package projectdraft

import (
	"context"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"hone/dataset/files/importing/folder"
	"hone/dataset/media/imagefile"
	"hone/internal/filetree"
	"hone/internal/lists"
)

// delivery is a way to get the generator's files into {dir}.
type delivery struct {
	outputs []setting
	// moved has the relative paths and patterns that the command moves there.
	moved []string
	// preparation begins the command.
	preparation string
}

// outputStyle is what a generator expects of its output folder.
type outputStyle struct {
	needsSubfolders, needsNewFolder bool
	// keepsFlags moves the output, for a generator whose flag takes no other path. isShared moves only the entries of its
	// folder, which has inputs too.
	keepsFlags, isShared bool
}

// outputStyles are tried in turn.
var outputStyles = []outputStyle{
	{},
	{needsSubfolders: true},
	{needsNewFolder: true},
	{keepsFlags: true},
	{keepsFlags: true, isShared: true, needsSubfolders: true},
}

var (
	outputWords = newVocabulary(`o (out|output|save|dest|dst|export)(dir|path|folder|file)? destination`)
	pathWords   = newVocabulary(`dir directory path folder file root to images? labels? masks? annotations? csv json`)
	// byProduct matches the files that are no part of a dataset.
	byProduct = regexp.MustCompile(`(^|/)(\.[^./]|__pycache__/|log\.txt$)|\.(log|pyc|lock|tmp|cache)$`)
	timestamp = regexp.MustCompile(`\d[\d_:T-]{7,}`)
)

func isMedia(file string) bool {
	return imagefile.HasExtension(file) || slices.Contains([]string{"wav", "flac", "mp3", "ogg", "mp4"}, folder.Type(file))
}

func isText(file string) bool {
	return slices.Contains([]string{"txt", "csv", "tsv", "json", "jsonl", "xml", "yaml", "names"}, folder.Type(file))
}

// deliver calls the generator until all that it writes arrives in {dir}, or no way remains.
func (d *drafter) deliver(ctx context.Context, p plan, r request) (plan, *trial) {
	const maxCorrections = 4
	var first *trial
	for _, style := range outputStyles {
		var t *trial
		for range maxCorrections { // an unchanged plan costs no call
			p.delivery = d.deliveryFor(style)
			p.seeds = d.seedSettings()
			t = d.try(ctx, p, r)
			d.noteOutput(t)
		}

		if t.hasDelivered() || t.isCutShort || t.hasTimedOut {
			return p, t
		}
		if first == nil {
			first = t
		}
	}
	return p, first
}

// noteOutput records what a call has written outside {dir}.
func (d *drafter) noteOutput(t *trial) {
	paths := lists.Filter(t.written, func(path string) bool { return !byProduct.MatchString(d.relative(path)) })

	// Beside the samples, a lone file that cannot have labels is a preview or a cache.
	siblings := map[string]int{}
	kindOf := func(path string) string {
		top, _, _ := strings.Cut(filepath.Dir(d.relative(path)), "/")
		return top + filepath.Ext(path)
	}
	for _, path := range paths {
		siblings[kindOf(path)]++
	}
	if len(t.delivered) > 2 || len(paths) > smallCount {
		paths = lists.Filter(paths, func(path string) bool { return isText(path) || siblings[kindOf(path)] > 1 })
	}

	if t.refused != "" {
		paths = append(paths, t.refused)
	}

	// A generator may refuse or skip its earlier output.
	if len(paths)+len(t.delivered) == 0 {
		paths = d.skippedFolders(t.Output)
	}
	isIdle := t.hasEnded() && len(paths)+len(t.delivered) == 0
	if t.existing != "" && (isIdle || strings.Contains(t.Output, "FileExistsError")) {
		paths = append(paths, t.existing)
	}
	for _, path := range paths {
		d.outputs[path] = true
	}
}

var skipMessage = regexp.MustCompile(`(?i).*\b(already (exist|generated|created)|not empty).*`)

// skippedFolders returns a pattern for the contents of each folder that a generator says it has filled already.
func (d *drafter) skippedFolders(output string) (patterns []string) {
	messages := strings.Join(skipMessage.FindAllString(output, -1), "\n")
	for _, p := range d.parameters() {
		dir := d.pathOf(p)
		if messages == "" || !filetree.IsDir(dir) || d.hasInputs(dir) {
			continue
		}

		// A bare word, such as "images", may be a part of the sentence, and also a folder of inputs.
		name := filepath.Clean(p.unquoted())
		isPath := strings.Contains(name, "/") || outputWords.occursIn(p.Name)
		if isPath && strings.Contains(messages, name) {
			patterns = append(patterns, dir+"/*")
		}
	}
	return patterns
}

// hasInputs reports whether the generator needs something in a folder. It may also read its earlier output.
func (d *drafter) hasInputs(dir string) bool {
	isOutputKind := map[string]bool{}
	for path := range d.outputs {
		isOutputKind[filepath.Dir(path)+filepath.Ext(path)] = true
	}
	for path := range d.inputs {
		if filetree.IsWithin(path, dir) && !isOutputKind[filepath.Dir(path)+filepath.Ext(path)] {
			return true
		}
	}
	return filetree.IsWithin(d.root, dir)
}

// namesOutput reports whether a parameter should lead into {dir}.
func (d *drafter) namesOutput(p *parameter, style outputStyle) bool {
	path := d.pathOf(p)
	isAbsolute := path != "" && strings.ContainsAny(p.unquoted()[:1], "/~$")
	isNamed := outputWords.occursIn(p.Name) && pathWords.removeFrom(outputWords.removeFrom(p.Name)) == ""
	isPath := len(p.declared.Choices) == 0 && !isNumber(p.Text)

	switch {
	case !isAbsolute && (style.keepsFlags || !p.isInCommand()), !isPath:
		return false
	case isNamed && (p.isGiven() || isAbsolute):
		return true
	case path == "":
		hasNoOutput := len(d.outputs) == 0 && style.needsSubfolders
		return isNamed && hasNoOutput
	}

	// A call that was stopped may have been about to create a folder above its output.
	isWritten := slices.ContainsFunc(lists.SortedKeys(d.outputs), func(file string) bool {
		parent, isFolder := strings.CutSuffix(file, "/*")
		return filetree.IsWithin(file, path) || (isFolder && filetree.IsWithin(path, parent))
	})
	return isWritten && (!d.hasInputs(path) || (isNamed && p.isInCommand()))
}

func (d *drafter) deliveryFor(style outputStyle) (way delivery) {
	parameters := lists.Filter(d.parameters(), func(p *parameter) bool { return d.namesOutput(p, style) })
	paths := lists.Map(parameters, d.pathOf)
	isFolder := func(path string) bool { return !isMedia(path) && !isText(path) && !d.outputs[path] && !isArchive(path) }
	hasOneFolder := len(lists.Set(lists.Filter(paths, isFolder))) == 1

	var needed []string
	for i, p := range parameters {
		target := "{dir}/" + filepath.Base(paths[i])
		switch {
		case !isFolder(paths[i]):
		case hasOneFolder && style.needsNewFolder:
			target = "{dir}/out"
		case hasOneFolder:
			target = "{dir}"
		case !d.isOutside(paths[i]):
			target = "{dir}/" + d.relative(paths[i])
		}
		needed = append(needed, innermostFolders(paths[i], target)...)

		if strings.HasSuffix(p.unquoted(), "/") {
			target += "/"
		}
		if p.isInCommand() {
			target = quotePattern(target)
		}
		way.outputs = append(way.outputs, set(p, target))
	}

	way.moved = d.pathsToMove(paths, style)
	for _, path := range way.moved {
		needed = append(needed, innermostFolders(filepath.Join(d.root, path), path)...)
		if style.needsNewFolder && filetree.IsDir(path) { // a call finds it empty
			way.preparation += "rmdir " + quotePattern(path) + " || true; "
		}
	}
	if style.needsSubfolders && len(needed) > 0 {
		way.preparation = "mkdir -p " + strings.Join(lists.Map(needed, quotePattern), " ") + " && "
	}
	return way
}

func isArchive(file string) bool {
	return slices.Contains([]string{"parquet", "npz", "npy", "h5", "zip"}, folder.Type(file))
}

// innermostFolders returns the folders without subfolders at or below dir, as if that were named target.
func innermostFolders(dir, target string) (folders []string) {
	const maxFolders = 200
	for _, entry := range filetree.Entries(dir) {
		if entry.IsDir() && len(folders) < maxFolders {
			folders = append(folders, innermostFolders(filepath.Join(dir, entry.Name()), target+"/"+entry.Name())...)
		}
	}
	if len(folders) == 0 && filetree.IsDir(dir) {
		return []string{target}
	}
	return folders
}

// pathsToMove covers the outputs that are not redirected. It takes the outermost folders without inputs, since another
// call may write other classes or splits.
func (d *drafter) pathsToMove(redirected []string, style outputStyle) []string {
	moved := map[string]bool{}
	loose := map[string][]string{} // the files beside inputs, by folder and type
	for path := range d.outputs {
		isRedirected := slices.ContainsFunc(redirected, func(dir string) bool {
			return dir != "" && (filetree.IsWithin(path, dir) || filetree.IsWithin(dir, strings.TrimSuffix(path, "/*")))
		})
		if isRedirected || (d.isOutside(path) && !d.reachesParent()) {
			continue
		}

		top := path
		for dir := filepath.Dir(top); !moved[d.relative(top)] && !d.hasInputs(dir); dir = filepath.Dir(dir) {
			if style.isShared && filepath.Dir(dir) == d.root {
				break
			}
			top = dir
		}
		if top != path {
			moved[timestamp.ReplaceAllString(d.relative(top), "*")] = true
		} else if filepath.Base(path) != "*" {
			kind := filepath.Dir(path) + filepath.Ext(path)
			loose[kind] = append(loose[kind], d.relative(path))
		}
	}

	for _, files := range loose {
		for _, pattern := range patternsFor(files) {
			moved[pattern] = true
		}
	}
	return lists.SortedKeys(moved)
}

var parentPath = regexp.MustCompile(`["'\s=]\.\.[/"']|\.parent\.parent|parents\[|dirname\(os\.path\.dirname`)

// reachesParent reports whether the generator may find a folder beside the project by a relative path.
func (d *drafter) reachesParent() bool { return parentPath.MatchString(d.code + d.command.text) }

// patternsFor covers some files of one folder and type, and those that other calls would write.
func patternsFor(files []string) []string {
	isFixed := len(files) == 1 || (len(files) <= 3 && isText(files[0]))
	if isFixed && !strings.ContainsAny(filepath.Base(files[0]), "0123456789") {
		return files
	}

	name := filepath.Base(files[0])
	prefix := name[:strings.IndexAny(name+".", "0123456789.")]
	for _, file := range files {
		for !strings.HasPrefix(filepath.Base(file), prefix) {
			prefix = prefix[:strings.LastIndexAny(prefix[:len(prefix)-1], "_-")+1]
		}
	}
	return []string{filepath.Join(filepath.Dir(files[0]), prefix+"*"+filepath.Ext(name))}
}
