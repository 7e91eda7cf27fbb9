package evidence

import (
	"hone/internal/invalid"
	"hone/loop/keytag"
	"hone/loop/space"
)

// Search configures slice discovery: which slices count as failing.
type Search struct {
	Order          int     `json:"order" minimum:"1" maximum:"6" default:"3" doc:"The maximum number of predicates in a slice."`
	FalseDiscovery float64 `json:"false_discovery" minimum:"1e-9" maximum:"0.5" default:"0.05" doc:"The false discovery rate (Benjamini-Hochberg)."`
	// MinimumSupport is the minimum effective number of rows in a slice.
	MinimumSupport float64 `json:"minimum_support" minimum:"1" maximum:"1e12" default:"12" doc:"The minimum number of (weighted) rows in a slice."`
	MinimumZ       float64 `json:"minimum_z" minimum:"0" maximum:"100" default:"2.5" doc:"The minimum z-score of a slice's failures."`
	// Descent is the fraction of a slice's excess failures that a narrower slice must hold to replace it.
	Descent float64 `json:"descent" minimum:"0" maximum:"1" default:"0.6" doc:"A significant child slice is preferred to its parent if it has this fraction of the parent's excess failures."`
	Slices  int     `json:"slices" minimum:"0" maximum:"1000" default:"12" doc:"The maximum number of slices boosted in a round."`
	// Runs is the maximum number of adjacent levels of an ordinal or numeric factor that one predicate may
	// span; 0 and 1 mean single levels.
	Runs int `json:"runs,omitempty" minimum:"0" maximum:"64" default:"0" doc:"How many adjacent levels of an ordered factor a slice may span; 0 and 1 both mean one."`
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
func DefaultPolicySearch() Search { return keytag.Defaults[Search]() }

// DefaultSearch returns the search settings of a survey. They are those of the default policy, but with as
// many slices as a user will read, and with runs of up to half of a numeric column's eight bins.
func DefaultSearch() Search {
	search := DefaultPolicySearch()
	search.Slices = 20
	search.Runs = 4
	return search
}
