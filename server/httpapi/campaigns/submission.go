package campaigns

import (
	"context"
	"fmt"
	"strconv"

	"hone/api"
	"hone/coordinator/state"
	"hone/internal/invalid"
	"hone/loop"
	spaces "hone/loop/space"
)

// readSubmission resolves the scenarios of an amendment in the campaign's space. It returns nil if there are none.
func (c *routes) readSubmission(
	ctx context.Context, in *roundRequest[api.Amend],
) (submitted []loop.SubmittedScenario, err error) {
	var space *loop.Space
	err = c.viewCampaign(ctx, in.Name, func(_ *state.State, _ *state.Campaign, s *loop.Space) { space = s })
	if err != nil {
		return nil, err
	}

	for i, scenario := range in.Body.Scenarios {
		r, err := spaces.ParseRequest(space, invalid.Index("scenarios", i), scenarioTexts(scenario))
		if err != nil {
			return nil, err
		}
		submitted = append(submitted, loop.SubmittedScenario{Position: i, Slice: r.Slice, Values: r.Values})
	}
	return submitted, nil
}

// scenarioTexts formats the JSON values of a scenario without loss, and omits those that are null.
func scenarioTexts(scenario map[string]any) map[string]string {
	texts := make(map[string]string, len(scenario))
	for factor, value := range scenario {
		switch value := value.(type) {
		case nil:
		case float64:
			texts[factor] = strconv.FormatFloat(value, 'f', -1, 64)
		default:
			texts[factor] = fmt.Sprint(value)
		}
	}
	return texts
}
