package campaigncmd

import (
	"encoding/json"
	"strings"
	"testing"

	"hone/api"
)

func TestTheListInJSONHasAnEntryForEachFurtherSeed(t *testing.T) {
	experiments := []api.ExperimentSummary{{Experiment: "a", Arms: []string{"control", "hone"}, Seeds: 3}}
	campaigns := []api.CampaignSummary{
		{Name: "a-seed2.control", Membership: api.Membership{Experiment: "a"}},
		{Name: "a-seed3.control"}, // another owner's
	}

	text, err := json.Marshal(withFurtherSeeds(experiments, campaigns))

	const further = `{"experiment":"a-seed2","arms":["control"],"seed_of":"a"}]`
	if err != nil || !strings.Contains(string(text), `"seeds":3`) || !strings.HasSuffix(string(text), further) {
		t.Errorf("got %s, %v", text, err)
	}
}
