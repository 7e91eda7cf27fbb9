package space

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop/internal/display"
)

// Override is a manual pin or ban of a slice, which applies regardless of the evidence.
//
// A pin gives the slice its own component with exactly Share of every training mixture. Samples of the slice
// from the base and other components are additional.
//
// A ban prevents the slice and its subslices from being boosted, probed or targeted by a coverage component.
// The base still draws the slice, and its rows still count as evidence.
//
// Both take effect in the next round. A campaign with an explicit scenario list ignores them.
type Override struct {
	// Slice maps factor names to a level or a run of levels ("10..30"). Policies are not tied to a space, so
	// the names are resolved in the campaign's space.
	Slice map[string]string `json:"slice"`
	// Share of a pin; a ban has none.
	Share  float64 `json:"share,omitempty"`
	Author string  `json:"author,omitempty"`
	Reason string  `json:"reason,omitempty"`
	// Expires is the last day on which the override applies, YYYY-MM-DD in UTC. If it is empty, the override
	// never expires.
	Expires string `json:"expires,omitempty"`
}

// Words formats the slice: "light=low ∧ scale=near".
func (o *Override) Words() string {
	parts := lists.Map(lists.SortedKeys(o.Slice), func(factor string) string { return factor + "=" + o.Slice[factor] })
	return strings.Join(parts, " ∧ ")
}

// Describe formats the slice, followed by the author, reason and expiry.
func (o *Override) Describe() string { return o.Words() + Attribution(o) }

// Settings formats every field except the slice: "10% by ann (why)", "banned by bob".
func (o *Override) Settings() string {
	if o.Share == 0 {
		return "banned" + Attribution(o)
	}
	return strconv.FormatFloat(100*o.Share, 'g', 6, 64) + "%" + Attribution(o)
}

// Attribution formats the author, reason and expiry: " by ann (the press closes on it), until 2026-12-31".
func Attribution(o *Override) string {
	text := ""
	if o.Author != "" {
		text += " by " + o.Author
	}
	if o.Reason != "" {
		text += " (" + o.Reason + ")"
	}
	if o.Expires != "" {
		text += ", until " + o.Expires
	}
	return text
}

// OverrideWithin reports whether o's slice has all the predicates of other's, and so lies inside it or equals it. It
// compares them as text, so it does not recognise a level inside a run of levels.
func OverrideWithin(o *Override, other *Override) bool {
	for factor, level := range other.Slice {
		if o.Slice[factor] != level {
			return false
		}
	}
	return true
}

// Expired reports whether the override has expired on a day, counted since 1970 UTC. Day 0 means that the
// date is unknown, and nothing expires on it.
func (o *Override) Expired(day int) bool {
	last, err := LastDay(o)
	return err == nil && last > 0 && day > last
}

// LastDay is Expires in days since 1970 UTC, 0 if it is empty.
func LastDay(o *Override) (int, *invalid.Error) {
	if o.Expires == "" {
		return 0, nil
	}
	day, ok := ParseDay(o.Expires)
	if !ok {
		return 0, invalid.Errorf("expires", "%q is not a day", o.Expires).
			WithRemedy("YYYY-MM-DD, for example 2030-12-31; it applies until the end of that day, UTC")
	}
	return day, nil
}

// ValidateOverride makes the checks that do not need a space.
func ValidateOverride(o *Override, field string) error {
	if n := len(o.Slice); n < 1 || n > MaxOrder {
		return invalid.Errorf(field+".slice", "%d predicates; 1 to %d are allowed", n, MaxOrder)
	}

	switch {
	case len(o.Author) > maxAuthor:
		return invalid.TooMany(field+".author", len(o.Author), "bytes", maxAuthor)
	case len(o.Reason) > maxReasonBytes:
		return invalid.TooMany(field+".reason", len(o.Reason), "bytes", maxReasonBytes)
	}

	if _, err := LastDay(o); err != nil {
		err.Field = field + "." + err.Field
		return err
	}
	return nil
}

// Resolve looks up the override's slice in a space. field is the override's path in its document and prefixes
// the Field of any error; it is empty for a standalone override.
func (o *Override) Resolve(s *Space, field string) (Slice, error) {
	field = strings.TrimPrefix(field+".slice", ".")
	var slice Slice
	for _, factor := range lists.SortedKeys(o.Slice) {
		// A policy may still have the names from before a rename.
		f := slices.IndexFunc(s.Factors, func(f Factor) bool { return f.Name == factor || (f.Was != "" && f.Was == factor) })
		if f < 0 {
			return nil, invalid.Errorf(field+"."+factor, "space %q has no factor %q", s.Name, factor).
				WithRemedy("its factors are %s",
					display.List(len(s.Factors), func(i int) string { return s.Factors[i].Name }))
		}

		p, err := s.Predicate(field+"."+factor, f, PresentName(&s.Factors[f], o.Slice[factor]))
		if err != nil {
			return nil, err
		}
		slice = slice.With(p)
	}

	return slice, s.ValidateSlice(field, slice)
}

// ParseDay converts a date, YYYY-MM-DD in UTC, to days since 1970. ok is false if the date is malformed or not
// after 1970-01-01.
func ParseDay(date string) (day int, ok bool) {
	t, err := time.Parse(time.DateOnly, date)
	if err != nil || t.Unix() < secondsPerDay {
		return 0, false
	}
	return int(t.Unix() / secondsPerDay), true
}

// MaxOverrides limits a policy's pins and, separately, its bans. maxAuthor and maxReasonBytes limit an override's
// Author and Reason, in bytes.
const (
	MaxOverrides   = 100
	maxAuthor      = 128
	maxReasonBytes = 1024
	secondsPerDay  = 86400
)
