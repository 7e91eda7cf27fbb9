package measure

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Markdown formats the measures as tables. A measure whose name has four elements, as in PART/GROUP/SUBJECT/QUANTITY,
// goes into a pivot table per group; the others, and groups with a single row, go into one flat table.
func Markdown(measures []Measure) string {
	var b, pivots strings.Builder
	var rows [][]string
	pivoted := map[string]bool{} // for each group seen so far, whether it got a pivot table
	for i := range measures {
		if words := strings.Split(measures[i].Name, "/"); len(words) == 4 {
			group := words[0] + "/" + words[1]
			if _, seen := pivoted[group]; !seen {
				pivoted[group] = writePivot(&pivots, group, measures)
			}
			if pivoted[group] {
				continue
			}
		}

		row := measures[i].Row()
		row[0] = label(measures[i].Name)
		rows = append(rows, row)
	}

	WriteMarkdown(&b, Header, rows)
	b.WriteString(pivots.String())
	for _, note := range notes(measures, label) {
		fmt.Fprintf(&b, "- %s\n", note)
	}
	return b.String()
}

// writePivot writes a group's pivot table, with a row per subject and a column per quantity. It writes nothing and
// returns false if the group has a single row.
func writePivot(b *strings.Builder, group string, measures []Measure) bool {
	part, _, _ := strings.Cut(group, "/")
	var columns, subjects []string
	type cell struct{ subject, quantity string }
	cells := map[cell]string{}
	for i := range measures {
		m := &measures[i]
		name, ok := strings.CutPrefix(m.Name, group+"/")
		if !ok {
			continue
		}

		subject, quantity, _ := strings.Cut(name, "/")
		subject = elementLabel(part, subject)
		quantity = elementLabel(part, quantity)

		// A total such as "of 30" differs between rows, so it belongs in the cell.
		unitIsTotal := strings.HasPrefix(m.Unit, "of ")
		if m.Unit != "" && !unitIsTotal {
			quantity += ", " + m.Unit
		}
		if !slices.Contains(subjects, subject) {
			subjects = append(subjects, subject)
		}
		if !slices.Contains(columns, quantity) {
			columns = append(columns, quantity)
		}

		// A cell has the value, then its ratio to the baseline and its confidence interval, if it has them.
		text := Figure(m.Value)
		if unitIsTotal {
			text += " " + m.Unit
		}
		if m.Ratio != nil {
			text += " (" + m.sign() + Figure(*m.Ratio) + "x)"
		}
		if m.Lower != nil {
			text += " [" + Figure(*m.Lower) + ", " + Figure(*m.Upper) + "]"
		}
		cells[cell{subject, quantity}] = text
	}

	if len(subjects) < 2 {
		return false
	}

	var rows [][]string
	for _, subject := range subjects {
		row := []string{subject}
		for _, quantity := range columns {
			row = append(row, cells[cell{subject, quantity}])
		}
		rows = append(rows, row)
	}

	WriteMarkdown(b, append([]string{label(group)}, columns...), rows)
	return true
}

// WriteMarkdown writes a Markdown table, unless it has no rows.
func WriteMarkdown(b *strings.Builder, header []string, rows [][]string) {
	if len(rows) == 0 {
		return
	}
	fmt.Fprintf(b, "| %s |\n|%s\n", strings.Join(header, " | "), strings.Repeat(" --- |", len(header)))
	for _, row := range rows {
		fmt.Fprintf(b, "| %s |\n", strings.Join(row, " | "))
	}
	b.WriteString("\n")
}

// WriteInto replaces the results between a command's marker comments in a Markdown page.
func WriteInto(to, command string, measures []Measure) error {
	text := fmt.Sprintf("\n`go run ./bench %s`  \n%s\n\n%s\n",
		CommandLine(os.Args[1:]), MachineAndDate(), strings.TrimRight(Markdown(measures), "\n")+"\n")
	return ReplaceResults(to, command, text)
}

// ReplaceResults is WriteInto for results that are already formatted.
func ReplaceResults(to, command, text string) error {
	begin := "<!-- results: written by bench " + command + " -->\n"
	end := "<!-- end of results -->\n"
	page, err := os.ReadFile(to)
	if err != nil {
		return err
	}

	before, rest, found := strings.Cut(string(page), begin)
	_, after, ended := strings.Cut(rest, end)
	if !found || !ended {
		return fmt.Errorf("%s lacks the markers for results: %s%s", to, begin, end)
	}
	return os.WriteFile(to, []byte(before+begin+text+end+after), 0o644)
}

// CommandLine formats arguments for publication, with absolute paths reduced to their base names.
func CommandLine(args []string) string {
	out := slices.Clone(args)
	for i := range out {
		if filepath.IsAbs(out[i]) {
			out[i] = filepath.Base(out[i])
		}
	}
	return strings.Join(out, " ")
}

// MachineAndDate describes the machine and the date of a measurement.
func MachineAndDate() string {
	words := []string{fmt.Sprintf("%d cores", runtime.NumCPU())}
	if memory := memoryGiB(); memory > 0 {
		words = append(words, fmt.Sprintf("%.0f GiB", memory))
	}
	words = append(words, runtime.GOOS+"/"+runtime.GOARCH, runtime.Version(), time.Now().UTC().Format(time.DateOnly))
	return strings.Join(words, " · ")
}

// memoryGiB is the machine's memory, 0 where that is not known.
func memoryGiB() float64 {
	b, err := os.ReadFile("/proc/meminfo")
	if err != nil {
		return 0
	}

	for line := range strings.Lines(string(b)) {
		if fields := strings.Fields(line); len(fields) >= 2 && fields[0] == "MemTotal:" {
			kib, _ := strconv.ParseFloat(fields[1], 64)
			return kib / (1 << 20)
		}
	}
	return 0
}

// PlotStyle is the style sheet of the SVG plots on results pages, with a light and a dark theme.
const PlotStyle = `<style>
svg { --paper: #fff; --ink: #1b1f24; --soft: #5b6570; --line: #e3e7ec; --hone: #0b62a8; --uniform: #4a525b;
  --target: #e08a00; --stratified: #009e73; --failure: #c05f94; --learnability: #4aa3d8; --doremi: #d1531a; --odm: #8a7a00; }
@media (prefers-color-scheme: dark) { svg { --paper: #14181d; --ink: #e6e9ed; --soft: #9aa4af; --line: #2c343d; --hone: #58aef0; --uniform: #c2cad3;
  --target: #f0a63a; --stratified: #2bbf93; --failure: #dc8bb5; --learnability: #86c5ee; --doremi: #ec7a45; --odm: #c9b731; } }
text { font: 12px system-ui, -apple-system, "Segoe UI", Roboto, "Noto Sans", sans-serif; fill: var(--ink); }
.title { font-size: 17px; font-weight: 600; } .panel { font-size: 14px; font-weight: 600; } .soft { fill: var(--soft); }
.paper { fill: var(--paper); } .grid { stroke: var(--line); } .mark { stroke: var(--soft); stroke-dasharray: 2 4; }
.line { fill: none; stroke-width: 1.6; stroke-linejoin: round; stroke-linecap: round; } .strong { stroke-width: 3; } .band { opacity: .16; }
</style>`
