package spacecmd

import (
	"bufio"
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/spacediff"
	"hone/cmd/cli/tableinput"
	"hone/dataset/files/outcomes"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
	loopspace "hone/loop/space"
)

// fieldDrift computes the drift of a local table of deployment ("field") data without posting it. It counts the table
// as the server counts posted observations, and runs the same three tests: on single factors, on pairs of factors, and
// on the slices that the space names or campaigns boost. The tests' inputs are sightings: weighted counts of a value,
// of a pair of levels, or of a slice. A sighting's count is called Things.
func fieldDrift(
	ctx context.Context, cmd *cli.Command, name string, version int, path string,
) (drift api.Drift, err error) {
	space, err := cmdutil.FetchSpace(ctx, cmd, cmdutil.NewClient(cmd), name, version)
	if err != nil {
		return drift, err
	}

	// Collect the slices to test in tracked.Found. There is no second space to compare with, so both are the same.
	tracked := spacediff.NewTrackedSlices(space, space)
	isAnyVersion := func(versioned string) bool { return humanize.Unversioned(versioned) == space.Name }
	if _, err := tracked.Boosted(ctx, cmd, isAnyVersion); err != nil {
		return drift, err
	}

	// Push reads and converts the table as for a post; the callback analyses the rows instead of sending them.
	_, err = tableinput.Push(ctx, cmd, space, path, loop.ObservationParts,
		func(rows *outcomes.OutcomeTable, _ func(int64)) (api.Posted, error) {
			counts := fieldCounts{space: space, combinations: map[string]float64{}, groups: map[string]*fieldGroup{}}
			sightings, err := counts.countRows(rows)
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

// observedRow is a row of a table of observations, as Push writes it. It gives either a Scenario, or one Factor and its
// Level. Count is the number of observations that it stands for; nil means one.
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
	return text, value != nil && text != loopspace.UnknownName
}

// countValues adds count to each of the row's known values. It returns the row's combination of levels, as a key of
// fieldCounts.combinations. A factor's code is the index of its level, or Unknown, or Absent if the factor is
// conditional (When) and does not apply to the row.
func (r *observedRow) countValues(space *loop.Space, count float64, values map[fieldValue]float64) string {
	combination := make([]byte, 0, 2*len(space.Factors))
	codes := make([]loop.Code, len(space.Factors))
	for f := range space.Factors {
		factor := &space.Factors[f]
		code := loopspace.Unknown
		if value, ok := r.value(factor.Name); ok {
			values[fieldValue{f, value}] += count
			if level := factor.Held(value); level >= 0 { // the level that matches the value
				code = loop.Code(level)
			} else if value == loopspace.AbsentName {
				code = loopspace.Absent
			}
		}

		// As the server does, infer that a factor whose condition fails is absent.
		if when := factor.When; when != nil && code == loopspace.Unknown {
			parent := codes[when.Factor]
			if parent == loopspace.Absent || (parent.IsLevel() && !when.Contains(int(parent))) {
				code = loopspace.Absent
			}
		}
		codes[f] = code
		combination = binary.BigEndian.AppendUint16(combination, uint16(code))
	}
	return string(combination)
}

// fieldCounts counts a table's observations. The rows of a group, such as the frames of one clip, are not independent,
// so each group has a total weight of one.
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

// countRows reads the rows into c.combinations, which pairs and slices use, and returns the number of observations of
// each value of each factor.
func (c *fieldCounts) countRows(rows *outcomes.OutcomeTable) ([]loopspace.Sighting, error) {
	space := c.space
	valueCounts := map[fieldValue]float64{}
	lines := bufio.NewReaderSize(rows.NDJSON, 1<<20)
	for number := int64(1); ; number++ {
		line, err := lines.ReadBytes('\n')
		if errors.Is(err, io.EOF) && len(line) == 0 {
			break
		}
		if err != nil && !errors.Is(err, io.EOF) {
			return nil, fmt.Errorf("read %s: %w", rows.Name, err)
		}

		var observed observedRow
		if err := json.Unmarshal(line, &observed); err != nil {
			return nil, &loop.Error{Field: rows.Position(number), Problem: err.Error()}
		}

		count := 1.0
		if observed.Count != nil {
			count = *observed.Count
		}
		if count < 0 {
			return nil, invalid.Errorf(rows.Position(number), "%v is not a valid count", count)
		}
		if observed.Factor != "" && space.Factor(observed.Factor) < 0 {
			return nil, invalid.Errorf(rows.Position(number),
				"%q is not a factor of space %q", observed.Factor, space.Name)
		}

		// A row of a group is counted in that group for now, and any other row directly in the totals. Without a
		// group, the rows of one example form one.
		values := valueCounts
		combinations := c.combinations
		if name := cmp.Or(observed.Group, observed.Example); name != "" {
			group := c.groups[name]
			if group == nil {
				group = &fieldGroup{values: map[fieldValue]float64{}, combinations: map[string]float64{}}
				c.groups[name] = group
			}
			values = group.values
			combinations = group.combinations
			group.rows += count
		}

		combination := observed.countValues(space, count, values)
		combinations[combination] += count
	}

	c.addGroups(valueCounts)

	sightings := make([]loopspace.Sighting, 0, len(valueCounts))
	for key, count := range valueCounts {
		sightings = append(sightings, loopspace.Sighting{Factor: key.factor, Value: key.value, Things: count})
	}
	slices.SortFunc(sightings, func(a, b loopspace.Sighting) int {
		return cmp.Or(a.Factor-b.Factor, cmp.Compare(a.Value, b.Value))
	})
	return sightings, nil
}

// addGroups adds the groups to valueCounts and to c.combinations. It scales each group so that its values of a factor
// sum to one, as do its combinations.
func (c *fieldCounts) addGroups(valueCounts map[fieldValue]float64) {
	for _, group := range c.groups {
		total := make([]float64, len(c.space.Factors))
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
func (c *fieldCounts) pairs() (sightings []loopspace.PairSighting) {
	type cell struct{ factors, levels [2]int }
	weights := map[cell]float64{}
	c.forEachCombination(func(codes []loop.Code, weight float64) {
		// A factor takes part if its level is known, and if it has few enough levels to be tested in pairs.
		isPaired := func(f int) bool {
			return codes[f].IsLevel() && len(c.space.Factors[f].Levels) <= loopspace.PairedLevels
		}
		for second := range codes {
			for first := range second {
				if isPaired(first) && isPaired(second) {
					levels := [2]int{int(codes[first]), int(codes[second])}
					weights[cell{[2]int{first, second}, levels}] += weight
				}
			}
		}
	})

	for key, weight := range weights {
		sightings = append(sightings, loopspace.PairSighting{Factors: key.factors, Levels: key.levels, Things: weight})
	}

	slices.SortFunc(sightings, func(a, b loopspace.PairSighting) int {
		return cmp.Or(a.Factors[1]-b.Factors[1], a.Factors[0]-b.Factors[0],
			a.Levels[0]-b.Levels[0], a.Levels[1]-b.Levels[1])
	})
	return sightings
}

// slices counts each multi-factor slice among the observations in which all its factors are known.
func (c *fieldCounts) slices(wanted []loop.Slice) (sightings []loopspace.SliceSighting) {
	for _, slice := range wanted {
		// knownLevel includes inside. PresenceAmong turns these counts into a frequency, Count out of Of.
		var inside, knownLevel, unknownLevel, absent float64
		c.forEachCombination(func(codes []loop.Code, n float64) {
			switch c.presence(codes, slice) {
			case unclassified: // left out
			case factorAbsent:
				absent += n
			case levelUnknown:
				unknownLevel += n
			case levelsKnown:
				knownLevel += n
				if slice.Matches(codes) {
					inside += n
				}
			}
		})

		sighting := loopspace.SliceSighting{Slice: slice, Seen: loopspace.PresenceAmong(inside, knownLevel, unknownLevel, absent)}
		if len(slice) > 1 && sighting.Seen.Of > 0 { // single levels are tested with their factor
			sightings = append(sightings, sighting)
		}
	}

	return sightings
}

// slicePresence is what an observation tells about the factors of a slice. For the slice light=low & rain=heavy, where
// the factor rain applies only if weather=wet:
//
//	light=day, weather=wet, rain=light   levelsKnown
//	light=day, weather=wet               levelUnknown: rain applies, but has no value
//	light=day, weather=dry               factorAbsent: rain does not apply
//	light=day                            unclassified: rain may or may not apply
//	weather=wet, rain=heavy              unclassified: an unconditional factor has no value
//
// An observation with both an absent factor and an unknown level is unclassified too.
type slicePresence int

const (
	levelsKnown slicePresence = iota
	levelUnknown
	factorAbsent
	unclassified
)

// presence classifies an observation, given as the codes of all factors.
func (c *fieldCounts) presence(codes []loop.Code, slice loop.Slice) slicePresence {
	result := levelsKnown
	for _, p := range slice {
		when := c.space.Factors[p.Factor].When
		found := levelUnknown
		switch {
		case codes[p.Factor] == loopspace.Absent:
			found = factorAbsent
		case codes[p.Factor] != loopspace.Unknown: // the level is known
			continue
		case when == nil || codes[when.Factor] == loopspace.Unknown:
			return unclassified
		}

		if result != levelsKnown && result != found {
			return unclassified
		}
		result = found
	}
	return result
}
