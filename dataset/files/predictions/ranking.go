package predictions

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"

	"hone/internal/lists"
)

// This file reduces the rows of an image to its two best scores.

// spelling is a class as a table writes it. A text such as 3 may be a name or a number, unless its column says which.
type spelling struct {
	text             string
	isName, isNumber bool
}

func (s spelling) clone() spelling {
	s.text = strings.Clone(s.text) // it may be a part of a long line
	return s
}

// scored is a class with its score.
type scored struct {
	class spelling
	score float64
}

// ranking is what the rows so far say about an image.
type ranking struct {
	// best has the two highest scores, of different classes.
	best []scored
	// stated is the model's answer beside its scores. named is a class that counts only if the scores give none.
	stated, named *spelling
	// isByPosition is set if only its position or its column's number says which class a score has.
	isByPosition bool
	// isLonePrediction is set if the only column of classes has a heading such as pred. That leaves no room for a label,
	// and Hone's own heading needs no conversion.
	isLonePrediction bool
	rows             int
	margin           *float64
	further          map[string]string
}

// offer keeps a score if it is one of the two best. In a tie, the earlier class leads.
func (r *ranking) offer(class spelling, score float64) {
	same := slices.IndexFunc(r.best, func(s scored) bool { return s.class == class })
	switch {
	case math.IsNaN(score):
		return
	case same >= 0:
		r.best[same].score = max(r.best[same].score, score)
	case len(r.best) < 2:
		r.best = append(r.best, scored{class.clone(), score})
	case score > r.best[1].score:
		r.best[1] = scored{class.clone(), score}
	}
	if len(r.best) == 2 && r.best[1].score > r.best[0].score {
		slices.Reverse(r.best)
	}
}

// flatten returns the values in a group's columns, and those of their lists in their place.
func flatten(g *group, cells []value) (values []value) {
	for _, column := range g.columns {
		cell := unwrapped(cells[column].expanded())
		if cell.kind == list {
			values = append(values, cell.items...)
		} else {
			values = append(values, cell)
		}
	}
	return values
}

// unwrapped removes the dimension of a batch with one image.
func unwrapped(v value) value {
	for v.kind == list && len(v.items) == 1 && v.items[0].kind == list && !isPair(v.items[0]) {
		v = v.items[0]
	}
	return v
}

// isPair reports whether a value is a class and its score, as in ("cat", 0.9).
func isPair(v value) bool {
	if v.kind != list || len(v.items) != 2 || !v.items[1].isNumber() {
		return false
	}
	isScore := v.items[0].text == "" || (v.items[0].isNumber() && !isInteger(v.items[0]))
	return !isScore && !isInteger(v.items[1])
}

func isInteger(v value) bool {
	_, err := strconv.Atoi(v.text)
	return err == nil
}

// filled is a group with its values in a row.
type filled struct {
	*group
	values []value
}

func (f filled) spelling(i int) spelling {
	return spelling{
		text:     f.values[i].text,
		isName:   slices.Contains(nameWords, f.word),
		isNumber: slices.Contains(numberWords, f.word),
	}
}

// hasScores reports whether a group with a heading for classes, such as prediction or LABEL_0, has scores instead.
func (f filled) hasScores() bool {
	isText := func(v value) bool { return v.text != "" && !v.isNumber() && !strings.EqualFold(v.text, "nan") }
	if len(f.values) < 2 || slices.ContainsFunc(f.values, isText) || slices.Contains(numberWords, f.word) {
		return false
	}
	isFraction := func(v value) bool { return v.text != "" && !isInteger(v) }
	return slices.ContainsFunc(f.values, isFraction) || (f.keys != nil && slices.Contains(labelWords, f.word))
}

// addRow adds a row to an image's ranking, or an object within a row.
func (t *tally) addRow(r *ranking, l *layout, cells []value) {
	hasNested := false
	fill := func(groups []*group) (plain []filled) {
		for _, g := range groups {
			if g.columns[0] == l.file {
				continue
			}
			f := filled{g, t.valuesOf(g, cells)}
			if t.addNested(r, f.values) {
				hasNested = true
			} else if len(f.values) > 0 {
				plain = append(plain, f)
			}
		}
		return plain
	}
	classes := fill(l.classes)
	scores := fill(l.scores)
	for _, column := range l.others {
		hasNested = t.addOther(r, l, cells, column) || hasNested
	}

	if l.margin >= 0 && r.margin == nil && cells[l.margin].expanded().isNumber() {
		r.margin = new(cells[l.margin].expanded().number())
	}

	if len(classes) > 0 {
		r.isLonePrediction = len(classes) == 1 && classes[0].isPrediction() && classes[0].word != predictionWords[0]
	}

	// The column name may be about something else, so any other column of classes outranks an unknown name.
	if len(classes) > 1 && classes[0].spelling(0).isName && !t.classes.Has(classes[0].values[0].text) {
		classes = classes[1:]
	}
	several, hasSeveral := lists.First(scores, func(f filled) bool { return len(f.values) > 1 })
	if i := slices.IndexFunc(classes, filled.hasScores); !hasSeveral && i >= 0 {
		several = classes[i]
		hasSeveral = true
		classes = slices.Delete(classes, i, i+1)
	}

	switch {
	case hasSeveral:
		t.addScores(r, several, classes)
	case hasNested:
	case t.addScore(r, scores, classes):
		return
	}
	t.addAnswer(r, classes, hasSeveral || hasNested)
}

// valuesOf is [flatten], except that a class may have a name such as (none).
func (t *tally) valuesOf(g *group, cells []value) []value {
	first := cells[g.columns[0]]
	if len(g.columns) > 1 {
		return flatten(g, cells)
	}
	printed := first.expanded()
	switch {
	case printed.kind != scalar && first.text != "" && t.classes.Has(first.text):
		return []value{first}
	case isPair(printed) && !printed.items[0].isNumber():
		return []value{printed}
	}
	return flatten(&group{columns: []int{0}}, []value{printed})
}

// addNested adds objects such as {"label": "cat", "score": 0.9}, and pairs. It reports whether the values are such.
func (t *tally) addNested(r *ranking, values []value) bool {
	if len(values) == 0 || values[0].kind == scalar {
		return false
	}
	for _, v := range values {
		if v.kind == object {
			t.addRow(r, t.layouts.of(keysOf(v.items)), v.items)
		} else if isPair(v) {
			t.offer(r, spelling{text: v.items[0].text}, v.items[1].number())
		}
	}
	return true
}

// addOther looks at a column whose heading has no meaning. It reports whether objects in it have scores.
func (t *tally) addOther(r *ranking, l *layout, cells []value, column int) (hasScores bool) {
	if column == l.file || slices.Contains(t.Further, l.names[column]) {
		return false
	}
	cell := unwrapped(cells[column].expanded())
	if l.isPartial && cell.isNumber() {
		t.strayColumn = cmp.Or(t.strayColumn, l.names[column])
	}

	objects := []value{cell}
	if cell.kind == list {
		objects = cell.items
	}
	var own ranking
	if len(objects) > 0 && objects[0].kind == object {
		t.addNested(&own, objects)
	}
	ranked := lists.Filter(own.best, func(s scored) bool { return s.class.text != "" })
	for _, s := range ranked {
		r.offer(s.class, s.score)
	}
	t.hasOtherColumns = t.hasOtherColumns || ranked == nil
	return ranked != nil
}

// addScores adds the scores of several classes.
func (t *tally) addScores(r *ranking, scores filled, classes []filled) {
	hasKeys := len(scores.keys) == len(scores.values)
	paired, isPaired := lists.First(classes, func(f filled) bool { return len(f.values) == len(scores.values) })
	r.isByPosition = !isPaired && !scores.isByClass

	var positions []spelling
	previous := math.Inf(1)
	for i, v := range scores.values {
		score := v.number()
		class := spelling{text: strconv.Itoa(i), isNumber: true}
		switch {
		case hasKeys && (scores.isByClass || !isPaired):
			class = spelling{text: scores.keys[i], isName: scores.isByClass}
		case isPaired:
			class = paired.spelling(i)
		}

		r.offer(class, score)
		if !r.isByPosition {
			t.note(class)
			continue
		}
		positions = append(positions, class)
		t.areScoresByClass = t.areScoresByClass || score > previous
		previous = score
	}

	t.hasClasses = true
	if len(positions) > len(t.positions) {
		t.positions = positions
	}
}

// addScore adds a row's only score, and reports whether that has used the row's class.
func (t *tally) addScore(r *ranking, scores, classes []filled) bool {
	f, found := lists.First(scores, func(f filled) bool { return f.values[0].isNumber() })
	if !found {
		return false
	}
	score := f.values[0].number()

	if f.isByClass && len(t.own) == 2 {
		class := t.classes.Spell(f.keys[0])
		other, _ := lists.First(t.own, func(name string) bool { return name != class })
		rest := 1 - score
		if f.isLogit() {
			rest = 0
		}
		t.isScaleUnknown = t.isScaleUnknown || (!f.isLogit() && (score < 0 || score > 1))
		t.offer(r, spelling{text: other, isName: true}, rest)
		t.offer(r, spelling{text: class, isName: true}, score)
		t.addAnswer(r, classes, true /* hasScores */)
		return true
	}

	var class spelling
	switch {
	case len(classes) > 0:
		class = classes[0].spelling(0)
	case f.isByClass && f.word == "": // as in {"cat": 0.9}
		class = spelling{text: f.keys[0], isName: true}
	}
	t.hasClasses = t.hasClasses || len(classes) > 0
	t.loneScore = f.group
	t.offer(r, class, score)
	return true
}

// addAnswer adds the class that a row names apart from any score.
func (t *tally) addAnswer(r *ranking, classes []filled, hasScores bool) {
	mayBeLabel := t.MayHaveOutcomes && len(classes) > 0 && !classes[0].isPrediction()
	if len(classes) == 0 || mayBeLabel {
		return
	}
	t.hasClasses = true
	class := classes[0].spelling(0)
	answer := &r.named
	if hasScores && classes[0].isPrediction() {
		answer = &r.stated
	}

	if *answer == nil {
		*answer = new(class.clone())
	}
	t.hasRivals = t.hasRivals || (!hasScores && **answer != class)
}

// offer adds a score to a ranking, and notes the class.
func (t *tally) offer(r *ranking, class spelling, score float64) {
	t.hasClasses = t.hasClasses || class.text != ""
	t.note(class)
	r.offer(class, score)
}
