package summary

import (
	"errors"
	"math"
	"regexp"
	"slices"

	"hone/internal/lists"
)

// matrix is a confusion matrix. Its rows and its columns have the same classes.
type matrix struct {
	classes []string
	cells   [][]float64
	// heading is the text that may say what the rows are.
	heading string
}

const (
	trueWords      = `true|truth|actual|target|reference|gt`
	predictedWords = `predictions?|predicted|preds?`
	// background is the class that a detector's matrix has for misses and false detections.
	background = "background"
)

// axisPrefix matches the beginning of a name such as true_cat or Predicted: dog.
var axisPrefix = regexp.MustCompile(`(?i)^(` + trueWords + `|` + predictedWords + `)[ _:=-]+`)

// withoutAxis removes a prefix that says what an axis is, if all of its classes have one.
func (r *Reader) withoutAxis(names []string) (classes []string, prefix string) {
	for _, name := range names {
		if !r.IsTotal(name) && (!axisPrefix.MatchString(name) || r.Classes.Has(name)) {
			return names, ""
		}
		classes = append(classes, axisPrefix.ReplaceAllString(name, ""))
	}
	return classes, axisPrefix.FindString(names[0])
}

// findMatrix returns the confusion matrix that a table has, or nil. The rows, the columns, or both may lack names.
func (r *Reader) findMatrix(t Table) *matrix {
	width := len(t[0])
	if width < 2 {
		return nil
	}

	isNumbered := slices.Equal(t[0], positions(width))
	switch {
	case len(t) == width && lists.Count(t[0], isNumber) == width:
		return r.matrixOf(positions(width), positions(width), t)
	case len(t) == width+1 && (isNumbered || lists.Count(t[0], r.Classes.Has) == width):
		return r.matrixOf(t[0], t[0], t[1:])
	}

	rows, rowPrefix := r.withoutAxis(t.cells(0))
	columns, columnPrefix := r.withoutAxis(t[0][1:])
	isIndex := t[0][0] == "" && slices.Equal(rows, positions(width-1))
	if isIndex && lists.Count(columns, r.Classes.hasWord) == width-1 {
		rows = columns
	}

	m := r.matrixOf(rows, columns, lists.Map(t[1:], func(row []string) []string { return row[1:] }))
	if m == nil {
		return nil
	}
	m.heading = rowPrefix + " " + t[0][0]
	if rowPrefix == "" && columnPrefix != "" {
		m.heading = opposite(axisOf(columnPrefix))
	}
	return m
}

// matrixOf returns the matrix of the cells, without its totals. It returns nil unless the columns are mostly the same
// classes as the rows, and all cells are counts or shares.
func (r *Reader) matrixOf(rows, columns []string, cells Table) *matrix {
	var ofRows Classes
	ofRows.Add(rows...)
	shared := lists.Count(columns, func(name string) bool { return ofRows.Has(name) && !r.IsTotal(name) })
	if _, isRepeated := firstRepeated(rows); isRepeated || 2*shared < len(columns) {
		return nil
	}

	m := new(matrix)
	positionOf := map[string]int{}
	locate := func(name string) int {
		if r.IsTotal(name) {
			return -1
		}
		name = r.Classes.Spell(name)
		if _, isKnown := positionOf[name]; !isKnown {
			positionOf[name] = len(m.classes)
			m.classes = append(m.classes, name)
		}
		return positionOf[name]
	}
	rowPositions := lists.Map(rows, locate)
	columnPositions := lists.Map(columns, locate)

	m.cells = lists.Tabulate(len(m.classes), func(int) []float64 { return make([]float64, len(m.classes)) })
	for i, row := range rowPositions {
		for j, column := range columnPositions {
			if row >= 0 && column >= 0 {
				m.cells[row][column] += valueOfCell(cells[i][j])
			}
		}
	}

	m.dropUnnamedTotals(&r.Classes)
	isValid := m.hasCounts() || areShares(m.rowSums()) || areShares(m.transposed().rowSums()) ||
		areShares([]float64{lists.Sum(m.rowSums())})
	if !isValid {
		return nil
	}
	return m
}

// valueOfCell returns a count or a share. An empty cell is 0, and any other text NaN.
func valueOfCell(cell string) float64 {
	if count, ok := ParseCount(cell); ok || cell == "" {
		return float64(count)
	}
	return numberOf(cell)
}

// dropUnnamedTotals removes a last row and column that have the sums of the others, under a name that is no class.
func (m *matrix) dropUnnamedTotals(classes *Classes) {
	last := len(m.classes) - 1
	lacksSum := func(row []float64) bool { return row[last] != lists.Sum(row[:last]) }
	if last < 2 || classes.hasWord(m.classes[last]) {
		return
	}
	if slices.ContainsFunc(m.cells, lacksSum) || slices.ContainsFunc(m.transposed().cells, lacksSum) {
		return
	}

	m.classes = m.classes[:last]
	m.cells = lists.Map(m.cells[:last], func(row []float64) []float64 { return row[:last] })
}

func (m *matrix) rowSums() []float64 { return lists.Map(m.cells, lists.Sum) }

func (m *matrix) transposed() *matrix {
	columns := lists.Tabulate(len(m.classes), func(column int) []float64 {
		return lists.Map(m.cells, func(row []float64) float64 { return row[column] })
	})
	return &matrix{classes: m.classes, cells: columns}
}

// hasCounts reports whether the cells count examples. The normalised matrix of a perfect model has whole numbers too,
// but no more than one for each class.
func (m *matrix) hasCounts() bool {
	isNoCount := func(value float64) bool { return value < 0 || value > maxCount || value != math.Trunc(value) }
	hasOther := slices.ContainsFunc(m.cells, func(row []float64) bool { return slices.ContainsFunc(row, isNoCount) })
	return !hasOther && lists.Sum(m.rowSums()) > float64(len(m.classes))
}

// areShares reports whether each sum is about 1 or 100, or 0 for a class without examples.
func areShares(sums []float64) bool {
	isWhole := func(sum float64) bool { return sum == 0 || math.Abs(sum-1) < 0.04 || math.Abs(sum-100) < 2 }
	return lists.Count(sums, isWhole) == len(sums) && lists.Sum(sums) > 0
}

// backgroundOf returns the position of a detector's background, which is never correct, or -1.
func (r *Reader) backgroundOf(m *matrix) int {
	last := len(m.classes) - 1
	isSurplus := last == r.Classes.Len() && slices.Equal(m.classes, positions(last+1))
	if m.cells[last][last] == 0 && !r.Classes.Has(background) && (isSurplus || keyOf(m.classes[last]) == background) {
		return last
	}
	return -1
}

// readMatrix reads the counts of a confusion matrix, and computes the task's metrics from them.
func (r *Reader) readMatrix(m *matrix) (*Summary, error) {
	s := newSummary("a confusion matrix")
	m = r.withTrueRows(m, s)

	// A detector's background is no class.
	names := m.classes
	if r.backgroundOf(m) >= 0 {
		names = names[:len(names)-1]
	}
	supports := m.rowSums()[:len(names)]
	meanings := r.ResolveClasses(names, r.votesBySupport(names, wholeNumbers(supports)), &s.Remarks)

	predicted := m.transposed().rowSums()
	figures := map[string][]float64{}
	for i, name := range names {
		hits := m.cells[i][i]
		recall := hits / supports[i]
		f1 := 2 * hits / (supports[i] + predicted[i])
		iou := hits / (supports[i] + predicted[i] - hits)
		if supports[i] > 0 {
			figures[meanings[name]] = []float64{recall, recall, hits / max(1, predicted[i]), f1, f1, iou}
		}
	}

	figureNames := []string{"recall", "accuracy", "precision", "F1", "Dice", "IoU"}
	if !m.hasCounts() {
		if !areShares(supports) || !r.addFigures(s, figureNames[:2], figures) {
			return nil, errors.New("it is a normalised confusion matrix, which does not say how many examples there " +
				"are. Save the counts; or normalise by the true class, and " + TaskRemedy("recall"))
		}
		return r.finish(s), nil
	}
	r.addFigures(s, figureNames, figures)

	for i, label := range names {
		for j, prediction := range m.classes {
			if count := int64(m.cells[i][j]); count > 0 {
				s.Counts = append(s.Counts, Count{
					Label:      meanings[label],
					Prediction: meanings[prediction],
					Correct:    i == j,
					Examples:   count,
				})
			}
		}
	}

	r.finish(s)
	if len(names) < len(m.classes) && s.Counts != nil {
		s.Warnf("Only the true objects count, and not the false detections. To include those, %s.", TaskRemedy("f1"))
	}
	return s, nil
}

func wholeNumbers(values []float64) []int64 {
	return lists.Map(values, func(value float64) int64 { return int64(value) })
}
