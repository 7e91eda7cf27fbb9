package spec

import (
	"reflect"
	"strconv"
	"testing"

	"hone/loop"
	"hone/loop/decide"
	"hone/loop/evidence"
	"hone/loop/sample"
	"hone/loop/space"
)

// A struct tag cannot name a constant, so it repeats the value.
func TestTagsAgreeWithConstants(t *testing.T) {
	for _, c := range []struct {
		declaration any
		field, tag  string
		want        float64
	}{
		{evidence.Search{}, "Order", "maximum", space.MaxOrder},
		{evidence.Search{}, "Runs", "maximum", evidence.MaxPairedLevels},
		{decide.Shares{}, "Smallest", "minimum", space.MinShare},
		{decide.CurriculumSettings{}, "Rounds", "maximum", space.MaxRounds},
		{policyDocument{}, "Pins", "limit", space.MaxOverrides},
		{policyDocument{}, "Bans", "limit", space.MaxOverrides},
		{loop.Campaign{}, "UnitSize", "default", loop.DefaultUnitSize},
		{loop.Campaign{}, "MaxAttempts", "default", loop.DefaultMaxAttempts},
		{loop.UntilFailure{}, "Confidence", "default", loop.DefaultConfidence},
		{searchSection{}, "Samples", "limit", float64(sample.MaxQuota - 1)},
		{FleetCampaign{}, "UnitSize", "default", loop.DefaultUnitSize},
		{poolEntry{}, "Count", "limit", maxGPUs},
	} {
		field, _ := reflect.TypeOf(c.declaration).FieldByName(c.field)
		got, err := strconv.ParseFloat(field.Tag.Get(c.tag), 64)
		if err != nil || got != c.want {
			t.Errorf("%T.%s has %s:%q, want %v", c.declaration, c.field, c.tag, field.Tag.Get(c.tag), c.want)
		}
	}
}
