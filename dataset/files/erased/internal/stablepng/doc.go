// Package stablepng writes the PNG files that image/png wrote at BestSpeed in Go 1.26. It is frozen.
//
// Releases up to 0.8 stored reduced and converted images in those bytes, and an erasure's fingerprint of such a copy has
// nothing but their digest (C35). So every choice that the formats leave open is made as it was there, and golden tests
// pin the result. No new file is stored in this encoding.
//
// The search for matches and the choice of blocks follow compress/flate's deflatefast.go step by step. That algorithm is
// the work of the Go Authors, whose licence is in the file LICENSE.
//
//   - encode.go: [Encode], the row filters and the chunks
//   - zlib.go: the blocks of the stream (RFC 1950 and 1951)
//   - matcher.go: the search for repeated bytes
//   - huffman.go: the codes of a block
package stablepng
