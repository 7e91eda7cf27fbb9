package projectdraft

import (
	"cmp"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"hone/gpuworker/program/edit"
	"hone/internal/filetree"
	"hone/internal/humanize"
	"hone/internal/lists"
)

// parameter is a value that Hone can set: by an edit of a file or, if file is empty, on the command line.
type parameter struct {
	edit.Value
	file string

	// from and to are the value's place in the command. They are equal for a flag that the command lacks.
	from, to int
	flag     string
	// separator stands between the Items.
	separator string
	declared  declaredFlag
}

func (p *parameter) isInCommand() bool { return p.file == "" }
func (p *parameter) isGiven() bool     { return p.to > p.from }
func (p *parameter) isInCode() bool    { return filepath.Ext(p.file) == ".py" }

// origin says where the user finds the parameter.
func (p *parameter) origin() string {
	text := humanize.Truncate(strings.Join(strings.Fields(p.Text), " "), 60, "…")
	switch {
	case p.isGiven():
		return strings.TrimSpace(p.flag+" "+text) + " in your command"
	case p.isInCommand():
		return p.flag + humanize.Optional(", by default %s", text)
	case p.Name == "" && p.Calls == "" && p.PassedTo != "":
		text = p.PassedTo + "(" + text + ")"
	}
	return fmt.Sprintf("%s%s in %s:%d", humanize.Optional("%s = ", p.Name), text, p.file, p.Line)
}

var pythonString = regexp.MustCompile(`^r?["']([^"']*)["']$`)

// unquoted returns the parameter as text, or "" if it is code other than a string.
func (p *parameter) unquoted() string {
	if match := pythonString.FindStringSubmatch(p.Text); match != nil {
		return match[1]
	}
	if p.isInCode() {
		return ""
	}
	return p.Text
}

func parseNumber(text string) (float64, bool) {
	x, err := strconv.ParseFloat(strings.ReplaceAll(text, "_", ""), 64)
	return x, err == nil && !math.IsNaN(x) && !math.IsInf(x, 0)
}

// numberOf returns 0 for a text that is no number.
func numberOf(text string) float64 {
	x, _ := parseNumber(text)
	return x
}

func isNumber(text string) bool {
	_, ok := parseNumber(text)
	return ok
}

func isInteger(text string) bool { return isNumber(text) && !strings.ContainsAny(text, ".eE") }

var wordPattern = regexp.MustCompile(`[A-Z]?[a-z]+|[A-Z]+`)

// wordsOf splits names such as numImages, NUM_IMAGES and --num-images alike.
func wordsOf(name string) []string {
	return lists.Map(wordPattern.FindAllString(name, -1), strings.ToLower)
}

// vocabulary matches whole words.
type vocabulary struct{ *regexp.Regexp }

// newVocabulary takes regular expressions, separated by white space.
func newVocabulary(words string) vocabulary {
	return vocabulary{regexp.MustCompile("^(" + strings.Join(strings.Fields(words), "|") + ")$")}
}

func (v vocabulary) occursIn(name string) bool {
	return slices.ContainsFunc(wordsOf(name), v.MatchString)
}

// removeFrom returns the other words of a name, joined by underscores.
func (v vocabulary) removeFrom(name string) string {
	return strings.Join(slices.DeleteFunc(wordsOf(name), v.MatchString), "_")
}

// maxFilesOfAKind bounds the settings files of one folder and type. Any more are data, such as annotations.
const maxFilesOfAKind = 4

// declaresFlag matches the functions whose arguments the command line overrides.
var declaresFlag = regexp.MustCompile(`(?i)(argument|option|print)$`)

// addInput records a file of the project that the generator reads, and its parameters.
func (d *drafter) addInput(path string) {
	if d.inputs[path] || d.isOutside(path) || !filetree.Exists(path) || filetree.IsDir(path) {
		return
	}
	d.inputs[path] = true

	kind := filepath.Dir(path) + "/*" + filepath.Ext(path)
	d.filesOfAKind[kind]++
	if filepath.Ext(path) != ".py" && d.filesOfAKind[kind] > maxFilesOfAKind {
		return
	}

	for _, value := range edit.Values(path) {
		if !declaresFlag.MatchString(value.PassedTo) {
			d.inFiles = append(d.inFiles, &parameter{Value: value, file: d.relative(path)})
		}
	}
	if filepath.Ext(path) == ".py" {
		source, _ := os.ReadFile(path) // an unreadable file has no parameters either
		d.code += string(source)
	}
}

// parameters returns those of the command line, and then those of the files.
func (d *drafter) parameters() []*parameter { return slices.Concat(d.command.parameters, d.inFiles) }

// isReached reports whether some call has run a parameter's statement, if it is code.
func (d *drafter) isReached(p *parameter) bool {
	firstLine := p.Line - strings.Count(p.Preceding, "\n")
	return !p.isInCode() || d.hasRun[sourceLine{p.file, firstLine}] || d.hasRun[sourceLine{p.file, p.Line}]
}

// pathOf returns the absolute path that a parameter would name, or "".
func (d *drafter) pathOf(p *parameter) string {
	text := os.ExpandEnv(p.unquoted())
	switch {
	case text == "" || isNumber(text):
		return ""
	case strings.HasPrefix(text, "~/"):
		return filepath.Join(os.Getenv("HOME"), text[1:])
	case filepath.IsAbs(text):
		return filepath.Clean(text)
	}
	return filepath.Join(cmp.Or(d.workDir, d.root), text)
}

func (d *drafter) relative(path string) string {
	relative, _ := filepath.Rel(d.root, path) // both are absolute
	return relative
}

func (d *drafter) isOutside(path string) bool { return !filetree.IsWithin(path, d.root) }
