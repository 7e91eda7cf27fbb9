package spacechange

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math"
	"strconv"
	"strings"

	"hone/internal/lists"
	"hone/loop/space"
)

// maxNamedLevels is the number of levels that are named for an added or removed factor.
const maxNamedLevels = 8

// factorSettings returns the same keys for every factor. One that is not set has the value "".
func factorSettings(s *space.Space, f *space.Factor) map[string]string {
	var when, pin, assets, sticky string
	kind := string(f.Kind)
	if f.Integer {
		kind = "integer"
	}
	if f.When != nil {
		when = conjunction(s, *f.When)
	}
	if f.Pin != nil {
		pin = f.Levels[*f.Pin].Name
	}
	if f.Assets != nil {
		assets = asJSON(space.AssetQuery{Where: f.Assets.Where, Match: f.Assets.Match})
	}
	if f.Sticky > 1 {
		sticky = strconv.Itoa(f.Sticky)
	}

	return map[string]string{
		"kind":    kind,
		"range":   numericRange(f),
		"scale":   string(cmp.Or(f.Scale, space.Linear)),
		"limits":  asJSON(f.Limits),
		"when":    when,
		"pin":     pin,
		"sticky":  sticky,
		"tilt":    asJSON(f.Tilt),
		"assets":  assets,
		"camera":  f.Camera,
		"earlier": f.Earlier,
	}
}

// numericRange returns the ends of a factor's range and the edges between them, or "" if it is not numeric.
func numericRange(f *space.Factor) string {
	if f.Kind != space.Numeric {
		return ""
	}
	low, high := space.Extent(f)
	text := fmt.Sprintf("%g to %g", low, high)
	if len(f.Levels) == 1 {
		return text
	}
	edges := lists.Map(f.Levels[1:], func(l space.Level) string { return fmt.Sprintf("%.6g", l.Low) })
	return text + " (split at " + strings.Join(edges, ", ") + ")"
}

// summary describes an added or removed factor.
func summary(f *space.Factor) string {
	levels := lists.Tabulate(min(len(f.Levels), maxNamedLevels), func(l int) string {
		return f.Levels[l].Name + " " + share(f, l)
	})
	if more := len(f.Levels) - len(levels); more > 0 {
		levels = append(levels, fmt.Sprintf("and %d more", more))
	}
	text := cmp.Or(numericRange(f), strings.Join(levels, ", "))
	if f.Earlier != "" {
		text += " (earlier: " + f.Earlier + ")"
	}
	return text
}

func share(f *space.Factor, level int) string {
	if f.Given != nil {
		return "conditional"
	}
	return percentage(f.Levels[level].Target)
}

// percentage has two decimals, or two digits for a tiny share.
func percentage(share float64) string {
	if share < 1e-3 {
		return fmt.Sprintf("%.2g%%", 100*share)
	}
	return fmt.Sprintf("%g%%", math.Round(share*1e4)/100)
}

func percentages(shares []float64) string { return strings.Join(lists.Map(shares, percentage), " ") }

// given returns a factor's shares for each level of its parent, or "" if it has none.
func given(s *space.Space, f *space.Factor) string {
	if f.Given == nil {
		return ""
	}
	var rows []string
	for l, row := range f.Given.Of {
		parent := "class " + strconv.Itoa(l+1)
		if f.Given.Factor != space.Hidden {
			parent = conjunction(s, space.LevelSet{Factor: f.Given.Factor, Levels: []int{l}})
		}
		if row != space.None {
			rows = append(rows, parent+": "+percentages(f.Given.Rows[row]))
		}
	}
	return strings.Join(rows, ", ")
}

func conjunction(s *space.Space, sets ...space.LevelSet) string {
	return strings.Join(lists.Map(sets, func(set space.LevelSet) string {
		factor := &s.Factors[set.Factor]
		levels := lists.Map(set.Levels, func(l int) string { return factor.Levels[l].Name })
		return factor.Name + "=" + strings.Join(levels, "|")
	}), " ∧ ")
}

// Constraints formats the constraints of a space.
func Constraints(s *space.Space) []string {
	// A constraint requires Then wherever When holds. Without Then, it forbids When.
	return lists.Map(s.Constraints, func(c space.Constraint) string {
		when := conjunction(s, c.When...)
		then := conjunction(s, c.Then...)
		switch {
		case len(c.Then) == 0 && len(c.When) == 1:
			return when + " is retired"
		case len(c.Then) == 0:
			return "never " + when
		case len(c.When) == 0:
			return "always " + then
		}
		return then + " where " + when
	})
}

func risks(s *space.Space) []string {
	return lists.Map(s.Risks, func(r space.Risk) string { return fmt.Sprintf("%s: %g", s.Describe(r.Slice), r.Weight) })
}

func protected(s *space.Space) []string {
	return lists.Map(s.Protected, func(p space.Protected) string {
		return s.Describe(p.Slice) + ": " + percentage(p.Share)
	})
}

func failureLimits(s *space.Space) []string {
	return lists.Map(s.FailureLimits, func(l space.FailureLimit) string {
		return space.DescribeLimited(s, l) + ": " + percentage(l.AtMost)
	})
}

// derived returns an entry for each rule of each derived label.
func derived(s *space.Space) (rules []string) {
	for _, d := range s.Derived {
		for _, r := range d.Rules {
			rules = append(rules, d.Name+"="+d.Levels[r.Level]+" where "+conjunction(s, r.When...))
		}
		rules = append(rules, d.Name+"="+d.Levels[d.Otherwise]+" otherwise")
	}
	return rules
}

// assetList returns the beginning of the digest of the space's assets, or "".
func assetList(s *space.Space) string {
	if s.Assets == nil {
		return ""
	}
	return fmt.Sprintf("%.19s", s.Assets.Digest)
}

// asJSON returns "" for nil.
func asJSON[T any](value T) string {
	text, _ := json.Marshal(value) // the parts of a valid space always encode
	return strings.TrimPrefix(string(text), "null")
}
