package predictions

import (
	"context"
	"errors"
	"math"

	"hone/dataio/records"
	"hone/dataio/summary"
	"hone/loop/statistics"
)

// ReadDetector reads a table with a row for each object. An image's margin is low if an object has a score near one half.
// The images have no classes.
func (s Source) ReadDetector(ctx context.Context, path string) (*Table, error) {
	if !records.IsTable(path) { // the scanner takes a folder's text files for a classifier's
		return nil, errors.New("it is no table: write one, such as COCO's results")
	}

	table := &Table{ByImage: map[string]Prediction{}}
	err := newScanner(s, new(summary.Classes), func(r row) error {
		var scores []value
		if r.layout.margin >= 0 {
			scores = append(scores, r.cells[r.layout.margin])
		} else if r.layout.scores != nil {
			scores = flatten(r.layout.scores[0], r.cells)
		}

		for _, score := range scores {
			margin := math.Abs(2*score.number() - 1)
			earlier := table.ByImage[r.image].Margin
			if statistics.Finite(margin) && (earlier == nil || margin < *earlier) {
				table.ByImage[r.image] = Prediction{Margin: new(margin)}
			}
		}
		return nil
	}).scan(ctx, path)

	if errors.Is(err, errNoRows) { // it has found no object
		return table, nil
	}
	table.LacksScores = len(table.ByImage) == 0
	return table, err
}
