package annotation

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"image"
	"image/color"
	"image/png"
	"strings"
	"testing"

	"hone/loop"
)

func encoded(t testing.TB, picture image.Image) []byte {
	t.Helper()
	var out bytes.Buffer
	if err := png.Encode(&out, picture); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

// plane is a mask of the values of its rows, as digits.
func plane(rows ...string) *image.Gray {
	p := image.NewGray(image.Rect(0, 0, len(rows[0]), len(rows)))
	for y, row := range rows {
		for x, digit := range row {
			p.SetGray(x, y, color.Gray{Y: uint8(digit - '0')})
		}
	}
	return p
}

func TestKindOf(t *testing.T) {
	for name, want := range map[string]Kind{"image.png": Image, "image.jpg": Image, "boxes.json": Boxes, "class.txt": Class, "depth.png": Depth,
		"image.pgm": "", "depth.npy": "", "label.json": "", "image": "", "boxes.old.json": ""} {
		if got := KindOf(name); got != want {
			t.Errorf("%s is %q, want %q", name, got, want)
		}
	}
}

// The N-th object of each file is one, and has the mask's value N.
func TestRead(t *testing.T) {
	read := func(files ...string) string {
		members := []loop.Member{{Ext: "image.png", Bytes: encoded(t, image.NewRGBA(image.Rect(0, 0, 4, 3)))}}
		for i := 0; i < len(files); i += 2 {
			content := []byte(files[i+1])
			if files[i] == "mask.png" {
				content = encoded(t, plane(strings.Split(files[i+1], " ")...))
			}
			members = append(members, loop.Member{Ext: files[i], Bytes: content})
		}

		p, err := Read(members)
		if err = cmp.Or(err, CheckAll(members)); err != nil {
			return problemOf(err)
		}

		out := p.Class
		for _, o := range p.Objects {
			out += fmt.Sprintf("%s%v%v ", o.Class, o.Box, o.Runs)
		}
		return strings.TrimSpace(out)
	}

	boxes := `[{"class":"nut","box":[1,0,2,2.5]},{"class":"bolt","box":[0,0,1,1],"seen":0.5}]`
	for _, c := range []struct {
		files []string
		want  string
	}{
		{[]string{}, ""},
		{[]string{"class.txt", "nut\n"}, "nut"},
		{[]string{"class.json", `"nut"`}, "nut"},
		{[]string{"boxes.json", `[]`}, ""},
		{[]string{"boxes.json", boxes}, "nut{1 0 2 2.5}[] bolt{0 0 1 1}[]"},
		{[]string{"boxes.json", boxes, "mask.png", "2110 0110 0000"}, "nut{1 0 2 2.5}[{3 2} {6 2}] bolt{0 0 1 1}[{0 1}]"},
		{[]string{"mask.png", "3000 0110 0110"}, "object{1 1 2 2}[{4 2} {7 2}] object{0 0 1 1}[{0 1}]"},
		{[]string{"keypoints.json", `[{"class":"hand","points":{"tip":[1,2],"thumb":[3,0.5],"palm":null}}]`}, "hand{1 0.5 2 1.5}[]"},
		{[]string{"boxes.json", `[{"class":"nut","box":[-0.5,0,5,1]}]`}, "nut{0 0 4 1}[]"}, // within a pixel

		{[]string{"boxes.json", `[{"class":"nut","box":[2,0,4,1]}]`}, "boxes.json: the box of object 1, nut, is outside the image of 4 x 3 pixels"},
		{[]string{"boxes.json", `[{"class":"nut","box":[4.2,0,0.5,1]}]`}, "boxes.json: the box of object 1, nut, is outside the image of 4 x 3 pixels"},
		{[]string{"boxes.json", `[{"class":"nut","box":[2,0,0,1]}]`}, "boxes.json: the box of object 1, nut, has a size of 0 x 1"},
		{[]string{"boxes.json", `[{"class":"nut","box":[2,0,1]}]`}, "boxes.json: a box is [x, y, width, height] in pixels, not [2,0,1]"},
		{[]string{"boxes.json", `[{"box":[2,0,1,1]}]`}, "boxes.json: object 1 has no class or no box"},
		{[]string{"boxes.json", `{"part":"nut"}`}, "boxes.json: it is a JSON object"},
		{[]string{"boxes.json", `null`}, "boxes.json: it is null"},
		{[]string{"keypoints.json", `[{"class":"hand","points":{"tip":[9,2]}}]`}, "keypoints.json: the point tip of object 1, hand, is outside the image of 4 x 3 pixels"},
		{[]string{"boxes.json", `[{"class":"hand","box":[0,0,1,1]}]`, "keypoints.json", `[{"class":"hand","points":{"tip":[9,2]}}]`}, "keypoints.json: the point tip of object 1, hand, is outside the image of 4 x 3 pixels"},
		{[]string{"boxes.json", `[{"class":"hand","box":[2,0,4,1]}]`, "keypoints.json", `[{"class":"hand","points":{"tip":[1,2]}}]`}, "boxes.json: the box of object 1, hand, is outside the image of 4 x 3 pixels"},
		{[]string{"boxes.json", boxes, "keypoints.json", `[{"class":"nut","points":{"tip":[1,2]}}]`}, "keypoints.json: it has 1 objects, and boxes.json has 2"},
		{[]string{"boxes.json", boxes, "mask.png", "3000 0110 0110"}, "mask.png: it has the value 3, and there are 2 objects"},
		{[]string{"mask.png", "30 01"}, "mask.png: it has 2 x 2 pixels, and image.png 4 x 3"},
		{[]string{"class.txt", "nut\nbolt"}, "class.txt: it is not the name of a class"},
	} {
		if got := read(c.files...); got != c.want {
			t.Errorf("%q: %s\nwant %s", c.files, got, c.want)
		}
	}
}

func TestCheck(t *testing.T) {
	colourful, gray := encoded(t, image.NewRGBA(image.Rect(0, 0, 1, 1))), encoded(t, plane("1"))
	for _, c := range []struct {
		name    string
		content []byte
		want    string
	}{
		{"image.png", colourful, ""}, {"mask.png", gray, ""}, {"depth.png", gray, ""}, {"label.json", []byte("nonsense"), ""},
		{"image.png", gray[:20], "image.png: it is not a readable image"},
		{"mask.png", colourful, "mask.png: it has colours"},
	} {
		if got := problemOf(Check(c.name, c.content)); !strings.HasPrefix(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
	}
}

// For any input, reading returns either an error that names a file, or objects that are inside the image.
func FuzzRead(f *testing.F) {
	picture, mask := encoded(f, image.NewRGBA(image.Rect(0, 0, 4, 3))), encoded(f, plane("2110", "0110", "0000"))
	f.Add([]byte(`[{"class":"nut","box":[1,0,2,2.5]},{"class":"a","box":[0,0,1,1]}]`), []byte(`[{"class":"nut","points":{"a":[1,1]}},{"class":"a","points":{"a":null}}]`), mask)
	f.Add([]byte(`[]`), []byte(`[]`), picture)
	f.Fuzz(func(t *testing.T, boxes, keypoints, mask []byte) {
		p, err := Read([]loop.Member{{Ext: "boxes.json", Bytes: boxes}, {Ext: "image.png", Bytes: picture}, {Ext: "keypoints.json", Bytes: keypoints}, {Ext: "mask.png", Bytes: mask}})
		if err != nil {
			if problemOf(err) == "" {
				t.Errorf("%v names no file", err)
			}
			return
		}

		for _, o := range p.Objects {
			if o.Class == "" || !(o.Box.X >= 0 && o.Box.Y >= 0 && o.Box.X+o.Box.Width <= 4 && o.Box.Y+o.Box.Height <= 3) {
				t.Errorf("%+v", o)
			}
		}
	})
}

// problemOf returns the file name and the problem of a validation error, without the remedy. It returns "" if err is not
// a *loop.Error.
func problemOf(err error) string {
	if refused, ok := errors.AsType[*loop.Error](err); ok {
		return refused.Field + ": " + refused.Problem
	}
	return ""
}
