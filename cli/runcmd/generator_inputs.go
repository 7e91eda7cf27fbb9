package runcmd

import (
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"hone/internal/lists"
)

// This file finds what the generator's samples may depend on, so that they can be reused while that is unchanged. It
// reads the commands and the code, and errs towards generating again. The inputs are:
//
//   - the commands of the generator and of the setup;
//   - every source, except the run's own documents and the files that only the training job or a gate refers to;
//   - the other files and folders that the generator's code names, such as textures or weights;
//   - the environment variables that it names.

// programText is the text of some commands and of the code that they refer to, directly or through other code.
type programText struct {
	text  string
	files map[string]bool
}

// comment matches a comment of Python, YAML and shells.
var comment = regexp.MustCompile(`(?m)(^|\s)#\s.*$`)

// readProgram follows the references from some commands to any of the candidate files.
func readProgram(commands string, candidates []string) *programText {
	p := &programText{text: commands, files: map[string]bool{}}
	for unread := []string{commands}; len(unread) > 0; unread = unread[1:] {
		refers := referencesIn(unread[0])
		for _, name := range candidates {
			if p.files[name] || !refers(name) {
				continue
			}
			p.files[name] = true

			text := textOf(name)
			p.text += "\n" + text
			unread = append(unread, text)
		}
	}
	return p
}

// textOf returns a file's code or configuration without comments, or "" for any other file.
func textOf(name string) string {
	isText := hasExtension(name, slices.Concat(codeExtensions, configExtensions, []string{"", ".json"}))
	// A project may have a copy of the package hone, whose messages name the files of any project.
	isHone := strings.HasPrefix(name, "hone/")
	if info, err := os.Stat(name); err != nil || info.Size() > maxRead || !isText || isHone {
		return ""
	}
	content, _ := os.ReadFile(name) // the program cannot read it either
	return comment.ReplaceAllString(string(content), "")
}

var (
	// loadsModule matches the lines that may load a module by its name: those of Python, JavaScript, Lua, R and others.
	loadsModule = regexp.MustCompile(
		`(?m)^.*(\bimport\s*\([^)]*\)|\b(import|require|source|include|use|using)\b|\s-m\s).*$`)
	// loadsAnyModule matches code that computes the name of a module.
	loadsAnyModule = regexp.MustCompile(`\b(importlib|__import__|runpy|hydra)\b`)
	word           = regexp.MustCompile(`\w+`)
	// pathWord matches a run of characters that may be a path.
	pathWord = regexp.MustCompile(`[\pL\pN_./~$@+-]+`)
	// quotedWords matches a short quoted text, which may be a path with spaces.
	quotedWords = regexp.MustCompile(`"[^"\n]{1,200}"|'[^'\n]{1,200}'`)
)

// referencesIn returns a function that reports whether a text refers to a file: by its name, by a pattern such as
// *.csv, or by importing it or the package that it is in.
func referencesIn(text string) func(name string) bool {
	imports := strings.Join(loadsModule.FindAllString(text, -1), "\n")
	if loadsAnyModule.MatchString(text) {
		imports = text
	}
	modules := lists.Set(word.FindAllString(imports, -1))

	return func(name string) bool {
		extension := filepath.Ext(name)
		if strings.Contains(text, filepath.Base(name)) || (extension != "" && strings.Contains(text, "*"+extension)) {
			return true
		}
		path := strings.Split(strings.TrimSuffix(name, extension), "/")
		isImported := slices.ContainsFunc(path, func(part string) bool { return modules[part] })
		return isImported && hasExtension(name, codeExtensions)
	}
}

var (
	// writtenFile matches where a command or a Python program names a file in order to write it.
	writtenFile = regexp.MustCompile(`>>? ?[\w./-]+\.\w+|open\(["'][^"']+["'], ["'][aw]`)
	// format matches the text before the first field of a format, such as "sky_{n}.hdr".
	format = regexp.MustCompile(`^([\w/-]*\w)[{%]`)
	// systemPath matches the folders that hold no particular program's data.
	systemPath = regexp.MustCompile(`^/((dev|proc|sys)(/.*)?|bin|etc|home|lib|opt|run|tmp|usr|var)$`)
)

// paths returns the existing files and folders that the program names, from the project's folder or from that of any of
// its files. It leaves out the folders that contain the project.
func (p *programText) paths() []string {
	project, _ := os.Getwd() // without it, no folder is left out
	home, _ := os.UserHomeDir()

	text := writtenFile.ReplaceAllString(p.text, "")
	words := pathWord.FindAllString(text, -1)
	for _, quoted := range quotedWords.FindAllString(text, -1) {
		quoted = quoted[1 : len(quoted)-1]
		words = append(words, quoted)

		// A star without an extension is more often an operator than a pattern.
		pattern := quoted
		if start := format.FindStringSubmatch(quoted); start != nil {
			pattern = start[1] + "*"
		}
		if pattern != quoted || filepath.Ext(pattern) != "" {
			matches, _ := filepath.Glob(pattern) // a malformed pattern matches nothing
			words = append(words, matches...)
		}
	}

	folders := lists.Set(append(lists.Map(lists.SortedKeys(p.files), filepath.Dir), "."))
	found := map[string]bool{}
	for word := range lists.Set(words) {
		word = os.ExpandEnv(strings.Replace(word, "~/", home+"/", 1))
		for folder := range folders {
			name := filepath.Clean(word)
			if !filepath.IsAbs(word) {
				name = filepath.Join(folder, word)
			}

			absolute, _ := filepath.Abs(name)
			containsProject := strings.HasPrefix(project+"/", strings.TrimSuffix(absolute, "/")+"/")
			isGeneral := containsProject || name == folder || absolute == home || systemPath.MatchString(absolute)
			if !isGeneral && exists(name) {
				found[name] = true
			}
		}
	}
	return lists.SortedKeys(found)
}

// candidates returns the files that a program may refer to: the sources, and the code beside those outside the project.
func (s *sources) candidates() []string {
	names := s.names()
	for _, name := range s.names() {
		if filepath.IsLocal(name) || !hasExtension(name, codeExtensions) {
			continue
		}
		for _, pattern := range []string{"*", "*/*"} {
			beside, _ := filepath.Glob(filepath.Join(filepath.Dir(name), pattern+filepath.Ext(name)))
			names = append(names, beside...)
		}
	}
	return names
}

// generatorInputs returns a digest of each input of the generator, by a name for the user. A file that was no input in
// the earlier entry, such as a gate that the project has since replaced, becomes one only if the generator refers to
// it.
func (s *sources) generatorInputs(earlier *historyEntry) map[string]string {
	p := s.project
	commands := p.Generator + "\n" + p.Setup
	generator := readProgram(commands, s.candidates())
	others := readProgram(strings.Join(append(slices.Collect(maps.Values(p.Gates)), p.Train), "\n"), s.names())

	inputs := map[string]string{"the command of the generator or the setup": commands}
	ownDocuments := []string{p.campaignFile.name, p.policy.name, p.settings.name}
	for name, file := range s.files {
		wasExcluded := earlier.Files[name] != "" && earlier.Inputs[name] == ""
		isExcluded := others.files[name] || wasExcluded || slices.Contains(ownDocuments, name) || !s.mayBeRead(name, nil)
		if !isExcluded || name == p.space.name {
			inputs[name] = file.digest
		}
	}
	for name := range generator.files {
		inputs[name] = digestOf(name)
	}

	for name := range lists.Set(word.FindAllString(generator.text, -1)) {
		// The shell sets _ for each command, and the run sets Hone's variables.
		if value, isSet := os.LookupEnv(name); isSet && name != "_" && !strings.HasPrefix(name, "HONE_") {
			inputs["the variable "+name] = value
			generator.text += "\n$" + name // its value may be a path
		}
	}

	// Levels and settings may be paths too.
	generator.text += fmt.Sprintln("", comment.ReplaceAllString(string(p.space.text), ""),
		p.baseCampaign.Settings, p.baseCampaign.SettingsFor)
	budget := new(int64(maxHashedBytes))
	for _, path := range generator.paths() {
		// A source is an input already if the generator refers to it. Otherwise its name only begins like a format.
		if digest := p.digestOfData(path, budget); digest != "" && s.files[path] == nil {
			inputs[path] = digest
		}
	}

	// The history must not hold a secret, such as the value of an API key.
	for name, value := range inputs {
		inputs[name] = digestOfValues(value)
	}
	return inputs
}

// dataDigests identifies the data that are no sources, but whose change outdates a result: the files and folders among
// the generator's inputs, and the validation data.
func (s *sources) dataDigests() map[string]string {
	digests := s.generatorInputs(&historyEntry{})
	maps.DeleteFunc(digests, func(name, _ string) bool { return s.files[name] != nil || !exists(name) })
	if folder := s.project.Script.Validation; exists(folder) {
		digests[folder] = digestOfValues(s.project.digestOfData(folder, new(int64(maxHashedBytes))))
	}
	return digests
}

// maxHashedBytes limits the generator's data that are identified by their content. Further files are identified by
// their stamps.
const maxHashedBytes = 256 << 20

// digestOfData identifies a file, or the files below a folder. It returns "" if there are only files that a program
// writes: logs, caches, and those without an extension.
func (p *project) digestOfData(path string, budget *int64) string {
	var listing strings.Builder
	visited := map[string]bool{} // the resolved folders, so that a cycle of links ends

	var add func(name string)
	add = func(name string) {
		info, err := os.Stat(name)
		// A pattern of the key ignore may cover data by accident, so only a whole name counts.
		isIgnored := matchesAny(name, otherNames) || slices.Contains(p.Ignore, name)
		switch {
		case err != nil, isIgnored, strings.HasPrefix(name, stateDir+"/"):
		case info.IsDir():
			resolved, _ := filepath.EvalSymlinks(name)
			entries, _ := os.ReadDir(name) // the generator cannot list it either
			if !visited[resolved] {
				visited[resolved] = true
				for _, entry := range entries {
					add(filepath.Join(name, entry.Name()))
				}
			}
		case isData(name, info):
			*budget -= min(info.Size(), maxRead)
			if *budget < 0 {
				fmt.Fprintln(&listing, name, stampOf(info))
			} else {
				fmt.Fprintln(&listing, name, digestOf(name))
			}
		}
	}

	add(path)
	return listing.String()
}

func isData(name string, info fs.FileInfo) bool {
	return info.Mode().IsRegular() && !hasExtension(name, append([]string{"", ".cache"}, scratchExtensions...))
}
