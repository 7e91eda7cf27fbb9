package api

import (
	"fmt"

	"hone/loop"
	"hone/loop/sample"
)

// SampleName returns the name of the row's sample, and whether the row's split is a known domain.
func (row *ManifestRow) SampleName() (loop.Name, bool) {
	domain, ok := sample.ParseDomain(row.Split)
	return loop.Name{
		Domain:    domain,
		Round:     row.Round,
		Component: row.Component,
		Index:     row.Index,
		Attempt:   row.Attempt,
	}, ok
}

// BlockID names a block: the consecutive samples that one call makes. The SQL view sample_blocks has the same format.
func BlockID(campaign, split string, round, component int, number uint64) string {
	return fmt.Sprintf("%s/%s/r%d/c%d/b%d", campaign, split, round, component, number)
}
