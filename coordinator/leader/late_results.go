package leader

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"hone/coordinator/state"
	"hone/internal/evalset"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/decide"
)

// Late results are a model's outcomes that were posted after its version was sealed, or those of a version
// that was sealed after a newer one. If labels always take three nights, their version is outside the policy's window
// when they arrive. So late results on real examples have an age of their own, which is the greater of two numbers:
//
//   - the newer versions whose results supersede them, and
//   - the versions that were sealed since they arrived, except for the first, with which they count as new.

const (
	// lateHorizon is the number of newer versions after whose sealing late results are no longer looked up.
	lateHorizon = 32
	// regularVersions is the number of versions for which a set must have been late to count as regularly late.
	regularVersions = 3
)

// VersionsForLateResults returns the versions of a line whose results determine the age of its recent late results. It
// returns nil if there are no such results.
func (m *Models) VersionsForLateResults(s *state.State, line string) []string {
	versions := m.ordered(s, line)
	firstRecent := max(0, len(versions)-lateHorizon)

	var names []string
	anyLate := false
	for i, v := range versions {
		arrival := v.LateSequence
		if v.isLate {
			arrival = max(arrival, v.Sequence)
		}
		hasRecentLateResults := arrival > 0 && (i >= firstRecent || arrival > versions[firstRecent].Sequence)
		anyLate = anyLate || hasRecentLateResults
		if hasRecentLateResults || i >= firstRecent {
			names = append(names, v.Version)
		}
	}

	if !anyLate {
		return nil
	}
	return names
}

// placedResults are a version's real outcomes on a set.
type placedResults struct {
	evalset.Results
	// position is the version's index, oldest first.
	position int
	isLate   bool
}

func (r placedResults) setName() string { return humanize.Unversioned(r.EvalSet) }

// lateEvidence returns the late results that count for an entry of learn_from, and whose age is within the window.
func (m *Models) lateEvidence(
	s *state.State, source *loop.LearnFrom, entry int, policy *decide.Policy,
) (late []loop.EvidenceModel) {
	if len(m.Results[source.ModelLine]) == 0 {
		return nil
	}

	versions := m.ordered(s, source.ModelLine)
	all := m.realResults(source, versions)
	for _, r := range all {
		if !r.isLate {
			continue
		}

		sealedSince := lists.Count(versions[r.position+1:], func(v orderedVersion) bool {
			return !v.isLate && v.Sequence >= r.LastPost
		})
		age := max(countSuperseding(r, all, min(r.RealRows/2, int64(policy.MinimumRows))), sealedSince-1)
		if age < min(policy.Window, math.MaxUint8) {
			late = append(late, loop.EvidenceModel{
				ModelLine: source.ModelLine,
				Version:   r.Version,
				Age:       uint8(age),
				EvalSet:   cmp.Or(r.EvalSet, loop.NoEvalSet),
				Task:      source.Task,
				From:      uint8(entry),
				Metric:    source.Metric,
				Late:      r.LastPost,
			})
		}
	}
	return late
}

// realResults returns the sets with real examples that count for an entry of learn_from.
func (m *Models) realResults(source *loop.LearnFrom, versions []orderedVersion) (all []placedResults) {
	for _, r := range m.Results[source.ModelLine] {
		position := slices.IndexFunc(versions, func(v orderedVersion) bool { return v.Version == r.Version })
		counts := slices.ContainsFunc(m.EvalSetsFor(source, r.Version), func(set string) bool {
			return set == "" || strings.HasPrefix(cmp.Or(r.EvalSet, loop.NoEvalSet)+"@", set+"@")
		})
		if position >= 0 && counts && r.RealRows > 0 {
			v := versions[position]
			all = append(all, placedResults{Results: r, position: position, isLate: v.isLate || r.LastPost > v.Sequence})
		}
	}
	return all
}

// countSuperseding counts the newer versions with a set that has enough real outcomes. A set that is
// regularly late is superseded only by its own later versions, and so steers beside a fixed validation set.
func countSuperseding(late placedResults, all []placedResults, enoughRows int64) int {
	countVersions := func(matches func(placedResults) bool) int {
		return len(lists.Set(lists.Map(lists.Filter(all, matches), func(r placedResults) int { return r.position })))
	}

	lateVersions := countVersions(func(r placedResults) bool { return r.isLate && r.setName() == late.setName() })
	return countVersions(func(r placedResults) bool {
		isComparable := lateVersions < regularVersions || r.setName() == late.setName()
		return r.position > late.position && isComparable && r.RealRows >= enoughRows
	})
}
