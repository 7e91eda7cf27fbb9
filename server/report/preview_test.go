package report

import (
	"image"
	"image/color"
	"strings"
	"testing"
	"unicode/utf8"

	"hone/api"
	"hone/loop"
)

// scan is a 16-bit image whose three pixels have the values 1000, 1100 and 1400.
func scan(t *testing.T) []loop.Member {
	picture := image.NewGray16(image.Rect(0, 0, 3, 1))
	for x, value := range []uint16{1000, 1100, 1400} {
		picture.SetGray16(x, 0, color.Gray16{Y: value})
	}
	return []loop.Member{{Ext: "image.png", Bytes: encoded(t, picture)}}
}

func TestWindowAndLevel(t *testing.T) {
	for how, want := range map[Drawing][3]uint32{
		{Size: 16}:                           {0, 63, 255},
		{Size: 16, Window: 200, Level: 1100}: {0, 127, 255},
		{Size: 16, Window: 100, Level: 1400}: {0, 0, 127},
		{Size: 16, Window: 4000, Level: 0}:   {191, 198, 217},
	} {
		picture, err := Draw(scan(t), how)
		if err != nil {
			t.Fatal(err)
		}
		for x := range want {
			if grey, _, _, _ := picture.At(x, 0).RGBA(); grey>>8 != want[x] {
				t.Errorf("%+v: pixel %d is %d, want %d", how, x, grey>>8, want[x])
			}
		}
	}
}

func TestPreview(t *testing.T) {
	boxes := loop.Member{Ext: "boxes.json", Bytes: []byte(`[{"class": "nut", "box": [0, 0, 1, 1]}, {"class": "nut", "box": [1, 0, 1, 1]}]`)}
	got := Preview(append(scan(t), boxes))
	if want := (api.PreviewImage{Member: "image.png", Width: 3, Height: 1, Bits: 16, Low: 1000, High: 1400}); got.Image == nil || *got.Image != want {
		t.Errorf("image %+v", got.Image)
	}
	if len(got.Objects) != 1 || got.Objects[0].Count != 2 || got.Files[0].Text != "" || got.Files[1].Text != string(boxes.Bytes) || got.Problem != "" {
		t.Errorf("%+v", got)
	}

	got = Preview([]loop.Member{{Ext: "text.txt", Bytes: []byte(strings.Repeat("∧", previewBytes))}})
	if file := got.Files[0]; got.Image != nil || !file.Truncated || len(file.Text) > previewBytes || !utf8.ValidString(file.Text) {
		t.Errorf("a long text has %d bytes", len(file.Text))
	}
	whole := scan(t)[0].Bytes
	if got = Preview([]loop.Member{{Ext: "image.png", Bytes: whole[:len(whole)-20]}}); got.Image != nil || got.Problem == "" {
		t.Errorf("a broken image: %+v", got)
	}
}
