package loop

import "hone/loop/decide"

// Arms is an alias of [decide.Arms].
type Arms = decide.Arms

// Chain is an alias of [decide.Chain].
type Chain = decide.Chain

// Coverage is an alias of [decide.Coverage].
type Coverage = decide.Coverage

// CurriculumSettings is an alias of [decide.CurriculumSettings].
type CurriculumSettings = decide.CurriculumSettings

// Damping is an alias of [decide.Damping].
type Damping = decide.Damping

// NarrowRange is an alias of [decide.NarrowRange].
type NarrowRange = decide.NarrowRange

// OffPolicy is an alias of [decide.OffPolicy].
type OffPolicy = decide.OffPolicy

// Pairs is an alias of [decide.Pairs].
type Pairs = decide.Pairs

// Policy is an alias of [decide.Policy].
type Policy = decide.Policy

// PolicyChange is an alias of [decide.PolicyChange].
type PolicyChange = decide.PolicyChange

// Probes is an alias of [decide.Probes].
type Probes = decide.Probes

// Profile is an alias of [decide.Profile].
type Profile = decide.Profile

// ProfileSlice is an alias of [decide.ProfileSlice].
type ProfileSlice = decide.ProfileSlice

// Shares is an alias of [decide.Shares].
type Shares = decide.Shares

// SimulatedRound is an alias of [decide.SimulatedRound].
type SimulatedRound = decide.SimulatedRound

// SimulatedYield is an alias of [decide.SimulatedYield].
type SimulatedYield = decide.SimulatedYield

// SpaceEdit is an alias of [decide.SpaceEdit].
type SpaceEdit = decide.SpaceEdit

// Simulation is an alias of [decide.Simulation].
type Simulation = decide.Simulation

// SliceYield is an alias of [decide.SliceYield].
type SliceYield = decide.SliceYield

// SignOff is an alias of [decide.SignOff].
type SignOff = decide.SignOff

// Value is an alias of [decide.Value].
type Value = decide.Value

// Yield is an alias of [decide.Yield].
type Yield = decide.Yield

// YieldRows is an alias of [decide.YieldRows].
type YieldRows = decide.YieldRows

// The constants of package decide, which documents them.
const (
	LeastCanary          = decide.LeastCanary
	MostCanary           = decide.MostCanary
	ScheduleCompetence   = decide.ScheduleCompetence
	ScheduleEvidence     = decide.ScheduleEvidence
	ScheduleLinear       = decide.ScheduleLinear
	ScheduleProgress     = decide.ScheduleProgress
	StrategyDoReMi       = decide.StrategyDoReMi
	StrategyFailure      = decide.StrategyFailure
	StrategyHone         = decide.StrategyHone
	StrategyLearnability = decide.StrategyLearnability
	StrategyMake         = decide.StrategyMake
	StrategyODM          = decide.StrategyODM
	StrategyStratified   = decide.StrategyStratified
	StrategyTarget       = decide.StrategyTarget
	StrategyUniform      = decide.StrategyUniform
)

// Decide calls [decide.Decide].
func Decide(s *Space, p *Policy, previous *Round, e *Evidence, b Budget, seed uint64) (Round, error) {
	return decide.Decide(s, p, previous, e, b, seed)
}

// DefaultPolicy calls [decide.DefaultPolicy].
func DefaultPolicy() Policy { return decide.DefaultPolicy() }

// DefaultSignOff calls [decide.DefaultSignOff].
func DefaultSignOff() SignOff { return decide.DefaultSignOff() }

// NarrowRanges calls [decide.NarrowRanges].
func NarrowRanges(s *Space, r *Round) []NarrowRange { return decide.NarrowRanges(s, r) }

// NewOffPolicy calls [decide.NewOffPolicy].
func NewOffPolicy(s *Space, e *Evidence, past []*Sampler) (*OffPolicy, error) {
	return decide.NewOffPolicy(s, e, past)
}

// NewSimulation calls [decide.NewSimulation].
func NewSimulation(s *Space) *Simulation { return decide.NewSimulation(s) }

// Spent calls [decide.Spent].
func Spent(made []Made) float64 { return decide.Spent(made) }

// Strategies calls [decide.Strategies].
func Strategies() []string { return decide.Strategies() }

// ValidateCanary calls [decide.ValidateCanary].
func ValidateCanary(share uint32) error { return decide.ValidateCanary(share) }
