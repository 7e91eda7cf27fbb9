package space

import (
	"slices"

	"hone/internal/invalid"
	"hone/loop/sample"
)

// An asset is a stored file that a generator builds a sample from, such as a 3D model or a background image. This file
// defines factors that draw one asset for each sample; [AssetQuery] explains how.

// The levels of an asset factor that stand for all assets without a level of their own. AnyAsset is the only level
// of a factor that names none.
const (
	AnyAsset    = "any"
	OtherAssets = "other"
)

// Limits of an asset factor.
const (
	MaxMatches = 5         // factors that an asset must agree with
	MaxCells   = 10_000    // combinations of their levels and the factor's own
	MaxListed  = 1_000_000 // assets of all factors of a space
)

// AssetQuery makes a categorical factor draw one asset for each sample.
//
// A server freezes the query by running it once, and storing the resulting list of assets with the space's version.
// A slot is a position in that list. The assets are divided into cells, which are ranges of slots: one for each
// combination of the factor's level and the levels of the matched factors. A scenario selects the cell, and its
// fraction an asset in the cell, as it selects a value in a numeric bin. Decisions see only levels, so their cost does
// not depend on the number of assets.
type AssetQuery struct {
	// Where is an SQL condition on the table assets.
	Where string       `json:"where"`
	Match []AssetMatch `json:"match,omitempty"`
	// Cells holds the first slot of each cell in the space's [AssetList], and then the end of the last cell. It is
	// nil until a server has frozen the query.
	Cells []uint32 `json:"cells,omitempty"`
}

// AssetMatch requires the asset of a sample to agree with one of its factors.
type AssetMatch struct {
	Factor int `json:"factor"`
	// Level is an SQL expression over the table assets that gives an asset's level of that factor.
	Level string `json:"level"`
}

// AssetList refers to the object in the lake that lists the assets of a space's version, one line per slot.
type AssetList struct {
	Key    string        `json:"key"`
	Digest sample.Digest `json:"digest"`
	Bytes  int64         `json:"bytes"`
	Rows   int64         `json:"rows"`
}

// AssetSlot is the asset that a factor has drawn, as a position in the space's [AssetList].
type AssetSlot struct{ Factor, Slot int }

// DrawsAssets reports whether any factor draws assets.
func (s *Space) DrawsAssets() bool {
	return slices.ContainsFunc(s.Factors, func(f Factor) bool { return f.Assets != nil })
}

// AssetSlots returns the assets of one attempt at a scenario, in the order of their factors. It is empty for a space
// that is not frozen. Each attempt takes the next asset of the cell, so that an asset that is withdrawn, or that
// breaks the generator, is replaced by one with the same levels (C37).
func (s *Space) AssetSlots(x Scenario, attempt int) (slots []AssetSlot) {
	for f := range s.Factors {
		query := s.Factors[f].Assets
		if query == nil || query.Cells == nil {
			continue
		}

		cell := s.AssetCell(f, x.Codes)
		if cell < 0 || query.Cells[cell] == query.Cells[cell+1] { // no cell, or an empty one
			continue
		}

		// Scale the 32-bit fraction to the cell's n assets, and advance by one for each attempt.
		n := uint64(query.Cells[cell+1] - query.Cells[cell])
		drawn := (uint64(x.Fractions[f]) * n) >> 32
		offset := (drawn + uint64(attempt)) % n
		slots = append(slots, AssetSlot{f, int(query.Cells[cell]) + int(offset)})
	}

	return slots
}

// AssetCell returns the cell of asset factor f that has these codes, or -1 if f or a matched factor has no level.
func (s *Space) AssetCell(f int, codes []Code) int {
	if !codes[f].IsLevel() {
		return -1
	}

	// The cell's number has the levels as its digits, in mixed radix, with f's own level first.
	cell := int(codes[f])
	for _, m := range s.Factors[f].Assets.Match {
		if !codes[m.Factor].IsLevel() {
			return -1
		}
		cell = cell*len(s.Factors[m.Factor].Levels) + int(codes[m.Factor])
	}
	return cell
}

// AssetCells returns the number of cells of asset factor f, or MaxCells+1 if there are more.
func (s *Space) AssetCells(f int) int {
	n := len(s.Factors[f].Levels)
	for _, m := range s.Factors[f].Assets.Match {
		n = min(n*len(s.Factors[m.Factor].Levels), MaxCells+1)
	}
	return n
}

// EmptyAssetCell returns a combination of levels that a round could draw, although frozen factor f has no asset for
// it. It returns nil if there is none.
func (s *Space) EmptyAssetCell(f int) (Slice, error) {
	// The policy's floor gives every level a share, whatever its target. So a round could draw exactly the combinations
	// that have mass under the uniform distribution, with pins and constraints applied.
	uniform := BaseMarginals(s, 1)
	feasibility := NewFeasibility(s)
	query := s.Factors[f].Assets
	for cell := range s.AssetCells(f) {
		if query.Cells[cell] < query.Cells[cell+1] {
			continue // the cell has assets
		}

		// Decode the levels from the cell's number, reversing AssetCell.
		var slice Slice
		rest := cell
		for _, m := range slices.Backward(query.Match) {
			levels := len(s.Factors[m.Factor].Levels)
			slice = slice.With(Predicate{Factor: m.Factor, Level: rest % levels})
			rest /= levels
		}

		slice = slice.With(Predicate{Factor: f, Level: rest})
		mass, err := feasibility.Mass(uniform, slice)
		if err != nil || mass > 0 {
			return slice, err
		}
	}

	return nil, nil
}

// Unfrozen returns a copy of the space without the results of its asset queries, as its document describes it.
func (s *Space) Unfrozen() *Space {
	out := s.clone()
	out.Assets = nil
	for f := range out.Factors {
		if q := out.Factors[f].Assets; q != nil {
			out.Factors[f].Assets = &AssetQuery{Where: q.Where, Match: q.Match}
		}
	}
	return out
}

// validateAssets checks the query of factor i. Earlier factors must already be validated.
func (s *Space) validateAssets(i int, field string) error {
	f := &s.Factors[i]
	q := f.Assets
	if q == nil {
		return nil
	}

	field += ".assets"
	switch {
	case f.Kind != Categorical:
		return invalid.Errorf(field, "factor %q is %s; only a categorical factor draws assets", f.Name, f.Kind)
	case q.Where == "":
		return invalid.Errorf(field+".where", "factor %q has no query", f.Name).WithRemedy("for example kind = 'model'")
	case f.Level(AnyAsset) >= 0 && len(f.Levels) > 1:
		return invalid.Errorf(field, "the level %q stands alone", AnyAsset).
			WithRemedy("name the remaining assets %q", OtherAssets)
	case len(q.Match) > MaxMatches:
		return invalid.TooMany(field+".match", len(q.Match), "factors", MaxMatches)
	}

	for k, m := range q.Match {
		if m.Factor < 0 || m.Factor >= i {
			return invalid.Errorf(field+".match", "factor %q matches a factor that is not declared before it", f.Name).
				WithRemedy("move the other factor up")
		}

		matched := &s.Factors[m.Factor]
		switch {
		case matched.Kind == Numeric:
			return invalid.Errorf(field+".match",
				"factor %q is numeric, so its value is drawn, and would not be the asset's", matched.Name).
				WithRemedy("give it ordinal levels, and an expression that maps each asset to one")
		case !PresentWith(s, m.Factor, f):
			return invalid.Errorf(field+".match", "factor %q may be absent where factor %q is present",
				matched.Name, f.Name).
				WithRemedy("give factor %q the same condition", f.Name)
		case slices.ContainsFunc(q.Match[:k], func(earlier AssetMatch) bool { return earlier.Factor == m.Factor }):
			return invalid.Errorf(field+".match", "factor %q is named twice", matched.Name)
		}
	}

	cells := s.AssetCells(i)
	if cells > MaxCells {
		return invalid.Errorf(field+".match",
			"the levels of factor %q and those it matches have more than %d combinations", f.Name, MaxCells)
	}

	// Frozen cells must be ascending bounds, one more than there are cells, that end within the list.
	ascendingBounds := len(q.Cells) == cells+1 && slices.IsSorted(q.Cells)
	fitsList := ascendingBounds && s.Assets != nil && int64(q.Cells[cells]) <= s.Assets.Rows
	if q.Cells != nil && !fitsList {
		return invalid.Errorf(field, "the cells of factor %q do not fit the list of assets", f.Name)
	}
	return nil
}
