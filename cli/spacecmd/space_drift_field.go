package spacecmd

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"hone/api"
	"hone/cli/cmdutil"
	"hone/cli/outcomes"
	"hone/cli/spacediff"
	"hone/cli/tableinput"
	"hone/loop"
)

// fieldDrift computes the drift of a local table without posting it.
func fieldDrift(c *cli.Context, name string, version int, path string) (drift api.Drift, err error) {
	space, err := cmdutil.ShownSpace(c, cmdutil.NewClient(c), name, version)
	if err != nil {
		return drift, err
	}
	cared := spacediff.NewTrackedSlices(space, space)
	if _, err := cared.Boosted(c, func(of string) bool { of, _, _ = strings.Cut(of, "@"); return of == space.Name }); err != nil {
		return drift, err
	}
	_, err = tableinput.Push(c, space, path, loop.ObservationParts, func(rows *outcomes.OutcomeTable, _ func(int64)) (api.Posted, error) {
		seen := fieldCounts{space: space, scenes: map[string]float64{}, groups: map[string]*fieldGroup{}}
		of, err := seen.sightings(rows)
		if err != nil {
			return api.Posted{}, err
		}
		found, err := space.Drift(of)
		if err != nil {
			return api.Posted{}, err
		}
		pairs, err := space.DriftOfPairs(seen.pairs())
		if err != nil {
			return api.Posted{}, err
		}
		some, err := space.DriftOfSlices(seen.slices(cared.Found))
		drift = api.DriftOf(space, &found)
		drift.AddTogether(space, pairs, some)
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
	said := r.Scenario[factor]
	if r.Factor == factor && r.Level != "" {
		said = r.Level
	}
	text := fmt.Sprint(said)
	return text, said != nil && text != loop.UnknownName
}

// fieldCounts counts a table's observations. Each group of rows has a total weight of one.
type fieldCounts struct {
	space *loop.Space
	// scenes counts each combination of levels. The key is the codes of all factors, two bytes each.
	scenes map[string]float64
	groups map[string]*fieldGroup
}

// fieldGroup counts the rows of one group.
type fieldGroup struct {
	values map[fieldValue]float64
	scenes map[string]float64
	rows   float64
}

type fieldValue struct {
	factor int
	value  string
}

// sightings counts the values of each factor.
func (c *fieldCounts) sightings(rows *outcomes.OutcomeTable) ([]loop.Sighting, error) {
	space, alone := c.space, map[fieldValue]float64{}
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
			return nil, &loop.Error{Field: rows.Place(row), Problem: err.Error()}
		}
		n := *cmp.Or(r.Count, new(1.0))
		if n < 0 {
			return nil, &loop.Error{Field: rows.Place(row), Problem: fmt.Sprintf("%v is not a valid count", n)}
		}
		if r.Factor != "" && space.Factor(r.Factor) < 0 {
			return nil, &loop.Error{Field: rows.Place(row), Problem: fmt.Sprintf("%q is not a factor of space %q", r.Factor, space.Name)}
		}
		values, scenes := alone, c.scenes
		if name := cmp.Or(r.Group, r.Example); name != "" {
			group := c.groups[name]
			if group == nil {
				group = &fieldGroup{values: map[fieldValue]float64{}, scenes: map[string]float64{}}
				c.groups[name] = group
			}
			values, scenes = group.values, group.scenes
			group.rows += n
		}
		scene, codes := make([]byte, 0, 2*len(space.Factors)), make([]loop.Code, len(space.Factors))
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
			if when := space.Factors[f].When; when != nil && code == loop.Unknown { // the server infers it, too
				if of := codes[when.Factor]; of == loop.Absent || of.IsLevel() && !when.Contains(int(of)) {
					code = loop.Absent
				}
			}
			codes[f] = code
			scene = binary.BigEndian.AppendUint16(scene, uint16(code))
		}
		scenes[string(scene)] += n
	}
	for _, group := range c.groups {
		total := make([]float64, len(space.Factors))
		for of, n := range group.values {
			total[of.factor] += n
		}
		for of, n := range group.values {
			if n > 0 {
				alone[of] += n / total[of.factor]
			}
		}
		for scene, n := range group.scenes {
			if n > 0 {
				c.scenes[scene] += n / group.rows
			}
		}
	}
	all := make([]loop.Sighting, 0, len(alone))
	for of, n := range alone {
		all = append(all, loop.Sighting{Factor: of.factor, Value: of.value, Things: n})
	}
	slices.SortFunc(all, func(a, b loop.Sighting) int { return cmp.Or(a.Factor-b.Factor, cmp.Compare(a.Value, b.Value)) })
	return all, nil
}

// each calls see for every combination of levels, in a deterministic order.
func (c *fieldCounts) each(see func(codes []loop.Code, things float64)) {
	codes := make([]loop.Code, len(c.space.Factors))
	for _, scene := range slices.Sorted(maps.Keys(c.scenes)) {
		for f := range codes {
			codes[f] = loop.Code(binary.BigEndian.Uint16([]byte(scene[2*f:])))
		}
		see(codes, c.scenes[scene])
	}
}

// pairs counts the level combinations of each pair of factors.
func (c *fieldCounts) pairs() (all []loop.PairSighting) {
	type cell struct{ factors, levels [2]int }
	things := map[cell]float64{}
	c.each(func(codes []loop.Code, n float64) {
		for g := range codes {
			for f := range g {
				if codes[f].IsLevel() && codes[g].IsLevel() && max(len(c.space.Factors[f].Levels), len(c.space.Factors[g].Levels)) <= loop.PairedLevels {
					things[cell{[2]int{f, g}, [2]int{int(codes[f]), int(codes[g])}}] += n
				}
			}
		}
	})
	for of, n := range things {
		all = append(all, loop.PairSighting{Factors: of.factors, Levels: of.levels, Things: n})
	}
	slices.SortFunc(all, func(a, b loop.PairSighting) int {
		return cmp.Or(a.Factors[1]-b.Factors[1], a.Factors[0]-b.Factors[0], a.Levels[0]-b.Levels[0], a.Levels[1]-b.Levels[1])
	})
	return all
}

// slices counts each multi-factor slice among the observations in which all its factors are known.
func (c *fieldCounts) slices(of []loop.Slice) (all []loop.SliceSighting) {
	for _, slice := range of {
		var inside, told, untold, absent float64
		c.each(func(codes []loop.Code, n float64) {
			switch lacks, hides, known := c.presence(codes, slice); {
			case !known || lacks && hides:
			case lacks:
				absent += n
			case hides:
				untold += n
			default:
				if told += n; slice.Matches(codes) {
					inside += n
				}
			}
		})
		seen := loop.SliceSighting{Slice: slice, Seen: loop.PresenceAmong(inside, told, untold, absent)}
		if len(slice) > 1 && seen.Seen.Of > 0 { // single levels are tested with their factor
			all = append(all, seen)
		}
	}
	return all
}

// presence reports whether an observation lacks a factor of the slice (lacks), and whether it has a conditional
// factor with an unknown level (hides). known is false if a factor's presence is unknown, or if an unconditional
// factor has no value.
func (c *fieldCounts) presence(codes []loop.Code, slice loop.Slice) (lacks, hides, known bool) {
	for _, p := range slice {
		when := c.space.Factors[p.Factor].When
		switch {
		case codes[p.Factor] == loop.Absent:
			lacks = true
		case codes[p.Factor] != loop.Unknown:
		case when == nil || codes[when.Factor] == loop.Unknown:
			return false, false, false
		default:
			hides = true
		}
	}
	return lacks, hides, true
}
