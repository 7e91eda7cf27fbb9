package importing

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"image"
	"image/color"
	"image/color/palette"
	"image/draw"
	"image/jpeg"
	"image/png"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"hone/dataset/files/importing/folder"
	"hone/dataset/media/imagefile"
	"hone/loop"
)

// halfLit fills the left half of an image with white, and the rest with black, and encodes it.
func halfLit(t *testing.T, img draw.Image, asJPEG bool) []byte {
	t.Helper()
	b := img.Bounds()
	draw.Draw(img, b, image.Black, image.Point{}, draw.Src)
	draw.Draw(img, image.Rect(0, 0, b.Dx()/2, b.Dy()), image.White, image.Point{}, draw.Src)
	var out bytes.Buffer
	encode := func() error { return png.Encode(&out, img) }
	if asJPEG {
		encode = func() error { return jpeg.Encode(&out, img, nil) }
	}
	if err := encode(); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

// imageFolder writes files, and n more small images.
func imageFolder(t *testing.T, n int, files map[string][]byte) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "real photos")
	for i := range n {
		files[fmt.Sprintf("more/%d.png", i)] = halfLit(t, image.NewGray(image.Rect(0, 0, 8, 8+i)), false)
	}

	for name, content := range files {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestImagesOfAnyKindAreStoredUprightAndSmall(t *testing.T) {
	large, small := image.Rect(0, 0, 2048, 64), image.Rect(0, 0, 400, 20)
	photo := halfLit(t, image.NewRGBA(large), true)
	const turnRight = "\xff\xe1\x00\x22Exif\x00\x00MM\x00*\x00\x00\x00\x08\x00\x01\x01\x12\x00\x03\x00\x00\x00\x01\x00\x06\x00\x00\x00\x00\x00\x00"
	dir := imageFolder(t, 20, map[string][]byte{
		"day 1/A.JPG": photo, "turned.jpeg": slices.Concat(photo[:2], []byte(turnRight), photo[2:]), "grey.jpg": halfLit(t, image.NewGray(small), true),
		"deep.png": halfLit(t, image.NewGray16(large), false), "palette.PNG": halfLit(t, image.NewPaletted(large, palette.Plan9), false),
		"alpha.png": halfLit(t, image.NewNRGBA(small), false), "small.jfif": halfLit(t, image.NewRGBA(small), true), "cut.jpg": photo[:len(photo)/2], "text.png": []byte("no image"),
		".DS_Store": {0}, "._A.JPG": {0}, ".cache/b.png": {0}, "notes.txt": {0},
	})
	images, err := FindImages(t.Context(), dir, folder.MaskPatterns{})
	if err != nil {
		t.Fatal(err)
	}

	source, err := images.Open(t.Context(), func() {})
	if err != nil {
		t.Fatal(err)
	}
	defer source.Close()

	if skipped := images.Skipped; len(skipped) != 2 || !strings.HasPrefix(skipped[0], "text.png") || !strings.HasPrefix(skipped[1], "cut.jpg") {
		t.Errorf("skipped %q", skipped)
	}
	if !slices.Equal(images.Ignored, []string{"notes.txt"}) {
		t.Errorf("ignored %q", images.Ignored)
	}

	want := map[string]image.Point{"day 1/A.JPG": {1024, 32}, "turned.jpeg": {32, 1024}, "grey.jpg": {400, 20}, "deep.png": {1024, 32}, "palette.PNG": {1024, 32}, "alpha.png": {400, 20}, "small.jfif": {400, 20}}
	for x, err := range source.Examples(&loop.Space{}, func(name string) bool { return !strings.HasPrefix(name, "more/") }) {
		if err != nil {
			t.Fatal(err)
		}

		img, format, err := image.Decode(bytes.NewReader(x.Members[0].Bytes))
		if err != nil || img.Bounds().Size() != want[x.Name] {
			t.Fatalf("%s is not an image of size %v: %v", x.Name, want[x.Name], err)
		}
		wantJPEG := !strings.HasSuffix(strings.ToLower(x.Name), ".png")
		if (format == "jpeg") != wantJPEG || (x.Members[0].Ext == "image.jpg") != wantJPEG {
			t.Errorf("%s is stored as %s, in the format %s", x.Name, x.Members[0].Ext, format)
		}
		if _, deep := img.(*image.RGBA64); deep != (x.Name == "deep.png") {
			t.Errorf("%s has changed its bit depth: %T", x.Name, img)
		}

		lit := func(x, y int) bool { return color.GrayModel.Convert(img.At(x, y)).(color.Gray).Y > 200 }
		if topRight := lit(img.Bounds().Dx()-1, 0); !lit(0, 0) || topRight != (x.Name == "turned.jpeg") {
			t.Errorf("%s has its bright half elsewhere", x.Name)
		}
		delete(want, x.Name)
	}

	if len(want) > 0 {
		t.Errorf("missing: %v", want)
	}
}

func TestImagesMustBeEnoughAndDistinct(t *testing.T) {
	copies := map[string][]byte{}
	for i := range 30 {
		copies[fmt.Sprintf("%d.png", i)] = halfLit(t, image.NewGray(image.Rect(0, 0, 4, 4)), false)
	}

	for dir, want := range map[string]string{
		t.TempDir():                                         "at least 20 distinct images are needed, but it has 0",
		imageFolder(t, 3, map[string][]byte{}):              "but it has 3",
		imageFolder(t, 0, copies):                           "but it has 1",
		imageFolder(t, 19, map[string][]byte{"a.jpg": {0}}): "but it has 19, and 1 that cannot be read, such as a.jpg",
	} {
		if _, err := FindImages(t.Context(), dir, folder.MaskPatterns{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v\nwant %s", err, want)
		}
	}
}

func TestTooFewImagesBesideHEICFilesOrAVideoGetTheCommandThatConvertsThem(t *testing.T) {
	for name, want := range map[string]string{
		"IMG_1.HEIC":  "/*.HEIC",
		"my belt.mp4": "my belt.mp4' -vf fps=1",
		"notes.txt":   "add real images",
	} {
		_, err := FindImages(t.Context(), imageFolder(t, 0, map[string][]byte{name: {0}}), folder.MaskPatterns{})

		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", name, err, want)
		}
	}
}

func TestLargeImagesAreLimitedInNumber(t *testing.T) {
	photo := halfLit(t, image.NewGray(image.Rect(0, 0, 1024, 768)), true)
	files := map[string][]byte{}
	for i := range 260 {
		files[fmt.Sprintf("%d.jpg", i)] = fmt.Append(slices.Clone(photo), i)
	}

	images, err := FindImages(t.Context(), imageFolder(t, 0, files), folder.MaskPatterns{})
	if err != nil {
		t.Fatal(err)
	}
	if images.Len() != 250 {
		t.Errorf("%d images, want 250", images.Len())
	}
}

func TestImagesReportTheBitsThatASensorUses(t *testing.T) {
	img := image.NewGray16(image.Rect(0, 0, 8, 8))
	img.SetGray16(3, 3, color.Gray16{Y: 4000})
	var file bytes.Buffer
	if err := png.Encode(&file, img); err != nil {
		t.Fatal(err)
	}

	images, err := FindImages(t.Context(), imageFolder(t, 20, map[string][]byte{"sensor.png": file.Bytes()}), folder.MaskPatterns{})
	if err != nil {
		t.Fatal(err)
	}
	source, err := images.Open(t.Context(), func() {})
	if err != nil {
		t.Fatal(err)
	}
	defer source.Close()
	if images.UsedBits != 12 {
		t.Errorf("%d bits, want 12", images.UsedBits)
	}
}

// openImages finds and converts the images of a folder.
func openImages(t *testing.T, dir string) (*Images, *Source) {
	t.Helper()
	images, err := FindImages(t.Context(), dir, folder.MaskPatterns{})
	if err != nil {
		t.Fatal(err)
	}
	source, err := images.Open(t.Context(), func() {})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(source.Close)
	return images, source
}

func TestImagesLeaveOutThumbnailsAndDeletedFiles(t *testing.T) {
	files := map[string][]byte{}
	for i, path := range []string{
		"@eaDir/a.jpg/SYNOPHOTO_THUMB_M.jpg", "day 1/@eaDir/b.jpg", "__MACOSX/a.jpg", "$RECYCLE.BIN/S-1/$R1.jpg",
		"$Recycle.Bin/a.jpg", "#recycle/a.jpg", "@Recycle/a.jpg", ".thumbnails/a.jpg", "Thumbs.db",
		"day 1/Thumbnails/a.jpg", "day 1/Thumbnails/b.jpg", "thumbs/small/a.jpg",
		"green thumbs/kept.jpg",
	} {
		files[path] = halfLit(t, image.NewGray(image.Rect(0, 0, 9+i, 8)), true)
	}

	images, _ := openImages(t, imageFolder(t, 20, files))
	if images.Len() != 21 || !slices.Contains(images.paths, "green thumbs/kept.jpg") {
		t.Errorf("found %q", images.paths)
	}
	if want := []string{"day 1/Thumbnails/ (thumbnails)", "thumbs/ (thumbnails)"}; !slices.Equal(images.Ignored, want) {
		t.Errorf("ignored %q, want %q", images.Ignored, want)
	}
}

func TestSmallJPEGIsStoredUnchangedButForItsMetadata(t *testing.T) {
	plain := halfLit(t, image.NewRGBA(image.Rect(0, 0, 64, 48)), true)
	tagged := slices.Concat(plain[:2], []byte("\xff\xfe\x00\x06home"), plain[2:])
	_, source := openImages(t, imageFolder(t, 20, map[string][]byte{"a.jpg": tagged}))

	var stored []byte
	for example, err := range source.Examples(&loop.Space{}, func(name string) bool { return name == "a.jpg" }) {
		if err != nil {
			t.Fatal(err)
		}
		stored = example.Members[0].Bytes
	}
	rest, origin, _ := imagefile.CutOrigin(stored)
	if !bytes.Equal(rest, plain) {
		t.Errorf("%d bytes are stored beside the origin, want the %d of the plain file", len(rest), len(plain))
	}
	if origin != sha256.Sum256(tagged) {
		t.Errorf("the origin is %s, and not the digest of the user's file", origin)
	}
}
