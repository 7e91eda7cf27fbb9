package fastjpeg

import (
	"bytes"
	"encoding/binary"
	"image"
	"sync"
)

// The second bytes of markers.
const (
	markerBaseline        = 0xc0
	markerHuffman         = 0xc4
	markerFirstRestart    = 0xd0
	markerEnd             = 0xd9
	markerScan            = 0xda
	markerQuantisation    = 0xdb
	markerRestartInterval = 0xdd
	markerFirstApp        = 0xe0
	markerAdobe           = 0xee
	markerLastApp         = 0xef
	markerComment         = 0xfe
)

// header holds what the segments before the scan define.
type header struct {
	width, height int
	components    []component
	// restartInterval is the number of MCUs (minimum coded units) between restart markers, or 0.
	restartInterval int
	// steps has the quantisation tables, in zigzag order.
	steps  [4][blockSize]int32
	dc, ac [2]huffman
	// mayBeRGB is set if an Adobe segment says that the colours are not transformed.
	mayBeRGB bool
}

// component is one plane of the image.
type component struct {
	id byte
	// across and down count its blocks in an MCU.
	across, down int
	steps        *[blockSize]int32
	dc, ac       *huffman

	pix    []byte
	stride int
	// lastDC is the prediction of the next block's first coefficient.
	lastDC int32
}

// decoder holds the buffers that are reused between images.
type decoder struct {
	header
	reader
	block block
}

var decoders = sync.Pool{New: func() any { return new(decoder) }}

// maxPooled is the size of the largest buffer that is kept for reuse.
const maxPooled = 16 << 20

// Decode returns the image that image/jpeg would return, or nil if it declines the file.
func Decode(content []byte) image.Image {
	if !hasTransform {
		return nil
	}

	d := decoders.Get().(*decoder)
	defer d.release()

	scan, ok := d.readHeader(content)
	if !ok {
		return nil
	}
	img := d.allocate(d.countMCUs())
	if !d.readScan(scan, d.decodeMCU) {
		return nil
	}
	return img
}

// Preview returns the mean brightness of each block of 8 x 8 pixels, in half of the time of [Decode]. It declines the
// same files, but needs no AVX2.
func Preview(content []byte) *image.Gray {
	d := decoders.Get().(*decoder)
	defer d.release()

	scan, ok := d.readHeader(content)
	if !ok {
		return nil
	}
	preview := image.NewGray(image.Rect(0, 0, (d.width+7)/8, (d.height+7)/8))
	if !d.readScan(scan, func(column, row int) bool { return d.previewMCU(preview, column, row) }) {
		return nil
	}
	return preview
}

func (d *decoder) release() {
	if cap(d.data) <= maxPooled {
		*d = decoder{reader: reader{data: d.data}}
		decoders.Put(d)
	}
}

// readHeader is readSegments for a file that is long enough for its size.
func (h *header) readHeader(content []byte) (scan []byte, ok bool) {
	scan, ok = h.readSegments(content)
	if !ok {
		return nil, false
	}
	columns, rows := h.countMCUs()
	return scan, columns*rows <= 4*len(scan) // a block has at least two bits, so a small file cannot claim much memory
}

func (h *header) countMCUs() (columns, rows int) {
	luma := &h.components[0]
	columns = (h.width + 8*luma.across - 1) / (8 * luma.across)
	rows = (h.height + 8*luma.down - 1) / (8 * luma.down)
	return columns, rows
}

// readSegments reads a file up to its entropy-coded data, and returns the rest.
func (h *header) readSegments(content []byte) (rest []byte, ok bool) {
	rest, ok = bytes.CutPrefix(content, []byte("\xff\xd8"))

	// A segment is FF, a marker, and a 16-bit length that includes itself.
	for ok && len(rest) >= 4 && rest[0] == 0xff {
		marker := rest[1]
		end := 2 + int(binary.BigEndian.Uint16(rest[2:]))
		if end < 4 || end > len(rest) {
			break
		}
		data := rest[4:end]
		rest = rest[end:]

		switch {
		case marker == markerScan:
			return rest, h.readScanHeader(data)
		case marker == markerBaseline:
			ok = h.readFrame(data)
		case marker == markerQuantisation:
			ok = h.readSteps(data)
		case marker == markerHuffman:
			ok = h.readCodes(data)
		case marker == markerRestartInterval && len(data) == 2:
			h.restartInterval = int(binary.BigEndian.Uint16(data))
		case marker == markerAdobe:
			const transformAt = 11
			h.mayBeRGB = h.mayBeRGB || (len(data) > transformAt && data[transformAt] == 0)
		default:
			ok = marker == markerComment || (marker >= markerFirstApp && marker <= markerLastApp)
		}
	}
	return nil, false
}

// readFrame reads the precision, the height, the width, and three bytes for each component.
func (h *header) readFrame(data []byte) bool {
	count := (len(data) - 6) / 3
	isSupported := (count == 1 || count == 3) && len(data) == 6+3*count && data[0] == 8 && int(data[5]) == count
	if !isSupported || h.components != nil {
		return false
	}
	h.height = int(binary.BigEndian.Uint16(data[1:]))
	h.width = int(binary.BigEndian.Uint16(data[3:]))

	for i := range count {
		fields := data[6+3*i:]
		c := component{id: fields[0], across: int(fields[1] >> 4), down: int(fields[1] & 15)}
		mostBlocks := 1
		if i == 0 {
			mostBlocks = 2
		}

		// Ascending IDs are distinct, and are not the letters R, G and B.
		isAscending := i == 0 || c.id > h.components[i-1].id
		hasUsualSampling := min(c.across, c.down) >= 1 && max(c.across, c.down) <= mostBlocks
		if !isAscending || !hasUsualSampling || int(fields[2]) >= len(h.steps) {
			return false
		}

		if count == 1 { // a single component is not interleaved, whatever its sampling factors are
			c.across = 1
			c.down = 1
		}
		c.steps = &h.steps[fields[2]]
		h.components = append(h.components, c)
	}
	return h.width > 0 && h.height > 0
}

// readSteps reads quantisation tables of 8 bits, each after its number.
func (h *header) readSteps(data []byte) bool {
	for ; len(data) > blockSize && int(data[0]) < len(h.steps); data = data[1+blockSize:] {
		for i, step := range data[1:][:blockSize] {
			h.steps[data[0]][i] = int32(step)
		}
	}
	return len(data) == 0
}

// readCodes reads Huffman tables. Each has its class and number, the count of codes of each length, and their symbols.
func (h *header) readCodes(data []byte) bool {
	for len(data) > maxCodeBits {
		class := data[0] >> 4
		number := data[0] & 15
		counts := data[1:][:maxCodeBits]
		data = data[1+maxCodeBits:]

		total := 0
		for _, count := range counts {
			total += int(count)
		}
		if class > 1 || number > 1 || total == 0 || total > min(len(data), maxSymbols) {
			return false
		}

		table := &h.dc[number]
		if class == 1 {
			table = &h.ac[number]
		}
		if !table.build(counts, data[:total]) {
			return false
		}
		data = data[total:]
	}
	return len(data) == 0
}

// readScanHeader accepts a scan of all components, in the frame's order.
func (h *header) readScanHeader(data []byte) bool {
	count := len(h.components)
	if count == 0 || len(data) != 4+2*count || int(data[0]) != count || (count == 3 && h.mayBeRGB) {
		return false
	}

	for i := range h.components {
		c := &h.components[i]
		id := data[1+2*i]
		dc := data[2+2*i] >> 4
		ac := data[2+2*i] & 15
		if id != c.id || dc > 1 || ac > 1 {
			return false
		}
		c.dc = &h.dc[dc]
		c.ac = &h.ac[ac]
	}
	return true
}

// allocate returns an image with the layout that image/jpeg uses, whose planes have room for whole MCUs, and points the
// components at them.
func (h *header) allocate(columns, rows int) image.Image {
	luma := &h.components[0]
	padded := image.Rect(0, 0, 8*luma.across*columns, 8*luma.down*rows)
	bounds := image.Rect(0, 0, h.width, h.height)
	if len(h.components) == 1 {
		img := image.NewGray(padded)
		luma.pix = img.Pix
		luma.stride = img.Stride
		return img.SubImage(bounds)
	}

	ratios := [2][2]image.YCbCrSubsampleRatio{
		{image.YCbCrSubsampleRatio444, image.YCbCrSubsampleRatio440},
		{image.YCbCrSubsampleRatio422, image.YCbCrSubsampleRatio420},
	}
	img := image.NewYCbCr(padded, ratios[luma.across-1][luma.down-1])
	for i, plane := range [][]byte{img.Y, img.Cb, img.Cr} {
		h.components[i].pix = plane
		h.components[i].stride = img.CStride
	}
	luma.stride = img.YStride
	return img.SubImage(bounds)
}
