package imagefile

import "golang.org/x/sys/cpu"

// addGroups does the work of [ColourRow.Add] for whole groups of eight pixels, if each chroma value serves one or two.
// It returns the number of pixels that it has added, which is 0 without AVX2.
func addGroups(lumas, cbs, crs []uint8, shift int, weight uint32, row *ColourRow) (added int) {
	n := len(lumas) &^ 7
	if !cpu.X86.HasAVX2 || n == 0 || shift > 1 {
		return 0
	}
	addGroupsAVX2(lumas[:n], &cbs[:n>>shift][0], &crs[:n>>shift][0],
		&row[0][:n][0], &row[1][:n][0], &row[2][:n][0], shift, weight)
	return n
}

//go:noescape
func addGroupsAVX2(lumas []uint8, cbs, crs *uint8, reds, greens, blues *uint32, shift int, weight uint32)
