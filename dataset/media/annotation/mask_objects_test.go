package annotation

import (
	"bytes"
	"fmt"
	"image"
	"image/color"
	"image/jpeg"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"golang.org/x/image/draw"

	"hone/internal/lists"
	"hone/loop"
)

// sampleWith returns a sample whose only label is a mask of some size.
func sampleWith(t *testing.T, size image.Rectangle, mask []byte) []loop.Member {
	return []loop.Member{{Ext: "image.png", Bytes: encoded(t, image.NewGray(size))}, {Ext: "mask.png", Bytes: mask}}
}

// squares returns a mask with a row of separate squares, which have these values.
func squares(values ...uint8) *image.Gray {
	mask := image.NewGray(image.Rect(0, 0, 96, 32))
	for i, value := range values {
		fill(mask, image.Rect(6+30*i, 6, 26+30*i, 26), value)
	}
	return mask
}

func resized(mask image.Image) image.Image {
	large := image.NewGray(image.Rect(0, 0, 250, 110))
	draw.BiLinear.Scale(large, large.Rect, mask, mask.Bounds(), draw.Src, nil)
	small := image.NewGray(mask.Bounds())
	draw.CatmullRom.Scale(small, small.Rect, large, large.Rect, draw.Src, nil)
	return small
}

func compressed(mask image.Image) []byte {
	var file bytes.Buffer
	_ = jpeg.Encode(&file, mask, nil)
	return file.Bytes()
}

func TestAMaskHasTheObjectsThatItsValuesMean(t *testing.T) {
	binary := MaskMeaning{Kind: Binary}
	named := func(names map[MaskValue]string) MaskMeaning { return MaskMeaning{Kind: Classes, Names: names} }
	inverted := squares()
	fill(inverted, inverted.Rect, 255)
	fill(inverted, image.Rect(6, 6, 26, 26), 0)
	coloured := image.NewRGBA(inverted.Rect)
	draw.Draw(coloured, image.Rect(6, 6, 26, 26), image.NewUniform(color.RGBA{R: 255, A: 255}), image.Point{}, draw.Src)
	fill(coloured, image.Rect(36, 6, 56, 26), 255)
	layers := squares()
	for i := range 4 {
		fill(layers, image.Rect(6, 6, 26, 26).Inset(i), uint8(40+40*i))
	}
	red, _ := ParseMaskValue("#ff0000")

	for name, c := range map[string]struct {
		mask    []byte
		meaning MaskMeaning
		// want has each object's class and width, or the error.
		want, doubt string
	}{
		"one region":              {encoded(t, squares(255)), MaskMeaning{}, "object 20", ""},
		"undeclared regions":      {encoded(t, squares(1, 1)), MaskMeaning{}, "object 50", "2 separate regions have the value 1"},
		"undeclared values":       {encoded(t, squares(85, 170)), MaskMeaning{}, "object 20, object 20", "85, 170 may be classes"},
		"undeclared background":   {encoded(t, inverted), MaskMeaning{}, "object 96", "255: background}"},
		"undeclared colours":      {encoded(t, coloured), MaskMeaning{}, "it has colours, such as 255, #ff0000", ""},
		"instances":               {encoded(t, squares(1, 1, 2)), MaskMeaning{Kind: Instances}, "object 50, object 20", ""},
		"binary":                  {encoded(t, squares(1, 1, 2)), binary, "object 20, object 20, object 20", ""},
		"classes":                 {encoded(t, squares(2, 1, 2)), MaskMeaning{Kind: Classes}, "1 20, 2 20, 2 20", ""},
		"named classes":           {encoded(t, squares(1, 255)), named(map[MaskValue]string{1: "cell", 255: Ignored}), "cell 20", ""},
		"named colours":           {encoded(t, coloured), named(map[MaskValue]string{red: "a", 255: "b"}), "b 20, a 20", ""},
		"a class of the value 0":  {encoded(t, inverted), named(map[MaskValue]string{0: "hole", 255: Background}), "hole 20", ""},
		"a value without a name":  {encoded(t, squares(1, 3)), named(map[MaskValue]string{1: "cell"}), "it has the value 3", ""},
		"thin layers":             {encoded(t, layers), MaskMeaning{}, "object 20, object 18, object 16, object 14", "may be classes"},
		"a smoothed edge":         {encoded(t, resized(squares(255))), MaskMeaning{}, "object 20", ""},
		"a smoothed, dark edge":   {encoded(t, resized(squares(100))), MaskMeaning{}, "object 20", ""},
		"JPEG":                    {compressed(squares(255, 255)), binary, "object 20, object 20", ""},
		"JPEG of class numbers":   {compressed(squares(1, 2)), MaskMeaning{}, "too dark", ""},
		"smoothed, with 2 values": {encoded(t, resized(squares(100, 200))), MaskMeaning{}, "between the values 100, 200", ""},
	} {
		picture, err := c.meaning.Read(sampleWith(t, inverted.Rect, c.mask))
		if err != nil {
			if !strings.Contains(err.Error(), c.want) {
				t.Errorf("%s: %v, want %s", name, err, c.want)
			}
			continue
		}

		got := strings.Join(lists.Map(picture.Objects, func(o Object) string { return fmt.Sprint(o.Class, " ", o.Box.Width) }), ", ")
		reason := picture.MaskDoubt.Reason
		if got != c.want || !strings.Contains(reason, c.doubt) || (reason == "") != (c.doubt == "") {
			t.Errorf("%s has %s with the doubt %q, want %s with %q", name, got, reason, c.want, c.doubt)
		}
	}
}

func TestManySmallInstancesAreNoSmoothedEdge(t *testing.T) {
	mask := image.NewGray(image.Rect(0, 0, 60, 30))
	for i := range 200 {
		fill(mask, image.Rect(i%20*3, i/20*3, i%20*3+3, i/20*3+3), uint8(i+1))
	}
	picture, err := Read(sampleWith(t, mask.Rect, encoded(t, mask)))
	if err != nil || len(picture.Objects) != 200 {
		t.Errorf("got %v, %v", picture, err)
	}
}

func TestSteeringSeesThinStructuresButNoBackground(t *testing.T) {
	cross := squares()
	fill(cross, image.Rect(0, 9, 96, 10), 255)
	fill(cross, image.Rect(9, 0, 10, 32), 255)
	onGrey := squares()
	fill(onGrey, onGrey.Rect, 2)
	fill(onGrey, image.Rect(6, 6, 26, 26), 1)

	for width, mask := range map[float64]image.Image{96: cross, 20: onGrey} {
		members := sampleWith(t, cross.Rect, encoded(t, mask))
		located, _ := Locate(members)
		if len(located) != 1 || located[0].Box.Width != width || Summarise(members, nil).Objects != 1 {
			t.Errorf("got %v, want one object that is %g wide", located, width)
		}
	}
}

// floodAreas returns the areas of a mask's 8-connected regions of one value, sorted.
func floodAreas(mask *image.Gray) (areas []int) {
	var flood func(x, y int, value uint8) int
	flood = func(x, y int, value uint8) int {
		if mask.GrayAt(x, y).Y != value {
			return 0
		}
		mask.SetGray(x, y, color.Gray{})
		return 1 + lists.Sum(lists.Tabulate(9, func(i int) int { return flood(x+i%3-1, y+i/3-1, value) }))
	}
	for i := range mask.Pix {
		if mask.Pix[i] != 0 {
			areas = append(areas, flood(i%mask.Stride, i/mask.Stride, mask.Pix[i]))
		}
	}
	return slices.Sorted(slices.Values(areas))
}

func TestRegionsAreThoseOfAFloodFill(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 500 {
		mask := image.NewGray(image.Rect(0, 0, 1+random.IntN(9), 1+random.IntN(9)))
		for i := range mask.Pix {
			mask.Pix[i] = uint8(max(0, random.IntN(5)-2))
		}
		picture, err := MaskMeaning{Kind: Classes}.Read(sampleWith(t, mask.Rect, encoded(t, mask)))
		if err != nil {
			t.Fatal(err)
		}

		areas := lists.Map(picture.Objects, func(o Object) int { return (&maskObject{Object: o}).area() })
		slices.Sort(areas)
		if want := floodAreas(mask); !slices.Equal(areas, want) {
			t.Fatalf("the areas are %v, want %v", areas, want)
		}
	}
}

func BenchmarkMask(b *testing.B) {
	mask := image.NewGray(image.Rect(0, 0, 1024, 1024))
	for i := range 20 {
		fill(mask, image.Rect(50*i, 40*i, 50*i+45, 40*i+200), uint8(i+1))
	}
	members := []loop.Member{{Ext: "image.png", Bytes: encoded(b, mask)}, {Ext: "mask.png", Bytes: encoded(b, mask)}}

	for name, read := range map[string]func(){
		"decode":    func() { _, _ = decodeImage(members[1]) },
		"Read":      func() { _, _ = Read(members) },
		"Locate":    func() { Locate(members) },
		"Summarise": func() { Summarise(members, mask) },
	} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				read()
			}
		})
	}
}
