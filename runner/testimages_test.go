package runner_test

import (
	"slices"
	"testing"

	"hone/dataset/files/importing"
	"hone/dataset/files/realdata"
	"hone/internal/lists"
	"hone/loop"
	"hone/runner/project/foldertest"
	"hone/runner/userdata/testimages"
)

// These tests of package testimages are here because a binary of their own would take long to link.

func chooseTestImages(t *testing.T, sources []string, budget int, examples ...testimages.Example) []string {
	t.Helper()
	truth := testimages.ReadTruth(sources, realdata.Options{Format: "imagefolder"})
	isErased := func(members []loop.Member) bool { return string(members[0].Bytes) == turned(photograph()) }
	chosen := truth.Choose(t.Context(), examples, isErased, int64(budget))
	return lists.Map(chosen, func(p importing.Prepared) string { return p.Name })
}

func TestOnlyACertainImageOfTheEvaluationDataIsSentC53(t *testing.T) {
	foldertest.EnterEmptyProject(t)
	for name, content := range map[string]string{
		"val/nut/1.jpg":       photograph(),
		"val/nut/2.jpg":       photograph(),
		"val/nut/3.jpg":       photograph(),
		"val/bolt/3.jpg":      photograph(),
		"val/bolt/erased.jpg": turned(photograph()),
		"val/bolt/broken.jpg": "no image",
		"test/nut/2.jpg":      photograph(),
		"test/bolt/4.jpg":     photograph(),
		"other/nut/1.jpg":     photograph() + "more",
		"private/face.jpg":    photograph(),
	} {
		foldertest.AppendTo(t, name, content)
	}

	for example, isSent := range map[testimages.Example]bool{
		{Name: "val/nut/2.jpg"}:              true,
		{Name: "./test/nut/2.jpg"}:           true,
		{Name: "/gone/data/val/nut/1.jpg"}:   true,
		{Name: "1.jpg", Label: "Nut"}:        true,
		{Name: "1.jpg", Label: "bolt"}:       false,
		{Name: "1"}:                          false, // a position
		{Name: "nut/2.jpg"}:                  false, // both folders have it
		{Name: "3.jpg"}:                      false,
		{Name: "other/nut/1.jpg"}:            false,
		{Name: "private/face.jpg"}:           false,
		{Name: "val/../private/face.jpg"}:    false,
		{Name: "val/bolt/erased.jpg"}:        false,
		{Name: "val/bolt/broken.jpg"}:        false,
		{Name: "val/bolt/never-existed.jpg"}: false,
	} {
		if got := chooseTestImages(t, []string{"val", "test"}, 1<<20, example); (len(got) > 0) != isSent {
			t.Errorf("for %+v, the images %q are sent", example, got)
		}
	}
}

func TestOfALargeTestSetOnlyTheFirstFailuresAreSent(t *testing.T) {
	foldertest.EnterEmptyProject(t)
	examples := []testimages.Example{
		{Name: "test/nut/d.jpg", IsFailed: true},
		{Name: "test/nut/c.jpg"},
		{Name: "test/bolt/b.jpg", IsFailed: true},
		{Name: "test/bolt/a.jpg", IsFailed: true},
	}
	for _, example := range examples {
		foldertest.AppendTo(t, example.Name, photograph())
	}

	for fitting, want := range map[int][]string{
		4: {"test/bolt/a.jpg", "test/bolt/b.jpg", "test/nut/c.jpg", "test/nut/d.jpg"},
		2: {"test/bolt/b.jpg", "test/nut/d.jpg"},
	} {
		if got := chooseTestImages(t, []string{"test"}, fitting*len(photograph()), examples...); !slices.Equal(got, want) {
			t.Errorf("with room for %d images, %q are sent", fitting, got)
		}
	}
}
