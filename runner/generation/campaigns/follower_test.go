package campaigns

import (
	"strings"
	"testing"

	"hone/api"
)

func TestTheProgressOfBeforeCountsTheSamplesOfItsCommand(t *testing.T) {
	f := Follower{Set: &Set{Design: *newDesign(t, "before: draw {dir} {count}")}}
	var c api.Campaign
	c.Name = "c.before"

	got := f.progress(t.Context(), &c, 0, true /* detailed */)

	if !strings.HasSuffix(got, "400 samples of your command") {
		t.Error(got)
	}
}
