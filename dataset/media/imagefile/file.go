package imagefile

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"image"
	"image/color"
	_ "image/gif" // registers the format
	"image/jpeg"

	"golang.org/x/image/bmp"
	_ "golang.org/x/image/webp" // registers the format

	"hone/dataset/media/imagefile/fastjpeg"
	"hone/dataset/media/imagefile/fastpng"
)

var (
	// ErrUnreadable means that a file has no header of a known format.
	ErrUnreadable = errors.New("is not a readable image")
	// ErrVariant means that a file shows no damage, but uses a feature of its format that cannot be decoded.
	ErrVariant = errors.New("is a variant of its format that Hone cannot decode")

	errTruncated = errors.New("is truncated")
)

// File is an image file whose size is known.
type File struct {
	// Format is png, jpeg, webp, tiff, gif or bmp.
	Format string
	// Width and Height are the size after applying Orientation, the EXIF orientation (1 if there is none).
	Width, Height, Orientation int
	// Model is nil for some variants.
	Model color.Model
	// Problem, if set, is the error that [Decode] will return.
	Problem error

	png *fastpng.File
}

// Open reads a file's header. It fails if the size is unknown, or exceeds maxPixels.
func Open(content []byte, maxPixels int64) (*File, error) {
	f := &File{Orientation: Orientation(content)}
	config, err := f.readHeader(content, maxPixels)
	switch {
	case unsupported(err):
		return nil, variantError(err)
	case err != nil:
		return nil, fmt.Errorf("%w: %w", ErrUnreadable, err)
	case config.Width < 1 || config.Height < 1:
		return nil, errors.New("has no pixels")
	case int64(config.Width) > maxPixels/int64(config.Height):
		return nil, fmt.Errorf("has %d x %d pixels; at most %d in all are allowed",
			config.Width, config.Height, maxPixels)
	}

	f.Width = config.Width
	f.Height = config.Height
	f.Model = config.ColorModel
	if f.Orientation >= 5 { // the orientations 5 to 8 swap the axes
		f.Width, f.Height = f.Height, f.Width
	}
	return f, nil
}

// readHeader returns the size as stored, and sets Format and Problem.
func (f *File) readHeader(b []byte, maxPixels int64) (config image.Config, err error) {
	if isTIFF(b) {
		return f.readTIFFHeader(b)
	}

	// A PNG that fastpng rejects keeps that error as its Problem, and package image may still find its size.
	if fastpng.HasSignature(b) {
		f.png, f.Problem = fastpng.Parse(b, maxPixels)
		if f.Problem == nil {
			f.Format = "png"
			return f.png.Config, nil
		}
	}

	config, f.Format, err = image.DecodeConfig(bytes.NewReader(b))

	// A WebP file has its length at byte 4, not counting the first 8 bytes, and its first chunk's name at byte 12. If
	// that is the extended header VP8X, its flags are at byte 20.
	const animated = 2 // one of those flags
	switch {
	case err != nil:
	case f.Format == "jpeg" && lacksEndMarker(b):
		f.Problem = errTruncated
	case f.Format == "webp" && int64(binary.LittleEndian.Uint32(b[4:])) > int64(len(b)-8):
		// The RIFF header declares more bytes than follow.
		f.Problem = errTruncated
	case f.Format == "webp" && string(b[12:16]) == "VP8X" && b[20]&animated != 0:
		f.Problem = variantError(errors.New("an animated WebP"))
	}
	return config, err
}

// lacksEndMarker reports whether a JPEG has no end-of-image marker (FF D9). It skips the segments before the first scan
// (FF DA), since they may hold a thumbnail with a marker of its own.
func lacksEndMarker(file []byte) bool {
	// A segment is FF, its type, and a 16-bit length that includes itself. FF FF is padding, which has no length.
	at := 2 // after the start-of-image marker
	for at+4 <= len(file) && file[at] == 0xff && file[at+1] != 0xda && file[at+1] != 0xff {
		at += 2 + int(binary.BigEndian.Uint16(file[at+2:]))
	}
	if at > len(file) {
		return true
	}
	end := []byte{0xff, markerEnd}
	return !bytes.HasSuffix(file[at:], end) && !bytes.Contains(file[at:], end) // few files need the search
}

// unsupported reports whether a decoder rejected a valid feature of its format, as opposed to a damaged file.
func unsupported(err error) bool {
	_, ok := errors.AsType[jpeg.UnsupportedError](err)
	return ok || errors.Is(err, bmp.ErrUnsupported)
}

func variantError(cause error) error { return fmt.Errorf("%w (%w)", ErrVariant, cause) }

// Memory returns an upper bound of the bytes that [Decode] and [Upright] use at once.
func (f *File) Memory() int64 {
	pixels := int64(f.Width) * int64(f.Height)
	// A progressive JPEG keeps a 32-bit coefficient for each channel of each pixel.
	memory := 16 * pixels
	if f.png != nil {
		memory = f.png.Memory()
	}
	if f.Orientation > 1 {
		memory += 8 * pixels // the upright copy, at up to four 16-bit channels
	}
	return memory
}

// Decode returns a file's pixels as they are stored; [Upright] applies the orientation. The image is not empty.
func Decode(content []byte, maxPixels int64) (image.Image, error) {
	f, err := Open(content, maxPixels)
	if err != nil {
		return nil, err
	}
	if f.Problem != nil {
		return nil, f.Problem
	}
	if f.png != nil {
		return f.png.Decode()
	}
	if decoded := fastjpeg.Decode(content); decoded != nil {
		return decoded, nil
	}

	if f.Format == "jpeg" {
		content = withStandardTables(content)
		if decoded := fastjpeg.Decode(content); decoded != nil {
			return decoded, nil
		}
	}

	decoded, _, err := image.Decode(bytes.NewReader(content))
	switch {
	case unsupported(err), err != nil && f.Format == "tiff": // the TIFF decoder calls many valid files invalid
		return nil, variantError(err)
	case err != nil && f.Format == "jpeg" && hasRestartsInSeveralScans(content):
		// Package jpeg miscounts the restart markers in a scan of one component of a subsampled image.
		return nil, variantError(errors.New("a JPEG with restart markers and several scans"))
	case err != nil:
		return nil, fmt.Errorf("cannot be decoded: %w", err)
	case decoded.Bounds().Empty():
		return nil, errors.New("has no pixels")
	case f.Format == "webp":
		expandRange(decoded)
	}

	return decoded, nil
}

// Glance fails as [Decode] does, but is quicker: its image may be smaller, and grey.
func Glance(content []byte, maxPixels int64) (image.Image, error) {
	if f, err := Open(content, maxPixels); err == nil && f.Problem == nil {
		if preview := fastjpeg.Preview(content); preview != nil {
			return preview, nil
		}
	}
	return Decode(content, maxPixels)
}

// expandRange corrects a lossy WebP. Its luma spans 16 to 235 and its chroma 16 to 240, but package image assumes 0 to
// 255, as in JPEG, and would show black as dark grey.
func expandRange(img image.Image) {
	if transparent, ok := img.(*image.NYCbCrA); ok {
		img = &transparent.YCbCr
	}

	// expand stretches values that cover span to cover 255, and moves zero (black, or no colour) to newZero.
	expand := func(plane []byte, zero, span, newZero float32) {
		for i, v := range plane {
			plane[i] = uint8(min(max((float32(v)-zero)*255/span+newZero+0.5, 0), 255))
		}
	}

	if lossy, ok := img.(*image.YCbCr); ok {
		expand(lossy.Y, 16, 219, 0)
		expand(lossy.Cb, 128, 224, 128)
		expand(lossy.Cr, 128, 224, 128)
	}
}
