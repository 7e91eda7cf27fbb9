package program

import (
	"strings"
	"testing"
	"time"

	"hone/gpuworker/program/timestamps"
	"hone/internal/lists"
)

func TestMembersAreNotNamedAfterTheTimeOfTheCall(t *testing.T) {
	now := time.Date(2026, 12, 1, 9, 0, 0, 0, time.UTC)
	for paths, want := range map[string]string{
		"sample_20261201_083015_123456_image.nii.gz sample_20261201_083015_123456_label.nii.gz": "sample_image.nii.gz sample_label.nii.gz",

		"2026-12-01T08:30:15Z.png":            "file.png",
		"2026-11-30_23-59-01/depth.npy":       "depth.npy",
		"clip-20261201-0830.mp4":              "clip.mp4",
		"1796113815123_view_001.png":          "view_001.png",
		"view_20261201_083015_001.png":        "view_001.png",
		"IMG_20200101_120000.jpg":             "img_20200101_120000.jpg",
		"1234567890.json":                     "1234567890.json",
		"20261201_0830.png 20261201_0831.png": "20261201_0830.png 20261201_0831.png",
	} {
		names := lists.Map(timestamps.Remove(strings.Fields(paths), now), func(path string) string { return memberName(path, 7) })
		if got := strings.Join(names, " "); got != want {
			t.Errorf("%s becomes %s, want %s", paths, got, want)
		}
	}
}
