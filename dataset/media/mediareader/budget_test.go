package mediareader

import "testing"

func TestTheProcessesStayWithinTheirMemory(t *testing.T) {
	defer LimitMemory(maxMemory, maxMemory)
	for _, limit := range []int64{1 << 30 / 3, 4 << 30 / 3, 64 << 30} {
		LimitMemory(limit, limit)
		b := currentBudget.Load()
		if b.processes < 1 || b.share < minShare || b.processes*b.share > limit || b.single > min(limit, maxMemory) {
			t.Errorf("%d MiB are divided as %+v", limit>>20, b)
		}
	}
}
