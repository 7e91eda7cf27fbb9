package decision

import (
	"bytes"
	"cmp"
	"encoding/csv"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"hone/bench/measure"
)

// resultsTitle begins a new results page.
const resultsTitle = "# Decision benchmarks\n"

// commandPrefix begins the generated part of a section.
const commandPrefix = "`go run ./bench "

// writeResults replaces the generated results of the parts that ran in a Markdown file. It keeps the introduction, the
// other sections, and each section's prose above its command line. The plot for samples and the long table for recall
// go into files beside the page. A part is one benchmark, such as samples or recall, and has a section of its name.
func writeResults(to string, byPart map[string][]measure.Measure, o *options) error {
	old, err := os.ReadFile(to)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}

	sections := readSections(string(old))
	for name, measures := range byPart {
		base := strings.TrimSuffix(to, filepath.Ext(to))
		results := measure.Markdown(measures)
		switch name {
		case samples{}.name():
			plot := base + ".svg"
			if err := o.plot(plot); err != nil {
				return err
			}
			results = fmt.Sprintf("![Accuracy of the worst slice over training samples, by strategy](%s)\n\n%s",
				filepath.Base(plot), results)
		case recall{}.name():
			data := base + "-recall.csv"
			if err := writeCSV(data, measures); err != nil {
				return err
			}
			results = fmt.Sprintf("All %d figures: [%[2]s](%[2]s).\n", len(measures), filepath.Base(data))
		}

		prose, _, _ := strings.Cut(cmp.Or(sections[name], "## "+name+"\n\n"), commandPrefix)
		sections[name] = fmt.Sprintf("%s%s%s`  \n%s\n\n%s",
			prose, commandPrefix, measure.CommandLine(os.Args[1:]), measure.MachineAndDate(), results)
	}

	var b bytes.Buffer

	// Write the introduction, and then the sections in the order of the parts.
	b.WriteString(strings.TrimRight(cmp.Or(sections[""], resultsTitle), "\n") + "\n")
	for _, p := range parts {
		if section := sections[p.name()]; section != "" {
			b.WriteString("\n" + strings.TrimRight(section, "\n") + "\n")
		}
	}
	return os.WriteFile(to, b.Bytes(), 0o644)
}

func writeCSV(to string, measures []measure.Measure) error {
	rows := [][]string{measure.Header}
	for i := range measures {
		row := measures[i].Row()
		_, name, _ := strings.Cut(measures[i].Name, "/") // the file is named after the part
		row[0] = strings.ReplaceAll(name, "/", ": ")
		rows = append(rows, row)
	}
	var b bytes.Buffer
	if err := csv.NewWriter(&b).WriteAll(rows); err != nil {
		return err
	}
	return os.WriteFile(to, b.Bytes(), 0o644)
}

// readSections splits a results page by heading. The introduction has the key "".
func readSections(text string) map[string]string {
	sections := map[string]string{}
	name := ""
	for line := range strings.Lines(text) {
		if heading, ok := strings.CutPrefix(line, "## "); ok {
			name = strings.TrimSpace(heading)
		}
		sections[name] += line
	}
	return sections
}
