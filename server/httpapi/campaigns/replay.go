package campaigns

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"runtime"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
	"hone/coordinator/leader"
	"hone/coordinator/state"
	"hone/loop"
	"hone/loop/decide"
	"hone/loop/evidence"
	"hone/loop/space"
	"hone/server/httpapi/route"
)

// maxDifferences is the maximum number of differences that a replay lists.
const maxDifferences = 20

func (c *routes) registerReplays(to huma.API) {
	route.Add(to, c, c.replayRound,
		route.Post("/v1/campaigns/{name}/rounds/{number}/replay", "replay-round",
			"Recompute a past round and compare the result", "Rounds", api.RoleViewer),
		"Uses the round's evidence object, space and policy versions, previous round, budget and seed. The same build",
		"on the same architecture must produce the same bytes. No state is changed.")
}

// decisionInputs are the inputs of a round's decision, except for its evidence.
type decisionInputs struct {
	decided  *loop.DecidedRound
	space    *loop.Space
	arms     decide.Arms // the policy and its canary, if any; empty if the campaign lists its samples explicitly
	previous *loop.Round // nil for the first round
	budget   space.Budget
	seed     uint64
	// repeating is the campaign if the round repeats a dataset, and repeated has that dataset's rounds.
	repeating *loop.Campaign
	repeated  leader.Repetition
}

// decisionInputsOf gathers the inputs of a decided round, which need not have opened.
func decisionInputsOf(s *state.State, decided *loop.DecidedRound) (inputs decisionInputs, err error) {
	r := &decided.Round
	campaign, ok := s.Campaign(r.Campaign)
	if !ok {
		return inputs, route.MissingCampaign(r.Campaign)
	}

	inputs = decisionInputs{decided: decided, budget: decided.BudgetOf(campaign.Campaign), seed: campaign.Campaign.Seed}
	space, ok := s.Space(decided.Space, r.SpaceVersion)
	if !ok {
		return inputs, fmt.Errorf("there is no version %d of space %q", r.SpaceVersion, decided.Space)
	}

	inputs.space = space.Space
	if decided.Policy != "" {
		policy, ok := s.Policy(decided.Policy, r.PolicyVersion)
		if !ok {
			return inputs, fmt.Errorf("there is no version %d of policy %q", r.PolicyVersion, decided.Policy)
		}

		inputs.arms.Stable = policy.Policy
		if trial := r.Canary; trial != nil {
			canary, ok := s.Policy(decided.Policy, trial.PolicyVersion)
			if !ok {
				return inputs, fmt.Errorf("there is no version %d of policy %q", trial.PolicyVersion, decided.Policy)
			}
			inputs.arms.Canary = canary.Policy
			inputs.arms.Share = trial.Share
		}
	}

	if campaign.From != nil && r.Number == 1 {
		inputs.repeating = campaign.Campaign
		inputs.repeated = leader.RepetitionOf(s, *campaign.From)
	}
	inputs.previous = s.Previous(r.Campaign, r.Number-1, r.SpaceVersion)
	return inputs, nil
}

// decide decides the round again; evidence is nil if it had no evidence.
func (inputs *decisionInputs) decide(evidence *loop.Evidence) (loop.Round, error) {
	if inputs.repeating != nil {
		return inputs.repeated.Decide(inputs.space, inputs.arms.Stable, inputs.budget, inputs.repeating)
	}
	return inputs.arms.Decide(inputs.space, inputs.previous, evidence, inputs.budget, inputs.seed)
}

// errAltered means that an evidence object does not match the digest in its round.
var errAltered = errors.New("the evidence object is altered")

// errEvidenceDeleted means that a deletion has released an evidence object (C35).
var errEvidenceDeleted = loop.Conflict("round",
	"its evidence was deleted with outcomes that it counted; see hone lake deletions")

// evidence reads the evidence of a decided round, nil if it has none. The error wraps
// errAltered, or fs.ErrNotExist if the lake has lost the object.
func (c *routes) evidence(ctx context.Context, decided *loop.DecidedRound) (*loop.Evidence, error) {
	if decided.EvidenceKey == "" {
		return nil, nil
	}

	var deleted bool
	c.View(ctx, func(s *state.State) { deleted = s.EvidenceDeleted(decided.EvidenceKey) })
	if deleted {
		return nil, errEvidenceDeleted
	}

	object, _, err := c.Objects.OpenObject(ctx, decided.EvidenceKey)
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", decided.EvidenceKey, err)
	}
	defer object.Close()

	encoded, err := io.ReadAll(object)
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", decided.EvidenceKey, err)
	}
	if digest := loop.Digest(sha256.Sum256(encoded)); digest != decided.Round.Evidence {
		return nil, fmt.Errorf("%s hashes to %s: %w", decided.EvidenceKey, digest, errAltered)
	}

	e, err := evidence.DecodeEvidence(encoded)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", decided.EvidenceKey, err)
	}
	return &e, nil
}

// replayRound decides a past round again from its stored inputs, and compares the result with the stored round (I4).
func (c *routes) replayRound(ctx context.Context, in *RoundPath) (api.Replay, error) {
	var inputs decisionInputs
	var err error
	c.View(ctx, func(s *state.State) {
		round, ok := s.Round(in.Name, in.Number)
		if !ok {
			err = route.MissingRound(in.Name, in.Number)
			return
		}
		inputs, err = decisionInputsOf(s, round.Decided)
	})

	if err != nil {
		return api.Replay{}, err
	}

	decided := inputs.decided
	out := api.Replay{
		Campaign:   in.Name,
		Round:      in.Number,
		Digest:     decided.Round.Digest(),
		Evidence:   api.EvidenceNone,
		Sequence:   decided.Sequence,
		ReplayedBy: api.Build{Version: c.Version, Architecture: runtime.GOARCH},

		EarlierRules: inputs.budget.Revision < space.CurrentRevision,
	}
	if decided.Build != "" || decided.Architecture != "" {
		out.DecidedBy = &api.Build{Version: decided.Build, Architecture: decided.Architecture}
	}

	if decided.EvidenceKey != "" {
		out.Evidence = api.EvidenceIntact
	}

	// Evidence that cannot be read is a finding of the replay, not a failure of the request.
	evidence, err := c.evidence(ctx, decided)
	switch {
	case errors.Is(err, errAltered):
		out.Evidence = api.EvidenceAltered
		out.Problem = err.Error()
		return out, nil
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, errEvidenceDeleted):
		out.Evidence = api.EvidenceMissing
		out.Problem = strings.TrimPrefix(err.Error(), "round: ")
		return out, nil
	case err != nil && ctx.Err() != nil: // the request has ended, which says nothing about the evidence
		return out, err
	case err != nil:
		out.Problem = err.Error()
		return out, nil //nolint:nilerr // the error is reported in the response
	}

	round, err := inputs.decide(evidence)
	if err != nil {
		out.Problem = "the decision now fails: " + err.Error()
		return out, nil //nolint:nilerr // the error is reported in the response
	}

	replayed := round.Digest()
	out.Replayed = &replayed
	out.Identical = replayed == out.Digest
	if !out.Identical {
		out.Differences = decided.Round.Differences(&round, maxDifferences)
		out.ShareDistance = decided.Round.ShareDistance(&round)
	}
	return out, nil
}
