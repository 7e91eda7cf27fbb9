package summary

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"hone/internal/lists"
)

// A pattern is a part of a printed line, with placeholders for its figures:
//
//	test accuracy {top1}%           a metric of the whole set
//	accuracy of {label}: {top1}%    a metric of each class
//	Accuracy: {correct}/{total}     counts of examples
//	Test results {table}            the next table

var placeholder = regexp.MustCompile(`\{(\w+)\}`)

const (
	tablePlaceholder = "{table}"
	numberPattern    = `[-+]?(?:(?:\d+(?:[.,]\d+)*|\.\d+)(?:[eE][-+]?\d+)?|(?i:nan|inf)\b)`
)

// IsPattern reports whether a text has placeholders.
func IsPattern(text string) bool { return placeholder.MatchString(text) }

func placeholdersOf(pattern string) []string {
	return lists.Map(placeholder.FindAllStringSubmatch(pattern, -1), func(match []string) string { return match[1] })
}

// CheckPattern returns an error if a pattern can give no result.
func (r *Reader) CheckPattern(pattern string) error {
	names := placeholdersOf(pattern)
	hasMetric := slices.ContainsFunc(r.Metrics, func(metric string) bool { return r.column(names, metric) >= 0 })
	hasCounts := slices.Contains(names, "correct") && slices.Contains(names, "total")
	repeated, isRepeated := firstRepeated(lists.Filter(names, r.isFigure))

	switch {
	case isRepeated:
		return fmt.Errorf("%q has {%s} twice", pattern, repeated)
	case slices.Contains(names, "table") && !strings.HasSuffix(pattern, tablePlaceholder):
		return fmt.Errorf("%q must end with %s", pattern, tablePlaceholder)
	case hasMetric, hasCounts, slices.Contains(names, "table"):
		return nil
	case len(r.Metrics) > 0:
		return fmt.Errorf("%q names no metric of the space: write {%s} in the place of the figure", pattern, r.mainMetric())
	}
	return fmt.Errorf("%q names no metric of the space: %s, and write {score} in the place of the figure",
		pattern, TaskRemedy("score"))
}

// isFigure reports whether a placeholder stands for a number that Hone reads.
func (r *Reader) isFigure(name string) bool {
	return r.column([]string{name}, append([]string{"correct", "total"}, r.Metrics...)...) >= 0
}

var startsWithWord = regexp.MustCompile(`^\w`)

// compile returns a pattern's regular expression, which has a group for each placeholder.
func (r *Reader) compile(pattern string) (*regexp.Regexp, error) {
	names := placeholdersOf(pattern)
	literals := placeholder.Split(pattern, -1)

	var expression strings.Builder
	if startsWithWord.MatchString(pattern) { // acc must not match train_acc
		expression.WriteString(`\b`)
	}
	for i, literal := range literals {
		words := lists.Map(strings.Fields(literal), regexp.QuoteMeta)
		expression.WriteString(strings.Join(words, `\s+`))
		if i == len(names) {
			break
		}

		// Only a space separates two placeholders that follow each other.
		isEnclosed := len(words) > 0 && strings.TrimSpace(literals[i+1]) != ""
		space := `\s*`
		if len(words) == 0 && i > 0 {
			space = `\s+`
		}
		expression.WriteString(space + "(" + r.placeholderExpression(names[i], isEnclosed) + `)\s*`)
	}
	return regexp.Compile(expression.String())
}

// placeholderExpression returns what a placeholder matches. Without text on both sides, a name is one word, or a known
// class of several.
func (r *Reader) placeholderExpression(name string, isEnclosed bool) string {
	switch {
	case r.isFigure(name):
		return numberPattern
	case isEnclosed:
		return `.+?`
	}

	classes := lists.Filter(r.Classes.Names(), separators.MatchString)
	lists.SortByDescending(classes, func(class string) int { return len(class) })
	alternatives := lists.Map(classes, func(class string) string {
		return `(?i:` + strings.Join(lists.Map(separators.Split(class, -1), regexp.QuoteMeta), `[ _./-]`) + `)\b`
	})
	return strings.Join(append(alternatives, `[^\s,;]+`), "|")
}

// ReadPattern reads the figures that a pattern names in a text. The last match counts, for each class if it has one.
func (r *Reader) ReadPattern(text, pattern string) (*Summary, error) {
	if err := r.CheckPattern(pattern); err != nil {
		return nil, err
	}
	before, isTable := strings.CutSuffix(pattern, tablePlaceholder)
	before = strings.TrimSpace(before)
	if before == "" {
		s, err := r.ReadText(text)
		if s == nil && err == nil {
			err = errors.New("it has no classification report, confusion matrix or table of classes")
		}
		return s, err
	}

	lines := linesOf(text)
	matches, last, err := r.findMatches(lines, before)
	if err != nil {
		return nil, err
	}

	if isTable {
		results, unusable := r.printedResults(lines, last.line)
		if results == nil {
			return nil, cmp.Or(unusable,
				fmt.Errorf("no table of results follows line %d, the last with %q", last.line+1, before))
		}

		next := results[0]
		if next.err != nil {
			return nil, next.err
		}
		if err := r.checkSkipped(next, lines, last.line+1, next.first); err != nil {
			return nil, err
		}
		return next.summary, nil
	}

	s, err := r.readMatches(matches)
	if err != nil {
		return nil, fmt.Errorf("line %d: %w", last.line+1, err)
	}
	s.Kind = fmt.Sprintf("the last match of %q", pattern)
	s.Part = fmt.Sprintf("at line %d, column %d", last.line+1, last.column+1)
	return s, nil
}

// position is the place of a match's first figure in a text, counted from 0.
type position struct{ line, column int }

// findMatches returns a table with a column for each placeholder and a row for each match, and the last one's place.
func (r *Reader) findMatches(lines []string, pattern string) (matches Table, last position, _ error) {
	expression, err := r.compile(pattern)
	if err != nil {
		return nil, last, fmt.Errorf("the pattern %q: %w", pattern, err)
	}

	matches = Table{placeholdersOf(pattern)}
	figure := slices.IndexFunc(matches[0], r.isFigure) // -1 selects the whole match
	sets := map[string]bool{}
	for number, line := range lines {
		for _, at := range expression.FindAllStringSubmatchIndex(line, -1) {
			row := lists.Tabulate(len(matches[0]), func(i int) string { return line[at[2*i+2]:at[2*i+3]] })
			matches = append(matches, row)
			sets[lastSetWord(line[:at[0]])] = true
			last = position{line: number, column: at[2*figure+2]}
		}
	}

	delete(sets, "")
	switch {
	case len(matches) == 1:
		return nil, last, fmt.Errorf("no line has %q", pattern)
	case len(sets) > 1 && lastSetWord(placeholder.ReplaceAllString(pattern, "")) == "":
		return nil, last, fmt.Errorf("%q matches the figures of several sets (%s): add the word for the one that counts",
			pattern, listOf(lists.SortedKeys(sets)))
	}
	return matches, last, nil
}

// readMatches reads the last of the matches, or the last of each class.
func (r *Reader) readMatches(matches Table) (*Summary, error) {
	header := matches[0]
	if column := slices.Index(header, "label"); column >= 0 {
		lastOf := map[string][]string{}
		for _, row := range matches[1:] {
			lastOf[row[column]] = row
		}
		return r.readClassLines(header, lastOf)
	}

	s := newSummary("")
	last := matches[len(matches)-1]
	for _, metric := range r.Metrics {
		if column := r.column(header, metric); column >= 0 {
			s.Whole[metric] = numberOf(last[column])
			if !isDefined(s.Whole[metric]) {
				return nil, fmt.Errorf("the last evaluation has no finite %s: training may have diverged", metric)
			}
		}
	}

	correct := slices.Index(header, "correct")
	total := slices.Index(header, "total")
	if min(correct, total) >= 0 {
		examples, _ := ParseCount(last[total])
		if examples == 0 || s.addClassCounts("", countOrNaN(last[correct]), examples) != nil {
			return nil, fmt.Errorf("%s of %s is no number of correct examples", last[correct], last[total])
		}
	}
	return r.finish(s), nil
}

// readClassLines reads a match for each name. A pattern easily matches other lines too, such as "Accuracy of the network",
// so beside known classes, other names are left out.
func (r *Reader) readClassLines(header []string, byName map[string][]string) (*Summary, error) {
	names := lists.SortedKeys(byName)
	isClass := func(name string) bool { return r.Classes.Has(name) || classIndex.MatchString(name) }
	hasClasses := lists.Count(names, isClass) > 1

	t := Table{header}
	var others []string
	for _, name := range names {
		if !hasClasses || isClass(name) || r.IsTotal(name) {
			t = append(t, byName[name])
		} else {
			others = append(others, name)
		}
	}

	s, err := r.readClassTable(t)
	if s == nil {
		return nil, cmp.Or(err, errors.New("the matches are no table of classes"))
	}
	if others != nil && r.Classes.IsStated {
		s.Notef("The pattern also matches %s. These are not among your classes, and are left out.", listOf(others))
	} else if others != nil {
		s.Doubtf("The pattern also matches %s, which may be classes that no sample has. %s", listOf(others), r.ClassesRemedy())
	}
	return s, nil
}
