package deletions

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"strings"

	"hone/coordinator/state"
	"hone/internal/humanize"
	"hone/internal/lists"
)

// addImportedSamples counts the samples that go with some versions of an imported dataset into the command, and returns
// the SQL condition on their rounds and indices. Versions of answers may share samples, which go with the last version
// that has them.
func (c *routes) addImportedSamples(
	ctx context.Context, command *state.Delete, deleted, remaining []state.DatasetVersion,
) string {
	// Each sample is counted with the latest version that has it, so few versions are read.
	others := slices.Clone(remaining)
	byRound := map[int][]state.Indices{}
	for _, v := range slices.Backward(deleted) {
		own := v.Without(others)
		others = append(others, v)
		if len(own.Selection) > 0 {
			c.countSamples(ctx, command, &v, &own)
		}
		for _, selected := range own.Selection {
			byRound[selected.Round] = append(byRound[selected.Round], selected.Indices)
		}
	}

	staying := map[int]bool{} // the rounds of which some samples stay
	for _, v := range remaining {
		for _, selected := range v.Selection {
			staying[selected.Round] = true
		}
	}

	wholeRounds := []string{"0"} // keeps the list valid SQL
	var conditions []string
	for _, round := range lists.SortedKeys(byRound) {
		if !staying[round] {
			wholeRounds = append(wholeRounds, fmt.Sprint(round))
			continue
		}
		for _, indices := range byRound[round] {
			texts := lists.Map(slices.Collect(indices.All()), func(index uint64) string { return fmt.Sprint(index) })
			conditions = append(conditions, fmt.Sprintf(`round = %d AND "index" IN (%s)`, round, humanize.List(texts)))
		}
	}
	conditions = append(conditions, "round IN ("+humanize.List(wholeRounds)+")")
	return "(" + strings.Join(conditions, " OR ") + ")"
}

// countSamples adds the number and size of those samples of v that own has and that are not erased.
func (c *routes) countSamples(ctx context.Context, command *state.Delete, v, own *state.DatasetVersion) {
	nextAddress, stop := iter.Pull2(c.Objects.Addresses(ctx, v.Addresses.Key))
	defer stop()

	for row, name := range v.Names() {
		address, _, _ := nextAddress() // the bytes are only reported, and a damaged version must be deletable
		if own.Has(name) && v.ErasureOf(row) == nil {
			command.Samples++
			command.Bytes += uint64(address.Length)
		}
	}
}
