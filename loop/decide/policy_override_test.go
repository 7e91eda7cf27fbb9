package decide

import (
	"maps"
	"math"
	"strings"
	"testing"

	"hone/internal/lists"
	"hone/loop/internal/looptest"
	"hone/loop/space"
)

// overrides shortens the tables of this file.
type overrides = []space.Override

// decideWithOverrides returns the error of a first round with the given pins and bans.
func decideWithOverrides(t *testing.T, s *space.Space, pins, bans overrides) error {
	t.Helper()
	mustBeValid(t, s)
	p := newPolicy()
	p.Pins = pins
	p.Bans = bans
	_, err := Decide(s, p, nil, darkGearFails(), newBudget(1, 100), 1)
	return err
}

func TestAnInvalidPinIsRejected(t *testing.T) {
	for name, c := range map[string]struct {
		pins  overrides
		field string
	}{
		"no slice":                  {overrides{{Share: .1}}, "pins[0].slice"},
		"no share":                  {overrides{pinOf(0, "hand", "bare")}, "pins[0].share"},
		"a share of NaN":            {overrides{pinOf(math.NaN(), "hand", "bare")}, "pins[0].share"},
		"more than the base leaves": {overrides{pinOf(.7, "hand", "bare")}, "pins[0].share"},
		"an unknown factor":         {overrides{pinOf(.1, "glove", "bare")}, "pins[0].slice.glove"},
		"the same slice twice":      {overrides{pinOf(.1, "hand", "bare"), pinOf(.2, "hand", "bare")}, "pins[1].slice"},

		"less than the slice's protected share": {overrides{pinOf(.1, "hand", "bare")}, "pins"},
		"more than protected slices leave":      {overrides{pinOf(.65, "light", "low")}, "pins"},
	} {
		t.Run(name, func(t *testing.T) {
			err := decideWithOverrides(t, protectedPressSpace(.3), c.pins, nil)

			checkRejected(t, err, c.field)
		})
	}
}

func TestAnInvalidBanIsRejected(t *testing.T) {
	hand := levelsByName("hand", "bare")
	sevenFactors := banOf("a", "1", "b", "1", "c", "1", "d", "1", "e", "1", "f", "1", "g", "1")
	tooMany := lists.Tabulate(space.MaxOverrides+1, func(i int) space.Override {
		return banOf("hand", strings.Repeat("x", i+1))
	})
	for name, c := range map[string]struct {
		bans  overrides
		field string
	}{
		"seven factors":             {overrides{sevenFactors}, "bans[0].slice"},
		"an unknown level":          {overrides{banOf("hand", "three")}, "bans[0].slice.hand"},
		"a share":                   {overrides{{Slice: hand, Share: .1}}, "bans[0].share"},
		"a day that does not exist": {overrides{{Slice: hand, Expires: "2030-02-30"}}, "bans[0].expires"},
		"a day that is too early":   {overrides{{Slice: hand, Expires: "1970-01-01"}}, "bans[0].expires"},
		"a long reason":             {overrides{{Slice: hand, Reason: strings.Repeat("x", 2000)}}, "bans[0].reason"},
		"a long author":             {overrides{{Slice: hand, Author: strings.Repeat("x", 200)}}, "bans[0].author"},
		"the same slice twice":      {overrides{{Slice: hand}, {Slice: hand}}, "bans[1].slice"},
		"too many bans":             {tooMany, "bans[100]"},
		"a protected slice":         {overrides{{Slice: hand}}, "bans"},
	} {
		t.Run(name, func(t *testing.T) {
			err := decideWithOverrides(t, protectedPressSpace(.3), nil, c.bans)

			checkRejected(t, err, c.field)
		})
	}
}

func TestAPinInsideABannedSliceIsRejected(t *testing.T) {
	pins := overrides{pinOf(.1, "hand", "bare", "part", "bolt")}
	bans := overrides{banOf("part", "bolt")}

	err := decideWithOverrides(t, protectedPressSpace(.3), pins, bans)

	checkRejected(t, err, "pins[0].slice")
}

func TestAPinAtAnotherLevelOfAPinnedFactorIsRejected(t *testing.T) {
	s := looptest.PinnedSpace(pressSpace(), "hand", "none")

	err := decideWithOverrides(t, s, overrides{pinOf(.1, "hand", "bare")}, nil)

	checkRejected(t, err, "pins[0].slice")
}

func TestAPinOfAForbiddenSliceIsRejected(t *testing.T) {
	s := pressSpace()
	s.Constraints = []space.Constraint{forbid(levelSet(0, 1), levelSet(1, 0))}

	err := decideWithOverrides(t, s, overrides{pinOf(.1, "hand", "bare", "light", "low")}, nil)

	checkRejected(t, err, "pins[0].slice")
}

// A run is a range of adjacent levels, such as speed=20..60.

func pinRun(levels string) space.Override { return pinOf(.1, "speed", levels) }

func TestOverridesOfRunsMayOverlap(t *testing.T) {
	s := looptest.Weather()
	p := policyWithPins(pinRun("20..80"), pinRun("20..60"))
	p.Bans = overrides{banOf("speed", "40..100")}
	b := newBudget(1, 1000)

	r := mustDecide(t, s, p, nil, nil, b)

	checkInvariants(t, s, p, nil, r, b)
}

// These errors show only once the names are resolved to levels.
func TestAnInvalidOverrideOfARunIsRejected(t *testing.T) {
	for message, c := range map[string]struct{ pins, bans overrides }{
		"is pinned twice":             {pins: overrides{pinRun("20..60"), pinRun("[20,40)..[40,60)")}},
		"is inside a banned slice":    {pins: overrides{pinRun("20..60")}, bans: overrides{banOf("speed", "20..80")}},
		`factor "speed" has no level`: {pins: overrides{pinRun("30..60")}},
		"is every level":              {pins: overrides{pinRun("0..100")}},
	} {
		t.Run(message, func(t *testing.T) {
			p := policyWithPins(c.pins...)
			p.Bans = c.bans

			_, err := Decide(looptest.Weather(), p, nil, nil, newBudget(1, 1000), 1)

			checkErrorContains(t, err, message)
		})
	}
}

func signedOverride() space.Override {
	return space.Override{
		Slice:   levelsByName("light", "low", "arm", "bent"),
		Author:  "ann",
		Reason:  "why not",
		Expires: "2030-01-31",
	}
}

func mustHaveLastDay(t *testing.T, o space.Override) int {
	t.Helper()
	day, err := space.LastDay(&o)
	if err != nil {
		t.Fatal(err)
	}
	return day
}

// I4: the order of the map must not show.
func TestTheDescriptionOfAnOverrideSortsItsFactors(t *testing.T) {
	o := signedOverride()

	checkEqual(t, "description", o.Describe(), "arm=bent ∧ light=low by ann (why not), until 2030-01-31")
}

func TestAnOverrideExpiresAfterItsLastDay(t *testing.T) {
	o := signedOverride()
	lastDay := mustHaveLastDay(t, o)

	checkEqual(t, "expired on day 0", o.Expired(0), false)
	checkEqual(t, "expired on its last day", o.Expired(lastDay), false)
	checkEqual(t, "expired on the next day", o.Expired(lastDay+1), true)
}

func TestAnOverrideLiesWithinOneThatNamesFewerOfItsLevels(t *testing.T) {
	narrow := signedOverride()
	wide := banOf("arm", "bent")

	checkEqual(t, "the narrow one lies within the wide one", space.OverrideWithin(&narrow, &wide), true)
	checkEqual(t, "the wide one lies within the narrow one", space.OverrideWithin(&wide, &narrow), false)
	if !maps.Equal(narrow.Slice, signedOverride().Slice) {
		t.Errorf("the comparison changed the slice to %v", narrow.Slice)
	}
}
