package campaigns

import (
	"fmt"

	"hone/loop"
	"hone/loop/space"
)

// MaxExploring is the share of an arm's samples within which steering should have had enough scenarios.
const MaxExploring = 0.75

// ScenariosToSteer returns the number of scenarios that count as enough to steer by: 8 for each factor, which is what
// four rounds of automatic blocks have at least.
func ScenariosToSteer(s *loop.Space) int { return 8 * len(space.WithoutCamera(s).Factors) }

// BlockWarning returns a warning if the blocks of a steered campaign leave too few scenarios, or "".
func (d *Design) BlockWarning() string {
	c := &d.BaseCampaign
	rounds := d.plannedRounds()
	block := space.BlockSize(&d.Space, &space.Budget{Block: c.Block, QuotaBy: c.QuotaBy, Train: c.Samples / uint64(rounds)})
	largest := max(1, int(MaxExploring*float64(c.Samples))/max(1, ScenariosToSteer(&d.Space)))
	isSteered := rounds > 1 && (d.Train != "" || d.SteersWithoutModels())
	if !isSteered || block <= largest {
		return ""
	}
	return fmt.Sprintf("Blocks of %d leave only about %d scenarios, which are too few to steer well. "+
		`Write "block: %d" in %s, or ask for more samples.`, block, int(c.Samples)/block, largest, d.CampaignFile.Name)
}
