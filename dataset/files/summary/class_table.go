package summary

import (
	"fmt"
	"regexp"
	"slices"

	"hone/internal/lists"
)

// This file reads a table with a row for each class, such as Ultralytics' AP by class.

var (
	// classHeadings name a column of classes. Those for names come before those for numbers.
	classHeadings = []string{
		"label", "classname", "categoryname", "class", "classes", "category", "cls", "classid", "classindex", "categoryid",
	}
	// StepHeadings name the column that orders the rows of a log.
	StepHeadings = []string{"step", "global_step", "iteration", "iter", "epoch"}
	// SplitHeadings name a column that says which set a row is about.
	SplitHeadings = []string{"split", "set", "phase", "mode"}

	// meanName matches the key of a row that has the figures of the whole set, and otherTotalName that of any other row
	// that is no class.
	meanName = regexp.MustCompile(
		`^(all(classes)?|overall|(grand|avg)?totals?|(macro)?(mean|avg|average)|macro|(m|mean)(ap\d*|iou|dice|acc))$`)
	otherTotalName = regexp.MustCompile(`^((weighted|micro|samples)(avg|average|mean)?|(overall)?accuracy|sum|std|support)$`)
)

// IsTotal reports whether the name of a row or column stands for all classes together.
func (r *Reader) IsTotal(name string) bool {
	return !r.Classes.Has(name) && (meanName.MatchString(keyOf(name)) || otherTotalName.MatchString(keyOf(name)))
}

// classTable is a table whose rows are divided into classes and totals.
type classTable struct {
	// Table has the header and the rows of classes, and classes has the class of each such row.
	Table
	classes []string
	// totals has the other rows, by the keys of their names.
	totals map[string][]string
}

// classColumn returns the column that has the classes, or -1.
func (r *Reader) classColumn(t Table) int {
	if renamed := r.renamedColumns(t[0], "label"); renamed != nil {
		return renamed[0]
	}
	for column := range t[0] {
		if r.namesClasses(t.cells(column)) {
			return column
		}
	}

	if column := r.column(t[0], classHeadings...); column >= 0 {
		return column
	}
	if column := r.column(t[0], r.Classes.Factor); column >= 0 && r.Classes.Factor != "" {
		return column
	}

	// scikit-learn's report has no heading for its classes.
	if r.column(t[0], "support") > 0 && r.column(t[0], "recall") > 0 && r.column(t[0], "precision") != 0 {
		return 0
	}
	return -1
}

// namesClasses reports whether cells have the names of several known classes.
func (r *Reader) namesClasses(cells []string) bool {
	return len(lists.Set(lists.Filter(cells, r.Classes.hasWord))) >= 2
}

// lastStep returns the rows of a table's last step or epoch. A table without such a column has only one.
func (r *Reader) lastStep(t Table, s *Summary) Table {
	column := r.column(t[0], StepHeadings...)
	if column < 0 {
		return t
	}

	// The rows may be sorted by class. A step that is no number, such as "final", counts if it comes last.
	last := t[len(t)-1][column]
	for _, step := range t.cells(column) {
		if numberOf(step) > numberOf(last) {
			last = step
		}
	}
	s.Notef("The rows of the last %s count.", t[0][column])
	return append(Table{t[0]}, lists.Filter(t[1:], func(row []string) bool { return row[column] == last })...)
}

// splitTotals separates the rows of totals from those of classes.
func (r *Reader) splitTotals(t Table, classColumn int) *classTable {
	c := &classTable{Table: Table{t[0]}, totals: map[string][]string{}}
	for i, row := range t[1:] {
		name := row[classColumn]
		switch {
		case countFilled(row) < 2, slices.Equal(row, t[0]): // a remark, or the header again
		case r.IsTotal(name), name == "":
			c.totals[keyOf(name)] = row
		case r.summarisesOthers(t, classColumn, i):
			c.totals["total"] = row
		default:
			c.Table = append(c.Table, row)
			c.classes = append(c.classes, name)
		}
	}
	return c
}

// summarisesOthers recognises a total under any name. It is the first or the last row, the only one that is no known
// class, and has the sum or the mean of the others.
func (r *Reader) summarisesOthers(t Table, classColumn, row int) bool {
	rows := len(t) - 1
	isOuter := row == 0 || row == rows-1
	if !isOuter || rows < 3 || r.Classes.Has(t[row+1][classColumn]) {
		return false
	}
	if lists.Count(t.cells(classColumn), r.Classes.Has) < rows-1 {
		return false
	}

	column := r.column(t[0], supportHeadings...)
	isCount := column >= 0
	if !isCount {
		column = r.metricColumn(t[0], r.mainMetric())
	}
	if column < 0 {
		return false
	}

	value := numberOf(t[row+1][column])
	others := slices.Delete(lists.Map(t.cells(column), numberOf), row, row+1)
	if isCount {
		return value == lists.Sum(others)
	}
	return isMeanOf(value, others)
}

// readClassTable reads a table with a row for each class. It returns nil for any other.
func (r *Reader) readClassTable(t Table) (*Summary, error) {
	classColumn := r.classColumn(t)
	hasNumber := func(row []string) bool { return slices.ContainsFunc(row, isNumber) }
	hasMetricColumn := r.mainMetric() != "" && r.metricColumn(t[0], r.mainMetric()) >= 0
	if classColumn < 0 || (!hasMetricColumn && !slices.ContainsFunc(t[1:], hasNumber)) {
		return nil, nil
	}

	s := newSummary("a table of classes")
	c := r.splitTotals(r.lastStep(t, s), classColumn)
	if class, isRepeated := firstRepeated(c.classes); isRepeated {
		mayHaveExamples := !r.WholeSet && r.column(t[0], supportHeadings...) < 0
		if mayHaveExamples {
			return nil, nil
		}
		return nil, fmt.Errorf("the class %q has several rows, which may be of different sets or epochs: "+
			"write a file for each set, or add a column epoch", class)
	}

	meanings := r.ResolveClasses(c.classes, r.votesBySupport(c.classes, r.supportsOf(c)), &s.Remarks)
	c.classes = lists.Map(c.classes, func(name string) string { return meanings[name] })

	hasMetric, err := r.readMetrics(c, s)
	if err != nil {
		return nil, err
	}
	if s.classValues(r.Verdict) == nil || r.isAccuracy(r.Verdict) {
		if err := r.readSupports(c, s); err != nil {
			return nil, err
		}
	}

	if !hasMetric && s.Counts == nil {
		return nil, unusableError{r.noMetricError(s.Kind, slices.Delete(slices.Clone(t[0]), classColumn, classColumn+1))}
	}
	return r.finish(s), nil
}

// unusableError is the error for a table that has classes, but no figure that Hone can use. Another table of the same
// file may have one.
type unusableError struct{ error }

func firstRepeated(names []string) (name string, found bool) {
	seen := map[string]bool{}
	for _, name := range names {
		if seen[name] {
			return name, true
		}
		seen[name] = true
	}
	return "", false
}

// readMetrics adds the task's metrics to a summary, and reports whether the table has any.
func (r *Reader) readMetrics(c *classTable, s *Summary) (found bool, _ error) {
	header := c.Table[0]
	for _, metric := range r.Metrics {
		column := r.metricColumn(header, metric)
		if column < 0 {
			continue
		}

		// Ultralytics repeats the set's mIoU in each row, beside the IoU of the class.
		if len(c.classes) > 1 && len(lists.Set(c.cells(column))) == 1 {
			others := slices.Clone(header)
			others[column] = ""
			if other := r.metricColumn(others, metric); other >= 0 {
				column = other
			}
		}

		found = true
		s.noteSource(metric, header[column])
		if err := c.readMetric(column, metric, s); err != nil {
			return false, err
		}
	}

	if found && len(s.ByClass)+len(s.Whole) == 0 {
		return false, fmt.Errorf("no class has a finite %s: training may have diverged", r.mainMetric())
	}
	return found, nil
}

// readMetric adds one column to a summary.
func (c *classTable) readMetric(column int, metric string, s *Summary) error {
	for i, cell := range c.cells(column) {
		if !isNumber(cell) && !isMissing(cell) {
			return fmt.Errorf("the %s of the class %q is %q, which is no number", metric, c.classes[i], cell)
		}
		s.setClassMetric(c.classes[i], metric, numberOf(cell))
	}

	// A total above the best class is a sum, and no figure of the set.
	values := s.classValues(metric)
	for _, name := range lists.SortedKeys(c.totals) {
		value := numberOf(c.totals[name][column])
		isSum := values != nil && value > slices.Max(values)+2*roundingOf(values)
		if meanName.MatchString(name) && isDefined(value) && !isSum {
			s.Whole[metric] = value
		}
	}
	return nil
}

// ReadFigures reads figures that Hone has computed. Each class has a value for each of the names.
func (r *Reader) ReadFigures(kind string, names []string, byClass map[string][]float64) (*Summary, error) {
	s := newSummary(kind)
	if !r.addFigures(s, names, byClass) {
		return nil, r.noMetricError(kind, names)
	}
	return r.finish(s), nil
}

// addFigures adds those figures to a summary that are metrics of the task, and reports whether there are any.
func (r *Reader) addFigures(s *Summary, names []string, byClass map[string][]float64) (found bool) {
	for _, metric := range r.Metrics {
		column := r.metricColumn(names, metric)
		if column < 0 {
			continue
		}

		found = true
		s.Notef("Hone computes the metric %s as the %s of each class.", metric, names[column])
		for class, values := range byClass {
			s.setClassMetric(class, metric, values[column])
		}
	}
	return found
}
