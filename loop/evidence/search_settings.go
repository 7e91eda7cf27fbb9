package evidence

import (
	"hone/internal/invalid"
	"hone/loop/space"
)

// Search configures slice discovery: which slices count as failing.
type Search struct {
	// Order is the largest number of predicates, 1..MaxOrder.
	Order int `json:"order"`
	// FalseDiscovery is the false discovery rate (Benjamini-Hochberg, across all orders).
	FalseDiscovery float64 `json:"false_discovery"`
	// MinimumSupport is the minimum effective number of rows in a slice.
	MinimumSupport float64 `json:"minimum_support"`
	// MinimumZ is the minimum z-score of a slice's failures.
	MinimumZ float64 `json:"minimum_z"`
	// Descent is the fraction of a slice's excess failures that a narrower slice must hold to replace it.
	Descent float64 `json:"descent"`
	// Slices is the maximum number of slices that one round boosts.
	Slices int `json:"slices"`
	// Runs is the maximum number of adjacent levels of an ordinal or numeric factor that one predicate may
	// span; 0 and 1 mean single levels.
	Runs int `json:"runs,omitempty"`
}

// Validate returns an error if a setting is out of range.
func (s *Search) Validate() error {
	switch {
	case s.Order < 1 || s.Order > space.MaxOrder:
		return invalid.Errorf("order", "%d predicates", s.Order).WithRemedy("1 to %d", space.MaxOrder)
	case !(s.FalseDiscovery >= 1e-9 && s.FalseDiscovery <= .5):
		return invalid.Errorf("fdr", "%v is not a false discovery rate", s.FalseDiscovery).
			WithRemedy("above 0, at most 0.5")
	case s.Slices < 1:
		return invalid.Errorf("top", "%d slices", s.Slices).WithRemedy("1 or more")
	case s.Runs < 0 || s.Runs > MaxPairedLevels:
		return invalid.Errorf("runs", "%d levels", s.Runs).WithRemedy("0 to %d; 0 and 1: no runs", MaxPairedLevels)
	}
	return nil
}

// DefaultPolicySearch returns the search settings of the default policy.
func DefaultPolicySearch() Search {
	return Search{
		Order:          3,
		FalseDiscovery: .05,
		MinimumSupport: 12,
		MinimumZ:       2.5,
		Descent:        .6,
		Slices:         12,
	}
}

// DefaultSearch returns the search settings of a survey. They are those of the default policy, but with as
// many slices as a user will read, and with runs of up to half of a numeric column's eight bins.
func DefaultSearch() Search {
	search := DefaultPolicySearch()
	search.Slices = 20
	search.Runs = 4
	return search
}
