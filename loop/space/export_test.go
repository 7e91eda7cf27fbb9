package space

// The tests of this package are external because package looptest, which has their fixtures, imports it. This file
// gives them the unexported names that they check.

const (
	MaxDensityRatio = maxDensityRatio
	MaxDifference   = maxDifference
	MixedBatchSize  = classSumBatchSize
	Violated        = violated
)

var (
	GivenOf          = (*Space).parentNode
	HiddenNode       = (*Space).hidden
	JudgeConstraint  = (*Constraint).evaluate
	RestrictMarginal = Marginal.restrict
	ValidMarginal    = Marginal.valid
)

func ClassShares(p *ComponentSampler) []float64 { return p.classShares }

func Steady(b StickyBlock) bool { return b.unconstrained }
