package predictions

import (
	"context"
	"errors"
	"math"
	"os"

	"hone/dataio/records"
	"hone/dataio/summary"
)

// DetectorMargins returns a margin for each image of a detector's table. It is low if an object has a score near one half.
func (s Source) DetectorMargins(ctx context.Context, path string) (map[string]float64, error) {
	if _, err := os.Stat(path); err == nil && !records.IsTable(path) { // a classifier's text files look like a detector's
		return nil, errors.New("it is no table: write one, such as COCO's results")
	}

	margins := map[string]float64{}
	err := newScanner(s, new(summary.Classes), func(r row) error {
		var scores []value
		if r.layout.margin >= 0 {
			scores = append(scores, r.cells[r.layout.margin])
		} else if r.layout.scores != nil {
			scores = flatten(r.layout.scores[0], r.cells)
		}

		for _, score := range scores {
			margin := math.Abs(2*score.number() - 1)
			earlier, isRepeated := margins[r.image]
			if margin < math.Inf(1) && (!isRepeated || margin < earlier) {
				margins[r.image] = margin
			}
		}
		return nil
	}).scan(ctx, path)
	return margins, err
}
