package fastjpeg

const (
	maxCodeBits = 16
	maxSymbols  = 256
	// lookupBits is the length of the longest code that one lookup decodes.
	lookupBits = 10
)

// entry is a decoded symbol. Its lowest byte is the number of bits to consume: the code's, and those of the value that
// follows it. The next byte is the symbol. The zero entry stands for no symbol.
type entry uint16

func newEntry(symbol byte, codeBits int) entry {
	return entry(symbol)<<8 | entry(codeBits+int(symbol&15))
}

func (e entry) totalBits() uint { return uint(e & 63) }
func (e entry) valueBits() uint { return uint(e >> 8 & 15) }

// zeros is the number of coefficients that are 0 before the value.
func (e entry) zeros() uint { return uint(e >> 12) }

// endsBlock is true for a symbol without a value, except that for 16 zeros.
func (e entry) endsBlock() bool { return e.valueBits() == 0 && e.zeros() != 15 }

// huffman is a canonical code. The zero value decodes nothing.
type huffman struct {
	short   [1 << lookupBits]entry
	symbols [maxSymbols]byte
	// For each length, end is the first number after its codes, and a code plus offset is the index of its symbol.
	end, offset [maxCodeBits + 1]int
}

// build sets the code from the number of symbols of each length. It reports false if there are too many of a length.
func (h *huffman) build(counts, symbols []byte) bool {
	*h = huffman{}
	copy(h.symbols[:], symbols)

	code := 0
	index := 0
	for length := 1; length <= maxCodeBits; length++ {
		count := int(counts[length-1])
		if code+count > 1<<length {
			return false
		}
		h.end[length] = code + count
		h.offset[length] = index - code

		for i := 0; length <= lookupBits && i < count; i++ {
			spare := lookupBits - length
			entries := h.short[(code+i)<<spare:][:1<<spare]
			for k := range entries {
				entries[k] = newEntry(symbols[index+i], length)
			}
		}
		code = (code + count) << 1
		index += count
	}
	return true
}

// long decodes a code of more than lookupBits, which starts at the highest bit of next.
func (h *huffman) long(next uint64) entry {
	for length := lookupBits + 1; length <= maxCodeBits; length++ {
		if code := int(next >> (64 - length)); code < h.end[length] {
			return newEntry(h.symbols[byte(code+h.offset[length])], length)
		}
	}
	return 0
}
