package code

import "hone/loop"

// Upload is the first line of the request that stores a manifest. The contents of Attached follow it.
type Upload struct {
	Manifest Manifest `json:"manifest"`
	// WithFiles lets workers fetch the files. Otherwise they can only compare their own.
	WithFiles bool          `json:"with_files,omitempty"`
	Attached  []loop.Digest `json:"attached,omitempty"`
	// IsOffer, without the other fields, says that the sender has the files of a stored manifest, and will send them
	// when a worker needs them. The sender repeats it every few seconds.
	IsOffer bool `json:"offer,omitempty"`
}

// UploadResult is the response to an [Upload].
type UploadResult struct {
	Missing []loop.Digest `json:"missing,omitempty" doc:"The contents to attach. If there are any, nothing was stored"`
}

// Poll tells the leader what a worker can serve.
type Poll struct {
	Generators []string    `json:"generators,omitempty" maxItems:"256" doc:"Those of the worker's own folder"`
	Owners     []string    `json:"owners,omitempty" maxItems:"256" doc:"Those whose code the worker runs"`
	Reports    []Readiness `json:"reports,omitempty" maxItems:"100"`
}

// MaxWanted bounds the identities that a worker serves at a time.
const MaxWanted = 100

// PollResult is the response to a [Poll].
type PollResult struct {
	Wanted []WantedCode `json:"wanted,omitempty"`
	Millis int64        `json:"millis" doc:"The time until the next poll"`
}

// WantedCode is a generator that a campaign needs, or soon will.
type WantedCode struct {
	Space     string `json:"space"`
	Generator string `json:"generator"`
	Owner     string `json:"owner,omitempty" doc:"The owner who sent the files; omitted if none were sent"`
	Attempt   int64  `json:"attempt,omitempty" doc:"Changes with each run, so that workers retry after a failure"`
}

// The states of a worker, with respect to one generator.
const (
	Preparing = "preparing"
	Ready     = "ready"
	Differs   = "differs"
	Failed    = "failed"
	// Unchecked is a worker that has a generator of the name, but does not poll, and so compares no files.
	Unchecked = "unchecked"
)

// MaxProblem bounds Readiness.Problem, in bytes.
const MaxProblem = 8 << 10

// Readiness is a worker's report on a generator.
type Readiness struct {
	Generator string `json:"generator" maxLength:"63"`
	Attempt   int64  `json:"attempt,omitempty"`
	State     string `json:"state" enum:"preparing,ready,differs,failed"`
	Problem   string `json:"problem,omitempty" maxLength:"8192"`
}

// Candidates are the connected workers that could serve a generator.
type Candidates struct {
	Owner      string           `json:"owner,omitempty" doc:"The owner of the space"`
	IsNeeded   bool             `json:"needed,omitempty" doc:"Whether a running campaign names the generator"`
	LacksFiles bool             `json:"lacks_files,omitempty" doc:"Whether the server has only the manifest"`
	Groups     []CandidateGroup `json:"groups,omitempty"`
	Others     int              `json:"others,omitempty" doc:"The number of workers that run only other owners' code"`
}

// CandidateGroup is some workers in the same state.
type CandidateGroup struct {
	Workers []string `json:"workers" doc:"The first few"`
	Count   int      `json:"count"`
	Fetches bool     `json:"fetches,omitempty" doc:"Whether they run the owner's code"`
	Version string   `json:"version,omitempty" doc:"That of their own generator of the name"`
	State   string   `json:"state" enum:"preparing,ready,differs,failed,unchecked"`
	Problem string   `json:"problem,omitempty" doc:"That of the first worker"`
}
