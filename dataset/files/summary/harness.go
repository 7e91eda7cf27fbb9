package summary

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"hone/api/spec"
	"hone/internal/lists"
)

// This file reads the results that lm-evaluation-harness saves and prints. Tasks are classes, and the group that has
// them all gives the figure of the whole set.

const harnessKind = "the results of lm-evaluation-harness"

// harnessEntry is a task or a group of tasks.
type harnessEntry struct {
	name              string
	isGroup, isMember bool
	// figures has the values by METRIC,FILTER.
	figures map[string]string
}

// ReadHarness reads a decoded results file. It returns nil for another document.
func (r *Reader) ReadHarness(document any) (*Summary, error) {
	object, _ := document.(map[string]any)
	results, _ := object["results"].(map[string]any)
	groups, _ := object["group_subtasks"].(map[string]any)

	isGroup := map[string]bool{}
	isMember := map[string]bool{}
	for group, value := range groups {
		members, _ := value.([]any)
		for _, member := range members {
			isGroup[group] = true
			isMember[cellOf(member)] = true
		}
	}

	var entries []harnessEntry
	for _, name := range lists.SortedKeys(results) {
		entry := harnessEntry{name: name, isGroup: isGroup[name], isMember: isMember[name], figures: map[string]string{}}
		values, _ := results[name].(map[string]any)
		for key, value := range values {
			if strings.Contains(key, ",") && !strings.Contains(key, "_stderr,") {
				entry.figures[key] = cellOf(value)
			}
		}
		if alias := strings.TrimLeft(cellOf(values["alias"]), " -"); r.Classes.Has(alias) {
			entry.name = alias
		}
		entries = append(entries, entry)
	}
	return r.readHarnessEntries(entries)
}

// The cells of a printed line, which begins with a bar.
const (
	harnessName   = 1
	harnessFilter = 3
	harnessMetric = 5
	harnessValue  = 7
)

// harnessTable returns the entries of the printed table that begins at the first line, and the number of its lines.
// Those include the table of groups, which repeats some rows.
func harnessTable(lines []string, heading string) (entries []harnessEntry, length int) {
	header := "|" + heading + "|Version|Filter|n-shot|Metric||Value|"
	if len(lines) < 2 || !strings.HasPrefix(strings.ReplaceAll(lines[0], " ", ""), header) {
		return nil, 0
	}

	lastDepth := 0
	for length = 2; length < len(lines); length++ {
		cells := strings.Split(lines[length], "|")
		if len(cells) <= harnessValue {
			break
		}

		// The further figures of an entry have no name.
		name := strings.TrimLeft(cells[harnessName], " -")
		if name != "" || entries == nil {
			depth := 1 + strings.Index(strings.TrimSuffix(cells[harnessName], name), "-")
			if entries != nil && depth > lastDepth {
				entries[len(entries)-1].isGroup = true
			}
			lastDepth = depth
			entries = append(entries,
				harnessEntry{name: strings.TrimSpace(name), isMember: depth > 0, figures: map[string]string{}})
		}

		cells = lists.Map(cells, strings.TrimSpace)
		if cells[harnessMetric] != "" {
			entries[len(entries)-1].figures[cells[harnessMetric]+","+cells[harnessFilter]] = cells[harnessValue]
		}
	}

	if groups, further := harnessTable(lines[min(length+1, len(lines)):], "Groups"); groups != nil {
		length += 1 + further
	}
	return entries, length
}

func (r *Reader) readHarnessEntries(entries []harnessEntry) (*Summary, error) {
	var figures []string
	for _, entry := range entries {
		for _, figure := range lists.SortedKeys(entry.figures) {
			figures = lists.AppendUnique(figures, figure)
		}
	}
	if figures == nil {
		return nil, nil
	}

	s := newSummary(harnessKind)
	classes := r.harnessClasses(entries)
	hasOneRoot := lists.Count(entries, func(e harnessEntry) bool { return !e.isMember }) == 1
	for _, metric := range r.Metrics {
		figure, err := r.harnessFigure(metric, figures)
		if err != nil {
			return nil, err
		}
		if figure == "" {
			continue
		}

		s.noteSource(metric, figure)
		for _, entry := range entries {
			value := numberOf(entry.figures[figure])
			switch {
			case !isDefined(value) && !entry.isGroup:
				s.Warnf("The task %s has no %s, and is left out.", entry.name, figure)
			case isDefined(value) && hasOneRoot && !entry.isMember && (entry.isGroup || len(entries) == 1):
				s.Whole[metric] = value
			case classes[entry.name] != "":
				s.setClassMetric(classes[entry.name], metric, value)
			}
		}
	}

	if len(s.ByClass)+len(s.Whole) == 0 {
		return nil, unusableError{r.noMetricError(harnessKind, figures)}
	}
	return r.finish(s), nil
}

// harnessFigure returns the figure that a metric names, with or without its filter, or "".
func (r *Reader) harnessFigure(metric string, figures []string) (string, error) {
	for _, name := range append(r.sourcesOf(metric), metric) {
		matching := lists.Filter(figures, func(figure string) bool {
			bare, _, _ := strings.Cut(figure, ",")
			return spec.Alike(name, []string{figure, bare}) >= 0 || (name == "Value" && len(figures) == 1)
		})
		if len(matching) > 1 {
			return "", fmt.Errorf("it has %s under several filters (%s): name the one that counts with %s",
				name, strings.Join(matching, "; "), r.RenameRemedy(matching[0], metric))
		}
		if matching != nil {
			return matching[0], nil
		}
	}
	return "", nil
}

// harnessClasses returns the class of each task, or of each inner group if more of those are known classes.
func (r *Reader) harnessClasses(entries []harnessEntry) map[string]string {
	var tasks, groups []string
	for _, entry := range entries {
		if !entry.isGroup {
			tasks = append(tasks, entry.name)
		} else if entry.isMember {
			groups = append(groups, entry.name)
		}
	}
	return r.Classes.mostKnown(r.Classes.OfTasks(tasks), r.Classes.OfTasks(groups))
}

// OfTasks returns the class of each task. It drops a prefix that all share, as in mmlu_law, if that gives known classes.
func (c *Classes) OfTasks(tasks []string) (best map[string]string) {
	prefix := ""
	for word := range strings.SplitAfterSeq(cmp.Or(tasks...), "_") {
		if slices.ContainsFunc(tasks, func(task string) bool { return !strings.HasPrefix(task, prefix) }) {
			break
		}
		classes := map[string]string{}
		for _, task := range tasks {
			classes[task] = c.Spell(task[len(prefix):])
		}
		best = c.mostKnown(best, classes)
		prefix += word
	}
	return best
}

// mostKnown returns the mapping with more known classes, or else the first that is not nil.
func (c *Classes) mostKnown(a, b map[string]string) map[string]string {
	if a == nil || lists.Count(lists.SortedValues(b), c.Has) > lists.Count(lists.SortedValues(a), c.Has) {
		return b
	}
	return a
}
