package real

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"

	"hone/bench/measure"
)

// sectionHeading begins a table's section, and says on which seeds and commits its results were measured.
func sectionHeading(title string, results []realResult) string {
	var seeds, commits []string
	for _, seed := range seedsOf(results) {
		seeds = append(seeds, strconv.Itoa(seed))
	}
	for _, r := range results {
		if r.Commit != "" && !slices.Contains(commits, r.Commit) {
			commits = append(commits, r.Commit)
		}
	}

	origin := "Seeds " + strings.Join(seeds, ", ")
	if len(commits) > 0 {
		origin += "; measured at " + strings.Join(commits, ", ")
	}
	return fmt.Sprintf("### %s\n\n%s. %s\n\n", title, origin, seedsSentence(results))
}

// seedsOf returns the distinct seeds of results, ascending.
func seedsOf(results []realResult) (seeds []int) {
	for _, r := range results {
		seeds = append(seeds, r.Seed)
	}
	slices.Sort(seeds)
	return slices.Compact(seeds)
}

// updateRealPage writes the sections of tables into the page at path. It keeps the page's other sections of results,
// so that a run of some tasks does not erase the tables of the others.
func updateRealPage(path, tables string) error {
	page, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	_, rest, _ := strings.Cut(string(page), "<!-- results: written by bench real -->\n")
	old, _, _ := strings.Cut(rest, "<!-- end of results -->\n")

	sections := splitSections(old)
	for _, section := range splitSections(tables) {
		heading, _, _ := strings.Cut(section, "\n")
		at := slices.IndexFunc(sections, func(other string) bool { return strings.HasPrefix(other, heading+"\n") })
		if at < 0 {
			sections = append(sections, section)
		} else {
			sections[at] = section
		}
	}
	return measure.ReplaceResults(path, "real", "\n"+strings.Join(sections, ""))
}

// splitSections returns the parts of Markdown that begin with a heading of the third level.
func splitSections(markdown string) (sections []string) {
	for _, part := range strings.Split("\n"+markdown, "\n### ")[1:] {
		sections = append(sections, "### "+strings.TrimSpace(part)+"\n\n")
	}
	return sections
}
