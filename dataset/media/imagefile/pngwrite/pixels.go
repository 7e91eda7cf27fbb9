package pngwrite

import (
	"encoding/binary"
	"fmt"
	"image"
	"math/bits"
	"slices"
	"sync"
)

// maxSide is the largest width or height. It also keeps the size of the pixels from overflowing.
const maxSide = 1 << 20

// Pixels describes the uncompressed pixels of an image: its rows from the top, without padding.
type Pixels struct {
	Width  int `json:"width"`
	Height int `json:"height"`
	// Channels is 1 for grey, 2 for grey and alpha, 3 for RGB, and 4 for RGBA.
	Channels int `json:"channels"`
	// Bits is 8 or 16. A value of 16 bits is little-endian.
	Bits int `json:"bits"`
	// Planar means that all values of the first channel come first. Otherwise a pixel's values are adjacent.
	Planar bool `json:"planar,omitempty"`
}

// Validate returns an error unless p describes an image that has this many bytes.
func (p Pixels) Validate(size int) error {
	switch {
	case min(p.Width, p.Height) < 1 || max(p.Width, p.Height) > maxSide:
		return fmt.Errorf("%d x %d pixels; a side has 1 to %d", p.Width, p.Height, maxSide)
	case p.Channels < 1 || p.Channels > 4:
		return fmt.Errorf("%d channels; an image has 1 to 4", p.Channels)
	case p.Bits != 8 && p.Bits != 16:
		return fmt.Errorf("%d bits; a value has 8 or 16", p.Bits)
	case size != p.Height*p.rowSize():
		return fmt.Errorf("%d bytes; these pixels take %d", size, p.Height*p.rowSize())
	}
	return nil
}

func (p Pixels) rowSize() int { return p.Width * p.Channels * p.Bits / 8 }

// rowBuffers holds a *[]byte for filtered rows. Clearing new memory for each image would cost as much as the filter.
var rowBuffers = sync.Pool{New: func() any { return new([]byte) }}

// Encode returns the file of valid pixels.
func (p Pixels) Encode(data []byte) []byte {
	size := p.rowSize()
	buffer := rowBuffers.Get().(*[]byte)
	defer rowBuffers.Put(buffer)
	*buffer = slices.Grow((*buffer)[:0], (size+1)*p.Height)
	filtered := (*buffer)[:(size+1)*p.Height]

	// Rows that must be rearranged alternate between two buffers, so that the row above stays intact.
	spare := [2][]byte{make([]byte, size), make([]byte, size)}
	filter := p.chooseFilter(data)
	above := spare[1]
	for y := range p.Height {
		row := p.row(data, y, spare[y%2])
		filtered[y*(size+1)] = filter
		p.apply(filter, filtered[y*(size+1)+1:][:size], row, above)
		above = row
	}

	colourType := [...]byte{1: 0, 2: 4, 3: 2, 4: 6}[p.Channels]
	return File(Layout{Size: image.Pt(p.Width, p.Height), Depth: byte(p.Bits), ColourType: colourType}, filtered)
}

// chooseFilter returns the filter that leaves the smaller differences in a few rows. Up is faster to reverse, so it is
// preferred.
func (p Pixels) chooseFilter(data []byte) byte {
	const spacing = 32 // rows
	size := p.rowSize()
	buffer := make([]byte, 3*size)
	difference := buffer[2*size:]

	var sums [filterAverage + 1]int
	for y := spacing / 2; y < p.Height; y += spacing {
		row, above := p.row(data, y, buffer[:size]), p.row(data, y-1, buffer[size:2*size])
		for filter := byte(FilterUp); filter <= filterAverage; filter++ {
			p.apply(filter, difference, row, above)
			for _, d := range difference {
				sums[filter] += bits.Len8(d ^ byte(int8(d)>>7)) // the bits of its magnitude
			}
		}
	}
	if 7*sums[filterAverage] < 6*sums[FilterUp] {
		return filterAverage
	}
	return FilterUp
}

// apply stores a filtered row in difference.
func (p Pixels) apply(filter byte, difference, row, above []byte) {
	if filter == FilterUp {
		subtract(difference, row, above)
		return
	}

	pixel := p.Channels * p.Bits / 8
	for i := range pixel {
		difference[i] = above[i] / 2
	}
	average(difference[pixel:], row, above[pixel:])
	subtract(difference, row, difference)
}

// average fills mean with the means of the bytes of a and b, rounded down.
func average(mean, a, b []byte) {
	const withoutLowBits = 0xfefefefefefefefe
	i := 0
	for ; i+8 <= len(mean); i += 8 {
		x, y := binary.LittleEndian.Uint64(a[i:i+8]), binary.LittleEndian.Uint64(b[i:i+8])
		binary.LittleEndian.PutUint64(mean[i:i+8], x&y+(x^y)&withoutLowBits>>1)
	}
	for ; i < len(mean); i++ {
		mean[i] = byte((uint(a[i]) + uint(b[i])) / 2)
	}
}

// row returns a row as PNG orders it, with interleaved and big-endian values. It is a part of data, or else spare.
func (p Pixels) row(data []byte, y int, spare []byte) []byte {
	row := data[y*len(spare):][:len(spare)]
	if p.Planar && p.Channels > 1 {
		row = spare
		planeRow := len(row) / p.Channels
		plane := func(channel int) []byte { return data[(channel*p.Height+y)*planeRow:][:planeRow] }
		if p.Channels == 3 && p.Bits == 8 {
			interleaveRGB(row, plane(0), plane(1), plane(2))
			return row
		}
		for channel := range p.Channels {
			spread(row[channel*p.Bits/8:], plane(channel), p.Bits/8, p.Channels)
		}
	}

	if p.Bits == 16 {
		swapPairs(spare, row)
		return spare
	}
	return row
}

// interleaveRGB is spread for all channels of the most common layout, in a third of the time.
func interleaveRGB(row, red, green, blue []byte) {
	green, blue = green[:len(red)], blue[:len(red)]
	for x := range red {
		pixel := row[3*x : 3*x+3]
		pixel[0] = red[x]
		pixel[1] = green[x]
		pixel[2] = blue[x]
	}
}

// spread copies values of a size to every step-th value of row.
func spread(row, values []byte, size, step int) {
	for offset := range size {
		for i := 0; i < len(values); i += size {
			row[i*step+offset] = values[i+offset]
		}
	}
}

// swapPairs copies 16-bit values in the other byte order. to may be from.
func swapPairs(to, from []byte) {
	const low = 0x00ff00ff00ff00ff
	i := 0
	for ; i+8 <= len(from); i += 8 {
		word := binary.LittleEndian.Uint64(from[i : i+8])
		binary.LittleEndian.PutUint64(to[i:i+8], word&low<<8|word>>8&low)
	}
	for ; i < len(from); i += 2 {
		to[i], to[i+1] = from[i+1], from[i]
	}
}

// subtract stores the difference of two rows, byte by byte.
func subtract(difference, row, above []byte) {
	// Eight bytes at a time. Setting each byte's high bit keeps a borrow from reaching the next byte.
	const high = 0x8080808080808080
	i := 0
	for ; i+8 <= len(row); i += 8 {
		a, b := binary.LittleEndian.Uint64(row[i:i+8]), binary.LittleEndian.Uint64(above[i:i+8])
		binary.LittleEndian.PutUint64(difference[i:i+8], ((a|high)-(b&^high))^((a^^b)&high))
	}
	for ; i < len(row); i++ {
		difference[i] = row[i] - above[i]
	}
}
