package camera

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"hone/internal/lists"
	"hone/loop"
	"hone/loop/space"
)

// This file judges the labels that are factors of the space. Their values describe the image before the camera.

// isClass reports whether a factor's levels name what an image shows, however it is framed.
func isClass(f loop.Factor) bool {
	const inspectedLevels = 64
	levels := lists.Map(lists.Head(f.Levels, inspectedLevels), func(l loop.Level) string { return l.Name })
	hasWords := slices.ContainsFunc(levels, func(level string) bool { return utf8.RuneCountInString(level) > 1 })

	switch {
	case measureWords.hasAnyOf(f.Name), areSpatial(levels):
		return false
	case textWords.hasLastOf(f.Name):
		return !hasWords // a single character is a class
	case f.Kind == space.Numeric:
		return f.Integer && namesClass(f.Name)
	case lists.Count(levels, isNumber) < len(levels):
		return true
	}

	// Numbers are classes if the name says so, or if they enumerate many: sign: [0, …, 42], but not cells: [1, 2, 3].
	const minEnumerated = 10
	enumerates := len(levels) >= minEnumerated && f.Level("0") >= 0 && f.Level(strconv.Itoa(len(f.Levels)-1)) >= 0
	return namesClass(f.Name) || (enumerates && !isPlural(f.Name))
}

func namesClass(name string) bool {
	return (classWords.hasLastOf(name) || identifierWords.hasLastOf(name)) && !isPlural(name)
}

func isPlural(name string) bool {
	return strings.HasSuffix(name, "s") && !strings.HasSuffix(name, "ss")
}

// factorInDoubt returns why a factor or derived label may become false, or "".
func (l *Labels) factorInDoubt() string {
	isDeclared := func(f loop.Factor) bool { return space.MayBeClass(f.Name, l.quotaBy) }
	hasLabelFiles := l.Positions || len(l.classes) > 0
	isLabelKnown := hasLabelFiles || len(l.space.Derived) > 0 || slices.ContainsFunc(l.space.Factors, isDeclared)

	for _, f := range l.measuredFactors() {
		isTarget := f.Tilt != nil && !*f.Tilt // as the manual advises for a regression target
		isTextOrCount := textWords.hasAllOf(f.Name) || f.Name == "count"
		switch {
		case isDeclared(f), isTarget && !hasLabelFiles, isTextOrCount && !l.Positions, l.classesRepeat(f):
			return fmt.Sprintf("the factor %s seems to be a label, and may be a text, count or position", f.Name)
		case !isLabelKnown:
			return fmt.Sprintf("the factor %s may be the label, since neither a file nor quota_by names a class", f.Name)
		}
	}

	usesMeasure := func(rule space.DerivedRule) bool {
		return slices.ContainsFunc(rule.When, func(set space.LevelSet) bool {
			return !isClass(l.space.Factors[set.Factor])
		})
	}
	for _, d := range l.space.Derived {
		if !l.Positions && slices.ContainsFunc(d.Rules, usesMeasure) {
			return fmt.Sprintf("the label %s is derived from a factor that may be a text, count or position", d.Name)
		}
	}
	return ""
}

// measuredFactors returns the generator's factors that are not classes.
func (l *Labels) measuredFactors() []loop.Factor {
	return lists.Filter(l.space.Factors, func(f loop.Factor) bool { return !isClass(f) })
}

// classesRepeat reports whether the classes in the samples' files are values of a factor, and no factor that is a class
// has enough levels to explain them.
func (l *Labels) classesRepeat(f loop.Factor) bool {
	for class := range l.classes {
		number, err := strconv.ParseFloat(class, 64)
		isInRange := f.Integer && err == nil && number >= f.Levels[0].Low && number < f.Levels[len(f.Levels)-1].High
		if !isInRange && f.Level(class) < 0 {
			return false
		}
	}
	return len(l.classes) > max(1, l.mostClassLevels())
}

// mostClassLevels returns the greatest number of values of a factor that is a class.
func (l *Labels) mostClassLevels() (most int) {
	for _, f := range lists.Filter(l.space.Factors, isClass) {
		most = max(most, len(f.Levels), int(f.Levels[len(f.Levels)-1].High-f.Levels[0].Low))
	}
	return most
}

// mayBeCounts reports whether the classes are numbers that neither their key nor a factor declares.
func (l *Labels) mayBeCounts(classes []string) bool {
	explains := func(f loop.Factor) bool {
		hasLevels := !slices.ContainsFunc(classes, func(class string) bool { return f.Level(class) < 0 })
		isLabel := f.Name == l.quotaBy || namesClass(f.Name)
		mayBeNumbered := len(f.Levels) == len(classes) || (isLabel && len(f.Levels) > len(classes))
		return isClass(f) && (hasLevels || mayBeNumbered || f.Integer)
	}

	areNumbers := len(classes) > 1 && lists.Count(classes, isNumber) == len(classes)
	return areNumbers && !l.declaresClass && !slices.ContainsFunc(l.space.Factors, explains)
}
