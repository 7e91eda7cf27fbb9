package decide

import (
	"fmt"
	"math"
	"testing"
)

func TestTheDefaultPolicyIsValid(t *testing.T) {
	if err := newPolicy().Validate(); err != nil {
		t.Error(err)
	}
}

func TestAnInvalidPolicyIsRejectedWithTheKeyThatTheUserWrote(t *testing.T) {
	for name, c := range map[string]struct {
		change func(p *Policy)
		field  string
	}{
		"no name":                   {func(p *Policy) { p.Name = "" }, "name"},
		"an unknown strategy":       {func(p *Policy) { p.Strategy = "greedy" }, "strategy"},
		"no minimum of rows":        {func(p *Policy) { p.MinimumRows = 0 }, "minimum_rows"},
		"an empty window":           {func(p *Policy) { p.Window = 0 }, "window"},
		"order 0":                   {func(p *Policy) { p.Search.Order = 0 }, "search.order"},
		"order 7":                   {func(p *Policy) { p.Search.Order = 7 }, "search.order"},
		"a negative slice count":    {func(p *Policy) { p.Search.Slices = -1 }, "search.slices"},
		"no base":                   {func(p *Policy) { p.Shares.Base = 0 }, "shares.base"},
		"shares that sum to over 1": {func(p *Policy) { p.Shares.Boosted = .66 }, "shares"},
		"an empty trust region":     {func(p *Policy) { p.Shares.TrustRegion = 0 }, "shares.trust_region"},
		"damping without samples":   {func(p *Policy) { p.Damping.Samples = 0 }, "damping.samples"},
		"unreachable quarantine":    {func(p *Policy) { p.Damping.Quarantine = .04 }, "damping.quarantine"},
	} {
		t.Run(name, func(t *testing.T) {
			p := newPolicy()
			c.change(p)

			checkRejected(t, p.Validate(), c.field)
		})
	}
}

func TestEveryRealValuedSettingRejectsNonFiniteNegativeAndHugeValues(t *testing.T) {
	var p Policy
	for field, setting := range map[string]*float64{
		"floor":                  &p.Floor,
		"memory":                 &p.Memory,
		"search.false_discovery": &p.Search.FalseDiscovery,
		"search.minimum_support": &p.Search.MinimumSupport,
		"search.minimum_z":       &p.Search.MinimumZ,
		"search.descent":         &p.Search.Descent,
		"shares.boosted":         &p.Shares.Boosted,
		"shares.cap":             &p.Shares.Cap,
		"shares.base":            &p.Shares.Base,
		"shares.prevalence":      &p.Shares.Prevalence,
		"shares.smallest":        &p.Shares.Smallest,
		"shares.trust_region":    &p.Shares.TrustRegion,
		"damping.rows":           &p.Damping.Rows,
		"damping.progress":       &p.Damping.Progress,
		"damping.errors":         &p.Damping.Errors,
		"damping.least":          &p.Damping.Least,
		"damping.quarantine":     &p.Damping.Quarantine,
	} {
		for _, value := range []float64{math.NaN(), math.Inf(1), math.Inf(-1), -1, 1e300} {
			t.Run(fmt.Sprint(field, "=", value), func(t *testing.T) {
				p = *newPolicy()
				*setting = value

				checkRejected(t, p.Validate(), field)
			})
		}
	}
}
