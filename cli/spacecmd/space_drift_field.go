package spacecmd

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"hone/api"
	"hone/cli/cmdutil"
	"hone/cli/outcomes"
	"hone/cli/spacediff"
	"hone/cli/tableinput"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
)

// fieldDrift computes the drift of a local table of deployment ("field") data without posting it.
func fieldDrift(c *cli.Context, name string, version int, path string) (drift api.Drift, err error) {
	space, err := cmdutil.FetchSpace(c, cmdutil.NewClient(c), name, version)
	if err != nil {
		return drift, err
	}

	tracked := spacediff.NewTrackedSlices(space, space)
	if _, err := tracked.Boosted(c, func(name string) bool {
		name, _, _ = strings.Cut(name, "@")
		return name == space.Name
	}); err != nil {
		return drift, err
	}

	// Push reads and converts the table as for a post; the callback analyses the rows instead of sending them.
	_, err = tableinput.Push(c, space, path, loop.ObservationParts,
		func(rows *outcomes.OutcomeTable, _ func(int64)) (api.Posted, error) {
			counts := fieldCounts{space: space, combinations: map[string]float64{}, groups: map[string]*fieldGroup{}}
			sightings, err := counts.sightings(rows)
			if err != nil {
				return api.Posted{}, err
			}

			found, err := space.Drift(sightings)
			if err != nil {
				return api.Posted{}, err
			}
			pairs, err := space.DriftOfPairs(counts.pairs())
			if err != nil {
				return api.Posted{}, err
			}

			sliceDrift, err := space.DriftOfSlices(counts.slices(tracked.Found))
			drift = api.DriftOf(space, &found)
			drift.AddTogether(space, pairs, sliceDrift)
			return api.Posted{}, err
		})

	return drift, err
}

// observedRow is a row of a table of observations, as Push writes it.
type observedRow struct {
	Scenario      map[string]any `json:"scenario"`
	Example       string         `json:"example"`
	Group         string         `json:"group"`
	Factor, Level string
	Count         *float64
}

// value returns the row's value for a factor, and whether it is known.
func (r *observedRow) value(factor string) (string, bool) {
	value := r.Scenario[factor]
	if r.Factor == factor && r.Level != "" {
		value = r.Level
	}
	text := fmt.Sprint(value)
	return text, value != nil && text != loop.UnknownName
}

// fieldCounts counts a table's observations. Each group of rows has a total weight of one.
type fieldCounts struct {
	space *loop.Space
	// combinations counts each combination of levels. The key is the codes of all factors, two bytes each.
	combinations map[string]float64
	groups       map[string]*fieldGroup
}

// fieldGroup counts the rows of one group.
type fieldGroup struct {
	values       map[fieldValue]float64
	combinations map[string]float64
	rows         float64
}

type fieldValue struct {
	factor int
	value  string
}

// sightings reads the rows, and returns the number of observations of each value of each factor. It also fills
// c.combinations, which pairs and slices use.
func (c *fieldCounts) sightings(rows *outcomes.OutcomeTable) ([]loop.Sighting, error) {
	space := c.space
	valueCounts := map[fieldValue]float64{}
	lines := bufio.NewReaderSize(rows.NDJSON, 1<<20)
	for row := int64(1); ; row++ {
		line, err := lines.ReadBytes('\n')
		if errors.Is(err, io.EOF) && len(line) == 0 {
			break
		}
		if err != nil && !errors.Is(err, io.EOF) {
			return nil, fmt.Errorf("read %s: %w", rows.Name, err)
		}

		var r observedRow
		if err := json.Unmarshal(line, &r); err != nil {
			return nil, &loop.Error{Field: rows.Position(row), Problem: err.Error()}
		}
		n := *cmp.Or(r.Count, new(1.0))
		if n < 0 {
			return nil, invalid.Errorf(rows.Position(row), "%v is not a valid count", n)
		}
		if r.Factor != "" && space.Factor(r.Factor) < 0 {
			return nil, invalid.Errorf(rows.Position(row), "%q is not a factor of space %q", r.Factor, space.Name)
		}

		// A row of a group is counted in that group for now, and any other row directly in the totals.
		values := valueCounts
		combinations := c.combinations
		if name := cmp.Or(r.Group, r.Example); name != "" {
			group := c.groups[name]
			if group == nil {
				group = &fieldGroup{values: map[fieldValue]float64{}, combinations: map[string]float64{}}
				c.groups[name] = group
			}
			values = group.values
			combinations = group.combinations
			group.rows += n
		}

		// Count the row's values, and encode its levels as a combination.
		combination := make([]byte, 0, 2*len(space.Factors))
		codes := make([]loop.Code, len(space.Factors))
		for f := range space.Factors {
			code := loop.Unknown
			if value, ok := r.value(space.Factors[f].Name); ok {
				values[fieldValue{f, value}] += n
				if l := space.Factors[f].Held(value); l >= 0 {
					code = loop.Code(l)
				} else if value == loop.AbsentName {
					code = loop.Absent
				}
			}

			// As the server does, infer that a factor whose condition fails is absent.
			if when := space.Factors[f].When; when != nil && code == loop.Unknown {
				parent := codes[when.Factor]
				if parent == loop.Absent || (parent.IsLevel() && !when.Contains(int(parent))) {
					code = loop.Absent
				}
			}
			codes[f] = code
			combination = binary.BigEndian.AppendUint16(combination, uint16(code))
		}
		combinations[string(combination)] += n
	}

	// Add the groups to the totals, each scaled to a weight of one per factor, and of one over its combinations.
	for _, group := range c.groups {
		total := make([]float64, len(space.Factors))
		for key, n := range group.values {
			total[key.factor] += n
		}

		for key, n := range group.values {
			if n > 0 {
				valueCounts[key] += n / total[key.factor]
			}
		}

		for combination, n := range group.combinations {
			if n > 0 {
				c.combinations[combination] += n / group.rows
			}
		}
	}

	sightings := make([]loop.Sighting, 0, len(valueCounts))
	for key, n := range valueCounts {
		sightings = append(sightings, loop.Sighting{Factor: key.factor, Value: key.value, Things: n})
	}
	slices.SortFunc(sightings, func(a, b loop.Sighting) int {
		return cmp.Or(a.Factor-b.Factor, cmp.Compare(a.Value, b.Value))
	})
	return sightings, nil
}

// forEachCombination calls visit for every combination of levels, in a deterministic order.
func (c *fieldCounts) forEachCombination(visit func(codes []loop.Code, weight float64)) {
	codes := make([]loop.Code, len(c.space.Factors))
	for _, combination := range lists.SortedKeys(c.combinations) {
		for f := range codes {
			codes[f] = loop.Code(binary.BigEndian.Uint16([]byte(combination[2*f:])))
		}
		visit(codes, c.combinations[combination])
	}
}

// pairs counts the level combinations of each pair of factors.
func (c *fieldCounts) pairs() (sightings []loop.PairSighting) {
	type cell struct{ factors, levels [2]int }
	weights := map[cell]float64{}
	c.forEachCombination(func(codes []loop.Code, n float64) {
		for g := range codes {
			for f := range g {
				if codes[f].IsLevel() && codes[g].IsLevel() &&
					max(len(c.space.Factors[f].Levels), len(c.space.Factors[g].Levels)) <= loop.PairedLevels {
					weights[cell{[2]int{f, g}, [2]int{int(codes[f]), int(codes[g])}}] += n
				}
			}
		}
	})

	for key, n := range weights {
		sightings = append(sightings, loop.PairSighting{Factors: key.factors, Levels: key.levels, Things: n})
	}

	slices.SortFunc(sightings, func(a, b loop.PairSighting) int {
		return cmp.Or(a.Factors[1]-b.Factors[1], a.Factors[0]-b.Factors[0],
			a.Levels[0]-b.Levels[0], a.Levels[1]-b.Levels[1])
	})
	return sightings
}

// slices counts each multi-factor slice among the observations in which all its factors are known.
func (c *fieldCounts) slices(wanted []loop.Slice) (sightings []loop.SliceSighting) {
	for _, slice := range wanted {
		var inside, knownLevel, unknownLevel, absent float64
		c.forEachCombination(func(codes []loop.Code, n float64) {
			switch isAbsent, levelUnknown, known := c.presence(codes, slice); {
			// Observations that cannot be classified are left out.
			case !known || (isAbsent && levelUnknown):
			case isAbsent:
				absent += n
			case levelUnknown:
				unknownLevel += n
			default:
				knownLevel += n
				if slice.Matches(codes) {
					inside += n
				}
			}
		})

		sighting := loop.SliceSighting{Slice: slice, Seen: loop.PresenceAmong(inside, knownLevel, unknownLevel, absent)}
		if len(slice) > 1 && sighting.Seen.Of > 0 { // single levels are tested with their factor
			sightings = append(sightings, sighting)
		}
	}

	return sightings
}

// presence reports whether an observation lacks a factor of the slice (isAbsent), and whether it has a conditional
// factor with an unknown level (levelUnknown). known is false if a factor's presence is unknown, or if an unconditional
// factor has no value.
func (c *fieldCounts) presence(codes []loop.Code, slice loop.Slice) (isAbsent, levelUnknown, known bool) {
	for _, p := range slice {
		when := c.space.Factors[p.Factor].When
		switch {
		case codes[p.Factor] == loop.Absent:
			isAbsent = true
		case codes[p.Factor] != loop.Unknown:
		case when == nil || codes[when.Factor] == loop.Unknown:
			return false, false, false
		default:
			levelUnknown = true
		}
	}
	return isAbsent, levelUnknown, true
}
