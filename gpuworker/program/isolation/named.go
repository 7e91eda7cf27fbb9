package isolation

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"hone/gpuworker/program/placeholder"
	"hone/internal/filetree"
	"hone/internal/lists"
)

// This file protects the paths outside the project that a command names. An overlay covers them where they are. A copy
// has them elsewhere, so the command is redirected. If neither protects an output, the command is not called.

// namedPath is an existing file, or a folder with files, that a text names.
type namedPath struct {
	// text is the path as it is written, and path the resolved file or folder that a call could change through it.
	text, path string
	// isOutput is set if the words before it suggest that it is written to.
	isOutput bool
	// isCollected is set if the command moves or copies a program's results from there.
	isCollected bool
	// script is the file that names it, or "" for the command.
	script string
}

func (n namedPath) isAbsolute() bool { return n.text[0] != '.' }

var (
	// outsidePath matches a path that leads out of the project, up to any wildcard or placeholder. It may begin with a
	// variable. In quotes it may have spaces.
	outsidePath = regexp.MustCompile(`["']((?:\.\.|~|\$\w+|\$\{\w+\})?/[^"'*?{$\n]+|\$\w+|\$\{\w+\})|` +
		`(?:^|[\s=>])((?:\.\.|~|\$\w+|\$\{\w+\})?/[^\s"'*?{$;&|()<>]+|\$\w+|\$\{\w+\})`)
	// beforeOutput and beforeCollected match the end of the text before such a path.
	beforeOutput    = regexp.MustCompile(`(?i)(>|\s-o|(\b|_)(out|save|dest|dst|export)[\w.-]*)["']?\s*(=|:|<-)?\s*["']?$`)
	beforeCollected = regexp.MustCompile(`(&&|;|\n)\s*(mv|cp|rsync)(\s+-\S+)*\s+["']?$`)
	// systemPath matches what other processes use too, or what has no data of the user.
	systemPath = regexp.MustCompile(`^/((proc|sys|dev/fd|etc)(/.*)?|dev(/[^/]*)?|s?bin|home|lib\w*|opt|run|tmp|usr|var|` +
		`(private|var)/tmp)?$`)
	pythonWord = regexp.MustCompile(`\bpython|\.py\b`)
)

// pathsIn calls visit with the bounds of each path in a text that may lead out of the project.
func pathsIn(text string, visit func(start, end int)) {
	for _, match := range outsidePath.FindAllStringSubmatchIndex(text, -1) {
		visit(max(match[2], match[4]), max(match[3], match[5])) // the other group has -1
	}
}

// namedPaths returns the paths with files to protect that a command, or the text of a script, names.
func namedPaths(project, text, script string) (named []namedPath) {
	pathsIn(text, func(start, end int) {
		const contextBytes = 80
		before := text[max(0, start-contextBytes):start]
		n := namedPath{text: text[start:end], script: script, isOutput: beforeOutput.MatchString(before)}
		n.path = pathToProtect(project, n.text)
		n.isCollected = beforeCollected.MatchString(before) && filetree.IsDir(n.path)
		if n.path != "" {
			named = append(named, n)
		}
	})
	return named
}

// pathToProtect returns the file or folder that a call could change through a path as it is written, or "". Of
// ../tool/out, that is ../tool; of a script, its folder; and of /data/frame_, the folder /data if that has such files.
func pathToProtect(project, text string) string {
	path := text
	switch text[0] {
	case '~':
		path = os.Getenv("HOME") + text[1:]
	case '$':
		path = os.ExpandEnv(text)
		isSet := os.ExpandEnv(strings.Split(text, "/")[0]) != ""
		if !isSet || !filepath.IsAbs(path) || strings.Contains(text, "PWD") { // PWD is the view's own
			return ""
		}
	case '.':
		path = filepath.Join(project, text)
		for !filetree.IsWithin(project, filepath.Dir(path)) {
			path = filepath.Dir(path)
		}
	}

	hasPrefix := func(entry fs.DirEntry) bool { return strings.HasPrefix(entry.Name(), filepath.Base(path)) }
	isPrefix := !filetree.Exists(path) && slices.ContainsFunc(filetree.Entries(filepath.Dir(path)), hasPrefix)
	if isPrefix || strings.HasSuffix(path, ".py") || strings.HasSuffix(path, ".sh") {
		path = filepath.Dir(path)
	}

	const anyoneMayExecute = 0o111
	info, err := os.Stat(path)
	switch {
	case err != nil, systemPath.MatchString(filepath.Clean(path)):
		return ""
	case info.IsDir() && len(filetree.Entries(path)) > 0:
		return resolve(path)
	case !info.Mode().IsRegular(), isLog(path), isLock(path), unix.Access(path, unix.W_OK) != nil:
		return ""
	case info.Mode()&anyoneMayExecute != 0 && filepath.Ext(path) == "", strings.Contains(path, "/bin/"): // a program
		return ""
	}
	return resolve(path)
}

// namedByScripts returns the absolute paths in the scripts and settings that a command names.
func namedByScripts(project, command string) (named []namedPath) {
	const maxBytes = 1 << 20
	isSeparator := func(r rune) bool { return strings.ContainsRune(" \t\n\"'=;&|()<>", r) }
	for _, word := range lists.SortedKeys(lists.Set(strings.FieldsFunc(command, isSeparator))) {
		path := word
		if !filepath.IsAbs(path) {
			path = filepath.Join(project, word)
		}
		if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() || info.Size() > maxBytes {
			continue
		}

		content, _ := os.ReadFile(path) // the command cannot read it either
		if !slices.Contains(content, 0) {
			named = append(named, lists.Filter(namedPaths(project, string(content), word), namedPath.isAbsolute)...)
		}
	}
	return named
}

// checkNamed returns an error if a call with a method would overwrite files at a named path.
func (p *Project) checkNamed(m method) error {
	if m == (method{}) {
		return nil
	}

	isPassed := func(path string) bool {
		return slices.ContainsFunc(p.named, func(n namedPath) bool { return n.script == "" && n.path == path && !n.isCollected })
	}
	for _, n := range p.named {
		isInView := p.isInRoots(n.path) || slices.Contains(p.linkedFiles, n.path)
		// A program that knows its output path by itself cannot be redirected.
		isFixed := !m.overlay && n.isAbsolute() && !isPassed(n.path) && (n.isCollected || n.script != "")
		isStoppedByProbe := n.script != "" && p.runsPython
		isWritten := (n.isOutput || n.isCollected) && unix.Access(n.path, unix.W_OK) == nil
		isShared := covers(p.shared, n.path) || filetree.Exists(filepath.Join(n.path, "CACHEDIR.TAG"))
		if isWritten && (isFixed || !isInView) && !isStoppedByProbe && !isShared {
			return fmt.Errorf("the command was not called, because it could overwrite your files in %s, which Hone cannot "+
				"protect here. Move them away, or let the generator write into {dir} or to a relative path. %s",
				p.describe(n.path), guide)
		}
	}
	return nil
}

// redirect returns a script in which the command's absolute paths lead into the copy below base.
func (p *Project) redirect(script, base string) string {
	var redirected strings.Builder
	done := 0
	pathsIn(script, func(start, end int) {
		text := script[start:end]
		isRedirected := func(n namedPath) bool {
			isInView := p.isInRoots(n.path) || slices.Contains(p.linkedFiles, n.path)
			// A placeholder may have continued the path. Hone's own paths, such as {dir}, may lie in the project.
			return n.script == "" && n.isAbsolute() && isInView && strings.HasPrefix(text, n.text) &&
				!covers(p.shared, resolve(filepath.Clean("/"+text)))
		}
		if !slices.ContainsFunc(p.named, isRedirected) {
			return
		}

		prefix := base
		rest := start
		if text[0] == '~' {
			prefix += os.Getenv("HOME")
			rest++
		}
		quote := openQuote(script[:start])
		if placeholder.Quote(prefix) != prefix {
			prefix = quote + placeholder.Quote(prefix) + quote
		}
		redirected.WriteString(script[done:start] + prefix)
		done = rest
	})
	return redirected.String() + script[done:]
}

// openQuote returns the quotation mark that is open at the end of a part of a shell command, or "".
func openQuote(command string) (quote string) {
	for i := 0; i < len(command); i++ {
		switch mark := command[i : i+1]; {
		case mark == `\` && quote != "'":
			i++
		case mark == quote:
			quote = ""
		case quote == "" && (mark == "'" || mark == `"`):
			quote = mark
		}
	}
	return quote
}
