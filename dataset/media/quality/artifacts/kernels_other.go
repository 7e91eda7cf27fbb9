//go:build !amd64

package artifacts

func transformRow(row []uint16, bases []basis, chunkStart int, sums *[2]basis) {
	transformRowGeneric(row, bases, chunkStart, sums)
}

func (p *Image) sumBlocks(sums []int32, top, blockWidth, blockHeight int) {
	p.sumBlocksGeneric(sums, top, blockWidth, blockHeight)
}
