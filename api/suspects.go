package api

import (
	"context"
	"net/url"
)

// Suspects is the response to GET /v1/campaigns/NAME/rounds/N/suspects: failures to inspect before generating more
// samples for slices that have not improved.
type Suspects struct {
	Campaign string         `json:"campaign"`
	Round    int            `json:"round"`
	Slices   []SuspectSlice `json:"slices" doc:"Quarantined slices, then damped ones, then those that look unlearnable; one entry per slice and learn_from entry"`
	LeftOut  int            `json:"left_out,omitempty" doc:"The number of further, less damped slices that were omitted"`
	Sequence uint64         `json:"sequence" doc:"The sequence up to which outcomes were read"`
}

// SuspectSlice is one slice and its failures.
type SuspectSlice struct {
	ModelLine    string            `json:"model_line"`
	Task         string            `json:"task,omitempty" doc:"The task that the campaign learns from, if it names one"`
	Metric       string            `json:"metric,omitempty" doc:"The metric that defines a failure. If omitted, the correct column does"`
	ModelVersion string            `json:"model_version,omitempty" doc:"The newest sealed version, which the failures belong to. Omitted if none is sealed"`
	Name         string            `json:"name" example:"light=low ∧ glove=yes" doc:"The slice as text"`
	Slice        map[string]string `json:"slice" doc:"The level of each factor"`
	Quarantined  bool              `json:"quarantined,omitempty"`
	Until        int               `json:"until,omitempty" doc:"The round in which the quarantine ends. Omitted if it never ends"`
	Damping      float64           `json:"damping" doc:"The factor applied to the slice's value; 1 means not damped"`
	Sentence     string            `json:"sentence,omitempty" doc:"Why the slice is damped, is quarantined or looks unlearnable"`
	Failures     int64             `json:"failures" doc:"The number of row groups that failed in the slice"`
	Examples     []Failure         `json:"examples" doc:"Some of the failures, one per group, highest loss first"`
}

// Learned describes what failed in the slice: model version, task and metric.
func (s *SuspectSlice) Learned() string {
	name := s.ModelLine
	if s.ModelVersion != "" {
		name += "@" + s.ModelVersion
	}
	return describeSubject(name, s.Task, s.Metric)
}

// Failure is one failed outcome, for manual inspection.
type Failure struct {
	EvalSet string   `json:"eval_set,omitempty"`
	Example string   `json:"example"`
	Object  string   `json:"object,omitempty" doc:"The object within the example, as posted"`
	URI     string   `json:"uri,omitempty" doc:"The URI of the example, as posted"`
	Sample  string   `json:"sample,omitempty" doc:"The digest of the evaluated sample, if it is a committed one. GET /v1/samples/DIGEST downloads it"`
	Made    string   `json:"made,omitempty" example:"loop/r1-e0-i17-a0" doc:"That sample's campaign and name"`
	Loss    *float64 `json:"loss,omitempty" doc:"The model's loss, if posted"`
}

// Suspects lists up to top failures for each slice that round n damps or quarantines. If where is not empty, it
// lists those of that slice instead, e.g. "light=low & glove=yes".
func (c *Client) Suspects(ctx context.Context, campaign string, n, top int, where string) (Suspects, error) {
	query := withOptional(url.Values{"top": {number(top)}}, "where", where)
	return get[Suspects](ctx, c, roundPath(campaign, n, "suspects"), query)
}
