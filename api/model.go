package api

// Seal is the body of POST /v1/models/LINE/VERSION/seal.
type Seal struct {
	Rows int64 `json:"rows" minimum:"0" doc:"The number of outcomes (not scores) posted for this model version over all posts or, with ranks, by this rank. An example that was posted again, for example by a restarted job, counts once"`
	// Ranks, Rank and Job identify one process of a distributed job, which does not know what the others have
	// posted. The last process to finish seals the version.
	Ranks int    `json:"ranks,omitempty" minimum:"1" maximum:"65536" doc:"The number of processes that post outcomes for this version. It is sealed once all of them have sent this request, or once every example of its evaluation sets has an outcome"`
	Rank  int    `json:"rank,omitempty" minimum:"0" doc:"This process's rank, from 0"`
	Job   string `json:"job,omitempty" maxLength:"256" doc:"An ID that all ranks share and that changes when the job is restarted"`
	// StartedMillis and FinishedMillis distinguish two launches of a job that have the same name.
	StartedMillis  int64 `json:"started_ms,omitempty" minimum:"1" doc:"When this process started, in Unix milliseconds. Only for ranks that start together: those that finished earlier belong to an earlier launch, and are awaited again"`
	FinishedMillis int64 `json:"finished_ms,omitempty" minimum:"1" doc:"When this process finished, by the same clock"`
}

// Training is the body of POST /v1/models/LINE/VERSION/trained-on. As the response, it lists all datasets recorded
// so far.
type Training struct {
	Datasets []string `json:"datasets" minItems:"1" maxItems:"1024" example:"[\"loop@3\"]" doc:"The datasets that the model version was trained on, as NAME@VERSION, or NAME for the latest version. They are added to those already recorded"`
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
}

// ModelList is the response to GET /v1/models, by line, in the order of first posts.
type ModelList struct {
	Models []Model `json:"models"`
}
