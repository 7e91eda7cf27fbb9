package integration

import (
	"fmt"
	"os"
	"testing"

	"hone/tests/long"
)

func TestMakeSearchesFirst(t *testing.T) {
	long.Medium(t)
	defer os.RemoveAll("hone-results")
	s := newSignals(t, "", "search: {samples: 20, rounds: 2}, samples: 10")
	s.published(1)
	s.expect("campaign show c", 0, "1 of 3", "20 samples in the first 2 rounds")
	s.expect("campaign forecast c", 0)

	const command = "make --space shapes --generator shapes --gates artifacts --tilt-by artifacts.noise --seed 1"
	s.expect(command+" --search 300 -n 200 --name found", 0, "found@5", "200 of 200", "300 more samples")
	s.expect("round replay found", 0, "identical")
	s.holds("count(*) > 0 FROM main.tilts WHERE campaign = 'found' AND round = 4")

	_, searched, err := s.client.Rows(s.ctx, "found", 3, 0)
	noError(t, err)
	for row, err := range searched {
		noError(t, err)
		s.expect(fmt.Sprintf("sample erase %s --yes --reason asked", row.Digest), 0)
		break
	}
	s.expect("dataset verify found", 0, "good")

	_, rows, err := s.client.Rows(s.ctx, "found", 5, 0)
	noError(t, err)
	byRound := map[int]int{}
	for row, err := range rows {
		noError(t, err)
		byRound[row.Round]++
	}
	if got := fmt.Sprint(byRound); got != "map[4:100 5:100]" {
		t.Errorf("samples by round: %s", got)
	}
}
