package spec

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math"
	"reflect"
	"slices"

	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/decide"
	"hone/loop/ranges"
	"hone/loop/space"
)

// This file turns what a campaign has learned into a space document. A round's tilt reweights levels by their sample
// scores, optionally with separate weights in each stratum: each level of one factor, such as the class. Package ranges
// summarises a tilted factor as histograms. Their axis is the position, on which level l spans l to l+1, so a new bin
// edge may lie inside an old bin.

// FitSpace returns a commented YAML document of a space whose target approximates a round's tilt. doc is the document
// of the round's version of the space. Only the edges and shares of tilted factors change, and bins stay if the
// document refers to them. A comment describes each change, and each factor whose tilt the document cannot express.
//
// The result is valid. FitSpace returns a *loop.Error if the round has no tilt, or belongs to another space.
func FitSpace(doc []byte, round *loop.Round) ([]byte, error) {
	original, err := ParseSpace(doc)
	if err != nil {
		return nil, err
	}
	if round.Tilt == nil {
		return nil, invalid.Errorf("round", "the round is not tilted").WithRemedy("choose a tilted round")
	}
	factors, err := ranges.Fit(&original, round)
	if err != nil {
		return nil, err
	}

	// Prepare the text for comments: indent a JSON document with spaces, and remove the comments of an earlier fit.
	doc = bytes.TrimPrefix(doc, byteOrderMark)
	var indented bytes.Buffer
	if json.Indent(&indented, doc, "", "  ") == nil { // with comments it is parsed as YAML, which forbids tabs
		doc = indented.Bytes()
	}
	doc = withoutFitComments(doc)

	// Edit one factor after another, and keep any of the user's comments that an edit removes.
	x := &fitting{original: &original, tilt: round.Tilt, extensions: decide.NarrowRanges(&original, round)}
	comments := make([][]string, len(original.Factors))
	for _, f := range factors {
		edited, notes := x.fit(doc, f)
		comments[f.Index] = lostComments(doc, edited)
		for _, note := range notes {
			comments[f.Index] = append(comments[f.Index], fitComment(f.Name+" "+note))
		}
		doc = edited
	}
	return withComments(doc, fitHeader(&original, round), comments)
}

// The forms in which setShares writes a factor's shares.
const (
	perStratum = true
	averaged   = false
)

// fitting writes a tilt into a space's document.
type fitting struct {
	original *loop.Space
	tilt     *space.Tilt
	// extensions is the advice to extend ranges. The document only mentions it, because no sample has tried such values.
	extensions []decide.NarrowRange
}

// fit edits one factor, and returns the whole document. The notes describe the edit, as sentences that lack the factor
// as their subject.
func (x *fitting) fit(doc []byte, f *ranges.Factor) (_ []byte, notes []string) {
	// positions are the edges of the levels that get shares: the existing ones, unless they can be replaced.
	positions := lists.Tabulate(len(f.Levels)+1, func(l int) float64 { return float64(l) })
	binned, rebinned := x.rebin(doc, f)
	if rebinned {
		positions = lists.Map(f.Edges(), func(e ranges.Edge) float64 { return e.Position })
	}
	notes = x.rangeNotes(f, rebinned)

	// Try the most faithful form first: shares per stratum, then averaged, then no change, which discards the new bins.
	if f.Stratified() {
		by := x.original.Factors[*x.tilt.By].Name
		if edited, ok := x.setShares(binned, f, positions, perStratum); ok {
			return edited, append(notes, fmt.Sprintf("has the tilt's shares for each level of %s.", by))
		}
		notes = append(notes, fmt.Sprintf("differs by %s, but cannot depend on it here: this is the average.", by))
	}
	if edited, ok := x.setShares(binned, f, positions, averaged); ok {
		return edited, append(notes, "has the tilt's shares"+formerShares(f.Factor)+".")
	}
	return doc, append(x.rangeNotes(f, false), "is unchanged: this document cannot express its tilt.")
}

// rebin replaces the bins of a numeric factor by the fitted ones, without shares, if nothing depends on them.
func (x *fitting) rebin(doc []byte, f *ranges.Factor) (_ []byte, ok bool) {
	e, err := newEditor(doc)
	if err != nil || !ranges.CanRebin(x.original, f.Index) {
		return doc, false
	}
	factor := items(e.root, "factors")[f.Index]
	i := slices.IndexFunc(factor.keys, func(k *node) bool { return k.text == "edges" || k.text == "range" })
	if i < 0 {
		return doc, false
	}

	edges := lists.Map(f.Edges(), func(e ranges.Edge) string { return humanize.Edge(e.Value) })
	change := e.rewriteEntry(factor, factor.keys[i].text, "edges", flowList(edges))
	return applyEdits(doc, append(e.removeEntry(factor, "target"), change)), true
}

// setShares writes the tilted shares of the levels between the positions, for each stratum or for all together. ok is
// false if the document cannot express them.
func (x *fitting) setShares(doc []byte, f *ranges.Factor, positions []float64, stratified bool) (_ []byte, ok bool) {
	next, err := ParseSpace(doc)
	if err != nil {
		return nil, false
	}
	factor := &next.Factors[f.Index]

	switch {
	case stratified: // make the factor depend on the stratifying factor; it can have only one parent
		if f.Given != nil && f.Given.Factor != *x.tilt.By {
			return nil, false
		}
		factor.Given = x.sharesByStratum(f, positions)
		for l := range factor.Levels {
			factor.Levels[l].Target = 0
		}
	case f.Given != nil: // keep the factor's dependence, and tilt each of its rows
		for r, row := range factor.Given.Rows {
			factor.Given.Rows[r] = tiltRow(f, row)
		}
		if reflect.DeepEqual(factor.Given, f.Given) { // as in a joint table, whose rows have one level each
			return nil, false
		}
	default:
		for l, share := range x.flooredShares(f.Tilted, positions) {
			factor.Levels[l].Target = share
		}
	}

	edited, err := SetTarget(doc, &next)
	return edited, err == nil && x.keepsStrata(&next)
}

// flooredShares returns the shares of the levels between the positions. They include the tilt's floor, so that every
// combination stays possible.
func (x *fitting) flooredShares(h ranges.Histogram, positions []float64) []float64 {
	levels := len(positions) - 1
	return roundedShares(lists.Tabulate(levels, func(l int) float64 {
		return x.tilt.Floor/float64(levels) + (1-x.tilt.Floor)*h.Mass(positions[l], positions[l+1])
	}))
}

// sharesByStratum returns the factor's tilted shares, conditional on the stratifying factor.
func (x *fitting) sharesByStratum(f *ranges.Factor, positions []float64) *space.Given {
	given := &space.Given{Factor: *x.tilt.By}
	rows := rowSet{given: given}
	for stratum := range x.original.Factors[given.Factor].Levels {
		row := space.None
		if !space.AbsentAt(f.When, given.Factor, stratum) {
			row = rows.add(x.flooredShares(f.In(stratum), positions))
		}
		given.Of = append(given.Of, row)
	}
	return given
}

// tiltRow multiplies a row of conditional shares by the growth of each level: its tilted mass over its untilted mass.
func tiltRow(f *ranges.Factor, row []float64) []float64 {
	weights := slices.Clone(row)
	for l := range weights {
		if before := f.Untilted.Mass(float64(l), float64(l+1)); before > 0 {
			weights[l] *= f.Tilted.Mass(float64(l), float64(l+1)) / before
		}
	}
	return roundedShares(weights)
}

// roundedShares scales weights to short decimals that sum to 1. A positive weight stays positive.
func roundedShares(weights []float64) []float64 {
	// Shares are counted in units of 1/whole. Each of n weights may be off by one unit, and the largest has about
	// whole/n units or more, so with whole >= 10n² the errors change it by about a tenth at most.
	whole := 1000.0
	for whole < float64(10*len(weights)*len(weights)) { // the largest share must absorb all rounding errors
		whole *= 10
	}

	total := lists.Sum(weights)
	units := make([]float64, len(weights))
	for i, weight := range weights {
		if weight > 0 {
			units[i] = max(1, math.Round(whole*weight/total))
		}
	}

	largest := slices.Index(units, slices.Max(units))
	units[largest] += whole - lists.Sum(units)
	return lists.Map(units, func(n float64) float64 { return n / whole })
}

// keepsStrata reports whether every stratum keeps most of its share. A tilt keeps these shares, but a target loses a
// class if it favours levels that a constraint forbids for that class.
func (x *fitting) keepsStrata(next *loop.Space) bool {
	const minKept = 0.75
	if x.tilt.By == nil || len(next.Constraints) == 0 {
		return true
	}

	// A tilt without odds changes nothing, but its distribution has the strata's shares under the constraints.
	strata := &space.Tilt{By: x.tilt.By}
	target := space.TargetMarginals(x.original)
	before, err := space.NewFeasibility(x.original).Distribution(target, strata)
	if err != nil {
		return false
	}
	after, err := space.NewFeasibility(next).Distribution(space.TargetMarginals(next), strata)
	if err != nil {
		return false
	}

	// A stratum must keep minKept of the smaller of its declared share and its former share under the constraints.
	for i, declared := range space.NodeShares(x.original, target, *x.tilt.By) {
		if after.Shares[i] < minKept*min(declared, before.Shares[i]) {
			return false
		}
	}
	return true
}
