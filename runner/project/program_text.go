package project

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"hone/internal/activity"
	"hone/internal/filetree"
	"hone/internal/lists"
)

// This file reads a project's programs as text, in any language, to find the files and folders that they may use. It
// misses the paths that code computes, so no sample is reused on its evidence alone.

// programText is the text of some commands and of the code that they refer to, directly or through other code.
type programText struct {
	commands string
	text     string
	files    map[string]bool
	// text[codeStart:codeEnd] is that of the files. It is scanned on its own, so that other commands find it in the cache.
	codeStart, codeEnd int
	// hasInstallations keeps those among the paths.
	hasInstallations bool
}

// comment matches a comment of Python, YAML and shells.
var comment = regexp.MustCompile(`(?m)(^|\s)#\s.*$`)

var withoutComments = cachedByText(func(text string) string { return comment.ReplaceAllString(text, "") })

// readProgram follows the references from some commands to any of the candidate files.
func readProgram(commands string, candidates []string) *programText {
	return readProgramWith(textOf, commands, candidates)
}

func readProgramWith(read func(name string) string, commands string, candidates []string) *programText {
	defer activity.Begin("Reading the project's code")()

	references := indexReferences(candidates)
	files := map[string]bool{}
	texts := []string{commands}
	for next := 0; next < len(texts); next++ {
		for _, name := range references.take(texts[next]) {
			if !files[name] {
				files[name] = true
				texts = append(texts, read(name))
				activity.CountFile()
			}
		}
	}
	text := strings.Join(texts, "\n")
	return &programText{commands: commands, text: text, files: files, codeStart: len(commands), codeEnd: len(text)}
}

// readGenerator reads the generator's commands with their code, which may lie beside a script outside the project. It
// adds the levels and the settings, which may be paths too. It reads the files beside a script that have its own
// extension, or one of the further ones.
func (s *Sources) readGenerator(commands string, furtherExtensions ...string) *programText {
	candidates := s.names()
	for _, name := range s.names() {
		if filepath.IsLocal(name) || !hasExtension(name, codeExtensions) {
			continue
		}
		for _, pattern := range []string{"*", "*/*"} {
			beside, _ := filepath.Glob(filepath.Join(filepath.Dir(name), pattern))
			candidates = append(candidates, lists.Filter(beside, func(other string) bool {
				return filepath.Ext(other) == filepath.Ext(name) || hasExtension(other, furtherExtensions)
			})...)
		}
	}

	read := textOf
	if s.project.readsInstallations {
		read = rawTextOf
	}
	generator := readProgramWith(read, commands, candidates)
	generator.hasInstallations = s.project.readsInstallations
	space := withoutComments(string(s.project.SpaceFile.Text))
	generator.text += fmt.Sprintln("", space, s.project.BaseCampaign.Settings, s.project.BaseCampaign.SettingsFor)
	return generator
}

// rawTextOf returns a file's code or configuration without comments, or "" for any other file.
func rawTextOf(name string) string {
	isText := hasExtension(name, slices.Concat(codeExtensions, configExtensions, []string{"", ".json"}))
	// A project may have a copy of the package hone, whose messages name the files of any project.
	isHone := strings.HasPrefix(name, "hone/")
	if info, err := os.Stat(name); err != nil || info.Size() > maxRead || !isText || isHone {
		return ""
	}
	content, _ := os.ReadFile(name) // the program cannot read it either
	return withoutComments(string(content))
}

var (
	word = regexp.MustCompile(`\w+`)
	// pathJoint matches what stands between two quoted parts of a path, as in join("..", "assets") and ".." / "assets".
	pathJoint = regexp.MustCompile(`["']\s*[,/]\s*["']`)
	// quotedWords matches a short quoted text, which may be a path with spaces.
	quotedWords = regexp.MustCompile(`"[^"\n]{1,200}"|'[^'\n]{1,200}'`)
)

var (
	// writtenFile matches where a command or a Python program names a file in order to write it.
	writtenFile = regexp.MustCompile(`>>? ?[\w./-]+\.\w+|open\(["'][^"']+["'], ["'][aw]`)
	// format matches the text before the first field of a format, such as "sky_{n}.hdr".
	format = regexp.MustCompile(`^([\w/-]*\w)[{%]`)
	// systemPath matches the folders that hold no particular program's data, and sharedInHome those of a user.
	systemPath = regexp.MustCompile(`^/((proc|sys|dev/fd)(/.*)?|dev(/[^/]*)?|s?bin|etc(/xdg)?|home|lib(64)?|opt|tmp|` +
		`(var/)?run(/user)?|usr(/local)?(/(s?bin|include|lib(64)?|share))?|var(/(cache|lib|log|tmp))?)$`)
	sharedInHome = regexp.MustCompile(`^(\.|\.cache|\.config|\.local(/(bin|lib|share|state))?|` +
		`Library(/(Application Support|Caches|Logs))?)$`)
)

// isSharedFolder reports whether unrelated programs write to a folder, whose path is absolute. Code that mentions such a
// folder reads at most a small part of it.
func isSharedFolder(path, home string) bool {
	fromHome, _ := filepath.Rel(home, path) // it is empty if there is no home
	return systemPath.MatchString(path) || sharedInHome.MatchString(fromHome)
}

// pathWords returns the runs of characters that may be paths.
func pathWords(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsNumber(r) && !strings.ContainsRune("_./~$@+-", r)
	})
}

// wordsOf returns the distinct words of a text.
var wordsOf = cachedByText(func(text string) []string {
	return distinctCopies(strings.FieldsFunc(text, func(r rune) bool {
		return r > unicode.MaxASCII || (r != '_' && !unicode.IsLetter(r) && !unicode.IsDigit(r))
	}))
})

// pathCandidates has the parts of a text that may be paths, and those that may be patterns of paths.
type pathCandidates struct{ words, patterns []string }

var pathCandidatesOf = cachedByText(func(text string) pathCandidates {
	text = writtenFile.ReplaceAllString(text, "")
	words := pathWords(text + "\n" + pathJoint.ReplaceAllString(text, "/"))

	var patterns []string
	for _, quoted := range quotedWords.FindAllString(text, -1) {
		quoted = quoted[1 : len(quoted)-1]
		words = append(words, quoted)

		// A star without an extension is more often an operator than a pattern.
		pattern := quoted
		if start := format.FindStringSubmatch(quoted); start != nil {
			pattern = start[1] + "*"
		}
		if pattern != quoted || filepath.Ext(pattern) != "" {
			patterns = append(patterns, pattern)
		}
	}
	return pathCandidates{words: distinctCopies(words), patterns: distinctCopies(patterns)}
})

// paths returns the existing files and folders that the program names, from the project's folder or from that of any of
// its files. It leaves out the folders that contain the project, and installations.
func (p *programText) paths() []string {
	defer activity.Begin("Looking for the paths that the code names")()

	project, _ := os.Getwd() // without it, no folder is left out
	home, _ := os.UserHomeDir()

	ofCode := pathCandidatesOf(p.text[p.codeStart:p.codeEnd])
	ofRest := pathCandidatesOf(p.text[:p.codeStart] + "\n" + p.text[p.codeEnd:])
	words := slices.Concat(ofCode.words, ofRest.words)
	for _, pattern := range slices.Concat(ofCode.patterns, ofRest.patterns) {
		matches, _ := filepath.Glob(pattern) // a malformed pattern matches nothing
		words = append(words, matches...)
	}

	foldersFor := p.indexFolders()
	found := map[string]bool{}
	for word := range lists.Set(words) {
		word = os.ExpandEnv(strings.Replace(word, "~/", home+"/", 1))
		for _, folder := range foldersFor(word) {
			name := filepath.Clean(word)
			if !filepath.IsAbs(word) {
				name = filepath.Join(folder, word)
			}
			if !Exists(name) {
				continue
			}

			absolute, _ := filepath.Abs(name)
			containsProject := strings.HasPrefix(project+"/", strings.TrimSuffix(absolute, "/")+"/")
			isGeneral := containsProject || name == folder || isSharedFolder(absolute, home)
			if !isGeneral && (p.hasInstallations || !isInstallation(name)) {
				found[name] = true
			}
		}
	}
	return lists.SortedKeys(found)
}

// indexFolders returns a function that lists the folders from which a path may lead to a file: the project's, and those
// of the program's files that have the path's first part. It ignores case, as some file systems do.
func (p *programText) indexFolders() func(path string) []string {
	byEntry := map[string][]string{}
	for folder := range lists.Set(lists.Map(lists.SortedKeys(p.files), filepath.Dir)) {
		byEntry[".."] = append(byEntry[".."], folder)
		for _, entry := range filetree.Entries(folder) {
			name := strings.ToLower(entry.Name())
			byEntry[name] = append(byEntry[name], folder)
		}
	}

	return func(path string) []string {
		first, _, _ := strings.Cut(filepath.Clean(path), "/")
		return append([]string{"."}, byEntry[strings.ToLower(first)]...)
	}
}

// explicitPaths is like paths, but takes a plain word, such as data, for a path only if it is in quotes or an argument
// of the command. Elsewhere it is more often a variable or a placeholder.
func (p *programText) explicitPaths() []string {
	arguments := strings.FieldsFunc(p.commands, func(r rune) bool { return r == '=' || unicode.IsSpace(r) })
	return lists.Filter(p.paths(), func(path string) bool {
		occurs := func(form string) bool { return strings.Contains(p.text, fmt.Sprintf(form, path)) }
		isPlainWord := word.FindString(path) == path
		pathForms := []string{`"%s"`, `'%s'`, "%s/", "./%s"}
		return !isPlainWord || slices.Contains(arguments, path) || slices.ContainsFunc(pathForms, occurs)
	})
}

// withIndirectPaths returns the text together with the lists of files and the environment variables that it names.
func (p *programText) withIndirectPaths() *programText {
	parts := []string{p.text}
	for _, name := range wordsOf(p.text) {
		if value := os.Getenv(name); filepath.IsLocal(value) {
			parts = append(parts, value)
		}
	}

	isPath := func(word string) bool { return strings.Contains(word, "/") }
	for name := range p.files {
		info, err := os.Stat(name)
		if err == nil && info.Size() <= maxRead && hasExtension(name, []string{".txt", ".lst", ".csv", ".tsv"}) {
			content, _ := os.ReadFile(name) // the program cannot read it either
			parts = append(parts, lists.Filter(pathWords(string(content)), isPath)...)
		}
	}
	text := strings.Join(parts, "\n")
	return &programText{text: text, files: p.files, codeStart: p.codeStart, codeEnd: p.codeEnd}
}
