package campaigns

import (
	"context"
	"fmt"
	"strconv"

	"hone/api"
	"hone/coordinator/state"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
	spaces "hone/loop/space"
)

// readSubmission resolves the scenarios of an amendment in the campaign's space. It returns nil if there are none.
func (c *routes) readSubmission(
	ctx context.Context, in *roundRequest[api.Amend],
) (submitted []spaces.SubmittedScenario, err error) {
	var space *loop.Space
	err = c.viewCampaign(ctx, in.Name, func(_ *state.State, _ *state.Campaign, s *loop.Space) { space = s })
	if err != nil {
		return nil, err
	}

	for i, scenario := range in.Body.Scenarios {
		r, err := spaces.ParseRequest(space, invalid.Index("scenarios", i), scenarioTexts(space, scenario))
		if err != nil {
			return nil, err
		}
		submitted = append(submitted, spaces.SubmittedScenario{Position: i, Slice: r.Slice, Values: r.Values})
	}
	return submitted, nil
}

// scenarioTexts formats the JSON values of a scenario without loss, and omits those that are null.
func scenarioTexts(space *loop.Space, scenario map[string]any) map[string]string {
	texts := make(map[string]string, len(scenario))
	for factor, value := range scenario {
		switch value := value.(type) {
		case nil:
		case float64:
			texts[factor] = numberText(space, factor, value)
		default:
			texts[factor] = fmt.Sprint(value)
		}
	}
	return texts
}

// numberText spells a number as the only level that equals it, if there is one: JSON does not tell 1 from 1.0.
func numberText(space *loop.Space, factor string, value float64) string {
	var equal []loop.Level
	if f := space.Factor(factor); f >= 0 && space.Factors[f].Kind != spaces.Numeric {
		equal = lists.Filter(space.Factors[f].Levels, func(level loop.Level) bool {
			number, err := strconv.ParseFloat(level.Name, 64)
			return err == nil && number == value
		})
	}

	if len(equal) == 1 {
		return equal[0].Name
	}
	return strconv.FormatFloat(value, 'f', -1, 64)
}
