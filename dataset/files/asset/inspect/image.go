package inspect

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"image"
	"image/color"
	"image/jpeg"
	"io"
	"math"
	"strings"

	"golang.org/x/image/draw"
	"golang.org/x/image/font"
	"golang.org/x/image/font/opentype"
	"golang.org/x/image/font/sfnt"
	"golang.org/x/image/math/fixed"

	"hone/dataset/media/imagefile"
	"hone/dataset/media/quality/fingerprint"
)

const (
	// maxPixels admits a 16K texture.
	maxPixels = 1 << 28
	// thumbnailSide is the longer side of a thumbnail.
	thumbnailSide = 128
	// nearDistance is the largest Hamming distance between the hashes of near duplicates, as in the duplicates gate.
	nearDistance = 20
)

// background shows behind models and transparent images.
var background = color.Gray{Y: 236}

// recordDimensions sets the attributes width and height. It rejects an image that is empty or too large.
func (f *file) recordDimensions(width, height int) error {
	if width < 1 || height < 1 || width > maxPixels/height {
		return fmt.Errorf("it has %d × %d pixels; 1 to %d are allowed", width, height, maxPixels)
	}
	f.setInt("width", int64(width))
	f.setInt("height", int64(height))
	return nil
}

// openImage decodes an image, and fingerprints its pixels after applying its EXIF orientation.
func openImage(f *file) error {
	b, err := readAll(f.in)
	if err != nil {
		return err
	}

	header, err := imagefile.Open(b, maxPixels)
	if err == nil {
		err = f.recordDimensions(header.Width, header.Height)
	}
	if err == nil {
		f.preview, err = imagefile.Decode(b, maxPixels)
	}
	if errors.Is(err, imagefile.ErrVariant) { // a variant of the format that Hone cannot decode is still accepted
		f.Note = fmt.Sprintf("it %v, so it has no thumbnail, and only exact copies of it are found", err)
		return nil
	}
	if err != nil {
		return fmt.Errorf("it %w", err)
	}

	f.preview = imagefile.Upright(f.preview, b)
	pixels := sha256.New()
	if err := fingerprint.WritePixels(pixels, f.preview); err != nil {
		return err
	}

	// The digest finds copies with the same pixels. The perceptual hash of the spectrum finds near duplicates.
	f.Fingerprint = &fingerprint.Fingerprint{Digest: fingerprint.Digest(pixels.Sum(nil)), Distance: nearDistance}
	if spectrum, ok := fingerprint.SpectrumOf(f.preview); ok {
		f.Fingerprint.Hash, f.Fingerprint.Tone, f.Fingerprint.Near = spectrum.Hash()
	}
	return nil
}

// blankThumbnail returns an empty image with the aspect ratio of width × height, at most as large as a thumbnail.
func blankThumbnail(width, height int) *image.RGBA {
	longer := max(width, height, thumbnailSide)
	out := image.NewRGBA(image.Rect(0, 0, max(1, width*thumbnailSide/longer), max(1, height*thumbnailSide/longer)))
	draw.Draw(out, out.Rect, image.NewUniform(background), image.Point{}, draw.Src)
	return out
}

// thumbnail returns a small JPEG of an image.
func thumbnail(img image.Image) ([]byte, error) {
	size := img.Bounds().Size()
	small := blankThumbnail(size.X, size.Y)
	if size == small.Rect.Size() {
		draw.Draw(small, small.Rect, img, img.Bounds().Min, draw.Over)
	} else {
		draw.BiLinear.Scale(small, small.Rect, img, img.Bounds(), draw.Over, nil)
	}
	var out bytes.Buffer
	err := jpeg.Encode(&out, small, &jpeg.Options{Quality: 80})
	return out.Bytes(), err
}

// openRadiance decodes a Radiance RGBE image (.hdr), one row at a time. It records the size and the mean luminance, and
// draws the preview.
func openRadiance(f *file) error {
	in := bufio.NewReader(f.in)
	line, err := in.ReadSlice('\n')
	if !bytes.HasPrefix(line, []byte("#?")) {
		return errNoSignature
	}

	// The header ends with an empty line. The next line gives the size, such as "-Y 512 +X 1024".
	for err == nil && strings.TrimSpace(string(line)) != "" {
		line, err = in.ReadSlice('\n')
	}

	if err == nil {
		line, err = in.ReadSlice('\n')
	}

	var rowAxis, columnAxis string
	var width, height int
	_, scanErr := fmt.Sscan(string(line), &rowAxis, &height, &columnAxis, &width)
	if err != nil || scanErr != nil || width > 1<<16 {
		return errors.New("its header gives no usable size")
	}
	if err := f.recordDimensions(width, height); err != nil {
		return err
	}

	// A pixel is three 8-bit mantissas and a shared exponent with a bias of 128, so a channel's value is
	// mantissa/256 × 2^(exponent-128) = mantissa × 2^(exponent-136). total sums the pixels' luminance, with the weights
	// of Rec. 709.
	small := blankThumbnail(width, height)
	row := make([]byte, 4*width)
	total := 0.0
	for y := range height {
		if err := readScanline(in, row); err != nil {
			return fmt.Errorf("row %d: %w", y, err)
		}

		for x := range width {
			pixel := row[4*x:]
			scale := math.Ldexp(1, int(pixel[3])-136)
			total += scale * (0.2126*float64(pixel[0]) + 0.7152*float64(pixel[1]) + 0.0722*float64(pixel[2]))
		}

		// Sample the row for the thumbnail.
		for x := range small.Rect.Dx() {
			pixel := row[4*(x*width/small.Rect.Dx()):]
			toneMap := func(channel int) uint8 { // Reinhard's operator, then gamma 2
				v := math.Ldexp(float64(pixel[channel]), int(pixel[3])-136)
				return uint8(255 * math.Sqrt(v/(1+v)))
			}
			small.SetRGBA(x, y*small.Rect.Dy()/height, color.RGBA{toneMap(0), toneMap(1), toneMap(2), 255})
		}
	}

	f.preview = small
	f.setFloat("luminance", total/float64(width*height))
	return nil
}

// readScanline fills row with 4 bytes per pixel. The file stores a row either so, or run-length encoded by channel.
func readScanline(in *bufio.Reader, row []byte) error {
	width := len(row) / 4
	if _, err := io.ReadFull(in, row[:4]); err != nil {
		return io.ErrUnexpectedEOF
	}

	// A run-length encoded row starts with the bytes 2, 2 and its width, in two bytes. The format never encodes a row
	// of fewer than 8 pixels. In a plain row, those four bytes are the first pixel.
	declaredWidth := int(row[2])<<8 | int(row[3])
	isEncoded := width >= 8 && row[0] == 2 && row[1] == 2 && declaredWidth == width
	if !isEncoded {
		_, err := io.ReadFull(in, row[4:])
		return err
	}

	var values [128]byte
	for channel := range 4 {
		for x := 0; x < width; {
			code, err := in.ReadByte()

			// A code above 128 repeats one stored byte code-128 times. Any other code counts the literal bytes that
			// follow.
			runLength := int(code)
			stored := int(code)
			if code > 128 {
				runLength -= 128
				stored = 1
			}
			if err == nil {
				_, err = io.ReadFull(in, values[:stored])
			}
			if err != nil || runLength == 0 || x+runLength > width {
				return errors.New("its run-length encoding is cut short or damaged")
			}

			for i := range runLength {
				row[4*(x+i)+channel] = values[i%stored] // the one repeated byte, or the i-th literal
			}
			x += runLength
		}
	}

	return nil
}

// openFont reads the first font of a file, and draws a few of its characters as the preview.
func openFont(f *file) error {
	b, err := readAll(f.in)
	if err != nil {
		return err
	}

	collection, err := opentype.ParseCollection(b)
	if err != nil {
		return err
	}
	first, err := collection.Font(0)
	if err != nil {
		return err
	}

	f.setInt("glyphs", int64(first.NumGlyphs()))
	for attribute, id := range map[string]sfnt.NameID{"family": sfnt.NameIDFamily, "style": sfnt.NameIDSubfamily} {
		if name, err := first.Name(nil, id); err == nil && len(name) <= 128 {
			f.Attributes[attribute] = name
		}
	}

	face, err := opentype.NewFace(first, &opentype.FaceOptions{Size: 44, DPI: 72})
	if err != nil {
		return err
	}

	// Two lines of 44 pixels fit the thumbnail. Dot is the left end of a line's baseline.
	page := blankThumbnail(thumbnailSide, thumbnailSide)
	for i, text := range []string{"AaGg", "0123"} {
		drawer := font.Drawer{Dst: page, Src: image.Black, Face: face, Dot: fixed.P(8, 54+50*i)}
		drawer.DrawString(text)
	}
	f.preview = page
	return face.Close()
}
