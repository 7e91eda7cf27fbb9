package export

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"hone/api"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
)

// ShardSet identifies the shards that hold one level of the factor that an export is sharded by (Options.ShardBy). This
// file calls it a set.
type ShardSet struct {
	// Name is the part of the shards' file names that identifies the set: DATASET-NAME-000000.EXT.
	Name string `json:"name"`
	// Level is empty for the sets absentSet and unknownSet.
	Level string `json:"level,omitempty"`
}

// The sets of samples without a level: the factor does not apply to them, or its value was not imported. No level has
// these names.
const (
	absentSet  = "__absent"
	unknownSet = "__unknown"
)

var (
	// plainLevel matches the levels that are their own set names: those that are safe in any file system, URL and glob,
	// and that no other level equals when case is ignored. A hyphen would let one set's glob match another set.
	plainLevel = regexp.MustCompile(`^[a-z0-9]+(_[a-z0-9]+)*$`)
	notPlain   = regexp.MustCompile(`[^a-z0-9]+`)
)

// maxSetName bounds the readable part of a set's name.
const maxSetName = 40

// setOfLevel names a level's set. A level that is not plain keeps its ASCII letters and digits, followed by two
// underscores and a hash. The name depends on no other level, so it is the same in every export.
func setOfLevel(level string) ShardSet {
	if plainLevel.MatchString(level) && len(level) <= maxSetName {
		return ShardSet{level, level}
	}
	readable := notPlain.ReplaceAllString(strings.ToLower(level), "_")
	readable = strings.Trim(readable[:min(len(readable), maxSetName)], "_")
	hash := sha256.Sum256([]byte(level))
	return ShardSet{fmt.Sprintf("%s__%x", cmp.Or(readable, "level"), hash[:6]), level}
}

// setOf returns a sample's set: that of its level, bin or derived label. It is zero if the export is not sharded by a
// factor.
func (e *Export) setOf(row *api.Row) ShardSet {
	factor := e.options.ShardBy
	if factor == "" {
		return ShardSet{}
	}

	// The level is in Levels for a numeric factor, in Labels for a derived label, and in Scenario for any other factor.
	// Scenario omits a factor that does not apply, and has nil for one whose level is unknown.
	value, applies := row.Scenario[factor]
	text, _ := value.(string)
	level := cmp.Or(row.Levels[factor], row.Labels[factor], text)
	switch {
	case level != "":
		return setOfLevel(level)
	case applies:
		return ShardSet{Name: unknownSet}
	}
	return ShardSet{Name: absentSet}
}

// checkShardBy rejects a name that is neither a factor nor a derived label of the version.
func checkShardBy(ctx context.Context, client *api.Client, d *api.Dataset, name string) error {
	header, err := client.RowsHeader(ctx, d.Name, d.Version, d.Samples)
	if err != nil {
		return err
	}
	names := append(factorNames(&header), header.Labels...)
	if slices.Contains(names, name) {
		return nil
	}
	return invalid.Errorf("--shard-by", "%q is not a factor or derived label of space %s", name, header.Space).
		WithRemedy("one of %s", humanize.List(names))
}

func factorNames(h *api.RowsHeader) []string {
	return lists.Map(h.Factors, func(f api.RowFactor) string { return f.Name })
}

// grouping reorders the rows of an export so that those of each set are consecutive.
type grouping struct {
	// number numbers the sets: first the space's levels, in order, then others as they occur. rowSets holds the number
	// of each manifest row's set.
	number  map[ShardSet]int32
	rowSets []int32
}

func newGrouping(levels []string) *grouping {
	g := &grouping{number: map[ShardSet]int32{}}
	for _, level := range levels {
		g.numberOf(setOfLevel(level))
	}
	return g
}

// numberOf returns a set's number. A new set gets the next one.
func (g *grouping) numberOf(set ShardSet) int32 {
	if _, ok := g.number[set]; !ok {
		g.number[set] = int32(len(g.number))
	}
	return g.number[set]
}

// add adds the next row of the manifest.
func (g *grouping) add(set ShardSet) { g.rowSets = append(g.rowSets, g.numberOf(set)) }

// sort groups order, the manifest's row numbers in export order, by set. It keeps the order within each set.
func (g *grouping) sort(order []int64) []int64 {
	rows := make([][]int64, len(g.number))
	for _, row := range order {
		rows[g.rowSets[row]] = append(rows[g.rowSets[row]], row)
	}
	return slices.Concat(rows...)
}

// writeSets describes the shard sets on the dataset card.
func writeSets(card *strings.Builder, d *Description, ext string) {
	if d.ShardBy == "" {
		return
	}

	fmt.Fprintf(card,
		"\nEach shard holds one level of %s, so interleave or shuffle the shards for training.\n\n| %[1]s | files | shards | samples |\n| --- | --- | --- | --- |\n",
		escapeMarkdown(d.ShardBy))

	// The shards of a set are consecutive, and each set is one row of the table.
	name := humanize.Unversioned(d.Dataset)
	for shards := d.Shards; len(shards) > 0; {
		set := shards[0].Set
		count := 0
		samples := int64(0)
		for ; count < len(shards) && shards[count].Set == set; count++ {
			samples += shards[count].Samples
		}

		level := escapeMarkdown(set.Level)
		switch set.Name {
		case absentSet:
			level = "(does not apply)"
		case unknownSet:
			level = "(unknown)"
		}
		fmt.Fprintf(card, "| %s | `%s-%s-*.%s` | %d | %s |\n",
			level, name, set.Name, ext, count, humanize.Thousands(samples))
		shards = shards[count:]
	}
}
