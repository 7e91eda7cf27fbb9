package decide

import (
	"strings"

	"hone/internal/lists"
	"hone/loop/space"
)

// A strategy computes the desired mixture from evidence. Each strategy has its own file and an entry in
// strategies. Decide handles everything else: protected slices, pins and bans, the trust region, quotas and
// explanations.
type strategy interface {
	// floor returns how far the base is blended from the target towards uniform, from 0 to 1.
	floor(p *Policy) float64
	// propose returns the mixture that the round's training samples should be drawn from. It must be
	// deterministic, and keep any state in d.round.Memory.
	propose(d *decision) (proposal, error)
}

// proposal is the mixture that a strategy asks for. The base gets the share left by the curriculum and the
// boosts, and at least Policy.Shares.Base.
type proposal struct {
	// curriculum is the share of a component over the tilted base. tilt multiplies the
	// mass of each level, by factor and level; nil means 1.
	curriculum float64
	tilt       [][]float64
	boosts     []mixturePart
	// reason explains the curriculum; it may be nil.
	reason *space.Reason
	// signal names the signal that added the curriculum, if any did.
	signal string
}

// The strategies. Uniform, target and stratified ignore evidence. Failure, doremi and odm use the failure
// rates of levels, learnability uses those of pairs of levels, and hone searches for slices.
const (
	StrategyUniform      = "uniform"
	StrategyTarget       = "target"
	StrategyStratified   = "stratified"
	StrategyFailure      = "failure"
	StrategyLearnability = "learnability"
	StrategyDoReMi       = "doremi"
	StrategyODM          = "odm"
	StrategyHone         = "hone"
)

var strategies = map[string]strategy{
	StrategyUniform:      uniformStrategy{},
	StrategyTarget:       targetStrategy{},
	StrategyStratified:   stratifiedStrategy{},
	StrategyFailure:      failureStrategy{},
	StrategyLearnability: learnabilityStrategy{},
	StrategyDoReMi:       doremiStrategy{},
	StrategyODM:          odmStrategy{},
	StrategyHone:         honeStrategy{},
	StrategySubmitted:    targetStrategy{},
}

// ignoresEvidence is embedded in the strategies that draw the same mixture whatever the scores and outcomes are.
type ignoresEvidence struct{}

func (ignoresEvidence) isFixed() {}

// UsesEvidence reports whether scores or outcomes can change the rounds of a strategy. It is false for the rounds that
// follow a list instead of a policy.
func UsesEvidence(name string) bool {
	s, ok := strategies[name]
	_, isFixed := s.(interface{ isFixed() })
	return ok && !isFixed
}

// Strategies returns the names of the strategies that decide without a job's submission, sorted.
func Strategies() []string {
	return lists.Filter(lists.SortedKeys(strategies), func(name string) bool { return name != StrategySubmitted })
}

func strategyNames() string { return strings.Join(lists.SortedKeys(strategies), ", ") }

// WeightingFloor returns the floor of the target towards which a dataset is weighted. It is the policy's, unless the
// strategy uses a lower one.
func WeightingFloor(p *Policy) float64 { return min(p.Floor, strategies[p.Strategy].floor(p)) }
