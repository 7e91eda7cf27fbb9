package space

import (
	"math"
	"slices"

	"hone/internal/lists"
)

// Limits of a space. They bound the memory and CPU cost of a decision for any input document.
const (
	MaxFactors     = 256
	MaxLevels      = 10_000
	MaxConstraints = 1_000
	MaxSets        = 64 // of a constraint, both sides together
	MaxRisks       = 1_000
	MaxProtected   = 64
	MaxDerived     = 64
	MaxRules       = 1_000 // of a derived label
	MaxTasks       = 32
	MaxMetrics     = 64 // of all tasks together
	MaxSticky      = 1 << 16
)

// Kind is the type of a factor's values.
type Kind string

// The kinds of factor. Ordinal levels have an order. Numeric levels are bins with edges;
// a concrete value is drawn inside the bin and kept.
const (
	Categorical Kind = "categorical"
	Ordinal     Kind = "ordinal"
	Numeric     Kind = "numeric"
)

// Space is a versioned description of the factors that vary between scenarios. Factors are referenced by
// index, and each factor comes after the factors that it depends on.
type Space struct {
	Name        string   `json:"name"`
	Version     int      `json:"version"`
	Owner       string   `json:"owner,omitempty"`
	Description string   `json:"description,omitempty"`
	Factors     []Factor `json:"factors"`
	// Classes makes the target a latent class mixture: it holds the shares of the hidden classes, which sum
	// to 1. Factors that depend on the class are conditionally independent given the class. Scenarios do not
	// record their class.
	Classes     []float64    `json:"classes,omitempty"`
	Constraints []Constraint `json:"constraints,omitempty"`
	Risks       []Risk       `json:"risks,omitempty"`
	Protected   []Protected  `json:"protected,omitempty"`
	Derived     []Derived    `json:"derived,omitempty"`
	Tasks       []Task       `json:"tasks,omitempty"`
	// FailureLimits are the failure rates on real examples above which an alert is raised. They steer nothing.
	FailureLimits []FailureLimit `json:"failure_limits,omitempty"`
	// Approve is ApproveRequired if each target estimated from observations needs manual approval, and empty
	// otherwise.
	Approve string `json:"approve,omitempty"`
	// Visibility is "private" if only the owner's tokens and operators may see the space and its contents. Otherwise it
	// is "public" or empty.
	Visibility string `json:"visibility,omitempty"`
	// StoreAnswers has no effect, because the versions of a dataset of answers always share their samples. Stored
	// spaces may have the value "once".
	StoreAnswers string `json:"store_answers,omitempty"`
	// Assets lists the assets that the factors draw from. It is nil without such factors, and until a server has
	// frozen their queries.
	Assets *AssetList `json:"assets,omitempty"`
}

// ApproveRequired is the value of Space.Approve that requires manual approval of new targets.
const ApproveRequired = "required"

// Factor is one dimension of a space.
type Factor struct {
	Name   string  `json:"name"`
	Kind   Kind    `json:"kind"`
	Levels []Level `json:"levels"`
	// When makes the factor conditional: it is present only where When holds, and absent
	// elsewhere. Absent is not the same as unknown. Nil means always present.
	When *LevelSet `json:"when,omitempty"`
	// Given makes the shares of the levels conditional on another factor or on the hidden class. It is nil if
	// they are unconditional.
	Given *Given `json:"given,omitempty"`
	// Scale determines how a numeric value is drawn inside its bin, and whether the range wraps around. Empty
	// means Linear.
	Scale Scale `json:"scale,omitempty"`
	// Integer makes a numeric factor's values whole numbers: each drawn value is rounded down. Its edges are whole too,
	// so the values 1 to 4 have edges from 1 to 5. Documents write this as kind: integer.
	Integer bool `json:"integer,omitempty"`
	// Limits bound the range of a numeric factor, and advice on it. Nil means that none are declared.
	Limits *Limits `json:"limits,omitempty"`
	// Pin is the index of the level at which the factor is fixed in all generated samples. The other levels
	// remain defined, because outcomes may refer to them.
	Pin *int `json:"pin,omitempty"`
	// Sticky is the number of consecutive samples of a component that share one value, for a factor that is
	// expensive to change. 0 and 1 disable sharing.
	Sticky int `json:"sticky,omitempty"`
	// Tilt says whether sample scores, a model's estimates of each sample's usefulness, may change the factor's shares.
	// If it is nil, they may unless the factor determines labels.
	Tilt *bool `json:"tilt,omitempty"`
	// Was is the factor's name in earlier versions, so that their outcomes still count for it. It is empty if
	// the factor was not renamed.
	Was string `json:"was,omitempty"`
	// Assets makes the factor draw an asset for each sample. Its levels are then names of assets, [OtherAssets] or
	// [AnyAsset].
	Assets *AssetQuery `json:"assets,omitempty"`
	// Camera names the parameter of the camera that the factor sets, such as "blur". The camera transforms each image
	// after the generator, which does not get the factor. It is empty for a factor of the generator.
	Camera string `json:"camera,omitempty"`
	// Earlier is what the samples had that were generated before the space had the factor: the name of a level, or the
	// value of a numeric factor. If it is empty, that is unknown.
	Earlier string `json:"earlier,omitempty"`
}

// Limits are the lowest and highest value that a numeric factor can ever take, such as 0 and 255 for a grey level.
// A nil end is open. They affect no decision: the factor's range, and advice on that range, stay within them.
type Limits struct {
	Low  *float64 `json:"low"`
	High *float64 `json:"high"`
}

// HardLimits returns a factor's limits, within those of its camera parameter. An open end is infinite. declared is
// false if the factor has neither kind.
func HardLimits(f *Factor) (low, high float64, declared bool) {
	low = math.Inf(-1)
	high = math.Inf(1)
	parameter := FindCameraParameter(f.Camera)
	if parameter != nil {
		low = parameter.Min
		high = parameter.Max
	}

	if f.Limits != nil && f.Limits.Low != nil {
		low = max(low, *f.Limits.Low)
	}
	if f.Limits != nil && f.Limits.High != nil {
		high = min(high, *f.Limits.High)
	}
	return low, high, parameter != nil || f.Limits != nil
}

// Level is one value or bin of a factor.
type Level struct {
	Name string `json:"name"`
	// Target is the level's share in deployment among the scenarios in which the factor
	// is present. The levels of a factor sum to 1. It is 0 if the factor's Given has the
	// shares.
	Target float64 `json:"target"`
	// Low and High are the edges of a numeric bin: Low <= value < High. Both are 0 for
	// other kinds.
	Low  float64 `json:"low,omitempty"`
	High float64 `json:"high,omitempty"`
	// Was is the level's name in earlier versions, or empty if it was not renamed.
	Was string `json:"was,omitempty"`
}

// LevelSet is the condition that a factor takes one of the listed levels. It is false where the factor is
// absent.
type LevelSet struct {
	Factor int   `json:"factor"`
	Levels []int `json:"levels"` // ascending, distinct
}

// Constraint is an implication: wherever all of When hold, all of Then must hold. An empty Then forbids When;
// an empty When requires Then everywhere.
type Constraint struct {
	When []LevelSet `json:"when,omitempty"`
	Then []LevelSet `json:"then,omitempty"`
}

// Risk weights failures inside a slice Weight times as heavily as other failures.
type Risk struct {
	Slice  Slice   `json:"slice"`
	Weight float64 `json:"weight"`
	Reason string  `json:"reason,omitempty"`
}

// Factor returns the position of the named factor, or -1.
func (s *Space) Factor(name string) int {
	for i := range s.Factors {
		if s.Factors[i].Name == name {
			return i
		}
	}
	return -1
}

// clone returns a copy of the space whose factors may be changed. It shares what the factors point to.
func (s *Space) clone() *Space {
	c := *s
	c.Factors = slices.Clone(s.Factors)
	return &c
}

// Level returns the position of the named level, or -1.
func (f *Factor) Level(name string) int {
	for i := range f.Levels {
		if f.Levels[i].Name == name {
			return i
		}
	}
	return -1
}

// Contains reports whether the set has a level.
func (s *LevelSet) Contains(level int) bool {
	if len(s.Levels) > 8 { // a set may have thousands of levels
		_, ok := slices.BinarySearch(s.Levels, level)
		return ok
	}
	return slices.Contains(s.Levels, level)
}

// Size returns the number of level combinations, ignoring constraints. An absent factor counts once, and a
// pinned factor has one level. The result is a float64 because sizes like 1e26 are common.
func (s *Space) Size() float64 {
	// Work bottom-up, from the last factor to the first. below[f][l] is the number of combinations of the
	// factors that are present only when factor f is at level l.
	below := lists.Map(s.Factors, func(f Factor) []float64 { return Ones(len(f.Levels)) })
	size := 1.0
	for f := len(s.Factors) - 1; f >= 0; f-- {
		// total is the number of combinations of f and the factors below it.
		total := 0.0
		for l, n := range below[f] {
			if pin := s.Factors[f].Pin; pin == nil || *pin == l {
				total += n
			}
		}

		when := s.Factors[f].When
		if when == nil {
			size *= total
			continue
		}
		for _, l := range when.Levels {
			below[when.Factor][l] *= total
		}
	}

	return size
}

// Protected guarantees a slice at least Share of the training mixture, regardless of the evidence (up to
// rounding to 2^-32). Samples of the slice from the base and other components count towards Share; the slice
// gets its own component only for the shortfall. A campaign with an explicit scenario list ignores
// protection.
type Protected struct {
	Slice  Slice   `json:"slice"`
	Share  float64 `json:"share"`
	Reason string  `json:"reason,omitempty"`
}
