package predictions

import (
	"context"
	"errors"
	"slices"
	"strings"

	"hone/dataset/files/summary"
	"hone/internal/lists"
	"hone/loop/statistics"
)

// Classifier reads the table of one model.
type Classifier struct {
	Source
	// Folders are the classes that the model was trained on. Stated has them in the order of their numbers, if the user
	// has stated it. Others are further classes that the table may name.
	Folders, Stated, Others []string
	// Empty are those of the Folders that had no image.
	Empty []string
	// LabelOf, if set, returns an image's true class, or "". The labels only choose among the possible numberings.
	LabelOf func(image string) string
	// Known is what earlier tables of the same command have shown.
	Known Findings
	// Further names the columns that [Table.WriteCSV] passes on, such as a task's metrics.
	Further []string
	// MayHaveOutcomes is for a table that may as well have outcomes. Each image must then have several scores, or one
	// prediction under another heading than Hone's, and nothing else. Otherwise the error is [ErrOutcomes].
	MayHaveOutcomes bool
	// UsesFlags words the remedies for a command instead of a project.
	UsesFlags bool
}

// ErrOutcomes is the error for [Classifier].MayHaveOutcomes.
var ErrOutcomes = errors.New("its rows may be outcomes")

// Findings are what a table has shown about the command that wrote it.
type Findings struct {
	// HasClasses is set once a table has named the model's classes.
	HasClasses bool
	// AreScoresByClass is set once a list of scores was not sorted, so that a score's position is its class.
	AreScoresByClass bool
	// Orders name the rules by which the command may number any model's classes. Numbering has the result for one model.
	Orders    []string
	Numbering map[int]string
	// Reading says whether a detector's tables name their images by IDs or by files, once the boxes have shown that.
	Reading string
	// IsLayoutConfirmed is set once a detector's boxes have fitted the objects as they are stated.
	IsLayoutConfirmed bool
}

// Prediction is a classifier's result for an image.
type Prediction struct {
	// Class is "" if the table names none of the known classes.
	Class string
	// Margin is low if the model is unsure, and nil without a score.
	Margin *float64

	further map[string]string
}

// Table has the predictions of a model.
type Table struct {
	ByImage map[string]Prediction
	// LacksScores is set if no image has a margin.
	LacksScores bool
	// Unclear says why no prediction has a class, and what to add. It is nil if the classes were read.
	Unclear  error
	Findings Findings
	// Note says how the classes are numbered, or is "".
	Note string
}

// tally is the state of a reading. Its size depends on the number of images, and not on that of the rows.
type tally struct {
	*Classifier
	// own are the model's classes. classes also has the others.
	own      []string
	classes  summary.Classes
	layouts  *layouts
	wording  summary.Reader
	rankings map[string]*ranking
	// spellings has the different classes in the table.
	spellings map[spelling]bool

	// hasClasses is set if a row has a place for a class, and hasRivals if an image has two classes without scores.
	hasClasses, hasRivals bool
	// positions are those of a row's scores, if nothing else assigns the scores to classes.
	positions        []spelling
	areScoresByClass bool
	// loneScore is the column of a row's only score. isScaleUnknown is set if a class's only score is no probability.
	loneScore      *group
	isScaleUnknown bool
	// strayColumn has numbers beside the columns of only some classes.
	strayColumn     string
	hasOtherColumns bool
}

// Read reads a table, or a folder with a file for each image. The caller adds the path to an error.
func (c *Classifier) Read(ctx context.Context, path string) (*Table, error) {
	t := &tally{Classifier: c, own: c.Folders, rankings: map[string]*ranking{}, spellings: map[spelling]bool{}}
	if len(c.Stated) > 0 {
		t.own = c.Stated
	}
	t.classes.Add(c.Folders...)
	t.classes.Add(c.Stated...)
	t.classes.Add(c.Others...)
	t.own = lists.Map(t.own, t.classes.Spell)
	t.wording.UsesFlags = c.UsesFlags
	t.areScoresByClass = c.Known.AreScoresByClass

	rows := newScanner(c.Source, &t.classes, t.add)
	rows.layouts.count = len(t.own)
	t.layouts = &rows.layouts
	if err := rows.scan(ctx, path); err != nil {
		return nil, err
	}
	if c.MayHaveOutcomes && slices.ContainsFunc(lists.SortedValues(t.rankings), mayBeOutcome) {
		return nil, ErrOutcomes
	}

	table := &Table{ByImage: map[string]Prediction{}, LacksScores: true}
	answers := map[string]spelling{}
	for image, r := range t.rankings {
		answers[image] = t.answerOf(r)
		t.note(answers[image])
	}
	margins := t.margins(answers)
	classes := t.classify(table, answers, rows.columns)
	for image, r := range t.rankings {
		prediction := Prediction{Class: classes[image], further: r.further}
		if margin, found := margins[image]; found && statistics.Finite(margin) {
			prediction.Margin = &margin
			table.LacksScores = false
		}
		table.ByImage[image] = prediction
	}
	return table, nil
}

// mayBeOutcome reports whether an image's rows are neither one prediction nor a ranking of classes.
func mayBeOutcome(r *ranking) bool {
	isRanked := len(r.best) == 2 && r.stated == nil
	return !isRanked && (!r.isLonePrediction || r.rows > 1)
}

func (t *tally) add(row row) error {
	r := t.rankings[row.image]
	if r == nil {
		r = &ranking{further: t.furtherCells(row)}
		t.rankings[row.image] = r
	}
	r.rows++
	t.addRow(r, row.layout, row.cells)

	// A later row can add a second score, so only a row without any score decides at once.
	hasOnlyScores := len(r.best) > 0 && r.stated == nil
	if t.MayHaveOutcomes && (t.hasOtherColumns || (!hasOnlyScores && mayBeOutcome(r))) {
		return ErrOutcomes
	}
	return nil
}

func (t *tally) furtherCells(row row) (cells map[string]string) {
	for _, name := range t.Further {
		column := slices.Index(row.layout.words, wordOf(name))
		if column >= 0 && column != row.layout.file && !slices.Contains(classWords, wordOf(name)) {
			if cells == nil {
				cells = map[string]string{}
			}
			cells[name] = strings.Clone(row.cells[column].text)
		}
	}
	return cells
}

// note remembers a class that the table has, up to a number that no model's classes reach.
func (t *tally) note(class spelling) {
	const maxSpellings, maxLength = 100_000, 256
	if class.text != "" && len(class.text) <= maxLength && !t.spellings[class] && len(t.spellings) < maxSpellings {
		t.spellings[class.clone()] = true
	}
}

// answerOf returns an image's class, as the table spells it.
func (t *tally) answerOf(r *ranking) spelling {
	mayBeSorted := r.isByPosition && !t.areScoresByClass
	switch {
	case r.stated != nil:
		return *r.stated
	case r.named != nil && (len(r.best) == 0 || mayBeSorted):
		return *r.named
	case len(r.best) > 0:
		return r.best[0].class
	}
	return spelling{}
}

// classify returns each image's class, and sets the table's findings. It returns nil if the table is unclear.
func (t *tally) classify(table *Table, answers map[string]spelling, columns []string) map[string]string {
	table.Unclear = t.checkLayout(columns)
	if table.Unclear != nil {
		return nil
	}
	if t.needsPositions() {
		for _, position := range t.positions {
			t.note(position)
		}
	}
	numbering, orders, err := t.chooseNumbering(answers)
	if err != nil {
		table.Unclear = err
		return nil
	}

	classes := map[string]string{}
	for image, answer := range answers {
		classes[image] = t.classOf(answer, numbering.Classes)
	}
	table.Unclear = t.checkAnswers(answers, classes)
	if table.Unclear != nil {
		return nil
	}

	table.Findings = Findings{HasClasses: true, AreScoresByClass: t.areScoresByClass, Orders: orders, Numbering: numbering.Classes}
	table.Note = describeNumbering(numbering)
	return classes
}

// needsPositions reports whether an image's class is the position of its highest score.
func (t *tally) needsPositions() bool {
	return slices.ContainsFunc(lists.SortedValues(t.rankings), func(r *ranking) bool {
		return r.isByPosition && r.stated == nil && (r.named == nil || t.areScoresByClass)
	})
}

// WriteCSV writes the columns file and prediction, and those of [Classifier].Further that the table has.
func (t *Table) WriteCSV(path string) error {
	hasColumn := map[string]bool{}
	for _, prediction := range t.ByImage {
		for name := range prediction.further {
			hasColumn[name] = true
		}
	}
	further := lists.SortedKeys(hasColumn)

	lines := [][]string{append([]string{"file", "prediction"}, further...)}
	for _, image := range lists.SortedKeys(t.ByImage) {
		prediction := t.ByImage[image]
		cells := lists.Map(further, func(name string) string { return prediction.further[name] })
		lines = append(lines, append([]string{image, prediction.Class}, cells...))
	}
	return writeCSV(path, lines)
}
