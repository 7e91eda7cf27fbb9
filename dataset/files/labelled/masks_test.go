package labelled

import (
	"bytes"
	"image"
	"image/color"
	"image/draw"
	"image/gif"
	"image/jpeg"
	"image/png"
	"math/rand/v2"
	"path"
	"strings"
	"testing"

	"hone/dataset/files/importing/folder"
	"hone/dataset/files/realdata"
)

// maskFile returns a mask of 40 x 20 pixels in the format of a file's name. Its object has the given width.
func maskFile(name string, width int) string {
	mask := image.NewPaletted(image.Rect(0, 0, 40, 20), color.Palette{color.Black, color.White})
	draw.Draw(mask, image.Rect(3, 3, 3+width, 13), image.White, image.Point{}, draw.Src)

	var file bytes.Buffer
	switch path.Ext(name) {
	case ".gif":
		_ = gif.Encode(&file, mask, nil)
	case ".jpg":
		_ = jpeg.Encode(&file, mask, nil)
	default:
		_ = png.Encode(&file, mask)
	}
	return file.String()
}

func texturedPhotograph() string {
	img := image.NewGray(image.Rect(0, 0, 40, 20))
	random := rand.New(rand.NewPCG(1, 2))
	for i := range img.Pix {
		img.Pix[i] = uint8(50 + random.IntN(150))
	}
	var file bytes.Buffer
	_ = jpeg.Encode(&file, img, nil)
	return file.String()
}

func TestHoneNamesTheLineThatPairsMasksWithTheirImages(t *testing.T) {
	// In each layout, # is the number of an example.
	for _, c := range []struct {
		image, mask string
		want        folder.MaskPatterns
	}{
		{"#.jpg", "#_gt.png", folder.MaskPatterns{Files: "*_gt.png"}},
		{"images/#.jpg", "masks/#.jpg", folder.MaskPatterns{Files: "masks/*.jpg"}},
		{"Original/#.jpg", "Ground Truth/#.png", folder.MaskPatterns{Files: "Ground Truth/*.png"}},
		{"img_#.jpg", "gt_#.png", folder.MaskPatterns{Files: "gt_*.png", Images: "img_*.jpg"}},
		{"a/#_training.jpg", "b/#_manual1.gif", folder.MaskPatterns{Files: "b/*_manual1.gif", Images: "a/*_training.jpg"}},
		{"case#/photo.jpg", "case#/truth.png", folder.MaskPatterns{Files: "truth.png", Images: "photo.jpg"}},
		{"rgb/town#/#_rgb.jpg", "gt/town#/#_ids.png", folder.MaskPatterns{Files: "*_ids.png", Images: "*_rgb.jpg"}},
	} {
		written := files{}
		for number, width := range map[string]int{"21": 10, "22": 20} {
			written[strings.ReplaceAll(c.image, "#", number)] = texturedPhotograph()
			written[strings.ReplaceAll(c.mask, "#", number)] = maskFile(c.mask, width)
		}
		dir := written.write(t, t.TempDir())

		options := realdata.Options{Format: "coco"}
		if _, err := Read(dir, options); err == nil || !strings.Contains(err.Error(), c.want.String()) {
			t.Errorf("%s without the key: %v, want %s", c.mask, err, c.want)
		}

		options.Masks.MaskPatterns = c.want
		set, err := Read(dir, options)
		if err != nil {
			t.Fatalf("%s: %v", c.mask, err)
		}
		examples := set.Source.Examples
		if len(examples) != 2 || examples[0].Objects[0].Box.Width != 10 || examples[1].Objects[0].Box.Width != 20 {
			t.Errorf("%s gives %v", c.mask, examples)
		}

		options.Format = "files"
		set, _ = Read(dir, options)
		content, _ := set.Examples[0].Load()
		if _, err := png.Decode(bytes.NewReader(content.Members[1].Bytes)); err != nil || content.Members[1].Ext != "mask.png" {
			t.Errorf("%s becomes %s: %v", c.mask, content.Members[1].Ext, err)
		}
	}
}

func TestTheLineFitsAllSplitsAndKindsOfMasks(t *testing.T) {
	written := files{}
	for number, split := range map[string]string{"01": "test", "02": "test", "21": "training", "22": "training"} {
		written[split+"/images/"+number+"_"+split+".jpg"] = texturedPhotograph()
		written[split+"/first/"+number+"_manual1.gif"] = maskFile(".gif", 9)
		written[split+"/second/"+number+"_manual2.gif"] = maskFile(".gif", 8)
	}
	dir := written.write(t, t.TempDir())
	const line = `"masks: {files: 'first/*_manual1.gif', images: 'images/*_*.jpg'}"`

	for _, patterns := range []folder.MaskPatterns{{}, {Files: "*_manual1.gif", Images: "*_training.jpg"}} {
		_, err := Read(dir, realdata.Options{Format: "coco", Masks: realdata.Masks{MaskPatterns: patterns}})
		if err == nil || !strings.Contains(err.Error(), line) {
			t.Errorf("with %s: %v, want %s", patterns, err, line)
		}
	}
}

func TestDeclaredMasksAreAccountedFor(t *testing.T) {
	written := files{"1.jpg": texturedPhotograph(), "2.jpg": texturedPhotograph()}
	for _, name := range []string{"1_a.png", "1_b.png", "3_a.png"} {
		written[name] = maskFile(name, 9)
	}
	dir := written.write(t, t.TempDir())

	for pattern, want := range map[string]string{
		"*_a.png":   "masks without an image of their name (1), such as 3_a.png",
		"*_?.png":   "both 1_a.png and 1_b.png belong to 1.jpg",
		"1_(?).png": "no image has the name of a mask",
	} {
		options := realdata.Options{Format: "coco"}
		options.Masks.Files = pattern
		set, err := Read(dir, options)
		var said []string
		if err == nil {
			_, said = set.Source.Remarks()
		} else {
			said = []string{err.Error()}
		}
		if !strings.Contains(strings.Join(said, " "), want) {
			t.Errorf("%s: %s, want %s", pattern, said, want)
		}
	}
}
