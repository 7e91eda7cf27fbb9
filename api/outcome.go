package api

import (
	"encoding/json"
	"slices"
)

// Content types for posted rows and for query results.
const (
	NDJSON  = "application/x-ndjson"
	Arrow   = "application/vnd.apache.arrow.stream"
	CSV     = "text/csv"
	Parquet = "application/vnd.apache.parquet"
	JSON    = "application/json"
)

// Posted is the response to a post of rows. For a duplicate, accepted is 0, duplicate_of is set and sequence is
// omitted.
type Posted struct {
	Accepted    int64  `json:"accepted" doc:"Rows accepted; 0 for a duplicate"`
	Sequence    uint64 `json:"sequence,omitempty" doc:"The sequence that added the rows. Pass it as at_least for a query to see them"`
	DuplicateOf uint64 `json:"duplicate_of,omitempty" doc:"The sequence at which the same post was first accepted"`
	Sealed      bool   `json:"sealed,omitempty" doc:"True if the model version was already sealed with outcomes for all these examples, so that nothing was added"`
	Warning     string `json:"warning,omitempty" doc:"Warnings about the accepted rows, one per line: values beyond a factor's edges, ambiguous digests, several scores for one sample"`
}

// OutcomeRow is one line of an NDJSON post of outcomes. A row has either a sample, or its own example and scenario.
// [loop.OutcomeColumns] describes the fields. Empty fields are omitted.
type OutcomeRow struct {
	Example string `json:"example,omitempty"`
	Object  string `json:"object,omitempty" maxLength:"1024" example:"box-3"`
	Group   string `json:"group,omitempty"`
	Sample  string `json:"sample,omitempty"`
	// Scenario maps a factor to a level's name, to a number (numeric factors), to
	// "absent", or to nil where it is unknown.
	Scenario map[string]any `json:"scenario,omitempty" doc:"The value of each factor; null or omitted means unknown"`
	// Correct may be nil if a metric with a threshold determines it.
	Correct *bool `json:"correct,omitempty"`
	// Metrics maps each metric of the post's task to its value. Each becomes a top-level field of the row. Null and
	// omitted both mean not measured.
	Metrics map[string]float64 `json:"-"`
	Unseen  bool               `json:"unseen,omitempty"`
	Loss    *float64           `json:"loss,omitempty"`
	Origin  string             `json:"origin,omitempty" enum:"real,synthetic"`
	URI     string             `json:"uri,omitempty" maxLength:"2048" example:"s3://field/3/a17.png"`
}

// MarshalJSON writes the metrics as top-level fields.
func (r OutcomeRow) MarshalJSON() ([]byte, error) {
	type members OutcomeRow
	line, err := json.Marshal(members(r))
	if err != nil || len(r.Metrics) == 0 {
		return line, err
	}
	metrics, err := json.Marshal(r.Metrics)
	if err != nil || len(line) == len("{}") {
		return metrics, err
	}
	return slices.Concat(line[:len(line)-1], []byte{','}, metrics[1:]), nil
}

// ObservationRow is one line of an NDJSON post of observations. [loop.ObservationColumns] describes the fields.
// Empty fields are omitted.
type ObservationRow struct {
	Example string `json:"example,omitempty"`
	Group   string `json:"group,omitempty"`
	// Scenario maps a factor to a level's name, to a number (numeric factors), to
	// "absent", or to nil where it is unknown.
	Scenario map[string]any `json:"scenario,omitempty" doc:"The value of each factor; null or omitted means unknown"`
	Factor   string         `json:"factor,omitempty"`
	Level    string         `json:"level,omitempty"`
	Count    *int64         `json:"count,omitempty" minimum:"0"`
	// ObservedAt is the date or time of the observation, if the post's window does not give it.
	ObservedAt string `json:"observed_at,omitempty" example:"2026-12-01T08:00:00Z"`
}

// ScoreRow is one line of an NDJSON post of sample scores. [loop.ScoreColumns] describes its fields.
type ScoreRow struct {
	Sample  string  `json:"sample"`
	Example string  `json:"example,omitempty"`
	Score   float64 `json:"score"`
}
