package space

import (
	"math"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"hone/internal/invalid"
	"hone/loop/sample"
)

// AbsentName and UnknownName are the text forms of Absent and Unknown. No level may use these names.
const (
	AbsentName  = "absent"
	UnknownName = "unknown"
)

// Validate checks the whole space: names, shares, conditions, constraints, and that some
// scenario is feasible. It returns an *Error that names the field.
func (s *Space) Validate() error {
	if !sample.ValidName(s.Name) {
		return invalid.NotAName("name", s.Name).WithRemedy(sample.NameRemedy)
	}

	public := s.Visibility == "" || s.Visibility == "public"
	privateWithOwner := s.Visibility == "private" && s.Owner != ""
	if !public && !privateWithOwner {
		return invalid.Errorf("visibility", "a space is either public, or private with an owner").
			WithRemedy("add owner: NAME, the owner whose tokens may see it")
	}
	if len(s.Factors) == 0 {
		return invalid.Errorf("factors", "a space needs at least one factor")
	}

	// Check the sizes first, because they bound the cost of the other checks.
	for _, c := range []struct {
		field        string
		noun         string
		count, limit int
	}{
		{"factors", "factors", len(s.Factors), MaxFactors},
		{"constraints", "constraints", len(s.Constraints), MaxConstraints},
		{"risks", "risk weights", len(s.Risks), MaxRisks},
		{"protected", "protected slices", len(s.Protected), MaxProtected},
		{"failure_limits", "failure limits", len(s.FailureLimits), MaxFailureLimits},
		{"derived", "derived labels", len(s.Derived), MaxDerived},
		{"tasks", "tasks", len(s.Tasks), MaxTasks},
	} {
		if c.count > c.limit {
			return invalid.TooMany(c.field, c.count, c.noun, c.limit)
		}
	}

	if err := s.validateClasses(); err != nil {
		return err
	}

	// Factors, derived labels and metrics become columns of the same tables, so their names must all differ.
	columns := make(columnNames, len(s.Factors))
	for i := range s.Factors {
		if err := s.validateFactor(i, columns); err != nil {
			return err
		}
	}

	for i, c := range s.Constraints {
		field := invalid.Index("constraints", i)
		sets := c.sets()
		if len(sets) == 0 {
			return invalid.Errorf(field, "the constraint is empty")
		}
		if len(sets) > MaxSets {
			return invalid.TooMany(field, len(sets), "level sets", MaxSets)
		}

		for _, set := range sets {
			if err := s.validateSet(field, set); err != nil {
				return err
			}
		}
	}

	for i, r := range s.Risks {
		if err := s.ValidateSlice(invalid.Index("risks", i)+".slice", r.Slice); err != nil {
			return err
		}
		if !(r.Weight > 0 && r.Weight <= 1e6) {
			return invalid.Errorf(invalid.Index("risks", i)+".weight", "%v is not a risk weight", r.Weight).
				WithRemedy("greater than 0, at most 1e6")
		}
	}

	for i := range s.Derived {
		if err := s.validateDerived(i, columns); err != nil {
			return err
		}
		if err := s.validateDerivedWithoutCamera(i); err != nil {
			return err
		}
	}

	if err := s.validateTasks(columns); err != nil {
		return err
	}
	if err := s.validateFailureLimits(); err != nil {
		return err
	}

	// These checks compute probabilities, which requires everything above to be valid.
	if err := s.validateFeasible(); err != nil {
		return err
	}
	return s.validateProtected()
}

// validateFactor checks factor i, and registers its name in columns. Earlier factors must already be validated.
func (s *Space) validateFactor(i int, columns columnNames) error {
	f := &s.Factors[i]
	field := invalid.Index("factors", i)
	if err := columns.add(field, "factor", f.Name); err != nil {
		return err
	}
	if f.Kind != Categorical && f.Kind != Ordinal && f.Kind != Numeric {
		return invalid.Errorf(field+".kind", "%q is not a kind", f.Kind).WithRemedy("categorical, ordinal or numeric")
	}
	if len(f.Levels) == 0 {
		return invalid.Errorf(field+".levels", "factor %q has no levels", f.Name)
	}

	if len(f.Levels) > MaxLevels {
		return invalid.Errorf(field+".levels", "factor %q has %d levels; at most %d are allowed",
			f.Name, len(f.Levels), MaxLevels).
			WithRemedy("bin a numeric factor, or group rare values")
	}

	// Check each level, and add up their target shares. Conditions such as !(x >= 0) also reject NaN.
	names := make(map[string]bool, len(f.Levels))
	sum := 0.0
	for l, level := range f.Levels {
		levelField := invalid.Index(field+".levels", l)
		if err := validateLevelName(levelField+".name", level.Name); err != nil {
			return err
		}

		switch {
		case names[level.Name]:
			return invalid.Errorf(levelField+".name", "factor %q has level %q twice", f.Name, level.Name)
		case !(level.Target >= 0) || math.IsInf(level.Target, 0):
			return invalid.Errorf(levelField+".target", "%v is not a share", level.Target).
				WithRemedy("a finite number >= 0")
		case f.Kind != Numeric && (level.Low != 0 || level.High != 0):
			return invalid.Errorf(levelField, "only a numeric factor has edges").WithRemedy("set kind: numeric")
		}

		names[level.Name] = true
		sum += level.Target
	}

	// Was is a name in earlier versions of the space. It must not be in use, or old outcomes would be ambiguous.
	for l, level := range f.Levels {
		if level.Was == "" {
			continue
		}

		wasField := invalid.Index(field+".levels", l) + ".was"
		if err := validateLevelName(wasField, level.Was); err != nil {
			return err
		}

		if names[level.Was] {
			return invalid.Errorf(wasField, "factor %q has both %q and %q, so one cannot be a former name of the other",
				f.Name, level.Name, level.Was)
		}
	}

	// The same holds for a former name of the factor itself.
	if f.Was != "" && (!columnPattern.MatchString(f.Was) || s.Factor(f.Was) >= 0) {
		return invalid.Errorf(field+".was", "%q is not a valid former name of factor %q", f.Was, f.Name).
			WithRemedy("name a factor of an earlier version that this one lacks")
	}

	if code, _ := EarlierLevel(f); f.Earlier != "" && code == Unknown {
		return invalid.Errorf(field+".earlier", "factor %q cannot be %q", f.Name, f.Earlier).
			WithRemedy("name one of its levels or, for a numeric factor, a value in its range")
	}

	// A factor with a Given has its shares there instead.
	if f.Given == nil && math.Abs(sum-1) > 1e-6 {
		return invalid.Errorf(field+".levels", "the target shares of factor %q sum to %v", f.Name, sum).
			WithRemedy("they must sum to 1")
	}
	if err := f.validateScale(field); err != nil {
		return err
	}
	if err := f.validateLimits(field); err != nil {
		return err
	}

	// A pin fixes the factor at one level.
	if f.Pin != nil && (*f.Pin < 0 || *f.Pin >= len(f.Levels)) {
		return invalid.Errorf(field+".pin", "factor %q has no level %d", f.Name, *f.Pin).
			WithRemedy("pin it to one of its levels")
	}

	if f.Sticky < 0 || f.Sticky > MaxSticky {
		return invalid.Errorf(field+".sticky", "%d is not a number of consecutive samples", f.Sticky).
			WithRemedy("0 to %d; 0 and 1 mean that none share a value", MaxSticky)
	}

	if f.When != nil {
		if f.When.Factor < 0 || f.When.Factor >= i {
			return invalid.Errorf(field+".when", "factor %q is conditional on a factor that is not declared before it",
				f.Name).
				WithRemedy("move the other factor up")
		}
		if err := s.validateSet(field+".when", *f.When); err != nil {
			return err
		}
	}

	if err := s.validateAssets(i, field); err != nil {
		return err
	}
	if err := s.validateCamera(i, field); err != nil {
		return err
	}
	return s.validateGiven(i, field)
}

// validateLevelName checks the name of a level of a factor or derived label.
func validateLevelName(field, name string) error {
	switch {
	case name == "" || len(name) > 128:
		return invalid.Errorf(field, "a level's name has 1 to 128 bytes, got %d", len(name))
	case !isLine(name):
		return invalid.Errorf(field, "%q is not a line of text", name).WithRemedy("UTF-8 without control characters")
	case name == AbsentName || name == UnknownName:
		return invalid.Errorf(field, "%q is reserved", name).
			WithRemedy("it marks a missing value in every table; choose another name")
	}
	return nil
}

// isLine reports whether text is one line of valid UTF-8.
func isLine(text string) bool {
	return utf8.ValidString(text) && !strings.ContainsFunc(text, unicode.IsControl)
}

// validateScale checks the edges of a numeric factor, and that they fit its scale.
func (f *Factor) validateScale(field string) error {
	if !slices.Contains([]Scale{"", Linear, Log, Circular}, f.Scale) {
		return invalid.Errorf(field+".scale", "%q is not a scale", f.Scale).WithRemedy("linear, log or circular")
	}

	if f.Kind != Numeric {
		if f.Integer {
			return invalid.Errorf(field+".kind", "factor %q is %s, and so cannot be an integer", f.Name, f.Kind)
		}
		if f.Scale != "" {
			return invalid.Errorf(field+".scale", "factor %q is %s; only a numeric factor has a scale", f.Name, f.Kind).
				WithRemedy("give it edges, or remove the scale")
		}
		return nil
	}

	for l := range f.Levels {
		level := &f.Levels[l]
		levelField := invalid.Index(field+".levels", l)
		if !(level.Low < level.High) || math.IsInf(level.High-level.Low, 0) {
			return invalid.Errorf(levelField, "the edges %v and %v do not make a bin", level.Low, level.High).
				WithRemedy("low < high, both finite")
		}

		if f.Integer && !(isSmallInteger(level.Low) && isSmallInteger(level.High)) {
			return invalid.Errorf(levelField, "the edges %v and %v do not suit an integer factor", level.Low, level.High).
				WithRemedy("whole numbers from -2^31 to 2^31")
		}

		if f.Scale == Log && !(level.Low >= minLog && level.High <= maxLog) {
			return invalid.Errorf(levelField, "the bin from %v to %v is not valid on a log scale",
				level.Low, level.High).
				WithRemedy("edges greater than 0 (%g to %g), or scale: linear", minLog, maxLog)
		}

		if l == 0 {
			continue
		}

		// Bins must not overlap. Gaps between them are allowed, except on a circular scale.
		previous := f.Levels[l-1].High
		switch {
		case level.Low < previous:
			return invalid.Errorf(levelField, "the bin starts at %v, before the one above it ends at %v",
				level.Low, previous).
				WithRemedy("bins ascend, and do not overlap")
		case level.Low > previous && f.Scale == Circular:
			return invalid.Errorf(levelField, "there is a gap from %v to %v in a circular factor", previous, level.Low).
				WithRemedy("every bin starts where the one before it ends")
		}
	}

	// A circular factor wraps around after its whole range, which must therefore be finite.
	if width := f.Levels[len(f.Levels)-1].High - f.Levels[0].Low; f.Scale == Circular && math.IsInf(width, 0) {
		return invalid.Errorf(field+".levels", "the range of factor %q is too wide for a circular scale", f.Name)
	}
	return nil
}

// isSmallInteger reports whether an edge is whole, and so small that the 2^32 positions in a bin reach every number.
func isSmallInteger(edge float64) bool { return edge == math.Trunc(edge) && math.Abs(edge) <= Whole/2 }

// validateLimits checks that the limits hold the factor's range. Its edges must already be validated.
func (f *Factor) validateLimits(field string) error {
	if f.Limits == nil {
		return nil
	}
	field += ".limits"
	if f.Kind != Numeric {
		return invalid.Errorf(field, "factor %q is %s; only a numeric factor has limits", f.Name, f.Kind).
			WithRemedy("give it a range, or remove the limits")
	}

	// The negated comparisons also reject NaN.
	const remedy = "narrow the range, or change the limit; null leaves an end open"
	start, end := Extent(f)
	if limit := f.Limits.Low; limit != nil && !(*limit <= start) {
		return invalid.Errorf(field, "factor %q starts at %v, below its lower limit %v", f.Name, start, *limit).
			WithRemedy(remedy)
	}
	if limit := f.Limits.High; limit != nil && !(*limit >= end) {
		return invalid.Errorf(field, "factor %q ends at %v, above its upper limit %v", f.Name, end, *limit).
			WithRemedy(remedy)
	}
	return nil
}

// Limits of bin edges on a log scale, chosen so that the ratio of two edges cannot overflow.
const (
	minLog = 1e-150
	maxLog = 1e150
)

// validateSet checks that a level set names a factor of the space, and some of its levels in ascending order.
func (s *Space) validateSet(field string, set LevelSet) error {
	if set.Factor < 0 || set.Factor >= len(s.Factors) {
		return invalid.Errorf(field, "there is no factor %d", set.Factor)
	}
	if len(set.Levels) == 0 {
		return invalid.Errorf(field, "no level of factor %q is named", s.Factors[set.Factor].Name)
	}

	previous := -1
	for _, l := range set.Levels {
		if l < 0 || l >= len(s.Factors[set.Factor].Levels) {
			return invalid.Errorf(field, "factor %q has no level %d", s.Factors[set.Factor].Name, l)
		}
		if l <= previous {
			return invalid.Errorf(field, "the levels of a set are ascending and distinct")
		}
		previous = l
	}
	return nil
}

// validateProtected rejects protected slices that claim too much of the mixture or cannot be drawn from the
// target.
func (s *Space) validateProtected() error {
	if len(s.Protected) == 0 {
		return nil
	}

	x := NewFeasibility(s)
	target := TargetMarginals(s)
	total := 0.0
	for i, p := range s.Protected {
		field := invalid.Index("protected", i)
		if err := s.ValidateSlice(field+".slice", p.Slice); err != nil {
			return err
		}

		for j, other := range s.Protected[:i] {
			if other.Slice.Equal(p.Slice) {
				return invalid.Errorf(field+".slice", "%s is protected by protected[%d] already",
					s.Describe(p.Slice), j).
					WithRemedy("keep the greater share")
			}
		}

		if !(p.Share >= MinShare && p.Share < 1) {
			return invalid.Errorf(field+".share", "%v is not the share of a slice", p.Share).
				WithRemedy("at least %g, less than 1", MinShare)
		}

		total += p.Share
		if total > MaxProtectedShare+1e-9 {
			return invalid.Errorf(field+".share",
				"the protected slices claim %.4g of the mixture; at most %g is allowed", total, MaxProtectedShare).
				WithRemedy("lower the protected shares, so that part of the mixture can follow the evidence")
		}
		err := x.validateInTarget(target, field+".slice", p.Slice, "protect a slice whose levels have a target share")
		if err != nil {
			return err
		}
	}

	return nil
}

// MaxProtectedShare is the maximum total share of all protected slices. The rest of the mixture can follow the
// evidence.
const MaxProtectedShare = .9

// MinShare is the minimum share of a component. It is a large enough multiple of 2^-32 for quota_by to
// divide it among the levels of any factor.
const MinShare = 1e-6
