package cachefile

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestOnlyAWholeFileOfTheSameVersionHasResults(t *testing.T) {
	path := filepath.Join(t.TempDir(), "cache")
	saved := []int{1, 2, 3}
	Save(path, "1", saved)
	if got := Load[[]int](path, "1"); !slices.Equal(got, saved) {
		t.Fatalf("got %v", got)
	}
	if got := Load[[]int](path, "2"); got != nil {
		t.Errorf("another version gets %v", got)
	}

	whole, _ := os.ReadFile(path)
	for i := range whole {
		flipped := slices.Clone(whole)
		flipped[i] ^= 2
		for _, damaged := range [][]byte{flipped, whole[:i]} {
			if err := os.WriteFile(path, damaged, 0o600); err != nil {
				t.Fatal(err)
			}
			if got := Load[[]int](path, "1"); got != nil {
				t.Errorf("damage at byte %d gives %v", i, got)
			}
		}
	}
}

func TestAFailedSaveLeavesNoEarlierResults(t *testing.T) {
	path := filepath.Join(t.TempDir(), "cache")
	Save(path, "1", []int{1})
	Save(path, "1", func() {})
	if _, err := os.Stat(path); err == nil {
		t.Error("the file remains")
	}
}
