package samplename

import (
	"hone/api"
	"hone/loop"
	"hone/loop/sample"
)

// OfRow returns the name of a manifest row's sample, and whether the row's split is a known domain.
func OfRow(row *api.ManifestRow) (loop.Name, bool) {
	domain, ok := sample.ParseDomain(row.Split)
	return loop.Name{
		Domain:    domain,
		Round:     row.Round,
		Component: row.Component,
		Index:     row.Index,
		Attempt:   row.Attempt,
	}, ok
}
