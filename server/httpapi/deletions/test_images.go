package deletions

import (
	"context"

	"hone/api/testset"
	"hone/internal/lists"
	"hone/loop"
)

// isOutcomeCondition returns the SQL condition that an outcome is on one of the samples. An outcome on a project's test image
// has no digest, and names the sample instead (C53).
func (s *traceSearch) isOutcomeCondition(ctx context.Context, schema string) (string, error) {
	type namesake struct{ Line, EvalSet, Subject string }

	byDigest := s.namesSampleCondition(loop.OutcomeParts)
	isSample := s.namesSampleCondition(loop.SampleParts)
	found, err := selectRows[namesake](ctx, s.routes, queries.Text("namesakesOfSamples", schema, isSample))
	if err != nil || len(found) == 0 {
		return byDigest, err
	}

	byName := queries.Text("isOnTestImage", schema, isSample,
		lists.Map(found, func(n namesake) string { return n.Line }),
		lists.Map(found, func(n namesake) string { return n.EvalSet }),
		lists.Map(found, func(n namesake) string { return testset.Images(n.Subject, n.EvalSet) }))
	return queries.Text("either", byDigest, byName), nil
}
