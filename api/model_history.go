package api

import "context"

// HistoryOptions selects a series of a model line's history, and a slice of it.
type HistoryOptions struct {
	Where   []string `query:"where,explode" maxItems:"64" example:"light=low" doc:"Only this slice: FACTOR=LEVEL, or label=CLASS"`
	Space   string   `query:"space" doc:"Default: that of the line's latest version"`
	Task    string   `query:"task" doc:"Default: any"`
	EvalSet string   `query:"eval_set" doc:"An evaluation set of the series, or - for none. Default: the series with the most recent outcomes"`

	CapturedBy string `query:"captured_by" doc:"The camera or site of the series. Default: none, or else any"`
	Metric     string `query:"metric" doc:"A metric whose mean the points have, instead of the accuracy"`
}

// ModelHistory is a model line's accuracy on real examples over time, across campaigns.
type ModelHistory struct {
	ModelLine string `json:"model_line"`
	HistorySeries
	Slice   string          `json:"slice,omitempty" example:"light=low"`
	Series  []HistorySeries `json:"series" doc:"All series of the line in the space"`
	Spaces  []string        `json:"spaces" doc:"All spaces of the line"`
	Points  []HistoryPoint  `json:"points" doc:"Oldest first. An evaluation without outcomes in the slice has no point"`
	Alerts  []Alert         `json:"alerts" doc:"The alerts of the line, its campaigns and its space, oldest first"`
	Changes []HistoryChange `json:"changes" doc:"The latest 1,000 changes of its campaigns, oldest first"`
	Notes   []string        `json:"notes" doc:"What cannot be judged yet"`

	Metric  string   `json:"metric,omitempty" doc:"The metric that was requested"`
	Metrics []string `json:"metrics,omitempty" doc:"All metrics of which the line has results"`
}

// HistorySeries names the outcomes for one task, on one evaluation set or on sets that follow each other.
type HistorySeries struct {
	Space   string `json:"space"`
	Task    string `json:"task,omitempty"`
	EvalSet string `json:"eval_set,omitempty" example:"field-*" doc:"The sets' name, with * for what differs; - for no set; (dated) for dated results"`

	CapturedBy string `json:"captured_by,omitempty" doc:"The camera or site"`
}

// HistoryPoint is the accuracy on one day's examples. Without dates, it is that of a version when it was sealed, or on
// one day's late results.
type HistoryPoint struct {
	At           string   `json:"at" format:"date-time"`
	ModelVersion string   `json:"model_version"`
	EvalSets     []string `json:"eval_sets"`
	Rows         int64    `json:"rows"`
	Accuracy     float64  `json:"accuracy" doc:"From 0 to 1; or the mean of the requested metric"`
	Lower        float64  `json:"lower" doc:"The lower end of the 95% confidence interval"`
	Upper        float64  `json:"upper"`
	Campaign     string   `json:"campaign,omitempty" doc:"The campaign that the version was trained on, if that is recorded"`
	Round        int      `json:"round,omitempty"`
	Samples      int64    `json:"samples,omitempty" doc:"The training samples that the round added"`
	SliceSamples *int64   `json:"slice_samples,omitempty" doc:"Those of them in the slice; omitted for a class that is not a factor"`
}

// HistoryChange is a row of the SQL view changes.
type HistoryChange struct {
	At         string `json:"at" format:"date-time"`
	Campaign   string `json:"campaign"`
	Round      int    `json:"round" doc:"The first round that the change affects"`
	Kind       string `json:"kind" example:"policy" doc:"generator, space, target, policy or canary"`
	Before     string `json:"before,omitempty"`
	After      string `json:"after,omitempty"`
	Author     string `json:"author,omitempty"`
	Reason     string `json:"reason,omitempty"`
	Difference string `json:"difference,omitempty"`
}

// ModelHistory returns a model line's accuracy on real examples over time, with its alerts and changes.
func (c *Client) ModelHistory(ctx context.Context, line string, o HistoryOptions) (ModelHistory, error) {
	query := Selection{Where: o.Where}.query("space", o.Space, "task", o.Task, "eval_set", o.EvalSet,
		"captured_by", o.CapturedBy, "metric", o.Metric)
	return get[ModelHistory](ctx, c, v1Path("models", line, "history"), query)
}
