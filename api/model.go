package api

import (
	"context"
	"net/url"

	"hone/loop"
)

// Seal is the body of POST /v1/models/LINE/VERSION/seal.
type Seal struct {
	Rows int64 `json:"rows" minimum:"0" doc:"The number of outcomes (not scores) posted for this model version over all posts or, with ranks, by this rank. An example that was posted again, for example by a restarted job, counts once. Rows with an epoch do not count"`
	// Ranks, Rank and Job identify one process of a distributed job, which does not know what the others have
	// posted. The last process to finish seals the version.
	Ranks int    `json:"ranks,omitempty" minimum:"1" maximum:"65536" doc:"The number of processes that post outcomes for this version. It is sealed once all of them have sent this request, or once every example of its evaluation sets has an outcome"`
	Rank  int    `json:"rank,omitempty" minimum:"0" doc:"This process's rank, from 0"`
	Job   string `json:"job,omitempty" maxLength:"256" doc:"An ID that all ranks share and that changes when the job is restarted. Without ranks, it says that rows counts one process's posts, of whose repeated examples only the last rows count"`
	// StartedMillis and FinishedMillis distinguish two launches of a job that have the same name.
	StartedMillis  int64 `json:"started_ms,omitempty" minimum:"1" doc:"When this process started, in Unix milliseconds. Only for ranks that start together: those that finished earlier belong to an earlier launch, and are awaited again"`
	FinishedMillis int64 `json:"finished_ms,omitempty" minimum:"1" doc:"When this process finished, by the same clock"`
}

// Training is the body of POST /v1/models/LINE/VERSION/trained-on. As the response, it lists all datasets recorded
// so far.
type Training struct {
	Datasets []string `json:"datasets" minItems:"1" maxItems:"1024" example:"[\"loop@3\"]" doc:"The datasets that the model version was trained on, as NAME@VERSION, or NAME for the latest version. They are added to those already recorded"`

	// PlannedSeeds is the number of seeds that the model's experiment was to have when the model was trained. A verdict
	// counts its looks at the results by these numbers.
	PlannedSeeds int `json:"planned_seeds,omitempty" minimum:"0" maximum:"100" doc:"The experiment's planned seeds. The first number stays"`
	// Overlapping names the evaluation sets that share examples with data that trained or steered the model. They are
	// added to those already recorded.
	Overlapping []string `json:"overlapping,omitempty" maxItems:"1024" doc:"Evaluation sets that overlap its training or steering data"`
}

// Model is one model version.
type Model struct {
	ModelLine string `json:"model_line" example:"detector"`
	Version   string `json:"version" example:"7"`
	Rows      int64  `json:"rows" doc:"The number of outcome rows counted"`
	Scores    int64  `json:"scores,omitempty" doc:"The number of sample scores counted"`
	Sealed    bool   `json:"sealed"`
	Sequence  uint64 `json:"sequence,omitempty" doc:"The sequence at which it was sealed, or that of the latest post"`
	Partial   string `json:"partial,omitempty" doc:"Evaluation sets on which it was only partly evaluated, with example counts"`
	WaitsFor  string `json:"waits_for,omitempty" doc:"The ranks that have not finished posting"`
	TrainedOn string `json:"trained_on,omitempty" example:"loop@3, real-train@1" doc:"The dataset versions that it is recorded to be trained on"`
	Warning   string `json:"warning,omitempty" doc:"Only in the response that seals the version: results that may not be intended, one per line"`

	LateSequence uint64 `json:"late_sequence,omitempty" doc:"The sequence of the last change to its late results, if it has any"`

	State       loop.TrainingState `json:"state,omitempty" enum:"running,interrupted,failed,finished" doc:"The state of its training; omitted for an open version that no job has reported"`
	Problem     string             `json:"problem,omitempty" doc:"Why the training has failed"`
	StartedAt   string             `json:"started_at,omitempty" format:"date-time" doc:"When the training was first heard"`
	HeardAt     string             `json:"heard_at,omitempty" format:"date-time" doc:"When it was last heard"`
	Parameters  map[string]any     `json:"parameters,omitempty" doc:"The training's parameters"`
	Tracker     string             `json:"tracker,omitempty" doc:"The link to the training's page in a tracker"`
	BestEpoch   *float64           `json:"best_epoch,omitempty" doc:"The epoch whose model the job keeps, if it has named one"`
	Spaces      []string           `json:"spaces,omitempty" doc:"The spaces that the training posts to"`
	Rounds      map[string]int     `json:"rounds,omitempty" doc:"Only in the list. By campaign that learns from its line: the round of which it is a trial"`
	OutrankedBy map[string]string  `json:"outranked_by,omitempty" doc:"By campaign: a better or chosen version of the same round. This version does not steer there"`
	IsChosen    bool               `json:"chosen,omitempty" doc:"Whether a job or a person has chosen it as the model of its round"`
}

// TrainingReport is the body of POST /v1/models/LINE/VERSION/training. An omitted field keeps its value.
type TrainingReport struct {
	Space      string             `json:"space" doc:"The space that the training posts to" example:"parts"`
	State      loop.TrainingState `json:"state,omitempty" enum:"running,interrupted,failed" doc:"running when a process begins. Omit it in a heartbeat"`
	Problem    string             `json:"problem,omitempty" maxLength:"500" doc:"With failed: the cause. It must not name a person, because no erasure reaches it"`
	Datasets   []string           `json:"datasets,omitempty" maxItems:"1024" doc:"The training data so far, as NAME@VERSION. They say which round waits for the training"`
	Parameters map[string]any     `json:"parameters,omitempty" doc:"The training's parameters, at most 16 KiB"`
	Tracker    string             `json:"tracker,omitempty" maxLength:"500" pattern:"^https?://" doc:"The link to the training's page in a tracker"`
	BestEpoch  *float64           `json:"best_epoch,omitempty" doc:"The epoch whose model the job keeps. The seal takes its results in place of the latest"`
}

// Choice is the response to POST /v1/models/LINE/VERSION/choose.
type Choice struct {
	Rounds map[string]int `json:"rounds" doc:"By campaign: the round whose model the version is"`
}

// Visit is the body of POST /v1/campaigns/NAME/rounds/NUMBER/visits.
type Visit struct {
	Job     string `json:"job" minLength:"1" maxLength:"256" doc:"An ID of the process"`
	HasLeft bool   `json:"left,omitempty" doc:"Whether the job has left the round"`
}

// ModelList is the response to GET /v1/models, by line, oldest first.
type ModelList struct {
	Models []Model `json:"models"`
}

// OutcomeSummary is the response to GET /v1/models/LINE/VERSION/outcomes. A rate is null if it has no rows.
type OutcomeSummary struct {
	Model    string          `json:"model" doc:"LINE@VERSION" example:"detector@7"`
	Rows     int64           `json:"rows"`
	Failures int64           `json:"failures"`
	Rate     *float64        `json:"rate"`
	RealRows int64           `json:"real_rows,omitempty" doc:"The number of rows on real examples"`
	RealRate *float64        `json:"real_rate,omitempty"`
	URIs     int64           `json:"uris" doc:"The number of rows with a URI for the example"`
	Factors  []FactorSummary `json:"factors"`
	Metrics  []MetricSummary `json:"metrics"`
	Sequence uint64          `json:"sequence" doc:"The sequence up to which the counts are current"`
	Sets     []SetSummary    `json:"sets" doc:"Counts by task and evaluation set. A rate over several sets is dominated by the largest"`
	Partial  string          `json:"partial,omitempty" doc:"Evaluation sets on which the version was only partly evaluated"`
}

// SetSummary counts the outcomes of one task on one evaluation set.
type SetSummary struct {
	Task     string   `json:"task,omitempty"`
	EvalSet  string   `json:"eval_set,omitempty"`
	Rows     int64    `json:"rows"`
	Failures int64    `json:"failures"`
	Rate     *float64 `json:"rate"`
}

// FactorSummary counts the outcomes in which a factor is known, absent or unknown. A higher failure rate among the
// unknown rows means that missing metadata hides failures.
type FactorSummary struct {
	Factor      string   `json:"factor"`
	Known       int64    `json:"known"`
	Absent      int64    `json:"absent"`
	Unknown     int64    `json:"unknown"`
	KnownRate   *float64 `json:"known_rate"`
	UnknownRate *float64 `json:"unknown_rate"`
	Below       int64    `json:"below,omitempty" doc:"Unknown rows whose value is below the first bin edge"`
	Above       int64    `json:"above,omitempty" doc:"Unknown rows whose value is above the last bin edge"`
	BelowRate   *float64 `json:"below_rate,omitempty"`
	AboveRate   *float64 `json:"above_rate,omitempty"`
}

// MetricSummary counts the outcomes that have a value of a metric.
type MetricSummary struct {
	Metric   string   `json:"metric"`
	Unit     string   `json:"unit,omitempty"`
	Measured int64    `json:"measured"`
	Mean     *float64 `json:"mean"`
	Failures int64    `json:"failures"`
}

// SealModel declares that all outcomes of a model version have been posted. It fails with a 409 if rows differs
// from the server's count.
func (c *Client) SealModel(ctx context.Context, line, version string, rows int64) (Model, error) {
	return postJSON[Model](ctx, c, v1Path("models", line, version, "seal"), Seal{Rows: rows})
}

// ReportTraining reports the state of a version's training, or only that it is alive.
func (c *Client) ReportTraining(ctx context.Context, line, version string, r TrainingReport) (Model, error) {
	return postJSON[Model](ctx, c, v1Path("models", line, version, "training"), r)
}

// ChooseModel makes a sealed version the model of its round, which then waits for no other trial.
func (c *Client) ChooseModel(ctx context.Context, line, version string) (Choice, error) {
	return postJSON[Choice](ctx, c, v1Path("models", line, version, "choose"), struct{}{})
}

// NoteTraining records the dataset versions (NAME@VERSION) that a model version was trained on, and returns all
// that are recorded for it.
func (c *Client) NoteTraining(ctx context.Context, line, version string, datasets ...string) (Training, error) {
	return c.DescribeTraining(ctx, line, version, Training{Datasets: datasets})
}

// DescribeTraining is like NoteTraining, but also records the conditions that a verdict depends on.
func (c *Client) DescribeTraining(ctx context.Context, line, version string, t Training) (Training, error) {
	return postJSON[Training](ctx, c, v1Path("models", line, version, "trained-on"), t)
}

// Models lists the model versions that have outcomes.
func (c *Client) Models(ctx context.Context) ([]Model, error) {
	list, err := get[ModelList](ctx, c, "/v1/models", nil)
	return list.Models, err
}

// OutcomeSummary counts the outcomes of a model version in a space. A non-empty task or evalSet filters them.
func (c *Client) OutcomeSummary(
	ctx context.Context, line, version, space, task, evalSet string,
) (OutcomeSummary, error) {
	query := withOptional(url.Values{"space": {space}}, "task", task, "eval_set", evalSet)
	return get[OutcomeSummary](ctx, c, v1Path("models", line, version, "outcomes"), query)
}
