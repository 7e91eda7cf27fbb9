package spec

import (
	"fmt"
	"slices"

	"github.com/goccy/go-yaml"

	"hone/api/spec/spelling"
	"hone/internal/lists"
	"hone/loop"
)

// FixedEvaluationDocument derives the document of [loop.FixedCampaign] from doc, which ParseCampaign has parsed as base.
// It keeps the keys that say how samples are made and checked. Campaigns with one seed get the same scenarios.
func FixedEvaluationDocument(doc []byte, base *loop.Campaign) ([]byte, error) {
	var root yaml.MapSlice
	if err := spelling.Unmarshal(doc, &root, spelling.Levels, yaml.UseOrderedMap()); err != nil {
		return nil, fmt.Errorf("read the campaign's document: %w", err)
	}

	kept := []any{
		"owner", "space", "generator", "settings", "settings_for", "gates", "false_rejections", "forbid_licenses",
		"price", "priority", "unit_size", "block", "max_attempts",
	}
	root = lists.Filter(root, func(item yaml.MapItem) bool { return slices.Contains(kept, item.Key) })
	root = setKey(root, "name", loop.FixedCampaign(base.Name))
	root = setKey(root, "seed", ^base.Seed) // its own seed would repeat the first round's evaluation samples
	root = setKey(root, "samples", 0)
	root = setKey(root, "evaluation", map[string]uint64{"target": base.FixedEvaluation})
	return yaml.Marshal(root)
}
