package report

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"html/template"
	"image"
	"image/jpeg"
	"image/png"
	"strings"

	"hone/api"
	"hone/dataset/media/imagefile"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
)

const (
	// losslessPixels is the most pixels of an opaque image that is embedded as a PNG.
	losslessPixels = 128 * 128
	// bytesPerSide times the requested side bounds an embedded image. One that compresses badly is scaled down further.
	bytesPerSide = 200
	captionBytes = 200
)

// labelledImage is an image that is embedded in a page, with its labels. It is immutable, so pages may share it.
type labelledImage struct {
	Source template.URL // a data URI encoded by this package, and therefore trusted
	// Size is that of the original, and IsReduced is set if Source has fewer pixels.
	Size      image.Point
	IsReduced bool
	Overlay   *overlay
	Objects   []api.ObjectCount
	// Caption is the transcription or the class that the sample's files state.
	Caption string
	// Problem says why the labels are not drawn.
	Problem string
}

// newLabelledImage returns a sample's image with at most side pixels per side, or nil if it has no readable one.
func newLabelledImage(members []loop.Member, side int) *labelledImage {
	original, file, _ := decodeImage(members)
	if original == nil {
		return nil
	}

	shown := displayed(original, file, Drawing{Size: side})
	out := &labelledImage{Source: compactURI(shown), Size: uprightSize(original, file)}
	for len(out.Source) > bytesPerSide*side {
		shown = shrink(shown, max(shown.Bounds().Dx(), shown.Bounds().Dy())*3/4)
		out.Source = compactURI(shown)
	}
	out.IsReduced = shown.Bounds().Size() != out.Size

	text, _ := lists.First(members, func(m loop.Member) bool { return m.Ext == "text.txt" && isText(m.Bytes) })
	out.Caption = strings.TrimSpace(string(text.Bytes))

	labels, err := readLabels(members)
	if err != nil {
		out.Problem = err.Error()
	} else if labels != nil {
		out.Caption = cmp.Or(out.Caption, labels.Class)
		nameMaskValues(labels)
		out.Objects = countObjects(labels.Objects)
		if canDraw(labels, shown, file.Ext) {
			out.Overlay = newOverlay(labels, shown.Bounds().Size())
		}
	}
	out.Caption = humanize.Truncate(out.Caption, captionBytes, "…")
	return out
}

// IsSmall reports whether the image is best enlarged without smoothing.
func (l *labelledImage) IsSmall() bool { return max(l.Size.X, l.Size.Y) <= 2*pixelatedSide }

// bytes estimates the memory that the image takes. l may be nil.
func (l *labelledImage) bytes() int {
	const bytesPerObject = 500
	if l == nil {
		return bytesPerObject
	}

	total := len(l.Source)
	if o := l.Overlay; o != nil {
		total += bytesPerObject*len(o.Objects) + len(o.Masks)
	}
	return total
}

// uprightSize returns the size of a decoded file after its EXIF orientation.
func uprightSize(img image.Image, file loop.Member) image.Point {
	size := img.Bounds().Size()
	if imagefile.Orientation(file.Bytes) >= 5 { // the orientations 5 to 8 swap the axes
		return image.Pt(size.Y, size.X)
	}
	return size
}

// compactURI encodes an image as a JPEG, unless it is small or transparent.
func compactURI(img image.Image) template.URL {
	withAlpha, mayBeTransparent := img.(interface{ Opaque() bool })
	isTransparent := mayBeTransparent && !withAlpha.Opaque()
	if isTransparent || img.Bounds().Dx()*img.Bounds().Dy() <= losslessPixels {
		return losslessURI(img)
	}

	var out bytes.Buffer
	_ = jpeg.Encode(&out, img, &jpeg.Options{Quality: 88}) // it fails only for sides far above those shown
	return template.URL("data:image/jpeg;base64," + base64.StdEncoding.EncodeToString(out.Bytes()))
}

func losslessURI(img image.Image) template.URL {
	var out bytes.Buffer
	_ = png.Encode(&out, img) // it fails only for an empty image
	return pngDataURI(out.Bytes())
}
