package mediafile

import (
	"strings"
	"testing"

	"hone/loop"
)

func TestUncheckedNamesEachKindOfFileOnce(t *testing.T) {
	for _, c := range []struct{ files, gates, want string }{
		{"image.png mask.png boxes.json caption.txt hone-call.zip", "", ""},
		{"image.png video.mp4", "format@2 blank@2",
			`No gate checks video.mp4. ` +
				`Add the gate media: write "gates: [format, blank, media]" in the campaign's file, or pass --gates to hone make.`},
		{"image.png video.mp4 side.png", "media@1+ab12", ""},
		{"depth_00001.tiff depth_00002.tiff image.png", "", "No gate checks depth_*.tiff. "},
		{"image.nii.gz", "organs", "No built-in gate checks image.nii.gz. "},
		{"image.png points.ply", "media", "No gate reads points.ply. "},
		{"image.png side.avif", "media", "No gate reads side.avif. "},
		{"image.png points.ply", "points", ""},
	} {
		got := Unchecked(Named(strings.Fields(c.files)), strings.Fields(c.gates))
		if !strings.HasPrefix(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s with the gates [%s]: %q, want %q", c.files, c.gates, got, c.want)
		}
	}
}

func TestAPictureStandsInForAMissingImage(t *testing.T) {
	for files, want := range map[string]string{
		"image.png video.mp4":        "",
		"depth.mp4 vision.mp4":       "vision.mp4",
		"a_label.nii.gz scan.NII.GZ": "scan.NII.GZ",
		"1.dcm 2.dcm 3.dcm":          "2.dcm",
		"dcm":                        "dcm",
		"mask.npy":                   "mask.npy",
		"text.txt":                   "",
	} {
		if m, _ := StandIn(Named(strings.Fields(files))); m.Ext != want {
			t.Errorf("%s: %q, want %q", files, m.Ext, want)
		}
	}
}

func TestDICOMIsKnownWithoutAnExtension(t *testing.T) {
	if kind := KindOf(loop.Member{Ext: "IM0001", Bytes: append(make([]byte, 128), "DICM"...)}); kind != DICOM {
		t.Errorf("kind %q", kind)
	}
}
