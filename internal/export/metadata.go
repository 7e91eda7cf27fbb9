package export

import (
	"encoding/json"
	"strconv"

	"hone/api"
	"hone/loop"
)

// metadata is a sample's row with the same JSON fields for every sample of a version, as typed readers require. Absent
// and unknown values are null.
type metadata struct {
	Round     int                `json:"round"`
	Component int                `json:"component"`
	Index     uint64             `json:"index"`
	Attempt   int                `json:"attempt"`
	Digest    loop.Digest        `json:"digest"`
	Weight    jsonFloat          `json:"importance_weight"`
	Split     string             `json:"split"`
	Key       string             `json:"key"`
	Seed      Seed               `json:"seed"`
	Example   string             `json:"example,omitempty"`
	Generator *string            `json:"generator,omitempty"`
	Settings  *string            `json:"settings,omitempty"`
	Gates     *string            `json:"gates,omitempty"`
	Scenario  map[string]any     `json:"scenario"`
	Levels    map[string]*string `json:"levels,omitempty"`
	Labels    map[string]*string `json:"labels,omitempty"`
}

func newMetadata(h *api.RowsHeader, row *api.Row) *metadata {
	m := &metadata{Round: row.Round, Component: row.Component, Index: row.Index, Attempt: row.Attempt, Digest: row.Digest, Weight: jsonFloat(row.Weight),
		Split: row.Split, Key: row.Key, Seed: Seed(row.Seed), Example: row.Example,
		Scenario: make(map[string]any, len(h.Factors)), Levels: map[string]*string{}, Labels: map[string]*string{}}
	if h.Provenance {
		m.Generator, m.Settings, m.Gates = &row.Generator, &row.Settings, &row.Gates
	}
	known := func(of map[string]string, name string) *string {
		if text, ok := of[name]; ok {
			return &text
		}
		return nil
	}
	for _, f := range h.Factors {
		value := row.Scenario[f.Name]
		if x, numeric := value.(float64); numeric {
			value = jsonFloat(x)
		}
		m.Scenario[f.Name] = value
		if f.Kind == loop.Numeric {
			m.Levels[f.Name] = known(row.Levels, f.Name)
		}
	}
	for _, label := range h.Labels {
		m.Labels[label] = known(row.Labels, label)
	}
	return m
}

// jsonFloat is a float64 that is encoded as 2.0 rather than 2, because readers that infer types from the first samples
// would take 2 for an integer.
type jsonFloat float64

func (x jsonFloat) MarshalJSON() ([]byte, error) {
	text, err := json.Marshal(float64(x))
	if _, whole := strconv.ParseInt(string(text), 10, 64); err == nil && whole == nil {
		text = append(text, ".0"...)
	}
	return text, err
}
