package integration

import (
	"os"
	"testing"

	"hone/api"
	"hone/loop"
	"hone/tests/long"
)

// A new campaign gets the fast version of the gate duplicates, and its report can use the server's descriptions.
func TestANewCampaignAvoidsRepeatedWorkOnImages(t *testing.T) {
	long.Large(t)
	defer os.RemoveAll("hone-results")
	s := newSignals(t, "", "samples: 10, rounds: 1")
	s.expect("make --space shapes --generator shapes --where light=low -n 40 --name night", 0)
	s.expect("make --space shapes --generator shapes --gates duplicates --like night -n 200 --name like", 0)

	_, rows, err := s.client.Rows(s.ctx, "like", 1, 0)
	noError(t, err)
	query := api.DescriptionQuery{Digests: []loop.Digest{{}}, Method: "views1/16/0"}
	for row, err := range rows {
		noError(t, err)
		query.Digests = append(query.Digests, row.Digest)
	}
	s.expect("sample why "+query.Digests[1].String(), 0, "duplicates@3")

	list, err := s.client.CachedDescriptions(s.ctx, query)
	if want := len(query.Digests) - 1; err != nil || len(list.Descriptions) != want {
		t.Errorf("%d descriptions, %v; want one for each of the %d samples that exist", len(list.Descriptions), err, want)
	}
}
