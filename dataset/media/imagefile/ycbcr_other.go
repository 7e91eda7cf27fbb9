//go:build !amd64

package imagefile

func addGroups(_, _, _ []uint8, _ int, _ uint32, _ *ColourRow) int { return 0 }
