package route

import (
	"context"
	"fmt"

	"hone/coordinator/state"
	"hone/loop"
)

// pageRows is how many imported samples are read at a time.
const pageRows = 8192

// ImportedSamples returns the samples of an imported version that are not erased, and the space of their scenarios.
func ImportedSamples(
	ctx context.Context, s *Server, v *state.DatasetVersion,
) (described *loop.Space, all []loop.ImportedSample, _ error) {
	sequence := s.Node.Sequence()
	from := loop.Place{Round: v.Selection[0].Round}
	for {
		current, page, err := s.Samples.ImportedSamples(ctx, v.Import.Space, v.Name, from, v.Version, pageRows, sequence)
		if err != nil {
			return nil, nil, err
		}
		if described != nil && described.Version != current.Version {
			return nil, nil, fmt.Errorf("space %q changed during the request: %w", current.Name, loop.ErrUnavailable)
		}

		described = current
		for _, sample := range page {
			if v.Has(NameIn(v, &sample)) { // an earlier version may have the example with another label
				all = append(all, sample)
			}
			from = loop.Place{Round: sample.Round, Index: sample.Index + 1}
		}
		if len(page) < pageRows {
			return described, all, nil
		}
	}
}

// NameIn returns the name of a sample of an imported version.
func NameIn(v *state.DatasetVersion, sample *loop.ImportedSample) loop.Name {
	return loop.Name{Domain: v.Selection[0].Domain, Round: sample.Round, Index: sample.Index}
}
