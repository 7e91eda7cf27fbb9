package campaigns

import (
	"strings"
	"testing"

	"hone/loop"
	"hone/loop/space"
	"hone/runner/project"
	"hone/runner/project/history"
)

func TestBlocksThatLeaveTooFewScenariosCauseAWarning(t *testing.T) {
	for block, warns := range map[int]bool{0: false, space.BlockAuto: false, 4: false, 5: true} {
		d := Design{Project: &project.Project{}, Entry: &history.Entry{}}
		d.Train = "train"
		d.Space.Factors = make([]loop.Factor, 5)
		d.BaseCampaign = loop.Campaign{Samples: 240, Rounds: 6, Block: block, QuotaBy: "none"}

		if got := d.BlockWarning(); strings.Contains(got, `"block: 4"`) != warns {
			t.Errorf("block %d: %q", block, got)
		}
	}
}
