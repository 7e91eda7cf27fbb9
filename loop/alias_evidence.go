package loop

import "hone/loop/evidence"

// Association is an alias of [evidence.Association].
type Association = evidence.Association

// ClassResults is an alias of [evidence.ClassResults].
type ClassResults = evidence.ClassResults

// CodePlace is an alias of [evidence.CodePlace].
type CodePlace = evidence.CodePlace

// Comparison is an alias of [evidence.Comparison].
type Comparison = evidence.Comparison

// Cost is an alias of [evidence.Cost].
type Cost = evidence.Cost

// CountedRows is an alias of [evidence.CountedRows].
type CountedRows = evidence.CountedRows

// Dependence is an alias of [evidence.Dependence].
type Dependence = evidence.Dependence

// Detectable is an alias of [evidence.Detectable].
type Detectable = evidence.Detectable

// Draft is an alias of [evidence.Draft].
type Draft = evidence.Draft

// Evidence is an alias of [evidence.Evidence].
type Evidence = evidence.Evidence

// EvidenceRows is an alias of [evidence.EvidenceRows].
type EvidenceRows = evidence.EvidenceRows

// Executor is an alias of [evidence.Executor].
type Executor = evidence.Executor

// Finding is an alias of [evidence.Finding].
type Finding = evidence.Finding

// Gap is an alias of [evidence.Gap].
type Gap = evidence.Gap

// Grouped is an alias of [evidence.Grouped].
type Grouped = evidence.Grouped

// Interval is an alias of [evidence.Interval].
type Interval = evidence.Interval

// Known is an alias of [evidence.Known].
type Known = evidence.Known

// Leak is an alias of [evidence.Leak].
type Leak = evidence.Leak

// Line is an alias of [evidence.Line].
type Line = evidence.Line

// Made is an alias of [evidence.Made].
type Made = evidence.Made

// Objective is an alias of [evidence.Objective].
type Objective = evidence.Objective

// Origin is an alias of [evidence.Origin].
type Origin = evidence.Origin

// Paired is an alias of [evidence.Paired].
type Paired = evidence.Paired

// Proportion is an alias of [evidence.Proportion].
type Proportion = evidence.Proportion

// Regression is an alias of [evidence.Regression].
type Regression = evidence.Regression

// Rows is an alias of [evidence.Rows].
type Rows = evidence.Rows

// SampleScores is an alias of [evidence.SampleScores].
type SampleScores = evidence.SampleScores

// ScoredSlice is an alias of [evidence.ScoredSlice].
type ScoredSlice = evidence.ScoredSlice

// Search is an alias of [evidence.Search].
type Search = evidence.Search

// Survey is an alias of [evidence.Survey].
type Survey = evidence.Survey

// The constants of package evidence, which documents them.
const (
	MaxLearned  = evidence.MaxLearned
	MaxMeasured = evidence.MaxMeasured
	MicroUnits  = evidence.MicroUnits
	Real        = evidence.Real
	Synthetic   = evidence.Synthetic
)

// Contrast calls [evidence.Contrast].
func Contrast(k, n, otherK, otherN float64) Interval {
	return evidence.Contrast(k, n, otherK, otherN)
}

// Costly calls [evidence.Costly].
func Costly(each []Cost, all *Cost) []Cost { return evidence.Costly(each, all) }

// DecodeEvidence calls [evidence.DecodeEvidence].
func DecodeEvidence(b []byte) (Evidence, error) { return evidence.DecodeEvidence(b) }

// DefaultSearch calls [evidence.DefaultSearch].
func DefaultSearch() Search { return evidence.DefaultSearch() }

// KindOf calls [evidence.KindOf].
func KindOf(from, age, source, origin uint8, weight int64) uint64 {
	return evidence.KindOf(from, age, source, origin, weight)
}

// MaxScored calls [evidence.MaxScored].
func MaxScored(factors int) int { return evidence.MaxScored(factors) }

// PlaceCodes calls [evidence.PlaceCodes].
func PlaceCodes(numbers []int) (places []CodePlace, words int) {
	return evidence.PlaceCodes(numbers)
}

// Reserved calls [evidence.Reserved].
func Reserved(name string) bool { return evidence.Reserved(name) }
