// Package stablepng encodes PNG files whose bytes never change. Package image/png makes no such promise, and its output
// depends on the version of Go.
//
// Hone identifies images by their digests. An erasure finds a reduced or converted copy by deriving it again (C35), and
// workers must agree on a sample's bytes (I4). The stored files are those of image/png at BestSpeed in Go 1.26, so every
// choice that the formats leave open is made as it was there. Golden tests pin the result.
//
//   - encode.go: [Encode], the row filters and the chunks
//   - zlib.go: [Compress], the blocks of the stream (RFC 1950 and 1951)
//   - matcher.go: the search for repeated bytes
//   - huffman.go: the codes of a block
package stablepng
