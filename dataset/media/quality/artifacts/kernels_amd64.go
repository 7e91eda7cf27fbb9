package artifacts

import "golang.org/x/sys/cpu"

// transformRow is transformRowGeneric, with AVX2 if the CPU has it. Each sum gets its terms in the same order, so the
// results are equal.
func transformRow(row []uint16, bases []basis, chunkStart int, sums *[2]basis) {
	if !cpu.X86.HasAVX2 {
		transformRowGeneric(row, bases, chunkStart, sums)
		return
	}
	pixels := row[chunkStart:][:len(bases)]
	transformRowAVX2(bases, &pixels[0], &row[len(row)-chunkStart], sums)
}

//go:noescape
func transformRowAVX2(bases []basis, pixel, mirror *uint16, sums *[2]basis)

// sumBlocks is sumBlocksGeneric, with AVX2 for whole blocks if the CPU has it.
func (p *Image) sumBlocks(sums []int32, top, blockWidth, blockHeight int) {
	if !cpu.X86.HasAVX2 || blockWidth != blockSide || blockHeight != blockSide {
		p.sumBlocksGeneric(sums, top, blockWidth, blockHeight)
		return
	}
	rows := p.luma[top*p.width:][:(blockSide+2)*p.width]
	sumBlocksAVX2(sums, &rows[0], p.width)
}

//go:noescape
func sumBlocksAVX2(sums []int32, luma *uint16, width int)
