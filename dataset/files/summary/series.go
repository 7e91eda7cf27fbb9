package summary

import (
	"slices"
	"strings"

	"hone/internal/lists"
)

// series is one figure of all classes in a row of a log. It has a column for each class, or one with a list:
//
//	bbox/AP-{label}                  Detectron2
//	coco/{label}_precision           MMDetection, where it is the AP
//	eval_map_{label}                 Hugging Face's detection example
//	single-label/recall_classwise    MMPreTrain, as a list
type series struct {
	// name is that of the columns, with labelPlaceholder in the place of the class.
	name    string
	classes []string
	columns []int
}

const labelPlaceholder = "{label}"

// values returns the figure of each class in a row, or nil if the row lacks the list.
func (s *series) values(row []string) []float64 {
	if strings.Contains(s.name, labelPlaceholder) {
		return lists.Map(s.columns, func(column int) float64 { return numberOf(row[column]) })
	}
	if values := parseList(row[s.columns[0]]); len(values) == len(s.classes) {
		return values
	}
	return nil
}

// parseList reads a list of numbers as JSON, NumPy or DuckDB writes it. It returns nil for any other text.
func parseList(cell string) (values []float64) {
	if !strings.HasPrefix(cell, "[") || strings.Count(cell, "[") > 1 {
		return nil
	}
	for _, item := range strings.FieldsFunc(cell, func(r rune) bool { return strings.ContainsRune("[], \n", r) }) {
		if !isNumber(item) && !isMissing(item) {
			return nil
		}
		values = append(values, numberOf(item))
	}
	return values
}

// findSeries returns the series of a log, sorted by name.
func (r *Reader) findSeries(t Table) []series {
	byName := map[string]series{}
	for column, heading := range t[0] {
		if cell, isList := lists.First(t.cells(column), func(c string) bool { return parseList(c) != nil }); isList {
			byName[heading] = series{name: heading, classes: positions(len(parseList(cell))), columns: []int{column}}
			continue
		}

		for name, class := range r.classesIn(heading) {
			s := byName[name]
			byName[name] = series{name: name, classes: append(s.classes, class), columns: append(s.columns, column)}
		}
	}

	// Columns such as top_1 and top_5 are no series, and neither is a list with a value for each epoch.
	known := r.Classes.Len()
	return lists.Filter(lists.SortedValues(byName), func(s series) bool {
		switch {
		case r.Rename[s.name] != "" && strings.Contains(s.name, labelPlaceholder):
			return true
		case r.Classes.AreNumbers(s.classes):
			isComplete := slices.Contains(s.classes, "0") || lists.Count(s.classes, r.Classes.Has) == known
			return len(s.classes) == known && known > 1 && isComplete
		}
		return lists.Count(s.classes, r.Classes.hasWord) > 1
	})
}

// classesIn returns the names of the series to which a column may belong, each with the column's class.
func (r *Reader) classesIn(heading string) map[string]string {
	for _, name := range lists.SortedKeys(r.Rename) {
		prefix, suffix, isSeries := strings.Cut(name, labelPlaceholder)
		rest, hasPrefix := strings.CutPrefix(heading, prefix)
		class, hasSuffix := strings.CutSuffix(rest, suffix)
		if isSeries && hasPrefix && hasSuffix && class != "" && !r.isOtherFigure(class) {
			return map[string]string{name: class}
		}
	}

	// A class is a run of whole words. The longest wins, so that AP-hot dog is not about dog.
	words := word.FindAllStringIndex(heading, -1)
	for length := len(words); length > 0; length-- {
		for first := range len(words) - length + 1 {
			start := words[first][0]
			end := words[first+length-1][1]
			if r.Classes.hasWord(heading[start:end]) {
				return map[string]string{heading[:start] + labelPlaceholder + heading[end:]: heading[start:end]}
			}
		}
	}

	// Any number may be a class's.
	found := map[string]string{}
	for _, at := range digits.FindAllStringIndex(heading, -1) {
		if number := heading[at[0]:at[1]]; !r.isOtherFigure(number) {
			found[heading[:at[0]]+labelPlaceholder+heading[at[1]:]] = number
		}
	}
	return found
}

// isOtherFigure reports whether the place of a class has a total, or one of COCO's thresholds and sizes, as in map_50.
func (r *Reader) isOtherFigure(name string) bool {
	isVariant := slices.Contains([]string{"50", "75", "small", "medium", "large", "per_class"}, name)
	mayBeIndex := numberOf(name) < float64(r.Classes.Len())
	return r.IsTotal(name) || (isVariant && !mayBeIndex && !r.Classes.Has(name))
}

// namedSeries returns the series that is named like a metric, or nil. One whose name is nothing but the class counts as
// the main metric.
func (r *Reader) namedSeries(all []series, metric string) *series {
	if stated := lists.Find(all, func(s *series) bool { return r.Rename[s.name] == metric }); stated != nil {
		return stated
	}

	stems := lists.Map(all, func(s series) string { return strings.Replace(s.name, labelPlaceholder, "", 1) })
	if i := r.metricColumn(stems, metric); i >= 0 {
		return &all[i]
	}
	if len(all) == 1 && figureOf(stems[0]) == "" && metric == r.mainMetric() {
		return &all[0]
	}
	return nil
}

// seriesWithMean returns the only series that has a given mean in a row, or nil.
func seriesWithMean(all []series, row []string, mean float64) *series {
	found := lists.Filter(all, func(s series) bool { return isMeanOf(mean, s.values(row)) })
	if len(found) != 1 {
		return nil
	}
	return &found[0]
}
