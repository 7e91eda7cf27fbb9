package annotation

import (
	"bytes"
	"fmt"
	"image"
	"math"
	"slices"
	"strconv"

	"hone/dataset/media/imagefile"
	"hone/dataset/media/imagefile/fastpng"
	"hone/internal/lists"
	"hone/loop"
)

// MaskValue is a pixel of a mask: its index in a palette, its grey level, or else its colour. Black is 0.
type MaskValue uint32

// colourBit marks a MaskValue whose lower bytes are red, green and blue.
const colourBit = 1 << 24

func colourValue(r, g, b uint32) MaskValue {
	if r == g && g == b {
		return MaskValue(r)
	}
	return MaskValue(colourBit | r<<16 | g<<8 | b)
}

// String returns a number, or a colour such as #ff0000.
func (v MaskValue) String() string {
	if v&colourBit != 0 {
		return fmt.Sprintf("#%06x", uint32(v&^colourBit))
	}
	return strconv.Itoa(int(v))
}

// Brightness returns the grey level, or the greatest channel of a colour.
func (v MaskValue) Brightness() int {
	if v&colourBit != 0 {
		return int(max(v>>16&0xff, v>>8&0xff, v&0xff))
	}
	return int(v)
}

// Plane has the pixels of a mask in any image format.
type Plane struct {
	Size image.Point

	name   string // of the file, for error messages
	pixels image.Image
	origin image.Point
	// greyScale is the factor by which the decoder scales grey values of 1, 2 and 4 bits.
	greyScale MaskValue
	// Once a smoothed edge has been removed, the pixels from this brightness on are 255, and the others 0.
	threshold int
	// runs has the pixels that are not 0. No run continues in the next column.
	runs []valueRun
}

// valueRun is a run of pixels with one value.
type valueRun struct {
	Run
	value MaskValue
}

// DecodePlane decodes a mask as it is stored.
func DecodePlane(file loop.Member) (*Plane, error) {
	pixels, err := decodeImage(file)
	if err != nil {
		return nil, decodeError(file.Ext, err)
	}
	return newPlane(file, pixels), nil
}

func newPlane(file loop.Member, pixels image.Image) *Plane {
	p := &Plane{Size: pixels.Bounds().Size(), name: file.Ext, pixels: pixels, origin: pixels.Bounds().Min, greyScale: 1}

	// The decoder stretches grey values of fewer than 8 bits to 0-255, which would change the objects' numbers.
	const bitDepthOffset = 24 // in a PNG file
	_, grey := pixels.(*image.Gray)
	if grey && fastpng.HasSignature(file.Bytes) && file.Bytes[bitDepthOffset] < 8 {
		p.greyScale = 255 / (1<<file.Bytes[bitDepthOffset] - 1)
	}
	return p
}

// ReadPlane decodes a mask. If it has one value with a smoothed edge, as after resizing or compressing, the pixels of
// at least half its brightness become 255. Smoothed edges between several values are an error, unless the meaning
// is [Binary].
func (m MaskMeaning) ReadPlane(file loop.Member) (*Plane, error) {
	p, err := DecodePlane(file)
	if err != nil {
		return nil, err
	}
	p.findRuns()
	values := p.Values()
	isJPEG := bytes.HasPrefix(file.Bytes, []byte("\xff\xd8"))
	if len(values) == 0 || (!isJPEG && m.explains(values)) {
		return p, nil
	}

	top := slices.Max(lists.Map(values, MaskValue.Brightness))
	plateaus, hasSlopes := p.findPlateaus(values)
	if !hasSlopes && !isJPEG && !isNoisy(values, top) {
		return p, nil
	}

	const remedy = "save masks as PNG, and resize them by the nearest neighbour"
	switch {
	case m.Kind == Binary:
	case len(plateaus) > 1:
		return nil, fileError(file.Ext, "it has smoothed edges between the values "+ListValues(plateaus), remedy)
	case isJPEG && top <= noise:
		return nil, fileError(file.Ext, "its values are too dark to survive JPEG's compression", remedy)
	}
	p.threshold = HalfOfWhite(top)
	p.findRuns()
	return p, nil
}

// explains reports whether sorted values are meant as they are, even if some belong to thin regions between others.
func (m MaskMeaning) explains(values []MaskValue) bool {
	const few = 8 // a smoothed edge has more, unless it averages 2 x 2 black and white pixels
	areNamed := m.Names != nil && !slices.ContainsFunc(values, func(v MaskValue) bool { return m.Names[v] == "" })
	mayBeAverages := values[len(values)-1] == 255 && (m.Kind == "" || m.Kind == Binary)
	return areNamed || (len(values) < 128 && isNumbering(values)) || (len(values) <= few && !mayBeAverages)
}

// HalfOfWhite returns the threshold for images whose brightest pixel is top: half of the range of 8 or 16 bits, or half
// of top if that is darker.
func HalfOfWhite(top int) int {
	half := 1 << 7
	if top > math.MaxUint8 {
		half = 1 << 15
	}
	if top < half {
		return (top + 1) / 2
	}
	return half
}

// At returns the value of a pixel.
func (p *Plane) At(x, y int) MaskValue {
	var value MaskValue
	switch pixels := p.pixels.(type) {
	case *image.Paletted:
		value = MaskValue(pixels.Pix[y*pixels.Stride+x])
	case *image.Gray16:
		value = MaskValue(pixels.Pix[y*pixels.Stride+2*x])<<8 | MaskValue(pixels.Pix[y*pixels.Stride+2*x+1])
	case *image.Gray:
		value = MaskValue(pixels.Pix[y*pixels.Stride+x])
		if p.greyScale > 1 {
			value /= p.greyScale
		}
	case image.RGBA64Image: // as all decoded images are. A transparent pixel is black.
		c := pixels.RGBA64At(p.origin.X+x, p.origin.Y+y)
		value = colourValue(uint32(c.R>>8), uint32(c.G>>8), uint32(c.B>>8))
	}

	switch {
	case p.threshold == 0:
		return value
	case value.Brightness() >= p.threshold:
		return 255
	}
	return 0
}

func (p *Plane) findRuns() {
	p.runs = nil
	for x := range p.Size.X {
		var above MaskValue
		for y := range p.Size.Y {
			value := p.At(x, y)
			switch {
			case value == 0:
			case value == above:
				p.runs[len(p.runs)-1].Length++
			default:
				p.runs = append(p.runs, valueRun{Run{From: x*p.Size.Y + y, Length: 1}, value})
			}
			above = value
		}
	}
}

// Values returns the distinct values other than 0 of a plane from [MaskMeaning.ReadPlane], sorted.
func (p *Plane) Values() []MaskValue {
	values := map[MaskValue]bool{}
	for _, run := range p.runs {
		values[run.value] = true
	}
	return lists.SortedKeys(values)
}

// noise is the difference in grey levels that JPEG's compression commonly causes.
const noise = 24

// isNoisy reports whether values are those of a black and white mask that has once been a JPEG.
func isNoisy(values []MaskValue, top int) bool {
	nearTop := lists.Count(values, func(v MaskValue) bool { return v.Brightness() >= top-noise })
	nearBlack := lists.Count(values, func(v MaskValue) bool { return v.Brightness() <= noise })
	return top == 255 && nearTop >= 3 && nearBlack >= 1 && nearTop+nearBlack == len(values)
}

// findPlateaus returns the values that fill areas, without those that are only noise around 0 or around another one.
// hasSlopes says that most values occur mainly between a darker and a brighter pixel.
func (p *Plane) findPlateaus(values []MaskValue) (plateaus []MaskValue, hasSlopes bool) {
	const minSlopeValues = 3 // which averaging 2 x 2 pixels gives
	if len(values) <= minSlopeValues {
		return nil, false
	}

	type usage struct{ runs, slopes, flatPixels int }
	usages := map[MaskValue]*usage{}
	for _, value := range values {
		usages[value] = new(usage)
	}
	area := 0
	for _, run := range p.runs {
		hasDarker, hasBrighter := p.compareNeighbours(run.From + run.Length/2)
		u := usages[run.value]
		u.runs++
		area += run.Length
		if hasDarker && hasBrighter {
			u.slopes++
		} else if !hasDarker && !hasBrighter {
			u.flatPixels += run.Length
		}
	}

	for _, value := range values {
		isNear := func(other MaskValue) bool { return value.distance(other) <= noise }
		if 20*usages[value].flatPixels > area && !isNear(0) && !slices.ContainsFunc(plateaus, isNear) {
			plateaus = append(plateaus, value)
		}
	}
	onSlopes := lists.Count(values, func(v MaskValue) bool { return 2*usages[v].slopes >= usages[v].runs })
	return plateaus, onSlopes >= minSlopeValues && 2*onSlopes > len(values)
}

// distance returns the greatest difference of two values in any channel.
func (v MaskValue) distance(other MaskValue) (greatest int) {
	channel := func(value MaskValue, i int) int {
		if value&colourBit == 0 {
			return int(value)
		}
		return int(value >> (8 * i) & 0xff)
	}
	for i := range 3 {
		difference := channel(v, i) - channel(other, i)
		greatest = max(greatest, difference, -difference)
	}
	return greatest
}

// isNumbering reports whether sorted values are 1, 2, 3 and so on.
func isNumbering(values []MaskValue) bool {
	return len(values) == 0 || int(values[len(values)-1]) == len(values)
}

// compareNeighbours compares a pixel, given by its index in column-major order, with the eight around it.
func (p *Plane) compareNeighbours(index int) (hasDarker, hasBrighter bool) {
	centre := image.Pt(index/p.Size.Y, index%p.Size.Y)
	own := p.At(centre.X, centre.Y).Brightness()
	for x := max(0, centre.X-1); x <= min(p.Size.X-1, centre.X+1); x++ {
		for y := max(0, centre.Y-1); y <= min(p.Size.Y-1, centre.Y+1); y++ {
			other := p.At(x, y).Brightness()
			hasDarker = hasDarker || other < own
			hasBrighter = hasBrighter || other > own
		}
	}
	return hasDarker, hasBrighter
}

// PNG encodes a plane from [MaskMeaning.ReadPlane]. It keeps the type of the pixels, unless their edges were smoothed.
func (p *Plane) PNG() ([]byte, error) {
	pixels := p.pixels
	if _, isLossy := pixels.(*image.YCbCr); isLossy || p.threshold > 0 {
		grey := image.NewGray(image.Rectangle{Max: p.Size})
		for i := range grey.Pix {
			grey.Pix[i] = uint8(p.At(i%p.Size.X, i/p.Size.X).Brightness())
		}
		pixels = grey
	}

	return imagefile.EncodePNG(pixels)
}

// LooksLikeMask reports whether an image consists of a few even areas, as a photograph does not. isSharp is false if it
// has only one value, or smoothed edges, which a blank frame or a scan may have too.
func LooksLikeMask(content []byte) (looksLike, isSharp bool) {
	const gridSide, maxSharpValues, tolerance = 128, 32, 6
	p, err := DecodePlane(loop.Member{Bytes: content})
	if err != nil {
		return false, false
	}

	values := map[MaskValue]bool{}
	var inspected, even, extreme int
	for y := 0; y < p.Size.Y-1; y += 1 + p.Size.Y/gridSide {
		for x := 0; x < p.Size.X-1; x += 1 + p.Size.X/gridSide {
			value := p.At(x, y)
			values[value] = true
			inspected++
			if value == p.At(x+1, y+1) {
				even++
			}
			if min(value.distance(0), value.distance(255)) <= tolerance {
				extreme++
			}
		}
	}

	isSharp = len(values) > 1 && len(values) <= maxSharpValues && 10*even >= 6*inspected
	return isSharp || len(values) == 1 || 10*extreme >= 7*inspected || 10*even >= 9*inspected, isSharp
}
