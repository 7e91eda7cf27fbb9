package export

import (
	"bytes"
	"context"
	"errors"
	"iter"

	"hone/api"
)

// weighter returns a function that gives a row the weight that it has in a version. It must be called for each row, in
// order. The caller calls stop at the end.
func weighter(ctx context.Context, client *api.Client, d *api.Dataset) (setWeight func(*api.Row) error, stop func()) {
	if !d.PresentWeights {
		return func(*api.Row) error { return nil }, func() {}
	}

	next, stop := iter.Pull2(client.Weights(ctx, d))
	return func(row *api.Row) error {
		weight, err, ok := next()
		if !ok {
			return errors.New("the server sent more rows than weights")
		}
		row.Weight = weight
		return err
	}, stop
}

// withWeight returns the sample with the weight of a later version, which needs no download of its files.
func (s folderSample) withWeight(weight float64) folderSample {
	if weight != s.weight {
		field := func(weight float64) []byte {
			return append(appendValue([]byte(`"importance_weight":`), weight), ',')
		}
		s.line = bytes.Replace(s.line, field(s.weight), field(weight), 1)
		s.weight = weight
	}
	return s
}
