package assetcache

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"

	"hone/loop"
)

// List is the list of assets of a space's version. It decodes a line only when a sample draws it.
type List [][]byte

// ParseList splits a list into its lines, which share its memory.
func ParseList(list []byte) List { return slices.Collect(bytes.Lines(list)) }

// Drawn returns the assets of one attempt at a scenario.
func (l List) Drawn(space *loop.Space, scenario loop.Scenario, attempt int) ([]loop.ListedAsset, error) {
	slots := space.AssetSlots(scenario, attempt)
	drawn := make([]loop.ListedAsset, len(slots))
	for i, s := range slots {
		if s.Slot >= len(l) {
			return nil, fmt.Errorf("the list of assets of space %q has no slot %d", space.Name, s.Slot)
		}
		err := json.Unmarshal(l[s.Slot], &drawn[i])
		if err == nil {
			err = drawn[i].Validate()
		}
		if err != nil {
			return nil, fmt.Errorf("slot %d of the assets of space %q: %w", s.Slot, space.Name, err)
		}
	}

	return drawn, nil
}
