package space

import (
	"bytes"
	"encoding/json"
	"maps"
	"math"
	"slices"
	"strings"

	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop/sample"
)

// This file compares rounds: field by field (Differences), by their components' shares (ShareDistance and Shift), and
// by the levels of their samples (Levels).

// Difference is one field in which the canonical encodings of two rounds differ.
type Difference struct {
	// Field is the path of the field, for example components[3].share.
	Field string `json:"field"`
	// Was and Is are the two values as JSON; a missing value is empty.
	Was string `json:"was,omitempty"`
	Is  string `json:"is,omitempty"`
}

// maxDifference is the length in bytes at which Was and Is are truncated.
const maxDifference = 120

// Differences returns the first limit fields, in path order, in which the canonical encodings of r and other
// differ. It is empty if and only if the encodings are equal.
func (r *Round) Differences(other *Round, limit int) []Difference {
	w := jsonDifferences{limit: limit}
	w.walk("", decodeTree(r.Canonical()), decodeTree(other.Canonical()))
	return w.found
}

// decodeTree decodes canonical JSON into generic values, preserving the text of numbers.
func decodeTree(canonical []byte) (value any) {
	d := json.NewDecoder(bytes.NewReader(canonical))
	d.UseNumber()
	if err := d.Decode(&value); err != nil {
		panic("loop: canonical bytes that cannot be read: " + err.Error())
	}
	return value
}

// jsonDifferences collects up to limit differences between two decoded JSON values.
type jsonDifferences struct {
	limit int
	found []Difference
}

// walk compares two JSON values recursively; nil denotes a missing value.
func (w *jsonDifferences) walk(field string, before, after any) {
	if len(w.found) >= w.limit {
		return
	}

	switch before := before.(type) {
	case map[string]any:
		if after, ok := after.(map[string]any); ok {
			names := maps.Clone(before)
			maps.Copy(names, after)
			for _, name := range lists.SortedKeys(names) {
				path := name
				if field != "" {
					path = field + "." + name
				}
				w.walk(path, before[name], after[name])
			}
			return
		}
	case []any:
		if after, ok := after.([]any); ok {
			for i := range max(len(before), len(after)) {
				var a, b any
				if i < len(before) {
					a = before[i]
				}
				if i < len(after) {
					b = after[i]
				}
				w.walk(invalid.Index(field, i), a, b)
			}
			return
		}
	}

	// Scalars, and values of different types, are compared by their encodings.
	a := encodeLeaf(before)
	b := encodeLeaf(after)
	if a != b {
		w.found = append(w.found, Difference{Field: field, Was: truncate(a), Is: truncate(b)})
	}
}

// encodeLeaf encodes a value as JSON, or returns "" for a missing value.
func encodeLeaf(value any) string {
	if value == nil {
		return ""
	}
	b, err := json.Marshal(value) // map keys are sorted
	if err != nil {
		panic("loop: a value that was read cannot be written: " + err.Error())
	}
	return string(b)
}

func truncate(text string) string {
	if len(text) <= maxDifference {
		return text
	}
	return strings.ToValidUTF8(text[:maxDifference], "") + "…" // do not split a UTF-8 sequence
}

// ShareDistance is the greatest difference between the shares of a training component in
// two rounds, as a fraction. A component that a round lacks has the share 0 there.
func (r *Round) ShareDistance(other *Round) float64 {
	return max(r.largestShareChange(other), other.largestShareChange(r))
}

// largestShareChange is ShareDistance over the components of r only.
func (r *Round) largestShareChange(other *Round) (largest float64) {
	for i := range r.Components {
		c := &r.Components[i]
		if c.Domain != sample.Train {
			continue
		}

		otherShare := uint64(0)
		for j := range other.Components {
			candidate := &other.Components[j]
			if c.isCounterpart(candidate) {
				otherShare = candidate.Share
			}
		}
		largest = max(largest, math.Abs(float64(c.Share)-float64(otherShare))/Whole)
	}

	return largest
}

// isCounterpart reports whether other is the training component of another round that corresponds to c, whatever its
// number. It must be in the same arm (stable or canary), draw over the same marginals (Over), fix the same levels,
// including that of quota_by, and cover as many slices, though not necessarily the same ones. [ShareChange.Of] is
// coarser: a part of the mixture spans both arms and all levels of quota_by.
func (c *Component) isCounterpart(other *Component) bool {
	return other.Domain == sample.Train && other.Canary == c.Canary && other.Over == c.Over &&
		len(other.Cover) == len(c.Cover) && other.Slice.Equal(c.Slice) && other.Fixed().Equal(c.Fixed())
}

// ShareChange is the change in the share of one part of the training mixture between two rounds. Components
// split by quota_by count as one part.
type ShareChange struct {
	// Over, Slice and Replay name the part.
	Over   Over  `json:"over"`
	Slice  Slice `json:"slice,omitempty"`
	Replay bool  `json:"replay,omitempty"`
	// From and To are in units of 2^-32; 0 if the round lacks the part.
	From uint64 `json:"from"`
	To   uint64 `json:"to"`
}

// Of reports whether a component belongs to the part.
func (s *ShareChange) Of(c *Component) bool {
	return s.Over == c.Over && s.Replay == c.Replay && s.Slice.Equal(c.Slice)
}

// Shift lists the changes in the training mixture from r to the round to: first the parts of to, in order,
// then the parts that only r has. Unchanged parts are included.
func (r *Round) Shift(to *Round) []ShareChange {
	var shift []ShareChange

	// find returns the entry of a component's part, and adds it if it is new.
	find := func(c *Component) *ShareChange {
		at := slices.IndexFunc(shift, func(s ShareChange) bool { return s.Of(c) })
		if at < 0 {
			at = len(shift)
			shift = append(shift, ShareChange{Over: c.Over, Slice: c.Slice, Replay: c.Replay})
		}
		return &shift[at]
	}

	for i := range to.Components {
		if c := &to.Components[i]; c.Domain == sample.Train {
			find(c).To += c.Share
		}
	}

	for i := range r.Components {
		if c := &r.Components[i]; c.Domain == sample.Train {
			find(c).From += c.Share
		}
	}
	return shift
}

// Levels estimates the share of each factor's levels among the round's training samples. It draws about maxSamples
// samples, from each component in proportion to its quota. It returns nil for a round without training samples.
func (r *Round) Levels(s *Space, maxSamples uint64) ([][]float64, error) {
	total := r.Quota(sample.Train)
	if total == 0 {
		return nil, nil
	}

	sampler, err := NewSampler(s, r)
	if err != nil {
		return nil, err
	}

	levels := PerLevel[float64](s)
	for i := range r.Components {
		c := &r.Components[i]
		if c.Domain != sample.Train || c.Quota == 0 {
			continue
		}

		// Draw at least one sample. Together, the component's draws weigh its share of the quotas.
		n := min(c.Quota, c.Quota*maxSamples/total+1)
		weight := float64(c.Quota) / float64(total) / float64(n)
		for index := range n {
			scenario, err := sampler.Scenario(sample.Train, c.Number, index)
			if err != nil {
				return nil, err
			}
			for f, code := range scenario.Codes {
				if int(code) < len(levels[f]) { // neither absent nor unknown
					levels[f][code] += weight
				}
			}
		}
	}

	return levels, nil
}
