package api

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"strconv"
	"time"

	"hone/loop"
)

// documentType is the content type of space, policy and campaign documents. JSON is a subset of YAML.
const documentType = "application/yaml"

// PutSpace creates or updates a space from a YAML or JSON document.
func (c *Client) PutSpace(ctx context.Context, document []byte) (Put, error) {
	return post[Put](ctx, c, "/v1/spaces", documentType, document)
}

// CreateCampaign creates a campaign from a YAML or JSON document and starts it.
func (c *Client) CreateCampaign(ctx context.Context, document []byte) (Put, error) {
	return post[Put](ctx, c, "/v1/campaigns", documentType, document)
}

// ForceCampaign is like CreateCampaign, but accepts a deadline that cannot be met.
func (c *Client) ForceCampaign(ctx context.Context, document []byte) (Put, error) {
	r := postRequest("/v1/campaigns", documentType, document)
	r.query = url.Values{"force": {"true"}}
	return do[Put](ctx, c, r)
}

// ShowSpace returns a version of a space, 0 for the latest.
func (c *Client) ShowSpace(ctx context.Context, name string, version int) (Definition, error) {
	return get[Definition](ctx, c, segments("v1", "spaces", name), atVersion(version))
}

// ShowPolicy returns a version of a policy, 0 for the latest.
func (c *Client) ShowPolicy(ctx context.Context, name string, version int) (Definition, error) {
	return get[Definition](ctx, c, segments("v1", "policies", name), atVersion(version))
}

func atVersion(version int) url.Values { return withOptional(url.Values{}, "version", version) }

// ListSpaces lists the latest version of every space.
func (c *Client) ListSpaces(ctx context.Context) ([]Defined, error) {
	list, err := get[SpaceList](ctx, c, "/v1/spaces", nil)
	return list.Spaces, err
}

// ListPolicies lists the latest version of every policy.
func (c *Client) ListPolicies(ctx context.Context) ([]Defined, error) {
	list, err := get[PolicyList](ctx, c, "/v1/policies", nil)
	return list.Policies, err
}

// Experiment compares the arms of an experiment.
func (c *Client) Experiment(ctx context.Context, name string) (Experiment, error) {
	return c.ExperimentOn(ctx, name, "")
}

// ExperimentOn is like Experiment, on the given evaluation set. If that is "", the server chooses one.
func (c *Client) ExperimentOn(ctx context.Context, name, evalSet string) (Experiment, error) {
	return get[Experiment](ctx, c, segments("v1", "experiments", name), Selection{}.query("eval_set", evalSet))
}

// Campaigns lists the campaigns.
func (c *Client) Campaigns(ctx context.Context) ([]CampaignSummary, error) {
	list, err := get[CampaignList](ctx, c, "/v1/campaigns", nil)
	return list.Campaigns, err
}

// Campaign returns one campaign with its accounting.
func (c *Client) Campaign(ctx context.Context, name string) (Campaign, error) {
	return get[Campaign](ctx, c, segments("v1", "campaigns", name), nil)
}

// PauseCampaign pauses a campaign: no round is decided and no unit is leased until it is resumed. Like the methods
// below, it returns the updated campaign.
func (c *Client) PauseCampaign(ctx context.Context, name string, why Steer) (Campaign, error) {
	return postJSON[Campaign](ctx, c, segments("v1", "campaigns", name, "pause"), why)
}

// ResumeCampaign resumes a paused campaign.
func (c *Client) ResumeCampaign(ctx context.Context, name string, why Steer) (Campaign, error) {
	return postJSON[Campaign](ctx, c, segments("v1", "campaigns", name, "resume"), why)
}

// CloseCampaign ends a campaign permanently.
func (c *Client) CloseCampaign(ctx context.Context, name string, why Steer) (Campaign, error) {
	return postJSON[Campaign](ctx, c, segments("v1", "campaigns", name, "close"), why)
}

// ExtendCampaign sets a campaign's total samples, rounds or spending limit.
func (c *Client) ExtendCampaign(ctx context.Context, name string, to Extend) (Campaign, error) {
	return postJSON[Campaign](ctx, c, segments("v1", "campaigns", name, "extend"), to)
}

// ChangeGates replaces a campaign's gates.
func (c *Client) ChangeGates(ctx context.Context, name string, to ChangeGates) (Campaign, error) {
	return postJSON[Campaign](ctx, c, segments("v1", "campaigns", name, "gates"), to)
}

// PrioritiseCampaign sets a campaign's scheduling priority.
func (c *Client) PrioritiseCampaign(ctx context.Context, name string, to Prioritise) (Campaign, error) {
	return postJSON[Campaign](ctx, c, segments("v1", "campaigns", name, "priority"), to)
}

// SetDeadline sets a campaign's deadline. Unless forced, a deadline that cannot be met fails with a 409 that names
// the earliest feasible one.
func (c *Client) SetDeadline(ctx context.Context, name string, to SetDeadline) (Campaign, error) {
	return postJSON[Campaign](ctx, c, segments("v1", "campaigns", name, "deadline"), to)
}

// Gates lists the gates that campaigns can use.
func (c *Client) Gates(ctx context.Context) ([]Gate, error) {
	list, err := c.GateList(ctx)
	return list.Gates, err
}

// Rounds returns the rounds of a campaign that were decided so far.
func (c *Client) Rounds(ctx context.Context, campaign string) ([]Round, error) {
	list, err := get[RoundList](ctx, c, segments("v1", "campaigns", campaign, "rounds"), nil)
	return list.Rounds, err
}

// Round returns round n, counted from 1. If wait > 0 it waits up to that long for the round to be published; the
// caller must check State. It fails with a 404 if the round is still undecided when the wait ends.
func (c *Client) Round(ctx context.Context, campaign string, n int, wait time.Duration) (Round, error) {
	path := segments("v1", "campaigns", campaign, "rounds", number(n))
	for {
		part := min(wait, maxWait)
		wait -= part
		var query url.Values
		if part > 0 {
			query = url.Values{"wait": {part.String()}}
		}
		round, err := get[Round](ctx, c, path, query)
		if wait <= 0 || (err == nil && round.State == RoundPublished) {
			return round, err
		}
		if p, ok := errors.AsType[*Problem](err); err != nil && !(ok && p.Status == http.StatusNotFound) {
			return round, err
		}
	}
}

// CanonicalRound returns the canonical bytes of a decision (I4).
func (c *Client) CanonicalRound(ctx context.Context, campaign string, n int) ([]byte, error) {
	return c.download(ctx, segments("v1", "campaigns", campaign, "rounds", number(n), "canonical"))
}

// PreviewRound shows the next round before it opens.
func (c *Client) PreviewRound(ctx context.Context, campaign string, n int) (Preview, error) {
	return get[Preview](ctx, c, segments("v1", "campaigns", campaign, "rounds", number(n), "preview"), nil)
}

// Proposals lists all proposals of a campaign, oldest first.
func (c *Client) Proposals(ctx context.Context, campaign string) ([]Proposal, error) {
	list, err := get[ProposalList](ctx, c, segments("v1", "campaigns", campaign, "proposals"), nil)
	return list.Proposals, err
}

// ProposeRound requests a new proposal for a campaign's next round.
func (c *Client) ProposeRound(ctx context.Context, campaign string, why Steer) (Proposal, error) {
	return postJSON[Proposal](ctx, c, segments("v1", "campaigns", campaign, "propose"), why)
}

// ApproveRound opens a proposed round, provided that it has the digest in r. Like the methods below, it returns the
// updated proposal.
func (c *Client) ApproveRound(ctx context.Context, campaign string, n int, r Rule) (Proposal, error) {
	return postJSON[Proposal](ctx, c, segments("v1", "campaigns", campaign, "rounds", number(n), "approve"), r)
}

// RejectRound rejects a proposed round.
func (c *Client) RejectRound(ctx context.Context, campaign string, n int, r Rule) (Proposal, error) {
	return postJSON[Proposal](ctx, c, segments("v1", "campaigns", campaign, "rounds", number(n), "reject"), r)
}

// AmendRound changes the shares of a proposed round and returns the proposal that replaces it.
func (c *Client) AmendRound(ctx context.Context, campaign string, n int, a Amend) (Proposal, error) {
	return postJSON[Proposal](ctx, c, segments("v1", "campaigns", campaign, "rounds", number(n), "amend"), a)
}

// ReplayRound recomputes a past round and compares the result with the original (I4).
func (c *Client) ReplayRound(ctx context.Context, campaign string, n int) (Replay, error) {
	return postJSON[Replay](ctx, c, segments("v1", "campaigns", campaign, "rounds", number(n), "replay"), struct{}{})
}

// SealModel declares that all outcomes of a model version have been posted. It fails with a 409 if rows differs
// from the server's count.
func (c *Client) SealModel(ctx context.Context, line, version string, rows int64) (Model, error) {
	return postJSON[Model](ctx, c, segments("v1", "models", line, version, "seal"), Seal{Rows: rows})
}

// NoteTraining records the dataset versions (NAME@VERSION) that a model version was trained on, and returns all
// that are recorded for it.
func (c *Client) NoteTraining(ctx context.Context, line, version string, datasets ...string) (Training, error) {
	return postJSON[Training](ctx, c, segments("v1", "models", line, version, "trained-on"), Training{Datasets: datasets})
}

// Models lists the model versions that have outcomes.
func (c *Client) Models(ctx context.Context) ([]Model, error) {
	list, err := get[ModelList](ctx, c, "/v1/models", nil)
	return list.Models, err
}

// Datasets lists the latest version of every dataset.
func (c *Client) Datasets(ctx context.Context) ([]Dataset, error) {
	list, err := get[DatasetList](ctx, c, "/v1/datasets", nil)
	return list.Datasets, err
}

// DatasetVersions lists the versions of a dataset, oldest first.
func (c *Client) DatasetVersions(ctx context.Context, name string) ([]Dataset, error) {
	list, err := get[DatasetList](ctx, c, segments("v1", "datasets", name), nil)
	return list.Datasets, err
}

// PublishDataset publishes a subset of a version's samples under another name. It is idempotent, and the server
// continues if ctx ends.
func (c *Client) PublishDataset(ctx context.Context, p Publish) (Published, error) {
	result, err := c.Operate(ctx, Operate{Publish: &p})
	return resultField(result.Published, err)
}

// Why returns a sample's lineage: the round that requested it and the models trained on it.
func (c *Client) Why(ctx context.Context, digest loop.Digest) (Why, error) {
	return get[Why](ctx, c, segments("v1", "samples", digest.String(), "why"), nil)
}

// Withdraw revokes samples that turned out to be bad.
func (c *Client) Withdraw(ctx context.Context, w Withdraw) (Withdrawn, error) {
	return postJSON[Withdrawn](ctx, c, segments("v1", "samples", "withdraw"), w)
}

// RetireDataset marks a dataset version as deprecated. Its data is kept.
func (c *Client) RetireDataset(ctx context.Context, name string, version int, why Steer) (Dataset, error) {
	return postJSON[Dataset](ctx, c, segments("v1", "datasets", name, strconv.Itoa(version), "retire"), why)
}

// DiffDatasets compares the scenario distributions of two dataset versions. with is NAME or NAME@VERSION.
func (c *Client) DiffDatasets(ctx context.Context, name string, version int, with string) (DatasetDiff, error) {
	return get[DatasetDiff](ctx, c, segments("v1", "datasets", name, strconv.Itoa(version), "diff"), url.Values{"with": {with}})
}

// DatasetImpact compares the models that were trained on two dataset versions. with is NAME or NAME@VERSION. A
// non-empty line restricts the comparison to that model line.
func (c *Client) DatasetImpact(ctx context.Context, name string, version int, with, line string) (DatasetImpact, error) {
	return c.DatasetImpactOn(ctx, name, version, with, line, "")
}

// DatasetImpactOn is like DatasetImpact, on the given evaluation set. If that is "", the server chooses one.
func (c *Client) DatasetImpactOn(ctx context.Context, name string, version int, with, line, evalSet string) (DatasetImpact, error) {
	query := Selection{}.query("with", with, "model", line, "eval_set", evalSet)
	return get[DatasetImpact](ctx, c, segments("v1", "datasets", name, strconv.Itoa(version), "impact"), query)
}

// ImportDataset creates a dataset version from files uploaded with Stage. It is idempotent, and the server
// continues if ctx ends.
func (c *Client) ImportDataset(ctx context.Context, name string, i Import) (Imported, error) {
	result, err := c.Operate(ctx, Operate{Import: &ImportInto{name, i}})
	return resultField(result.Imported, err)
}

// Stage uploads one file of a unit to the staging area, where the gates read it (C19). The upload starts at
// content's current offset. Stage returns once the bytes are durable.
func (c *Client) Stage(ctx context.Context, worker string, unit loop.Unit, name string, content io.ReadSeeker) error {
	open, size, err := reopen(content)
	if err != nil {
		return err
	}
	r := request{method: http.MethodPut, path: segments("v1", "staging", worker, unit.ID(), name),
		header: http.Header{"Content-Type": {"application/octet-stream"}}, body: open, size: size}
	var staged struct{ Bytes int64 }
	return c.call(ctx, r, &staged)
}

// Staged returns the size and digest of a staged file, or loop.ErrNotFound.
func (c *Client) Staged(ctx context.Context, worker string, unit loop.Unit, name string) (Staged, error) {
	return get[Staged](ctx, c, segments("v1", "staging", worker, unit.ID(), name), nil)
}

// Dataset returns a version of a dataset, 0 for the latest.
func (c *Client) Dataset(ctx context.Context, name string, version int) (Dataset, error) {
	if version > 0 {
		return get[Dataset](ctx, c, segments("v1", "datasets", name, number(version)), nil)
	}
	versions, err := c.DatasetVersions(ctx, name)
	if err != nil {
		return Dataset{}, err
	}
	if len(versions) == 0 {
		return Dataset{}, ProblemFrom(loop.NotFound("dataset", "%q has no version yet", name))
	}
	return versions[len(versions)-1], nil
}

// SQL runs a read-only query. If atLeast > 0, the result reflects all changes up to that sequence.
func (c *Client) SQL(ctx context.Context, query string, atLeast uint64) (Table, error) {
	return postJSON[Table](ctx, c, sqlPath, Query{Query: query, AtLeast: atLeast})
}

// OwnSQL is like SQL, for queries that are built into this program. An unknown table or column then means that the
// server is older than the client, and the error suggests an upgrade.
func (c *Client) OwnSQL(ctx context.Context, query string, atLeast uint64) (Table, error) {
	table, err := c.SQL(ctx, query, atLeast)
	if p, ok := errors.AsType[*Problem](err); ok && p.Status == http.StatusUnprocessableEntity && unknownIdentifier.MatchString(p.Detail) {
		return table, fmt.Errorf("the server is older than this client and lacks a required table or column: upgrade the server, or use the same hone version as the server (%w)", err)
	}
	return table, err
}

// unknownIdentifier matches DuckDB's errors for an unknown table, column or function.
var unknownIdentifier = regexp.MustCompile(`does not exist|not found in FROM clause`)

// SQLRows is like SQL, but streams all rows in the given format: Arrow, CSV, NDJSON or Parquet. The caller closes
// the reader. A truncated response causes a read error.
func (c *Client) SQLRows(ctx context.Context, query string, atLeast uint64, format string) (io.ReadCloser, error) {
	body, err := json.Marshal(Query{Query: query, AtLeast: atLeast})
	if err != nil {
		return nil, fmt.Errorf("POST %s: %w", sqlPath, err)
	}
	r := postRequest(sqlPath, "application/json", body)
	r.header.Set("Accept", format)
	answer, err := c.send(ctx, r)
	if err != nil {
		return nil, err
	}
	return answer.Body, nil
}

// OutcomeSummary counts the outcomes of a model version in a space. A non-empty task or evalSet filters them.
func (c *Client) OutcomeSummary(ctx context.Context, line, version, space, task, evalSet string) (OutcomeSummary, error) {
	query := withOptional(url.Values{"space": {space}}, "task", task, "eval_set", evalSet)
	return get[OutcomeSummary](ctx, c, segments("v1", "models", line, version, "outcomes"), query)
}

// Status returns the status of the server and its workers.
func (c *Client) Status(ctx context.Context) (Status, error) {
	return get[Status](ctx, c, statusPath, nil)
}

// HoldWorker cordons a worker: it gets no new units until it is released.
func (c *Client) HoldWorker(ctx context.Context, name string, why Steer) (Worker, error) {
	return postJSON[Worker](ctx, c, segments("v1", "workers", name, "hold"), why)
}

// DrainWorker drains a worker: it gets no new units until it is restarted.
func (c *Client) DrainWorker(ctx context.Context, name string, why Steer) (Worker, error) {
	return postJSON[Worker](ctx, c, segments("v1", "workers", name, "drain"), why)
}

// ReleaseWorker uncordons a held or draining worker.
func (c *Client) ReleaseWorker(ctx context.Context, name string, why Steer) (Worker, error) {
	return postJSON[Worker](ctx, c, segments("v1", "workers", name, "release"), why)
}

// CollectLake garbage-collects unreferenced objects in the lake. The server continues if ctx ends.
func (c *Client) CollectLake(ctx context.Context, how Collect) (Collected, error) {
	result, err := c.Operate(ctx, Operate{Collect: &how})
	return resultField(result.Collected, err)
}

func (c *Client) download(ctx context.Context, path string) ([]byte, error) {
	answer, err := c.send(ctx, request{method: http.MethodGet, path: path})
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close()
	return io.ReadAll(io.LimitReader(answer.Body, maxResponse))
}

// OutcomesOptions holds the attributes that all rows of a post share. Space and Model are required; Model is
// LINE@VERSION.
type OutcomesOptions struct {
	Space   string
	Model   string
	Task    string
	EvalSet string
	Run     string
	// Key is the Idempotency-Key: posts with the same key and body count once, from any client. If Key is empty and
	// Run is set, the body serves as the key. If both are empty, the client generates a key for this call.
	Key string
	// ObservedBy names the source of the real examples, if they are a representative sample of deployment. They
	// then also count as observations.
	ObservedBy string
	// ContentType is NDJSON, Arrow, Parquet or CSV; "" means NDJSON.
	ContentType string
}

// PostOutcomes posts outcome rows and returns once they are durable. A body that is an io.Seeker is rewound for
// each attempt; any other body is buffered in memory.
func (c *Client) PostOutcomes(ctx context.Context, o OutcomesOptions, body io.Reader) (Posted, error) {
	query := withOptional(url.Values{"space": {o.Space}, "model": {o.Model}}, "task", o.Task, "eval_set", o.EvalSet, "run", o.Run, "observed_by", o.ObservedBy)
	return c.postRows(ctx, "/v1/outcomes", query, o.Key, o.Run != "", o.ContentType, body)
}

// PostScores posts the scores of training samples, rows of [ScoreRow], and returns when they are
// durable. It reads the body as PostOutcomes does. Task, EvalSet and ObservedBy do not apply.
func (c *Client) PostScores(ctx context.Context, o OutcomesOptions, body io.Reader) (Posted, error) {
	query := withOptional(url.Values{"space": {o.Space}, "model": {o.Model}}, "run", o.Run)
	return c.postRows(ctx, "/v1/scores", query, o.Key, o.Run != "", o.ContentType, body)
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
	return c.postRows(ctx, "/v1/observations", query, o.Key, o.From != "" || o.Until != "", o.ContentType, body)
}

// postRows posts rows. If key is empty it generates one, unless selfKeyed says that the server derives the key.
func (c *Client) postRows(ctx context.Context, path string, query url.Values, key string, selfKeyed bool, contentType string, body io.Reader) (Posted, error) {
	open, size, err := reopen(body)
	if err != nil {
		return Posted{}, err
	}
	if key == "" && !selfKeyed {
		key = newIdempotencyKey()
	}
	header := http.Header{"Content-Type": {cmp.Or(contentType, NDJSON)}}
	if key != "" {
		header.Set("Idempotency-Key", key)
	}
	return do[Posted](ctx, c, request{method: http.MethodPost, path: path, query: query, header: header, body: open, size: size})
}
