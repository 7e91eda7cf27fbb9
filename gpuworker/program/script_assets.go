package program

import (
	"fmt"
	"slices"
	"strings"

	"hone/internal/lists"
)

// This file gives a script the attributes of its assets, as FACTOR.ATTRIBUTE.

// measuredAttributes are those that an import adds. They alone add no columns to {scenarios}, which a script may read
// by position.
var measuredAttributes = lists.Set(strings.Fields(
	"extent triangles width height luminance glyphs seconds sample_rate channels words parameters"))

// addAttributes adds the attributes of some samples' assets to their rows of values. All rows get the same keys.
func (s *script) addAttributes(u *Unit, samples []Sample, rows []map[string]any) {
	named := s.command.Attributes(u.Space)
	names := lists.Set(named)
	for _, sample := range samples {
		for factor, asset := range sample.Assets {
			attributes := lists.SortedKeys(asset.Attributes)
			hasOwn := slices.ContainsFunc(attributes, func(name string) bool { return !measuredAttributes[name] })
			if !hasOwn {
				continue
			}
			for _, attribute := range attributes {
				names[factor+"."+attribute] = true
			}
		}
	}

	for name := range names {
		factor, attribute, _ := strings.Cut(name, ".")
		for i, row := range rows {
			asset, isPresent := samples[i].Assets[factor]
			value, isSet := asset.Attributes[attribute]
			row[name] = value
			if isPresent && !isSet && slices.Contains(named, name) {
				s.notify(name, fmt.Sprintf("{%s} is empty for the asset %q, which has only the attributes %q.",
					name, asset.Name, lists.SortedKeys(asset.Attributes)))
			}
		}
	}
}
