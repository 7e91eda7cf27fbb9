package history

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"hone/api"
	"hone/internal/lists"
	"hone/loop/monitoring"
	"hone/verdicts"
)

const (
	// pairedVersions is the number of a line's latest versions that are compared with their predecessors.
	pairedVersions = 60
	// Where campaigns share a line, a predecessor from the same campaign is searched among this many versions.
	interleavedVersions = 8
	// Examples that share only their names, such as the first of each night, differ in their conditions. Sets in which
	// more than this share does are not compared.
	maxDiffering = .2
)

// Predecessor returns the index of the version that another one is compared with, or -1. It is the previous version
// with outcomes, preferably of the same campaign.
func (l *Line) Predecessor(version int) int {
	previous := -1
	for i := version - 1; i >= max(0, version-interleavedVersions); i-- {
		switch {
		case l.Versions[i].rows == 0:
		case l.Versions[i].Campaign == l.Versions[version].Campaign:
			return i
		case previous < 0:
			previous = i
		}
	}
	return previous
}

// pairRow is a row of the query pairs.
type pairRow struct {
	Version, Task, EvalSet string
	monitoring.Pair
	Differing float64
}

// Pairs compares each of a line's latest versions with its predecessor, in one series. The result has an entry for
// every version.
func (r *Reader) Pairs(ctx context.Context, l *Line, s *Series) ([]monitoring.Pair, error) {
	c := r.lock(l)
	defer c.mu.Unlock()

	keys := map[int][2]Version{}
	current := map[[2]Version]map[string]monitoring.Pair{}
	var missing [][2]Version
	for v := max(0, len(l.Versions)-pairedVersions); v < len(l.Versions); v++ {
		older := l.Predecessor(v)
		if older < 0 {
			continue
		}

		key := [2]Version{l.Versions[older], l.Versions[v]}
		keys[v] = key
		current[key] = c.pairs[key]
		if current[key] == nil {
			current[key] = map[string]monitoring.Pair{}
			missing = append(missing, key)
		}
	}

	if err := r.compare(ctx, l, missing, current); err != nil {
		return nil, err
	}
	c.pairs = current
	return lists.Tabulate(len(l.Versions), func(v int) (sum monitoring.Pair) {
		for key, pair := range current[keys[v]] {
			if task, pattern, _ := strings.Cut(key, "/"); task == s.Task && s.patterns[pattern] {
				sum = sum.Plus(pair)
			}
		}
		return sum
	}), nil
}

// compare adds the results of some pairs of versions to found.
func (r *Reader) compare(
	ctx context.Context, l *Line, pairs [][2]Version, found map[[2]Version]map[string]monitoring.Pair,
) error {
	if len(pairs) == 0 {
		return nil
	}
	source, err := r.source(ctx, l)
	if err != nil {
		return err
	}
	scenario := lists.Map(factorsOf(l.Space), func(f factor) string { return f.column + "::VARCHAR" })

	for len(pairs) > 0 {
		batch := pairs[:batchSize(lists.Map(pairs, func(p [2]Version) Version { return p[1] }))]
		pairs = pairs[len(batch):]

		var versions []Version
		var names []string
		for _, p := range batch {
			versions = lists.AppendUnique(lists.AppendUnique(versions, p[0]), p[1])
			names = append(names, fmt.Sprintf("(%s, %s)", api.SQLText(p[0].Name), api.SQLText(p[1].Name)))
		}
		query := queries.Text("pairs",
			realOutcomes(source, l, versions), strings.Join(names, ", "), strings.Join(scenario, ", "))
		rows, err := verdicts.Rows[pairRow](ctx, source, query)
		if err != nil {
			return err
		}

		for _, row := range rows {
			if row.Differing <= maxDiffering*row.Examples {
				pair := batch[slices.IndexFunc(batch, func(p [2]Version) bool { return p[1].Name == row.Version })]
				series := row.Task + "/" + patternOf(row.EvalSet)
				found[pair][series] = found[pair][series].Plus(row.Pair)
			}
		}
	}
	return nil
}
