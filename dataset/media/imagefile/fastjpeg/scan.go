package fastjpeg

import (
	"bytes"
	"encoding/binary"
	"image"
	"image/color"
)

const blockSize = 64

// block holds the coefficients of 8 x 8 pixels, column by column.
type block [blockSize]int32

// zigzag has the index in a block of each coefficient, in the order of the file: along alternating diagonals.
var zigzag = func() (order [blockSize]uint8) {
	next := 0
	for diagonal := range 15 {
		for step := max(0, diagonal-7); step <= min(diagonal, 7); step++ {
			column := step
			if diagonal%2 == 1 {
				column = diagonal - step
			}
			order[next] = uint8(8*column + diagonal - column)
			next++
		}
	}
	return order
}()

// slack is the number of zeros after a reader's data. It exceeds what one block and one load can read.
const slack = 512

// reader reads the bits of one restart interval, or of a whole scan that has none.
type reader struct {
	// data is without stuffed bytes, and ends with slack.
	data []byte
	// position counts the bits that were read.
	position uint
}

// load takes the data up to the next marker, and returns what follows that. ok is false if it is another marker.
func (r *reader) load(scan []byte, marker byte) (rest []byte, ok bool) {
	r.data = r.data[:0]
	r.position = 0
	for {
		at := bytes.IndexByte(scan, 0xff)
		if at < 0 || at+1 == len(scan) {
			return nil, false
		}

		// FF 00 stands for the byte FF.
		if scan[at+1] != 0 {
			r.data = append(r.data, scan[:at]...)
			r.data = append(r.data, make([]byte, slack)...)
			return scan[at+2:], scan[at+1] == marker
		}
		r.data = append(r.data, scan[:at+1]...)
		scan = scan[at+2:]
	}
}

// unread returns the number of whole bytes that remain. It is negative if the reader has passed the end.
func (r *reader) unread() int { return len(r.data) - slack - int(r.position+7)/8 }

// readScan reads each MCU of the entropy-coded data, which must be followed by the end of the image.
func (d *decoder) readScan(scan []byte, readMCU func(column, row int) bool) bool {
	columns, rows := d.countMCUs()
	total := columns * rows
	interval := d.restartInterval
	if interval == 0 {
		interval = total
	}
	for first := 0; first < total; first += interval {
		end := min(first+interval, total)
		marker := byte(markerFirstRestart + first/interval%8)
		if end == total {
			marker = markerEnd
		}

		var ok bool
		scan, ok = d.load(scan, marker)
		for i := range d.components {
			d.components[i].lastDC = 0
		}
		for mcu := first; ok && mcu < end; mcu++ {
			ok = readMCU(mcu%columns, mcu/columns)
		}
		if !ok || d.unread() != 0 {
			return false
		}
	}
	return true
}

func (d *decoder) decodeMCU(column, row int) bool {
	for i := range d.components {
		c := &d.components[i]
		for y := row * c.down; y < (row+1)*c.down; y++ {
			for x := column * c.across; x < (column+1)*c.across; x++ {
				if !d.readBlock(c) || d.unread() < 0 {
					return false
				}
				pixels := c.pix[8*(y*c.stride+x):][:7*c.stride+8]
				inverseTransform(&d.block, &pixels[0], c.stride)
			}
		}
	}
	return true
}

func (d *decoder) previewMCU(preview *image.Gray, column, row int) bool {
	for i := range d.components {
		c := &d.components[i]
		for y := row * c.down; y < (row+1)*c.down; y++ {
			for x := column * c.across; x < (column+1)*c.across; x++ {
				if !d.skipBlock(c) || d.unread() < 0 {
					return false
				}
				if i == 0 { // the first coefficient is 8 times the mean's distance from 128
					preview.SetGray(x, y, color.Gray{Y: uint8(min(max((c.lastDC*c.steps[0]+4)>>3+128, 0), 255))})
				}
			}
		}
	}
	return true
}

// readBlock sets the coefficients of d.block that are not 0, multiplied by their quantisation steps.
func (d *decoder) readBlock(c *component) bool {
	next := d.peek(d.position)
	e := c.dc.short[next>>(64-lookupBits)]
	if e == 0 {
		e = c.dc.long(next)
	}
	if e == 0 || e.zeros() != 0 {
		return false
	}
	c.lastDC += valueOf(e, next)
	d.block[0] = c.lastDC * c.steps[0]

	// One load has 57 bits, and a symbol with its value at most 31. So next is loaded again only after 26 bits.
	const reloadAfter = 57 - (maxCodeBits + 15)
	position := d.position
	used := e.totalBits()
	next <<= used
	ac := c.ac
	steps := c.steps
	for k := uint(1); k < blockSize; k++ {
		if used > reloadAfter {
			position += used
			used = 0
			next = d.peek(position)
		}
		e = ac.short[next>>(64-lookupBits)]
		if e == 0 {
			e = ac.long(next)
		}
		used += e.totalBits()
		k += e.zeros()
		if e.endsBlock() {
			d.position = position + used
			return e != 0 && e.zeros() == 0
		}
		if k >= blockSize {
			return false
		}
		d.block[zigzag[k]%blockSize] = valueOf(e, next) * steps[k]
		next <<= e.totalBits()
	}
	d.position = position + used
	return true
}

// skipBlock is readBlock for only the first coefficient. The load of one symbol also has the next one's code, whose lookup
// therefore need not wait for the next load.
func (d *decoder) skipBlock(c *component) bool {
	next := d.peek(d.position)
	e := c.dc.short[next>>(64-lookupBits)]
	if e == 0 {
		e = c.dc.long(next)
	}
	if e == 0 || e.zeros() != 0 {
		return false
	}
	c.lastDC += valueOf(e, next)

	position := d.position
	ac := c.ac
	k := uint(1)
	for ; k < blockSize; k += e.zeros() + 1 {
		position += e.totalBits()
		e = ac.short[next<<e.totalBits()>>(64-lookupBits)]
		next = d.peek(position)
		if e == 0 {
			e = ac.long(next)
		}
		if e.endsBlock() {
			d.position = position + e.totalBits()
			return e != 0 && e.zeros() == 0
		}
	}
	d.position = position + e.totalBits()
	return k == blockSize
}

// peek returns at least 57 bits, of which the highest is the one at position.
func (r *reader) peek(position uint) uint64 {
	return binary.BigEndian.Uint64(r.data[position/8:]) << (position % 8)
}

// valueOf returns the value that follows a symbol's code, which starts at the highest bit of next. If the value's first
// bit is 0, it stands for a negative number.
func valueOf(e entry, next uint64) int32 {
	mask := valueMasks[e.valueBits()]
	value := int32(next>>(-e.totalBits()&63)) & mask
	isNegative := (value - mask>>1 - 1) >> 31 // all bits or none
	return value - mask&isNegative
}

var valueMasks = func() (masks [16]int32) {
	for bits := range masks {
		masks[bits] = 1<<bits - 1
	}
	return masks
}()
