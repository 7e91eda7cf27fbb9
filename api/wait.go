package api

// WaitCode is the kind of thing for which a campaign waits.
type WaitCode string

// The codes of a [Wait]. A later release may add others.
const (
	// The campaign needs a person.
	WaitUser     WaitCode = "user"
	WaitApproval WaitCode = "approval"
	WaitSignOff  WaitCode = "sign_off"

	// It needs a job or new data.
	WaitScenarios   WaitCode = "scenarios"
	WaitSealedModel WaitCode = "sealed_model"
	WaitTrials      WaitCode = "trials"
	WaitChoice      WaitCode = "choice"
	WaitPhotographs WaitCode = "photographs"

	// It needs a machine or room.
	WaitWorker         WaitCode = "worker"
	WaitSuitableWorker WaitCode = "suitable_worker"
	WaitGateMachine    WaitCode = "gate_machine"
	WaitDisk           WaitCode = "disk"
	WaitStaging        WaitCode = "staging"
	WaitRateLimit      WaitCode = "rate_limit"

	// Something has failed, and is retried.
	WaitStepRetry WaitCode = "step_retry"
	WaitUnitRetry WaitCode = "unit_retry"

	// The server is at work.
	WaitUnits       WaitCode = "units"
	WaitGateLoading WaitCode = "gate_loading"
	WaitDuplicates  WaitCode = "duplicates"
	WaitPublication WaitCode = "publication"
	WaitDecision    WaitCode = "decision"
)

// Wait tells a program what a campaign waits for. [Campaign].Waiting says the same to a person, in words that may change.
type Wait struct {
	Code WaitCode `json:"code" example:"worker" doc:"The kind of cause; docs/reference/campaigns.md lists the codes"`

	Generator  string   `json:"generator,omitempty" doc:"With worker: the generator that no connected worker has"`
	Error      string   `json:"error,omitempty" doc:"With step_retry and unit_retry: what has failed"`
	ModelLines []string `json:"model_lines,omitempty" doc:"With sealed_model: the lines that each lack a sealed version. With choice: those that lack a chosen one"`
	Unsealed   []string `json:"unsealed,omitempty" doc:"With sealed_model: the versions (LINE@VERSION) that some ranks have finished. With trials: the awaited trainings"`
	SignOff    bool     `json:"sign_off,omitempty" doc:"Whether slices await a sign-off, also beside another cause"`
}
