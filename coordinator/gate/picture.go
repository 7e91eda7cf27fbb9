package gate

import (
	"context"
	"errors"
	"fmt"
	"image"

	"hone/dataset/media/annotation"
	"hone/dataset/media/imagefile"
	"hone/dataset/media/imagefile/fastpng"
	"hone/dataset/media/mediafile"
	"hone/loop"
)

const (
	maskMember = "mask.png"
	// anyImage is the pattern by which a gate's Members ask for an image of any format.
	anyImage = "image.*"
)

// decodedImage is a cached result of decoding a member.
type decodedImage struct {
	image image.Image
	err   error
}

var errNoImage = errors.New("there is no image.png, image.jpg, image.webp or image.tiff")

// mainImage decodes a sample's image, whatever its format. The error is worded as a rejection reason.
func (s *Sample) mainImage() (image.Image, error) {
	m, ok := annotation.MainImage(s.Members)
	if ok {
		return s.Picture(m.Ext)
	}
	if m, ok := mediafile.StandIn(s.Members); ok && s.readings[m.Ext] != nil {
		return s.Picture(m.Ext)
	}
	if m, ok := mediafile.StandIn(s.Members); ok && s.readings != nil { // the gate media ignores it, or cannot read it
		return nil, fmt.Errorf("%w, and %s%s", errNoImage, mediafile.CannotRead, m.Ext)
	}
	if other := mediafile.InPlaceOfImage(s.Members); other != "" {
		return nil, fmt.Errorf("%w, and %s", errNoImage, other)
	}
	return nil, errNoImage
}

// scoringImages returns a Scorer of a sample's main image. It rejects a sample whose image is missing or broken.
func scoringImages(score func(*Sample, image.Image) Scored) Scorer {
	return func(_ context.Context, s *Sample) (Scored, error) {
		img, err := s.mainImage()
		if err != nil {
			return Scored{Reject: err.Error()}, nil //nolint:nilerr // a broken image is a verdict, not a failure of the gate
		}
		return score(s, img), nil
	}
}

// Picture decodes a member that holds a PNG, JPEG, WebP, TIFF, GIF or BMP image, whatever its name. It applies the EXIF
// orientation, except to a PNG. The error is worded as a rejection reason: the member is missing, is no image, is
// truncated, or has more than loop.MaxPixels.
func (s *Sample) Picture(ext string) (image.Image, error) {
	d, ok := s.decoded[ext]
	if ok {
		return d.image, d.err
	}

	main := s.shownFile()
	d.image, d.err = s.decode(ext)

	// Only the main image and the mask are cached; decodedSize reserves memory accordingly.
	if ext == main.Ext || ext == maskMember {
		if s.decoded == nil {
			s.decoded = map[string]decodedImage{}
		}
		s.decoded[ext] = d
	}
	return d.image, d.err
}

func (s *Sample) decode(ext string) (image.Image, error) {
	b, ok := s.Member(ext)
	if !ok {
		return nil, fmt.Errorf("there is no %s", ext)
	}

	if r := s.readings[ext]; r != nil && r.Problem != "" {
		return nil, fmt.Errorf("%s %s", ext, r.Problem)
	} else if r != nil && r.Preview != nil {
		b = r.Preview
	}

	decoded, err := imagefile.Decode(b, loop.MaxPixels)
	if err != nil {
		return nil, fmt.Errorf("%s %w", ext, err)
	}

	// A PNG is not rotated by its EXIF orientation: its stored scores and fingerprints, and a mask's labels, refer to
	// its pixels as they are in the file.
	if !fastpng.HasSignature(b) {
		decoded = imagefile.Upright(decoded, b)
	}
	return decoded, nil
}

// derivedBytes is the memory per pixel of the main image that is reserved for the planes that gates derive from it.
const derivedBytes = 4

// decodedSize returns the peak memory of the sample's decoded images while it is judged: the cached ones plus one
// other.
func (s *Sample) decodedSize() int64 {
	var cached, other int64
	main, _ := annotation.MainImage(s.Members)
	for _, m := range s.Members {
		if !isImage(m) && !fastpng.HasSignature(m.Bytes) {
			continue
		}

		file, err := imagefile.Open(m.Bytes, loop.MaxPixels)
		switch {
		case err != nil || file.Problem != nil: // never decoded
		case m.Ext == main.Ext:
			cached += file.Memory() + derivedBytes*int64(file.Width)*int64(file.Height)
		case m.Ext == maskMember:
			cached += file.Memory()
		default:
			other = max(other, file.Memory())
		}
	}

	return cached + other
}
