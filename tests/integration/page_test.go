package integration

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

// page is a page of the documentation as its tests read it.
type page struct {
	path string // from the repository's root
	// needsSetup is whether the page has the line setupNotice. Its commands then run in the
	// folder of setupPage, with its server.
	needsSetup bool
	// needsPyTorch is whether the page has the line pyTorchNotice, which names the test that runs it.
	needsPyTorch bool
	blocks       []block
}

// block is one fenced block.
type block struct {
	line     int // of its first line, from 1
	language string
	lines    []string
	// answers is whether nothing stands between the block and the one before it.
	answers bool
	// unchecked is the reason why the test neither runs the block nor compares it with output. It comes from an HTML
	// comment before the block.
	unchecked string
}

const (
	setupPage     = "docs/setup.md"
	setupNotice   = "To follow the commands, run the [setup](setup.md) first."
	pyTorchNotice = "<!-- python/tests/test_get_started.py runs this page. -->"
)

var (
	uncheckedComment = regexp.MustCompile(`^<!-- unchecked: (.{10,}) -->$`)
	// typed are programs that a reader is told to run: their lines stand in blocks of sh.
	typed = regexp.MustCompile(`^(\$ )?(hone|python3|pip|curl|git clone|go (run|test|build|install)) `)
)

func readPage(t *testing.T, path string) page {
	t.Helper()
	text, err := os.ReadFile("../../" + path)
	if err != nil {
		t.Fatal(err)
	}

	p := page{path: path}
	unchecked, fenced, answers := "", false, false
	for i, line := range strings.Split(strings.TrimSpace(string(text)), "\n") {
		language, fence := strings.CutPrefix(line, "```")
		switch {
		case fence && fenced:
			fenced, answers = false, true
		case fence:
			fenced = true
			p.blocks = append(p.blocks, block{line: i + 2, language: language, answers: answers, unchecked: unchecked})
			unchecked = ""
		case fenced:
			b := &p.blocks[len(p.blocks)-1]
			b.lines = append(b.lines, line)
			if b.language != "sh" && typed.MatchString(line) {
				t.Errorf("%s:%d: a command in a block of %s, which nobody would type here: make it sh", path, i+1, b.language)
			}
		case uncheckedComment.MatchString(line):
			unchecked = uncheckedComment.FindStringSubmatch(line)[1]
		case strings.Replace(line, "../", "", 1) == setupNotice: // a page of the reference is one folder down
			p.needsSetup, answers = true, false
		case line == pyTorchNotice:
			p.needsPyTorch = true
		case strings.HasPrefix(line, "    ") && typed.MatchString(line[4:]):
			t.Errorf("%s:%d: an indented command, which nobody would type here: fence it as sh", path, i+1)
		case line != "" && unchecked != "":
			t.Errorf("%s:%d: what is unchecked is the block right behind the comment", path, i+1)
		case line != "":
			answers = false
		}
	}

	if fenced {
		t.Errorf("%s: a block does not end", path)
	}
	return p
}

// commands are the lines of a block of sh, without comments; one that ends with a
// backslash goes on in the next. A final & is dropped: the tests start servers and workers
// in the background themselves.
func (b block) commands() []string {
	var all []string
	for line := range strings.SplitSeq(strings.ReplaceAll(strings.Join(b.lines, "\n"), "\\\n", ""), "\n") {
		if line = strings.TrimSpace(line); line != "" && !strings.HasPrefix(line, "#") {
			all = append(all, strings.TrimSuffix(line, " &"))
		}
	}
	return all
}

// commands are those of all blocks that the tests run.
func (p page) commands() []string {
	var all []string
	for _, b := range p.blocks {
		if b.language == "sh" && b.unchecked == "" {
			all = append(all, b.commands()...)
		}
	}
	return all
}

// file is the name under which a reader saves the block: its first line is a comment with
// nothing but that.
func (b block) file() string {
	if len(b.lines) == 0 {
		return ""
	}
	name, _ := strings.CutPrefix(b.lines[0], "# ")
	if name == b.lines[0] || !regexp.MustCompile(`^[\w-]+\.[a-z]+$`).MatchString(name) {
		return ""
	}
	return name
}

// shows reports whether an answer has what a page shows of it: the same words in the same
// order, but for what "..." stands for.
func shows(answer string, lines []string) bool {
	words := func(text string) string { return " " + strings.Join(strings.Fields(text), " ") + " " }
	answer = words(answer)
	for part := range strings.SplitSeq(words(strings.Join(lines, "\n")), "...") {
		_, rest, found := strings.Cut(answer, part)
		if !found {
			return false
		}
		answer = rest
		if strings.HasSuffix(part, " ") { // the next begins with it, too
			answer = " " + rest
		}
	}
	return true
}

func TestShows(t *testing.T) {
	for _, c := range []struct {
		answer, page string
		want         bool
	}{
		{"a  b\nc", "a b c", true},
		{"a b c", "a ... c", true},
		{"a b c", "b\n...", true},
		{"a b c", "... a ...", true},
		{"a b c", "c ... a", false},
		{"a bb c", "a b", false},
		{"a b", "a b c", false},
		{"a:1 b", "a:... b", true},
		{"a:1 b", "a: b", false},
	} {
		if got := shows(c.answer, strings.Split(c.page, "\n")); got != c.want {
			t.Errorf("%q shows %q: %v", c.answer, c.page, got)
		}
	}
}
