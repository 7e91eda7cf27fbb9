// Package aggregate names the outcomes that come from a trainer's summary instead of from single examples.
//
// Such rows are stored like any other outcome, with reserved names in the column example:
//
//	example           stands for                               named by
//	(whole set)       the metrics of a whole evaluation set    package ingest, for {"map": 0.7}
//	(class) nut       the metrics of one class                 package ingest, for {"label": "nut", "map": 0.2}
//	(counted) nut #7  one of the examples that a table counts  package evalfile, as for a confusion matrix
//
// The first two are no examples, and are neither correct nor incorrect. The third is an example, but its number says
// nothing about which one, so two models' rows of the same name must not be compared as a pair.
package aggregate

import (
	"strconv"
	"strings"
)

// The reserved names, and their beginnings.
const (
	WholeSet      = "(whole set)"
	ClassPrefix   = "(class) "
	CountedPrefix = "(counted) "
)

// Class names the row that has a class's metrics.
func Class(class string) string { return ClassPrefix + class }

// Counted names an anonymous example. The examples of a class are numbered from 1, its failures first.
func Counted(class string, number int) string {
	return CountedPrefix + class + " #" + strconv.Itoa(number)
}

// IsReserved reports whether a name is one of this package's, and so identifies no example.
func IsReserved(example string) bool {
	return IsTotal(example) || strings.HasPrefix(example, CountedPrefix)
}

// IsTotal reports whether a name is that of a row with the metrics of a whole set or of a class.
func IsTotal(example string) bool {
	return example == WholeSet || strings.HasPrefix(example, ClassPrefix)
}
