package decide

import (
	"fmt"
	"strings"
	"testing"

	"hone/loop/evidence"
	"hone/loop/internal/looptest"
	"hone/loop/space"
)

// twoObjectives returns evidence of the tasks detect and pose. detect fails in darkMetal, pose in nearGlare, and both
// in occludedAndRotated. The importance of pose is 1, and its error is 6 mm, or 14 mm in a failure.
func twoObjectives(t testing.TB, importanceOfDetect float64) *evidence.Evidence {
	s := looptest.Shapes()
	const shared = "occlusion=strong rotation=r225"
	detect := plantedEvidence(t, s, 4000, .03, sliceRates{"background=metal light=low": .6, shared: .6})
	pose := plantedEvidence(t, s, 4000, .1, sliceRates{"light=glare scale=near": .6, shared: .6})

	e := &evidence.Evidence{Learned: []space.Learned{
		{ModelLine: "m", Task: "detect", Importance: importanceOfDetect},
		{ModelLine: "m", Task: "pose", Metric: "error", Unit: "mm", Importance: 1},
	}}
	for objective, own := range []*evidence.Evidence{detect, pose} {
		for i := range own.Len() {
			l := evidence.LineAt(own, i)
			l.From = uint8(objective)
			l.Loss = 6*evidence.MicroUnits*l.Rows + 8*evidence.MicroUnits*l.Failures
			e.Append(l)
		}
	}
	e.Sort()
	return e
}

// decideWithHighCap decides a first round in which the cap does not hide the differences between slices.
func decideWithHighCap(t *testing.T, e *evidence.Evidence) *space.Round {
	t.Helper()
	p := newPolicy()
	p.Shares.Cap = .5
	return mustDecide(t, looptest.Shapes(), p, nil, e, newBudget(1, 1500))
}

func objectivesIn(reason *space.Reason) string { return strings.Join(reason.LearnedFrom, ",") }

func TestARoundBoostsTheFailingSlicesOfEveryObjective(t *testing.T) {
	for _, importance := range []float64{1, 4} {
		r := decideWithHighCap(t, twoObjectives(t, importance))

		name := fmt.Sprintf("importance %v: ", importance)
		t.Run(name+"a slice of one objective has that objective's rate", func(t *testing.T) {
			reason := mustHaveComponent(t, r, darkMetal(t)).Reason
			checkNear(t, "failure rate", reason.Rate, .6, .1)
			checkEqual(t, "loss of an objective without a metric", reason.Loss, nil)
		})
		t.Run(name+"a slice of an objective with a metric reports the metric", func(t *testing.T) {
			reason := mustHaveComponent(t, r, nearGlare(t)).Reason
			checkEqual(t, "objectives", objectivesIn(reason), "pose by error of m")
			checkContains(t, reason.Sentence, " mm, against error ")
			if reason.Loss == nil {
				t.Fatal("the reason has no loss")
			}
			checkNear(t, "mean error", reason.Loss.Slice, 10.8, .5)
		})
		t.Run(name+"a slice of both objectives names both", func(t *testing.T) {
			reason := mustHaveComponent(t, r, occludedAndRotated(t)).Reason
			checkEqual(t, "objectives", objectivesIn(reason), "detect of m,pose by error of m")
			checkContains(t, reason.Sentence, "So say detect of m and pose by error of m.")
		})
		t.Run(name+"the memory names an objective for each slice", func(t *testing.T) {
			for _, slice := range []space.Slice{darkMetal(t), nearGlare(t), occludedAndRotated(t)} {
				checkEqual(t, "the entry names an objective", mustRemember(t, r, slice).Of != "", true)
			}
		})
		t.Run(name+"a note lists the objectives", func(t *testing.T) {
			const note = "The round combines detect of m (importance %v) and pose by error of m (importance 1)"
			checkNote(t, r, fmt.Sprintf(note, importance))
		})
	}
}

// The value is Σ importance·value / Σ importance. The weight of detect goes from 1/2 to 4/5, and that of pose to 1/5.
func TestTheValueOfASliceIsWeightedByTheImportanceOfItsObjectives(t *testing.T) {
	equal := decideWithHighCap(t, twoObjectives(t, 1))
	unequal := decideWithHighCap(t, twoObjectives(t, 4))

	value := func(r *space.Round, slice space.Slice) float64 { return mustHaveComponent(t, r, slice).Reason.Value }
	checkAlmostEqual(t, "change for detect", value(unequal, darkMetal(t))/value(equal, darkMetal(t)), 8./5)
	checkAlmostEqual(t, "change for pose", value(unequal, nearGlare(t))/value(equal, nearGlare(t)), 2./5)
	checkAtLeast(t, "value of a slice of both", value(equal, occludedAndRotated(t)), value(equal, darkMetal(t)))
}

func TestAnObjectiveWithoutEvidenceDoesNotLowerTheFailureRate(t *testing.T) {
	both := twoObjectives(t, 4)
	onlyPose := evidence.Filter(both, func(i int) bool { return both.From[i] == 1 })

	r := decideFirstRound(t, onlyPose)

	checkAtLeast(t, "failure rate", r.FailureRate, .1)
}

// twoEvaluationSets returns twoObjectives, changed so that the objectives differ only in their evaluation sets.
func twoEvaluationSets(t *testing.T) *evidence.Evidence {
	e := twoObjectives(t, 1)
	e.Learned[0] = space.Learned{ModelLine: "m", Task: "detect", EvalSet: "warehouse", Importance: 1}
	e.Learned[1] = space.Learned{ModelLine: "m", Task: "detect", EvalSet: "street", Importance: 1}
	return e
}

func TestObjectivesThatDifferOnlyInTheirEvaluationSetAreNamedByIt(t *testing.T) {
	r := decideWithHighCap(t, twoEvaluationSets(t))

	for name, slice := range map[string]space.Slice{
		"detect of m on warehouse": darkMetal(t),
		"detect of m on street":    nearGlare(t),
	} {
		checkEqual(t, "objective in the reason", objectivesIn(mustHaveComponent(t, r, slice).Reason), name)
		checkEqual(t, "objective in the memory", mustRemember(t, r, slice).Of, name)
	}
	checkNote(t, r, "detect of m on warehouse (importance 1) and detect of m on street (importance 1)")
}

func TestASliceIsAssessedByTheObjectiveOfItsAnchor(t *testing.T) {
	a := &learningObjective{definition: space.Learned{ModelLine: "a"}}
	b := &learningObjective{definition: space.Learned{ModelLine: "b"}}

	for name, want := range map[string]*learningObjective{"": a, "a": a, "b": b, "c": nil} {
		got := objectiveOf(&space.Remembered{Of: name}, []*learningObjective{a, b})

		checkEqual(t, fmt.Sprintf("objective of %q", name), got, want)
	}
}

// Older rounds stored the names of objectives without their evaluation sets.
func TestAnAnchorWithoutAnEvaluationSetBelongsToTheFirstMatchingObjective(t *testing.T) {
	d := &decision{space: looptest.Shapes(), policy: newPolicy(), evidence: twoEvaluationSets(t)}
	objectives := d.objectives()

	for name, want := range map[string]*learningObjective{
		"detect of m on warehouse": objectives[0],
		"detect of m on street":    objectives[1],
		"detect of m":              objectives[0],
		"":                         objectives[0],
		"pose of m":                nil,
	} {
		got := objectiveOf(&space.Remembered{Of: name}, objectives)

		checkEqual(t, fmt.Sprintf("objective of %q", name), got, want)
	}
}

// groupsOfTen returns groups of ten real rows, such as the frames of a clip. All rows of a group fail, or none does.
func groupsOfTen(groups uint32, fails func(group uint32) bool) *evidence.Evidence {
	var lines []evidence.Line
	for group := range groups {
		l := realLine(10, 0, 0)
		l.Group = group + 1
		if fails(group) {
			l.Failures = 10
		}
		lines = append(lines, l)
	}
	return sortedEvidence(lines...)
}

func TestAGroupWhoseRowsFailTogetherCountsAsOneRow(t *testing.T) {
	e := groupsOfTen(20, func(group uint32) bool { return group%4 == 0 })
	d := decision{space: looptest.OneFactor(2), policy: newPolicy(), evidence: e, round: &space.Round{}}

	got := d.objectives()[0].count(levelSlice(0, 0), nil)

	checkEqual(t, "rows", got.rows, 200)
	checkEqual(t, "groups", got.groups, 20)
	checkNear(t, "effective rows of the newest version", got.newest.rows, 20, .5)
	checkAlmostEqual(t, "failure rate of the newest version", got.newest.rate(), .25)
	checkAlmostEqual(t, "effective rows of all versions", got.allVersions.rows, 20)
	checkAlmostEqual(t, "effective failures of all versions", got.allVersions.failures, 5)
}

// An anchor is taken from one of these counts, and later compared with the other.
func TestGroupsCountAlikeForTheNewestVersionAndForAllVersions(t *testing.T) {
	e := groupsOfTen(40, func(group uint32) bool { return group%2 == 1 })
	d := decision{policy: newPolicy(), evidence: e}

	got := d.objectives()[0].count(nil, nil)

	checkNear(t, "effective rows of the newest version", got.newest.rows, 40, 2)
	checkNear(t, "effective rows of all versions", got.allVersions.rows, got.newest.rows, 1e-9)
	checkNear(t, "effective failures of all versions", got.allVersions.failures, got.newest.failures, 1e-9)
}

func TestEquallySevereRowsOfAGroupAreFullyCorrelatedEvenWithoutFailures(t *testing.T) {
	e := &evidence.Evidence{Severity: []int64{}, Squares: []int64{}}
	for group := range uint32(40) {
		severity := int64(group%4) * evidence.MicroUnits / 4
		l := realLine(10, 0, 0)
		l.Group = group + 1
		l.Severity = 10 * severity
		l.Squares = 10 * (severity * severity / evidence.MicroUnits)
		e.Append(l)
	}

	checkNear(t, "intraclass correlation", evidence.IntraclassCorrelation(e), 1, 1e-6)
}
