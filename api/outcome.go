package api

import (
	"cmp"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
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
	Sequence    uint64 `json:"sequence,omitempty" doc:"The sequence that added the rows"`
	DuplicateOf uint64 `json:"duplicate_of,omitempty" doc:"The sequence at which the same post was first accepted"`
	Sealed      bool   `json:"sealed,omitempty" doc:"True if the model version was already sealed, and has all these results, so that nothing was added"`
	Late        bool   `json:"late,omitempty" doc:"True if the rows are late results of a sealed version: dated, or of a further evaluation set. They count without another seal"`
	Corrected   int64  `json:"corrected,omitempty" doc:"How many of the accepted rows supersede sealed outcomes, for alerts, history and comparisons"`
	Warning     string `json:"warning,omitempty" doc:"Warnings about the accepted rows, one per line: values beyond a factor's edges, ambiguous digests, several scores for one sample"`
	Metrics     string `json:"metrics,omitempty" doc:"For rows with an epoch: the metrics of their task, separated by commas. Only these figures can be a finished model's outcomes"`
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
	// Correct may be nil if a metric with a threshold determines it, or if the row has a label and a prediction.
	Correct *bool `json:"correct,omitempty"`
	// Metrics maps each metric of the post's task to its value. Each becomes a top-level field of the row. Null and
	// omitted both mean not measured.
	Metrics map[string]float64 `json:"-"`
	Unseen  bool               `json:"unseen,omitempty"`
	Loss    *float64           `json:"loss,omitempty"`
	Origin  string             `json:"origin,omitempty" enum:"real,synthetic"`
	URI     string             `json:"uri,omitempty" maxLength:"2048" example:"s3://field/3/a17.png"`
	// Label is the true class, and Prediction the model's answer.
	Label      string `json:"label,omitempty" maxLength:"1024" example:"bolt"`
	Prediction string `json:"prediction,omitempty" maxLength:"1024" example:"nut"`
	// Reward and RewardSpread are the mean and the standard deviation of the rollouts' rewards.
	Reward       *float64 `json:"reward,omitempty"`
	RewardSpread *float64 `json:"reward_spread,omitempty"`
	// CapturedAt is the date or time at which the example was captured, and CapturedBy its source.
	CapturedAt string `json:"captured_at,omitempty" example:"2026-12-01T08:00:00Z"`
	CapturedBy string `json:"captured_by,omitempty" maxLength:"1024" example:"camera-7"`
	// Epoch marks a result of an unfinished model. Either all rows of a post have one, or none has.
	Epoch *float64 `json:"epoch,omitempty" example:"3"`
}

// MarshalJSON writes the metrics as top-level fields.
func (r OutcomeRow) MarshalJSON() ([]byte, error) {
	// members has the same fields but not this method, which would recurse.
	type members OutcomeRow
	line, err := json.Marshal(members(r))
	if err != nil || len(r.Metrics) == 0 {
		return line, err
	}

	metrics, err := json.Marshal(r.Metrics)
	hasOnlyMetrics := len(line) == len("{}")
	if err != nil || hasOnlyMetrics {
		return metrics, err
	}

	// Merge the two objects: replace the row's closing brace and the metrics' opening brace with a comma.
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

// OutcomesOptions holds the attributes that all rows of a post share. Space and Model are required; Model is
// LINE@VERSION.
type OutcomesOptions struct {
	Space   string
	Model   string
	Task    string
	EvalSet string
	// Run identifies the run of the job that posts the rows: see Key.
	Run string
	// Key is the Idempotency-Key: posts with the same key and body count once, from any client. If Key is empty and
	// Run is set, the body serves as the key. If both are empty, the client generates a key for this call.
	Key string
	// Job is an ID that all posts of one evaluation share, and that the next evaluation lacks. A job's rows of an example
	// replace all objects that earlier jobs have posted for it.
	Job string
	// ObservedBy names the source of the real examples, if they are a representative sample of deployment. They
	// then also count as observations.
	ObservedBy string
	// CapturedAt is the date (2026-12-01) or RFC 3339 time at which the examples were captured. CapturedBy is their
	// source, such as a camera or a site. Each applies to the rows that do not state their own.
	CapturedAt, CapturedBy string
	// ContentType is NDJSON, Arrow, Parquet or CSV; "" means NDJSON.
	ContentType string
}

// PostOutcomes posts outcome rows and returns once they are durable. A body that is an io.Seeker is rewound for
// each attempt; any other body is buffered in memory.
func (c *Client) PostOutcomes(ctx context.Context, o OutcomesOptions, body io.Reader) (Posted, error) {
	query := withOptional(url.Values{"space": {o.Space}, "model": {o.Model}},
		"task", o.Task, "eval_set", o.EvalSet, "run", o.Run, "observed_by", o.ObservedBy,
		"captured_at", o.CapturedAt, "captured_by", o.CapturedBy)
	serverDerivesKey := o.Run != "" // see OutcomesOptions.Key
	return c.postRows(ctx, "/v1/outcomes", query, o.Key, serverDerivesKey, o.ContentType, o.Job, body)
}

// PostScores posts the scores of training samples, rows of [ScoreRow], and returns when they are
// durable. It reads the body as PostOutcomes does. Only Space, Model, Run, Key and ContentType apply.
func (c *Client) PostScores(ctx context.Context, o OutcomesOptions, body io.Reader) (Posted, error) {
	query := withOptional(url.Values{"space": {o.Space}, "model": {o.Model}}, "run", o.Run)
	serverDerivesKey := o.Run != "" // see OutcomesOptions.Key
	return c.postRows(ctx, "/v1/scores", query, o.Key, serverDerivesKey, o.ContentType, "" /* job */, body)
}

// ObservationsOptions holds the attributes that all rows of a post of observations share. Space is required.
type ObservationsOptions struct {
	Space  string
	Source string
	// From and Until bound the observation window. Each is a date (2026-12-01) or an RFC 3339 time.
	From, Until string
	// Weight is the sampling weight: the number of deployment items that each observation represents. 0 means 1.
	Weight float64
	// Key is the Idempotency-Key. If it is empty, the window serves as the key. Without a window either, the client
	// generates a key for this call.
	Key string
	// ContentType is NDJSON, Arrow, Parquet or CSV; "" means NDJSON.
	ContentType string
}

// PostObservations posts observations from deployment and returns once they are durable. It reads the body as
// PostOutcomes does.
func (c *Client) PostObservations(ctx context.Context, o ObservationsOptions, body io.Reader) (Posted, error) {
	query := withOptional(url.Values{"space": {o.Space}}, "source", o.Source, "from", o.From, "until", o.Until)
	if o.Weight != 0 {
		query.Set("weight", strconv.FormatFloat(o.Weight, 'g', -1, 64))
	}
	serverDerivesKey := o.From != "" || o.Until != "" // see ObservationsOptions.Key
	return c.postRows(ctx, "/v1/observations", query, o.Key, serverDerivesKey, o.ContentType, "" /* job */, body)
}

// postRows posts rows under an idempotency key, so that a retry counts once. If key is empty it generates one, unless
// the server derives the key from the request. A generated key would make a repeated call count as a new post.
func (c *Client) postRows(
	ctx context.Context, path string, query url.Values, key string, serverDerivesKey bool, contentType, job string,
	body io.Reader,
) (Posted, error) {
	open, size, err := reopen(body)
	if err != nil {
		return Posted{}, err
	}
	if key == "" && !serverDerivesKey {
		key = newIdempotencyKey()
	}

	header := http.Header{"Content-Type": {cmp.Or(contentType, NDJSON)}}
	if key != "" {
		header.Set("Idempotency-Key", key)
	}
	if job != "" {
		header.Set("Hone-Job", job)
	}

	return do[Posted](ctx, c, request{
		method: http.MethodPost,
		path:   path,
		query:  query,
		header: header,
		body:   open,
		size:   size,
	})
}
