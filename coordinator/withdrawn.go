package coordinator

import (
	"context"
	"slices"

	"hone/coordinator/replica"
	"hone/coordinator/state"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/sample"
	loopspace "hone/loop/space"
)

// Manifests looks up single rows of manifests. Package lake implements it.
type Manifests interface {
	// Rows returns the rows that have the given names, whatever their attempts. The names are in the manifest's order.
	Rows(ctx context.Context, key string, names []loop.Name) ([]loop.ManifestRow, error)
}

// WithdrawnRows returns the numbers and the contents of the rows that were withdrawn after a version was published.
func WithdrawnRows(
	ctx context.Context, manifests Manifests, v *state.DatasetVersion,
) (numbers []uint64, _ []loop.ManifestRow, _ error) {
	var names []loop.Name
	for number, name := range v.RevokedRows() {
		numbers = append(numbers, number)
		names = append(names, name)
	}
	if len(names) == 0 {
		return nil, nil, nil
	}
	rows, err := manifests.Rows(ctx, v.Manifest.Key, names)
	return numbers, rows, err
}

// Withdrawn resolves the digests whose samples were withdrawn after the evaluation set was published;
// loop.AnyTrainingSet stands for every dataset version. The set still contains them (C13), so a job that reads it
// posts their outcomes or scores too. These are stored as usual but add no evidence, because a withdrawn sample's
// scenario is unknown.
func Withdrawn(
	ctx context.Context, n *replica.Node, manifests Manifests, space, evalSet string, digests []loop.Digest,
) (map[loop.Digest]loop.Resolved, error) {
	var sets []state.DatasetVersion
	var latest state.SpaceVersion
	n.ViewAs(ctx, func(s *state.State) {
		latest, _ = s.Space(space, 0)
		if evalSet == loop.AnyTrainingSet {
			for _, name := range s.Datasets() {
				sets = append(sets, s.DatasetVersions(name)...)
			}
			return
		}

		sets = append(sets, datasetOf(s, evalSet))
	})

	if latest.Space == nil {
		return nil, nil
	}

	wanted := lists.Set(digests)
	found := make(map[loop.Digest]loop.Resolved)
	for i := len(sets) - 1; i >= 0 && len(found) < len(wanted); i-- {
		_, rows, err := WithdrawnRows(ctx, manifests, &sets[i])
		if err != nil {
			return nil, err
		}
		for _, row := range rows {
			if wanted[row.Digest] {
				found[row.Digest] = withdrawnSample(latest.Space, row.Digest, row.Name.Domain, row.Weight)
			}
		}
	}
	return found, nil
}

// withdrawnSample returns a resolved sample in which every factor's level is unknown.
func withdrawnSample(space *loop.Space, digest loop.Digest, domain sample.Domain, weight float64) loop.Resolved {
	n := len(space.Factors)
	return loop.Resolved{
		SpaceVersion: space.Version,
		Digest:       digest,
		Domain:       domain,
		Weight:       weight,
		Withdrawn:    true,
		Scenario:     loop.Scenario{Codes: slices.Repeat([]loop.Code{loopspace.Unknown}, n), Fractions: make([]uint32, n)},
	}
}
