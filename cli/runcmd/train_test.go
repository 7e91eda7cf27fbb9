package runcmd

import (
	"testing"

	"hone/cli/runcmd/project"
	"hone/loop"
	"hone/loop/arms"
)

// Many training libraries accept only 31 bits.
func TestAJobsSeedCountsFromTheCampaignsAndFitsIn31Bits(t *testing.T) {
	r := &run{Project: &project.Project{BaseCampaign: loop.Campaign{Seed: 1<<31 - 1}}}

	for repetition, want := range []string{"2147483647", "0", "1"} {
		for _, arm := range []string{arms.Control, arms.Hone} {
			if got := r.newJob("parts."+arm, arm, repetition).Seed; got != want {
				t.Errorf("repetition %d of the arm %s: got the seed %s, want %s", repetition, arm, got, want)
			}
		}
	}
}
