package summary

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"hone/api/spec"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop/space"
)

// Reader has what is known about a trainer's results before they are read.
type Reader struct {
	// Metrics are those that the task declares, and Verdict is the one by which models are compared, or "". WholeSet
	// says that it has one value for a whole set.
	Metrics  []string
	Verdict  string
	WholeSet bool
	// Rename maps the file's names to Hone's.
	Rename  map[string]string
	Classes Classes
	// Supports has the number of examples of each class in the ground truth, if there is any. The results may be on
	// another set, so it counts only where it matches.
	Supports map[string]int64
	// Set names the evaluation set that the results are for, or is "".
	Set string
	// UsesFlags makes remedies name the flags of a command, instead of the keys of hone.yaml.
	UsesFlags bool
}

// NewReader returns a reader for some metrics of a space. rename has entries OLD=NEW.
func NewReader(s *space.Space, metrics []space.Metric, rename []string) *Reader {
	r := &Reader{
		Metrics: lists.Map(metrics, func(m space.Metric) string { return m.Name }),
		Rename:  map[string]string{},
	}
	if task := space.VerdictTask(s); task != nil && slices.Contains(r.Metrics, task.Verdict.Metric) {
		r.Verdict = task.Verdict.Metric
		r.WholeSet = task.Verdict.WholeSet
	}
	for _, pair := range rename {
		at := strings.LastIndex(pair, "=")
		r.Rename[strings.TrimSpace(pair[:max(0, at)])] = strings.TrimSpace(pair[at+1:])
	}
	return r
}

// ReadTable reads a confusion matrix, or a table with a row or a column for each class.
func (r *Reader) ReadTable(t Table) (*Summary, error) {
	t = t.trimmed()
	if len(t) < 2 {
		return nil, nil
	}
	if m := r.findMatrix(t); m != nil {
		return r.readMatrix(m)
	}
	if names := t.cells(0); len(names) > 1 && slices.Equal(names, t[0][1:]) {
		return nil, unusableError{errors.New("it has the rows and columns of a confusion matrix, but some cell is no count")}
	}

	s, err := r.readClassTable(t)
	switch {
	case s != nil || err != nil:
		return s, err
	case slices.Equal(t[0], reportHeader):
		return nil, errors.New("it is a classification report without the names of its classes: save them as a column")
	case len(t[0]) > 2 && t.hasNamedRows() && !slices.ContainsFunc(t[1:].transposed(), r.namesClasses):
		return r.readClassTable(t.transposed())
	}
	return nil, nil
}

// RenameRemedy returns the setting that renames columns. Each column's name is followed by its new one.
func (r *Reader) RenameRemedy(names ...string) string {
	var flags, entries []string
	for pair := range slices.Chunk(names, 2) {
		from := pair[0]
		flags = append(flags, "--rename "+humanize.ShellQuote(from+"="+pair[1]))
		if strings.ContainsAny(from, "{}[],:#") {
			from = fmt.Sprintf("%q", from)
		}
		entries = append(entries, from+": "+pair[1])
	}

	if r.UsesFlags {
		return strings.Join(flags, " ")
	}
	return fmt.Sprintf("rename: {%s} in hone.yaml", strings.Join(entries, ", "))
}

// PartRemedy says how to choose a part of a file.
func (r *Reader) PartRemedy(part string) string {
	if r.UsesFlags {
		return "pass --sheet " + part
	}
	return "add #" + part + " to the file's name in hone.yaml"
}

// TaskRemedy says how a space declares a metric of whole sets.
func TaskRemedy(metric string) string {
	return fmt.Sprintf("add a task to the space, as in "+
		"tasks: [{name: test, metrics: [{name: %s, better: higher}], verdict: {metric: %[1]s, whole_set: true}}]", metric)
}

// mainMetric returns the verdict's metric, or else the first, or "" if the task declares none.
func (r *Reader) mainMetric() string {
	if r.Verdict != "" || len(r.Metrics) == 0 {
		return r.Verdict
	}
	return r.Metrics[0]
}

// noMetricError returns the error for results whose figures have none of the names of the task's metrics.
func (r *Reader) noMetricError(kind string, names []string) error {
	remedy := "name the one that counts with " + r.RenameRemedy("NAME", r.mainMetric())
	if len(r.Metrics) == 0 {
		remedy = TaskRemedy("score") + ", and name the one that counts with " + r.RenameRemedy("NAME", "score")
	}
	return fmt.Errorf("it is %s, but none of its figures (%s) is a metric of the space: %s", kind, listOf(names), remedy)
}

// sourcesOf lists the names that are renamed to one of Hone's.
func (r *Reader) sourcesOf(name string) []string {
	return lists.Filter(lists.SortedKeys(r.Rename), func(from string) bool {
		return spec.Alike(r.Rename[from], []string{name}) == 0
	})
}

// renamedColumns returns the columns that are renamed to a name.
func (r *Reader) renamedColumns(header []string, name string) (columns []int) {
	for _, from := range r.sourcesOf(name) {
		if column := spec.Alike(from, header); column >= 0 {
			columns = lists.AppendUnique(columns, column)
		}
	}
	return columns
}

// column returns the column with the first of the names that the header has after renaming, or -1.
func (r *Reader) column(header []string, names ...string) int {
	for _, name := range names {
		if renamed := r.renamedColumns(header, name); renamed != nil {
			return renamed[0]
		}
		if column := spec.Alike(name, header); column >= 0 {
			return column
		}
	}
	return -1
}

// metricColumn is like column, but also finds the figure of which a metric is the mean, such as AP for map.
func (r *Reader) metricColumn(header []string, metric string) int {
	figures := lists.Map(header, figureOf)
	for _, name := range append(r.sourcesOf(metric), metric) {
		if column := spec.Alike(name, header); column >= 0 {
			return column
		}

		figure := figureOf(name)
		if figure != "" && lists.Count(figures, func(other string) bool { return other == figure }) == 1 {
			return slices.Index(figures, figure)
		}
	}
	return -1
}

var (
	word = regexp.MustCompile(`\pL+|\pN+`)
	// figureWords has the spelling of a word in the name of a figure. Words about averaging have none.
	figureWords = map[string]string{
		"mean": "", "macro": "", "avg": "", "per": "", "by": "", "class": "", "classes": "", "category": "", "classwise": "",
		"map": "ap", "maps": "ap", "miou": "iou", "mdice": "dice", "macc": "accuracy", "acc": "accuracy",
	}
	figureSynonyms = strings.NewReplacer("f1score", "f1", "ap5095", "ap", "balancedaccuracy", "recall")
)

func wordsOf(name string) []string { return word.FindAllString(spec.Fold(name), -1) }

// keyOf returns a name without its case and separators.
func keyOf(name string) string { return strings.Join(wordsOf(name), "") }

// figureOf returns the same text for a figure of one class and for its mean: mIoU, mean_iou and IoU all give iou.
func figureOf(name string) string {
	words := wordsOf(name)
	for i, word := range words {
		if spelling, ok := figureWords[word]; ok {
			words[i] = spelling
		}
	}
	return figureSynonyms.Replace(strings.Join(words, ""))
}

// accuracyNames are the names of the share of examples that are correct.
var accuracyNames = []string{"accuracy", "acc", "top1", "top1acc", "top1accuracy"}

func (r *Reader) isAccuracy(metric string) bool {
	names := append(r.sourcesOf(metric), metric)
	return slices.ContainsFunc(names, func(name string) bool { return slices.Contains(accuracyNames, keyOf(name)) })
}

// finish keeps the figures of a summary that the verdict is about, and says what its value will be.
func (r *Reader) finish(s *Summary) *Summary {
	total, correct := s.examples()
	byClass := s.classValues(r.Verdict)
	_, hasWhole := s.Whole[r.Verdict]

	switch {
	case total > 0 && r.isAccuracy(r.Verdict):
		if !hasWhole {
			s.Whole[r.Verdict] = scaleOf(byClass) * float64(correct) / float64(total)
		}
	case byClass != nil:
		s.unusedCounts = s.Counts
		s.Counts = nil // they would steer by another figure than the verdict's, and may count pixels
		if !hasWhole {
			s.Notef("The set's %s is the unweighted mean of its classes.", r.Verdict)
		}
	}

	unknown := lists.Filter(s.Classes(), func(class string) bool { return !r.Classes.Has(class) })
	if len(unknown) > 0 && r.Classes.Len() > 0 {
		s.Notef("These classes count, but are not among those of the samples: %s.", listOf(unknown))
	}
	return s
}

// listOf lists names from a user's file in a message.
func listOf(names []string) string {
	names = lists.Filter(names, func(name string) bool { return name != "" })
	return humanize.Printable(humanize.List(humanize.Abbreviate(names, 40)))
}
