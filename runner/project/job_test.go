package project

import (
	"testing"

	"hone/loop"
)

// Many training libraries accept only 31 bits.
func TestAJobsSeedCountsFromTheCampaignsAndFitsIn31Bits(t *testing.T) {
	p := &Project{BaseCampaign: loop.Campaign{Seed: 1<<31 - 1}}
	for repetition, want := range []string{"2147483647", "0", "1"} {
		if got := p.NewJob("parts.hone", "hone", repetition).Seed; got != want {
			t.Errorf("repetition %d: got the seed %s, want %s", repetition, got, want)
		}
	}
}
