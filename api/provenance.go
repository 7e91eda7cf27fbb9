package api

import (
	"context"
	"net/url"
	"strconv"

	"hone/loop"
)

// MadeBy is the provenance of a generated sample. It is empty for an imported sample. For a withdrawn sample the
// versions are no longer known.
type MadeBy struct {
	Generator string `json:"generator,omitempty" example:"shapes@2" doc:"NAME@VERSION"`
	Settings  string `json:"settings,omitempty" example:"fidelity=draft" doc:"The generator settings that the campaign gave these samples"`
	Gates     string `json:"gates,omitempty" example:"format@1,sharp@3" doc:"The gates that it passed, with their versions"`
}

// MadeCount counts the samples that have the same provenance.
type MadeCount struct {
	MadeBy
	Samples int64 `json:"samples"`
}

// Provenance is the response to GET /v1/datasets/NAME/VERSION/provenance.
type Provenance struct {
	Made       []MadeCount `json:"made" doc:"Generated samples by generator version, settings and gate versions, the most frequent first"`
	GateSetups []GateSetup `json:"gate_setups,omitempty" doc:"The parameters and references of the gates that are listed as NAME@VERSION+ID"`
	Shared     []Source    `json:"shared,omitempty" doc:"With shared=true: how many of its samples have the same content as one in the other split (training or evaluation), by dataset"`
}

// Provenance reports how the samples of a dataset version were generated. If shared is true it also checks for
// leakage into the other split of the space, which reads the digests of all samples.
func (c *Client) Provenance(ctx context.Context, name string, version int, shared bool) (Provenance, error) {
	return get[Provenance](ctx, c, v1Path("datasets", name, number(version), "provenance"),
		url.Values{"shared": {strconv.FormatBool(shared)}})
}

// Why is the response to GET /v1/samples/DIGEST/why.
type Why struct {
	Made   []Made        `json:"made" doc:"One entry per occurrence: identical bytes may have been generated more than once"`
	Scores []SampleScore `json:"scores,omitempty" doc:"The latest 20 scores that model versions gave the sample"`
}

// SampleScore is the score that a model version gave to a sample.
type SampleScore struct {
	Model string  `json:"model" example:"detector@7"`
	Score float64 `json:"score"`
}

// Made is the lineage of a sample: why it was generated and where it was used.
type Made struct {
	Sample      string   `json:"sample" example:"loop/r3-t2-i17-a0"`
	Campaign    string   `json:"campaign" doc:"The campaign or, for an imported sample, the dataset"`
	Round       int      `json:"round"`
	Shows       string   `json:"shows,omitempty" example:"light=low ∧ glove=yes"`
	AskedFor    string   `json:"asked_for"`
	Slice       string   `json:"slice,omitempty" doc:"The slice that the round requested the sample for. Omitted if it was drawn from the deployment distribution"`
	Sentence    string   `json:"sentence,omitempty" doc:"Why the round requested it"`
	Rows        int64    `json:"evidence_rows" doc:"The number of outcomes that the round was decided from"`
	LearnedFrom []string `json:"learned_from,omitempty" doc:"The model versions that those outcomes belong to"`
	TiltedBy    []string `json:"tilted_by,omitempty" doc:"The model versions whose sample scores tilted the distribution that it was drawn from"`
	Policy      string   `json:"policy,omitempty"`
	Generator   string   `json:"generator,omitempty"`
	Withdrawn   string   `json:"withdrawn,omitempty" doc:"For an imported sample that was withdrawn: the reasons given for withdrawals from its dataset. Also set for a generated sample that was withdrawn"`
	Expired     bool     `json:"expired,omitempty" doc:"Whether its campaign's keep_rounds has made its bytes unreadable"`
	Datasets    []string `json:"datasets,omitempty" doc:"The dataset versions that contain it"`
	Models      []string `json:"models,omitempty" doc:"The model versions trained on one of those datasets, or possibly on a guess for the sample"`
	NamedAfter  []string `json:"named_after,omitempty" doc:"Model versions with no recorded training data whose name refers to one of those datasets, as detector@loop.3 does to loop@3"`

	Assets []string `json:"assets,omitempty" example:"item=bottles/green" doc:"The asset that each factor drew"`

	Withdrawal *Withdrawal `json:"withdrawal,omitempty" doc:"Who withdrew a generated sample, and why"`

	Review     *Review `json:"review,omitempty" doc:"A reviewer's judgement on it"`
	RejectedBy string  `json:"rejected_by,omitempty" doc:"For a reviewed attempt that was never committed: the gate that rejected it"`

	GeneratorVersion string      `json:"generator_version,omitempty"`
	Settings         string      `json:"settings,omitempty" example:"fidelity=draft"`
	Gates            string      `json:"gates,omitempty" example:"format@1" doc:"The gates that it passed, with their versions"`
	GateSetups       []GateSetup `json:"gate_setups,omitempty" doc:"The parameters and references of the gates that are listed as NAME@VERSION+ID"`
}

// Why returns a sample's lineage: the round that requested it and the models trained on it.
func (c *Client) Why(ctx context.Context, digest loop.Digest) (Why, error) {
	return get[Why](ctx, c, v1Path("samples", digest.String(), "why"), nil)
}
