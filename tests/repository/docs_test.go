package repository

import (
	"bytes"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode"
)

var (
	fence   = regexp.MustCompile("(?ms)^```.*?^```$")
	link    = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	heading = regexp.MustCompile(`(?m)^#+ (.+)$`)
	// picture matches a link to an image, and an HTML element with one. screenshot matches an entry of a scene's pictures.
	picture    = regexp.MustCompile(`(?i)(?:\]\(|src=")([^)"\s]+\.(?:png|jpe?g|gif|webp|svg))\b`)
	screenshot = regexp.MustCompile(`"(docs/[^"]+)": \[`)
)

// TestLinks checks that every linked file and heading exists, and that every page of docs/ is
// reachable from the README.
func TestLinks(t *testing.T) {
	t.Chdir(root)
	reached := map[string]bool{}
	var follow func(page string)
	follow = func(page string) {
		reached[page] = true
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}

		for _, found := range link.FindAllStringSubmatch(prose(text), -1) {
			target := found[1]
			if strings.Contains(target, "://") {
				continue
			}

			file, anchor, _ := strings.Cut(target, "#")
			if file = path.Join(path.Dir(page), file); strings.HasPrefix(target, "#") {
				file = page
			}

			there, err := os.ReadFile(file)
			if _, ok := os.Stat(file); ok != nil {
				t.Errorf("%s links to %s, which is not there", page, target)
				continue
			}
			if anchor != "" && (err != nil || !anchors(prose(there))[anchor]) {
				t.Errorf("%s links to %s, which has no such heading", page, target)
			}
			if path.Ext(file) == ".md" && !reached[file] {
				follow(file)
			}
		}
	}
	follow("README.md")
	err := filepath.WalkDir("docs", func(page string, _ fs.DirEntry, err error) error {
		if path.Ext(page) == ".md" && !reached[page] {
			t.Errorf("no link leads from README.md to %s", page)
		}
		return err
	})
	if err != nil || len(reached) < 10 {
		t.Errorf("%v, only %d pages", err, len(reached))
	}
}

// TestCitedPages checks that the pages and headings exist that messages, comments and schemas cite.
func TestCitedPages(t *testing.T) {
	t.Chdir(root)
	const citation = `docs/[a-z/-]+\.md(#[a-z0-9_-]+)?`
	search := exec.CommandContext(t.Context(), "git", "grep", "--no-index", "--exclude-standard", "-IonE", citation,
		"--", ":!*.md", ":!*_test.go")
	found, err := search.Output()
	if err != nil {
		t.Fatal(err)
	}

	for line := range strings.Lines(string(found)) {
		where, target, _ := strings.Cut(strings.TrimSpace(line), ":docs/")
		page, anchor, _ := strings.Cut(target, "#")
		text, err := os.ReadFile("docs/" + page)
		if err != nil || (anchor != "" && !anchors(prose(text))[anchor]) {
			t.Errorf("%s cites docs/%s, which is not there", where, target)
		}
	}
}

// TestPictures checks that a command reproduces every picture in the README and in docs/.
func TestPictures(t *testing.T) {
	t.Chdir(root)
	read := func(file string) []byte {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		return text
	}

	const script = "server/web/browser/screenshots.js"
	written := map[string]bool{}
	for _, found := range screenshot.FindAllSubmatch(read(script), -1) {
		written[string(found[1])] = true
	}

	// A benchmark's page has the command that writes its plot.
	for plot, flag := range map[string]string{"bench/REAL.svg": "--plot bench/REAL.svg", "bench/RESULTS.svg": "--to bench/RESULTS.md"} {
		written[plot] = bytes.Contains(read(strings.TrimSuffix(plot, ".svg")+".md"), []byte(flag))
	}

	written["bench/STEERING.svg"] = bytes.Contains(read("bench/REAL.md"), []byte("--steering-plot bench/STEERING.svg"))
	guides, _ := filepath.Glob("docs/*.md")
	references, _ := filepath.Glob("docs/reference/*.md")
	for _, page := range slices.Concat(guides, references, []string{"README.md"}) {
		for _, found := range picture.FindAllStringSubmatch(prose(read(page)), -1) {
			if file := path.Join(path.Dir(page), found[1]); !written[file] {
				t.Errorf("%s shows %s, which no command writes: add it to a scene in %s", page, file, script)
			}
		}
	}
}

// prose returns a page without its code blocks.
func prose(text []byte) string { return string(fence.ReplaceAll(text, nil)) }

// anchors returns the anchors that GitHub generates for a page's headings.
func anchors(page string) map[string]bool {
	all := map[string]bool{}
	for _, found := range heading.FindAllStringSubmatch(page, -1) {
		text := link.ReplaceAllString(strings.NewReplacer("[", "", "`", "").Replace(found[1]), "")
		all[strings.Map(func(r rune) rune {
			switch {
			case r == ' ':
				return '-'
			case r == '-' || r == '_' || unicode.IsLetter(r) || unicode.IsDigit(r):
				return unicode.ToLower(r)
			}
			return -1
		}, text)] = true
	}
	return all
}

func TestTheTutorialShowsTheStartersFiles(t *testing.T) {
	t.Chdir(root)
	tutorial, err := os.ReadFile("docs/first-task.md")
	if err != nil {
		t.Fatal(err)
	}

	for _, name := range []string{"space.yaml", "hone.yaml", "campaign.yaml"} {
		file, err := os.ReadFile("examples/starter/" + name)
		if err != nil || !bytes.Contains(tutorial, file) {
			t.Errorf("the tutorial does not show the present %s (%v)", name, err)
		}
	}
}
