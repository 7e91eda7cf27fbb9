package upkeep

import (
	"context"
	"slices"
	"testing"
)

// deltaCollection has one delta, which copies the rows of an old pack from its base.
type deltaCollection struct {
	Collection
	reads int
}

func (c *deltaCollection) Packs(_ context.Context, _ string, listed map[string]bool, _ map[string]int) ([]string, error) {
	c.reads++
	if listed["base"] {
		return []string{"base", "new pack"}, nil
	}
	return []string{"base", "old pack", "new pack"}, nil
}

// C18: a snapshot that does not list a delta's base keeps the base's packs, although the state skipped them.
func TestOnlyCompletePackListsAreCached(t *testing.T) {
	lake := &deltaCollection{}
	cache := packLists{}
	if _, err := cache.packs(t.Context(), lake, "delta", map[string]bool{"base": true, "delta": true}, nil); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		packs, err := cache.packs(t.Context(), lake, "delta", map[string]bool{"delta": true}, nil)
		if err != nil || !slices.Contains(packs, "old pack") || lake.reads != 2 {
			t.Errorf("packs %q after %d reads, error %v; want the old pack after 2 reads", packs, lake.reads, err)
		}
	}
}
