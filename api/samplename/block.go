package samplename

import "fmt"

// Block names a block: the consecutive samples that one call makes. The SQL view sample_blocks has the same format.
func Block(campaign, split string, round, component int, number uint64) string {
	return fmt.Sprintf("%s/%s/r%d/c%d/b%d", campaign, split, round, component, number)
}
