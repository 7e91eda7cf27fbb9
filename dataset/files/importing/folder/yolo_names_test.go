package folder

import (
	"slices"
	"testing"

	"hone/internal/lists"
)

func TestNamesInYAMLKeepTheirSpelling(t *testing.T) {
	want := []string{"007", "1.10", "1e3", "yes", "null", "0x1F", "7"}
	for _, names := range []string{
		"[007, 1.10, 1e3, yes, null, 0x1F, 7]",
		"{0: 007, 01: 1.10, 2: 1e3, 3: yes, 4: null, 5: 0x1F, 6: 7}",
	} {
		got, err := parseYOLONames("data.yaml", "kpt_names: {0: [01]}\nnames: "+names)
		if err != nil || !slices.Equal(lists.SortedValues(got.Names), want) || got.Keypoints["0"][0] != "01" {
			t.Errorf("%s: got %+v, %v", names, got, err)
		}
	}
}
