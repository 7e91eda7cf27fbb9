package fastpng

import (
	"encoding/binary"
	"slices"
)

// This file decompresses DEFLATE (RFC 1951). It is faster than a streaming decoder, because the whole input and output
// are in memory: it loads 64 bits at a time, and copies matches within the output.

// slack is the number of spare bytes at the end of both buffers, which whole words may be read from or written to.
const slack = 32

// inflater holds the state of one stream.
type inflater struct {
	in, out []byte
	// position counts the bits that were read, and written the bytes of out.
	position, written   int
	literals, distances table
}

// inflate reports whether in is exactly one valid stream, which exactly fills out. Both end with their slack.
func (f *inflater) inflate(out, in []byte) bool {
	f.in = in
	f.out = out
	f.position = 0
	f.written = 0
	defer func() { f.out = nil }() // a pooled inflater must not keep an image alive

	for isLast := false; !isLast; {
		isLast = f.take(1) == 1
		ok := false
		switch f.take(2) {
		case 0:
			ok = f.copyStored()
		case 1:
			ok = f.useCodes(fixedLengths, len(literalSymbols)) && f.decodeBlock()
		case 2:
			ok = f.readCodes() && f.decodeBlock()
		}
		if !ok || f.position > 8*(len(in)-slack) {
			return false
		}
	}
	return (f.position+7)/8 == len(in)-slack && f.written == len(out)-slack
}

// peek returns at least the next 57 bits. Beyond the input they are 0; inflate notices that after the block.
func (f *inflater) peek() uint64 {
	if f.position/8+8 > len(f.in) {
		return 0
	}
	return binary.LittleEndian.Uint64(f.in[f.position/8:]) >> (f.position % 8)
}

func (f *inflater) take(count int) int {
	value := int(f.peek() & (1<<count - 1))
	f.position += count
	return value
}

// copyStored copies a block that is not compressed.
func (f *inflater) copyStored() bool {
	f.position = (f.position + 7) &^ 7
	size := f.take(16)
	complement := f.take(16)

	start := f.position / 8
	if size != complement^0xffff || start+size > len(f.in)-slack || f.written+size > len(f.out)-slack {
		return false
	}
	f.written += copy(f.out[f.written:], f.in[start:start+size])
	f.position += 8 * size
	return true
}

// fixedLengths has the lengths of the predefined codes: first for literals, and then for distances.
var fixedLengths = slices.Concat(
	slices.Repeat([]uint8{8}, 144),
	slices.Repeat([]uint8{9}, 112),
	slices.Repeat([]uint8{7}, 24),
	slices.Repeat([]uint8{8}, 8),
	slices.Repeat([]uint8{5}, 32),
)

// useCodes builds both tables. The first literalCount lengths are those of the literals.
func (f *inflater) useCodes(lengths []uint8, literalCount int) bool {
	return f.literals.build(literalBits, lengths[:literalCount], literalSymbols) &&
		f.distances.build(distanceBits, lengths[literalCount:], distanceSymbols)
}

// headerOrder is the order in which a block's header lists the lengths of its own code.
var headerOrder = [...]uint8{16, 17, 18, 0, 8, 7, 9, 6, 10, 5, 11, 4, 12, 3, 13, 2, 14, 1, 15}

// readCodes reads the header of a block that has its own codes.
func (f *inflater) readCodes() bool {
	const maxLiterals, maxDistances = 286, 30
	literalCount := f.take(5) + 257
	distanceCount := f.take(5) + 1
	if literalCount > maxLiterals || distanceCount > maxDistances {
		return false
	}

	// The lengths of the codes are themselves compressed, with a third code.
	var headerLengths [len(headerOrder)]uint8
	for _, symbol := range headerOrder[:f.take(4)+4] {
		headerLengths[symbol] = uint8(f.take(3))
	}
	header := &f.distances // which is free until useCodes
	if !header.build(headerBits, headerLengths[:], headerSymbols) {
		return false
	}

	lengths := make([]uint8, 0, maxLiterals+maxDistances)
	for len(lengths) < literalCount+distanceCount {
		e := header[f.peek()&(1<<headerBits-1)]
		f.position += int(e.codeBits())

		// The symbols 16 to 18 repeat the previous length, or 0.
		length := uint8(0)
		times := 1
		switch symbol := e.value(); {
		case e&isInvalid != 0, symbol == 16 && len(lengths) == 0:
			return false
		case symbol == 16:
			length = lengths[len(lengths)-1]
			times = 3 + f.take(2)
		case symbol == 17:
			times = 3 + f.take(3)
		case symbol == 18:
			times = 11 + f.take(7)
		default:
			length = uint8(symbol)
		}
		for range times {
			lengths = append(lengths, length)
		}
	}
	return len(lengths) == literalCount+distanceCount && f.useCodes(lengths, literalCount)
}

// bitBuffer holds the next bits of the input, the first in the lowest position. It is passed by value, so that it
// stays in registers.
type bitBuffer struct {
	bits uint64
	// count is the number of bits that lie before the byte at offset.
	count, offset uint
}

// refilled returns the buffer with all 64 bits set, of which at least 56 may be skipped. It has no branch.
func (b bitBuffer) refilled(in []byte) bitBuffer {
	b.bits |= binary.LittleEndian.Uint64(in[b.offset:b.offset+8]) << (b.count & 63)
	b.offset += (63 - b.count) / 8
	b.count |= 56
	return b
}

func (b bitBuffer) skipping(count uint) bitBuffer {
	return bitBuffer{b.bits >> count, b.count - count, b.offset}
}

// decodeBlock decodes symbols up to the end of a block. It looks up each symbol as early as it can, so that the entry
// is ready after a mispredicted branch.
func (f *inflater) decodeBlock() bool {
	const literalMask = 1<<literalBits - 1
	if f.position/8+slack > len(f.in) {
		return false
	}
	b := bitBuffer{offset: uint(f.position / 8)}.refilled(f.in).skipping(uint(f.position % 8))
	written := f.written

	e := f.literals[b.bits&literalMask]
	for b.offset+16 <= uint(len(f.in)) && written+slack <= len(f.out) {
		b = b.refilled(f.in)

		// Noisy images are mostly literals, so that case is unrolled.
		if e&isLiteral != 0 {
			to := (*[3]byte)(f.out[written : written+3])
			to[0] = byte(e.value())
			written++
			b = b.skipping(e.codeBits())
			e = f.literals[b.bits&literalMask]
			if e&isLiteral != 0 {
				to[1] = byte(e.value())
				written++
				b = b.skipping(e.codeBits())
				e = f.literals[b.bits&literalMask]
				if e&isLiteral != 0 {
					to[2] = byte(e.value())
					written++
					b = b.skipping(e.codeBits())
					e = f.literals[b.bits&literalMask]
					continue
				}
			}
			b = b.refilled(f.in)
		}

		if e&(isLink|isEnd|isInvalid) != 0 {
			if e&isLink != 0 {
				b = b.skipping(literalBits)
				e = f.literals[e.plusExtra(b.bits)%tableSize]
			}
			if e&(isEnd|isInvalid) != 0 {
				f.position = int(8*b.offset - b.count + e.codeBits())
				f.written = written
				return e&isEnd != 0
			}
			if e&isLiteral != 0 {
				f.out[written] = byte(e.value())
				written++
				b = b.skipping(e.codeBits())
				e = f.literals[b.bits&literalMask]
				continue
			}
		}

		// A match has a length and a distance, of at most 48 bits in all.
		b = b.skipping(e.codeBits())
		end := written + e.plusExtra(b.bits)
		b = b.skipping(e.extraBits())

		e = f.distances[b.bits&(1<<distanceBits-1)]
		if e&isLink != 0 {
			b = b.skipping(distanceBits)
			e = f.distances[e.plusExtra(b.bits)%tableSize]
		}
		b = b.skipping(e.codeBits())
		from := written - e.plusExtra(b.bits)
		b = b.skipping(e.extraBits())
		if e&isInvalid != 0 || from < 0 || end+slack > len(f.out) {
			return false
		}

		e = f.literals[b.bits&literalMask]
		repeat(f.out, from, written, end)
		written = end
	}
	return false
}

// repeat fills out[to:end] with the bytes that begin at from. It may overwrite up to seven bytes more.
func repeat(out []byte, from, to, end int) {
	if end-to <= min(8, to-from) {
		binary.LittleEndian.PutUint64(out[to:to+8], binary.LittleEndian.Uint64(out[from:from+8]))
		return
	}
	for to < end { // if the ranges overlap, each copy doubles the part that is ready
		to += copy(out[to:end], out[from:to])
	}
}
