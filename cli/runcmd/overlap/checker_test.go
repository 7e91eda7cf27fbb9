package overlap

import (
	"image"
	"image/png"
	"strings"
	"testing"

	"hone/cli/runcmd/foldertest"
	"hone/cli/runcmd/project"
)

func writeImage(t *testing.T, name string, grey uint8, compression png.CompressionLevel) {
	t.Helper()
	pixels := image.NewGray(image.Rect(0, 0, 8, 8))
	pixels.Pix[0] = grey
	var content strings.Builder
	foldertest.Must(t, (&png.Encoder{CompressionLevel: compression}).Encode(&content, pixels))
	foldertest.AppendTo(t, name, content.String())
}

func TestASteeringImageIsRecognisedUnderAnotherNameAndEncoding(t *testing.T) {
	for grey, wantOverlap := range map[uint8]bool{1: true, 2: false} {
		foldertest.EnterEmptyProject(t)
		writeImage(t, "photos/a.png", 1, png.BestCompression)
		writeImage(t, "test/b.png", grey, png.NoCompression)
		checker := NewChecker(new(project.Project), nil, t.Logf)
		foldertest.Must(t, checker.Load(t.Context(), "photos", "", []string{"test"}))

		sets, err := checker.OverlappingSets(t.Context(), "model", []Example{{Example: "b"}}, nil)

		if err != nil || (len(sets) > 0) != wantOverlap {
			t.Errorf("got the overlapping sets %v and the error %v; want an overlap: %t", sets, err, wantOverlap)
		}
	}
}
