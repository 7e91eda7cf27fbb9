// Package adler computes zlib's checksum, Adler-32, eight bytes at a time. Package hash/adler32 takes one at a time,
// which costs a fifth of the time of encoding or decoding a PNG file.
package adler

import "encoding/binary"

// Initial is the checksum of no data.
const Initial = 1

const (
	modulus = 65521
	// blockWords is the number of 8-byte words after which the 16-bit lanes would overflow.
	blockWords = 22
	blockBytes = 8 * blockWords
	// maxUnreduced is how many bytes are summed before the remainders are taken.
	maxUnreduced = 4096 * blockBytes
)

// Update returns the checksum after further data. Its low half is the sum of all bytes, and its high half the sum of
// that sum after each byte.
func Update(checksum uint32, data []byte) uint32 {
	sum, sumOfSums := uint64(checksum&0xffff), uint64(checksum>>16)
	for len(data) > 0 {
		part := data[:min(len(data), maxUnreduced)]
		data = data[len(part):]

		for ; len(part) >= blockBytes; part = part[blockBytes:] {
			blockSum, blockSumOfSums := sums((*[blockBytes]byte)(part))
			sumOfSums += blockBytes*sum + blockSumOfSums
			sum += blockSum
		}
		for _, b := range part {
			sum += uint64(b)
			sumOfSums += sum
		}
		sum %= modulus
		sumOfSums %= modulus
	}
	return uint32(sumOfSums<<16 | sum)
}

// sums returns both sums of one block. It keeps them for each of a word's eight positions, in 16-bit lanes.
func sums(block *[blockBytes]byte) (sum, sumOfSums uint64) {
	const lanes = 0x00ff00ff00ff00ff
	var even, odd, evenSums, oddSums uint64
	for i := 0; i < blockBytes; i += 8 {
		word := binary.LittleEndian.Uint64(block[i : i+8])
		even += word & lanes
		odd += word >> 8 & lanes
		evenSums += even
		oddSums += odd
	}

	// The lanes count a byte as if it were the first of its word, so each is counted too often by its position.
	for position := uint64(0); position < 8; position += 2 {
		sum += even&0xffff + odd&0xffff
		sumOfSums += 8*(evenSums&0xffff+oddSums&0xffff) - position*(even&0xffff) - (position+1)*(odd&0xffff)
		even >>= 16
		odd >>= 16
		evenSums >>= 16
		oddSums >>= 16
	}
	return sum, sumOfSums
}
