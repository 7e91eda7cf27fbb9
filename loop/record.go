package loop

import (
	"context"
	"time"
)

// Records is the replicated state's metadata on campaigns, datasets, models and policies, as rows for SQL.
type Records struct {
	Campaigns []CampaignRecord
	Datasets  []DatasetRecord
	Contents  []ContentRecord // the server leaves it empty, and sets ContentRanges
	Models    []ModelRecord
	Policies  []PolicyRecord
	Reviews   []ReviewRecord
	// AuditLog is a function, because the log is long and few queries read it. It may be nil.
	AuditLog func() []AuditLogRecord
	// LabelRequests and Labels return rows by column name, and are functions for the same reason. They may be nil.
	LabelRequests, Labels func() []map[string]any
	// ContentRanges does the same for the components of datasets, each with the range of versions that have it.
	ContentRanges func() []map[string]any
	// Experiments does the same for three tables.
	Experiments func() (experiments, arms, runs []map[string]any)
	// Changes does the same for the changes of campaigns.
	Changes func() []map[string]any
	// Alerts does the same for the alerts, and ModelHistory, which runs queries, for the real accuracy of model lines.
	Alerts       func() []map[string]any
	ModelHistory func(context.Context) ([]map[string]any, error)
}

// CampaignRecord is the status of a campaign. Names are NAME@VERSION. Samples and Rounds are the planned training
// samples and rounds, Committed and Round say how far the campaign is, and Seconds is the generator time spent.
type CampaignRecord struct {
	Campaign  string   `json:"campaign"`
	State     string   `json:"state"`
	Owner     string   `json:"owner"`
	Space     string   `json:"space"`
	Policy    string   `json:"policy"`
	Generator string   `json:"generator"`
	Gates     []string `json:"gates"`
	Samples   uint64   `json:"samples"`
	Committed uint64   `json:"committed"`
	Rejected  uint64   `json:"rejected"`
	Abandoned uint64   `json:"abandoned"`
	Round     int      `json:"round"`
	Rounds    int      `json:"rounds"`
	// Budget is nil without a spending limit, and Spent is nil without a price.
	Budget   *float64  `json:"budget"`
	Spent    *float64  `json:"spent"`
	Currency string    `json:"currency"`
	Seconds  float64   `json:"seconds"`
	Document string    `json:"document"`
	At       time.Time `json:"began_at"`
	// Like is the dataset of real images that the campaign is tilted towards, if any.
	Like string `json:"like_dataset"`
}

// DatasetRecord is a version of a dataset. Origin is set only for an import, and Manifest is the manifest's digest.
type DatasetRecord struct {
	Dataset  string    `json:"dataset"`
	Version  int       `json:"version"`
	Campaign string    `json:"campaign"`
	Split    string    `json:"split"`
	Origin   string    `json:"origin"`
	Samples  uint64    `json:"samples"`
	Revoked  uint64    `json:"revoked"`
	Manifest string    `json:"manifest"`
	Sequence uint64    `json:"sequence"`
	At       time.Time `json:"published_at"`
}

// ContentRecord is the number of samples that one component contributes to a dataset version.
type ContentRecord struct {
	Dataset   string `json:"dataset"`
	Version   int    `json:"version"`
	Campaign  string `json:"campaign"`
	Round     int    `json:"round"`
	Split     string `json:"split"`
	Component int    `json:"component"`
	Samples   uint64 `json:"samples"`
}

// ModelRecord is a version of a model. At and Sequence say when it was sealed, by the clock and in the catalogue's
// log. They are nil until then.
type ModelRecord struct {
	Line     string     `json:"model_line"`
	Version  string     `json:"model_version"`
	Outcomes uint64     `json:"outcomes"`
	Sealed   bool       `json:"sealed"`
	At       *time.Time `json:"sealed_at"`
	Sequence *uint64    `json:"sequence"`
	// TrainedOn are dataset versions, NAME@VERSION.
	TrainedOn []string `json:"trained_on"`
	// PlannedSeeds is the number of seeds that the model's experiment was to have, or 0. Overlapping names the
	// evaluation sets that share examples with data that trained or steered the model.
	PlannedSeeds int      `json:"planned_seeds"`
	Overlapping  []string `json:"overlapping"`
	// TrainedRounds has, by campaign, the latest round whose samples are in TrainedOn.
	TrainedRounds map[string]int `json:"trained_rounds,omitempty"`
	// The other fields describe the training. Parameters is a JSON object.
	State      TrainingState `json:"state"`
	StartedAt  *time.Time    `json:"started_at"`
	HeardAt    *time.Time    `json:"heard_at"`
	Parameters string        `json:"parameters"`
	Tracker    string        `json:"tracker"`
	Problem    string        `json:"problem"`
}

// PolicyRecord is a version of a policy, with its source document. Canary is its share as a canary, from 0 to 1.
type PolicyRecord struct {
	Policy   string    `json:"policy"`
	Version  int       `json:"version"`
	Strategy string    `json:"strategy"`
	Canary   float64   `json:"canary"`
	Author   string    `json:"author"`
	Reason   string    `json:"reason"`
	Document string    `json:"document"`
	At       time.Time `json:"put_at"`
}

// AuditLogRecord is a change that a client made.
type AuditLogRecord struct {
	At        time.Time `json:"changed_at"`
	Author    string    `json:"author"`
	TokenID   string    `json:"token_id"`
	Role      string    `json:"role"`
	Operation string    `json:"operation"`
	Kind      string    `json:"kind"`
	Name      string    `json:"name"`
	Reason    string    `json:"reason"`
	Path      string    `json:"path"`
	Command   string    `json:"command"`
}
