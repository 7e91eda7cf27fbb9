package warm

import (
	"fmt"
	"slices"
	"testing"
)

func auditedCalls(firstSeed uint64, levels int) (positions []int) {
	var plan auditPlan
	for i := range 10_000 {
		if plan.selects(&Call{Seed: firstSeed + uint64(i), Levels: []string{fmt.Sprint(i % levels)}}, smallLibrary) {
			positions = append(positions, i)
		}
	}
	return positions
}

func TestTheSeedsChooseTheAuditedCalls(t *testing.T) {
	if !slices.Equal(auditedCalls(1, 1), auditedCalls(1, 1)) || slices.Equal(auditedCalls(1, 1), auditedCalls(99_999, 1)) {
		t.Error("equal seeds must give equal audits, and other seeds others")
	}
}

func TestOneToTwoPercentOfCallsAreAuditedWhateverTheNumberOfLevels(t *testing.T) {
	for _, levels := range []int{1, 5000} {
		if got := len(auditedCalls(1, levels)); got < 100 || got > 200 {
			t.Errorf("%d levels: %d of 10,000 calls", levels, got)
		}
	}
}
