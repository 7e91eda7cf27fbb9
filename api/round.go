package api

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net/http"
	"net/url"
	"time"

	"hone/loop"
	"hone/loop/decide"
	"hone/loop/evidence"
	"hone/loop/roundnote"
	"hone/loop/sample"
	spaces "hone/loop/space"
)

// The states of a round.
const (
	RoundOpen      = "open"
	RoundPublished = "published"
)

// Round is one decision of a campaign, and its progress. Its counts cover training samples, or evaluation samples
// if the campaign has no training samples.
type Round struct {
	Campaign     string `json:"campaign"`
	Round        int    `json:"round" doc:"From 1"`
	State        string `json:"state" enum:"open,published" doc:"published: every quota is committed or abandoned, and the dataset versions exist"`
	Dataset      string `json:"dataset,omitempty" example:"loop@3" doc:"The training dataset version with all rounds up to this one, except those of a finished search, once published"`
	EvalDataset  string `json:"eval_dataset,omitempty" example:"loop.eval@3" doc:"This round's evaluation version, once published"`
	FixedDataset string `json:"fixed_dataset,omitempty" example:"loop.fixed-set.eval@1" doc:"The campaign's fixed evaluation set, if any. Round 1 of the campaign NAME.fixed-set publishes it"`
	Counts
	Sequence uint64    `json:"sequence" doc:"The sequence of the evidence the round was decided from"`
	Decision *Decision `json:"decision,omitempty"`
	Expiry   string    `json:"expiry,omitempty" doc:"What has expired of this round or of earlier ones, as text"`
}

// RoundList is the response to GET /v1/campaigns/NAME/rounds, oldest first.
type RoundList struct {
	Rounds []Round `json:"rounds"`
}

// Decision says which samples a round requests, and why. It is a loop.Round with factor and level names in place of
// codes. Shares are fractions.
//
// A round draws from a mixture of components. The base covers the whole space, and a [Tilt] may reweight it. A boost
// covers one slice, and a replay draws near real examples on which the model failed. The mixture moves only a part of
// the way (the step) from the previous round's towards the one that the evidence calls for.
type Decision struct {
	Strategy      string       `json:"strategy" example:"hone"`
	SpaceVersion  int          `json:"space_version"`
	PolicyVersion int          `json:"policy_version"`
	Evidence      loop.Digest  `json:"evidence" doc:"The digest of the evidence object; all zero if the round was decided without any"`
	EvidenceRows  int64        `json:"evidence_rows"`
	FailureRate   float64      `json:"failure_rate" doc:"The overall failure rate in the evidence, weighted towards newer model versions. 0 if the strategy reads no outcomes: uniform, target and stratified"`
	Step          float64      `json:"step" doc:"The fraction of the step from the previous mixture to the desired one, from 0 to 1"`
	KL            float64      `json:"kl" doc:"The KL divergence from the previous round's mixture, in nats. The tilt and the replay are exempt"`
	Effective     float64      `json:"effective,omitempty" doc:"Effective sample size per training sample under the importance weights, from 0 to 1"`
	Components    []Component  `json:"components"`
	Base          []Marginal   `json:"base,omitempty" doc:"The base's marginal distribution of each factor, before any tilt"`
	Tilt          *Tilt        `json:"tilt,omitempty" doc:"How sample scores reweight the base; if scores were posted and this is missing, the notes say why"`
	Advice        *Advice      `json:"advice,omitempty" doc:"Changes to the space that the sample scores suggest. They affect no decision"`
	Twins         []Twin       `json:"twins,omitempty" doc:"Slices that fail on real examples, compared with synthetic samples of the same slices"`
	Memory        []Memory     `json:"memory,omitempty" doc:"The damping state of previously boosted slices"`
	Notes         []string     `json:"notes,omitempty" doc:"What was not boosted, and why"`
	CodedNotes    []RoundNote  `json:"coded_notes,omitempty" doc:"The stored notes as codes with arguments; old rounds have none"`
	Moved         []TargetMove `json:"moved,omitempty" doc:"Target shares that changed by more than half a percentage point since the previous round"`
	Canary        *CanaryArm   `json:"canary,omitempty" doc:"The canary arm, if the round has one. strategy, step, kl, base, memory and notes above then describe the stable arm"`

	Followed *FollowedTarget `json:"followed,omitempty" doc:"The round's target, if it follows the recent observations"`

	Photographs []FollowedPhotographs `json:"photographs,omitempty" doc:"The recent photographs that have steered the round"`
	TiltMoved   []TargetMove          `json:"tilt_moved,omitempty" doc:"The drawing probabilities that the photographs moved most"`

	SpaceChanges []decide.PolicyChange `json:"space_changes,omitempty" doc:"How the space differs from the previous round's, if it does in more than its target"`

	Policy     string   `json:"policy,omitempty" example:"careful" doc:"The name of the policy, to which policy_version and the canary's refer"`
	Models     []string `json:"models,omitempty" example:"net@3" doc:"The newest version of each model line in the evidence. Of a sweep, that is the trial that steers"`
	Generators []string `json:"generators,omitempty" example:"shapes@2" doc:"With the parameter generators: the releases that made the round's committed samples, earliest first"`
	Offered    []string `json:"offered_generators,omitempty" example:"shapes@2" doc:"In a preview: the release that the campaign pins, or else those that the connected workers have"`
}

// FollowedPhotographs lists the versions of a dataset that a round has compared its samples with.
type FollowedPhotographs struct {
	Dataset  string `json:"dataset"`
	Versions []int  `json:"versions" doc:"The newest first"`
	Images   int    `json:"images" doc:"The images among them that are neither blank nor repeated"`
	Objects  bool   `json:"objects,omitempty" doc:"Their labelled objects were compared, and not the whole images"`
	Advice   string `json:"advice,omitempty" doc:"What to do, if the photographs have left the camera's ranges"`
}

// FollowedTarget is the target of a round that follows deployment.
type FollowedTarget struct {
	From   string          `json:"from" format:"date-time" doc:"The start of the oldest observation that counts"`
	Until  string          `json:"until" format:"date-time" doc:"The end of the newest one"`
	Levels []FollowedLevel `json:"levels,omitempty" doc:"The levels of the observed factors"`
}

// FollowedLevel has a level's shares among the scenarios in which its factor is present.
type FollowedLevel struct {
	Factor   string  `json:"factor"`
	Level    string  `json:"level"`
	Declared float64 `json:"declared" doc:"Its share in the space"`
	Observed float64 `json:"observed" doc:"Its share of the observations, which are discounted by their age"`
	Target   float64 `json:"target" doc:"Its share in the round's target"`
}

// CanaryArm is the canary's part of a decision, apart from its components. A canary is a new policy version that is
// tried on a share of each round. The stable arm, with the campaign's current version, decides the rest.
type CanaryArm struct {
	PolicyVersion int         `json:"policy_version"`
	Strategy      string      `json:"strategy"`
	Share         float64     `json:"share" doc:"The requested fraction of the round's training samples"`
	Quota         uint64      `json:"quota" doc:"The resulting number of training samples"`
	Step          float64     `json:"step"`
	KL            float64     `json:"kl" doc:"The KL divergence from the arm's previous mixture, or from the stable arm's if the canary is new, in nats"`
	Tilt          *Tilt       `json:"tilt,omitempty"`
	Memory        []Memory    `json:"memory,omitempty"`
	Notes         []string    `json:"notes,omitempty"`
	CodedNotes    []RoundNote `json:"coded_notes,omitempty"`
}

// RoundNote is a note of a round: a code, and the values that its sentence names.
type RoundNote = roundnote.Note

// Twin compares a slice that fails on real examples with synthetic samples of the same slice.
type Twin struct {
	Name          string  `json:"name" example:"digit=2 ∧ width=wide"`
	Of            string  `json:"of,omitempty" doc:"The learn_from entry, if the campaign has several"`
	RealRows      float64 `json:"real_rows" doc:"Effective rows; those of older model versions count less"`
	RealRate      float64 `json:"real_rate" doc:"The failure rate, or the mean severity of a graded metric"`
	SyntheticRows float64 `json:"synthetic_rows"`
	SyntheticRate float64 `json:"synthetic_rate"`
	Verdict       string  `json:"verdict" enum:"untested,reproduced,not reproduced" doc:"Whether the generator reproduces the failure; a slice is not boosted if it does not"`
}

// Component is one part of a mixture. Its domain says what the samples are for, and its quota is their number.
//
//	kind        Name            other fields
//	base        "everything"    Slice is empty
//	slice       the slice       Reason, if it is a boost
//	replay      [ReplayName]    Replay
//	curriculum  its Signal      Over is "curriculum", and Reason is set
//	coverage    "coverage"      Rows
//	submitted   "submitted"     Positions
type Component struct {
	Domain   string            `json:"domain" enum:"train,probe,evaluation"`
	Number   int               `json:"number" doc:"The component's index within its domain, from 0"`
	Name     string            `json:"name" example:"light=low ∧ glove=yes" doc:"The slice as text; \"everything\" for the base"`
	Over     string            `json:"over" enum:"base,target,curriculum" doc:"The distribution of the factors that the slice does not fix"`
	Slice    map[string]string `json:"slice" doc:"The level of each factor; empty for the base"`
	By       map[string]string `json:"by,omitempty" doc:"The level that quota_by fixes in addition to the slice"`
	Share    float64           `json:"share" doc:"The component's share of its domain's mixture"`
	Quota    uint64            `json:"quota"`
	Rows     int               `json:"rows,omitempty" doc:"For the coverage component: the number of level combinations, each of which gets a sample"`
	Replay   bool              `json:"replay,omitempty" doc:"Whether its samples are drawn near real examples on which the model failed"`
	Source   string            `json:"source,omitempty" enum:"target,mixture,probe,pinned" doc:"What an evaluation component was drawn from"`
	Canary   bool              `json:"canary,omitempty" doc:"Whether it belongs to the canary arm"`
	Accepted float64           `json:"accepted,omitempty" doc:"The exact fraction of draws that satisfy the space's constraints. Omitted if the space has no constraints"`
	Reason   *spaces.Reason    `json:"reason,omitempty" doc:"The evidence for a boost, with a summary sentence. If its support is 0, no outcomes were counted for the component, and the counts and rates are 0"`
	Signal   string            `json:"signal,omitempty" example:"weak_classes" doc:"The signal that caused it; for a tilted base, the first signal of the tilt"`

	Positions []int `json:"positions,omitempty" doc:"If a job submitted its scenarios: the position in the submission of each sample, by index"`
}

// Memory is what a campaign remembers of a slice that it has boosted at some time. A boost that does not help is
// reduced (damped) or suspended (quarantined).
type Memory struct {
	Name        string            `json:"name"`
	Slice       map[string]string `json:"slice"`
	Since       int               `json:"since" doc:"The round that first boosted it"`
	Samples     uint64            `json:"samples" doc:"Samples allocated to the slice's own components so far"`
	Damping     float64           `json:"damping" doc:"The damping factor; 1 means not damped"`
	Quarantined bool              `json:"quarantined"`
	Sentence    string            `json:"sentence,omitempty" doc:"Why it is damped or quarantined, if it is"`
}

// Marginal is the distribution of a factor over the scenarios in which it is present.
type Marginal struct {
	Factor string          `json:"factor"`
	Levels []MarginalLevel `json:"levels"`
}

// MarginalLevel is the share of one level in the base and in deployment.
type MarginalLevel struct {
	Level  string  `json:"level"`
	Share  float64 `json:"share"`
	Target float64 `json:"target"`
}

// ReplayName is the name of the components that replay failures on real examples.
const ReplayName = "replay of real failures"

// shareScale is the integer that stands for a share of 100% in a loop.Round. The shares of a domain's components sum to
// it, as do those of a marginal.
const shareScale = 1 << 32

// NewDecision converts a round to its API form. space must be the version that the round was decided for.
func NewDecision(space *loop.Space, round *loop.Round) *Decision {
	var sampler *spaces.Sampler
	if len(space.Constraints) > 0 {
		sampler, _ = spaces.NewSampler(space, round) // a decided round has a valid sampler; otherwise Accepted is omitted
	}

	components := []Component{}
	for _, c := range round.Components {
		out := Component{
			Domain: c.Domain.String(),
			Number: c.Number,
			Name:   spaces.DescribeComponent(space, &c),
			Over:   string(c.Over),
			Slice:  space.Names(c.Slice),
			Share:  float64(c.Share) / shareScale,
			Quota:  c.Quota,
			Source: string(c.Source),
			Reason: c.Reason,
			Canary: c.Canary,
			Replay: c.Replay,
			Signal: decide.SignalOf(round, &c),
		}

		// A component is named after its slice, except for these three kinds, which are not defined by one slice. A
		// replay also has a Cover (a list of slices that its samples cycle through), so it is tested first.
		if c.Replay {
			out.Name = ReplayName
		} else if c.Over == spaces.OverCurriculum && c.Reason != nil {
			out.Name = cmp.Or(out.Signal, string(c.Over))
		} else if len(c.Cover) > 0 {
			out.Name = "coverage"
			out.Rows = len(c.Cover)
		}

		// A part that follows a fitted model stores the rows of that model, but not their failures.
		if c.Reason != nil && c.Reason.Support == 0 {
			out.Reason = new(*c.Reason)
			out.Reason.Rows = 0
		}

		for _, scenario := range c.Submitted {
			out.Positions = append(out.Positions, scenario.Position)
		}
		if sampler != nil {
			out.Accepted = sampler.Accepted(c.Domain, c.Number)
		}
		if c.By != nil {
			out.By = space.Names(loop.Slice{*c.By})
		}
		components = append(components, out)
	}

	return &Decision{
		Strategy:      round.Strategy,
		SpaceVersion:  round.SpaceVersion,
		PolicyVersion: round.PolicyVersion,
		Evidence:      round.Evidence,
		EvidenceRows:  round.EvidenceRows,
		FailureRate:   round.FailureRate,
		Step:          round.Step,
		KL:            round.KL,
		Effective:     round.Effective,
		Components:    components,
		Notes:         round.Notes,
		CodedNotes:    round.CodedNotes,
		Base:          newMarginals(space, round),
		Memory:        newMemory(space, round.Memory.Slices),
		Tilt:          newTilt(space, round),
		Twins:         newTwins(space, round.Twins),
		Advice:        newAdvice(space, round),
		Canary:        newCanaryArm(space, round),
	}
}

// DecidedBy returns the version and the strategy of the policy that decided one of a round's components: those of the
// canary, if the component is in its arm. c may be nil.
func DecidedBy(round *loop.Round, c *spaces.Component) (version int, strategy string) {
	if c != nil && c.Canary && round.Canary != nil {
		return round.Canary.PolicyVersion, round.Canary.Strategy
	}
	return round.PolicyVersion, round.Strategy
}

// CurriculumSignal returns the signal whose part follows a round's curriculum or focus, in the first of the rounds that
// has such a part. A round may be nil.
func CurriculumSignal(rounds ...*loop.Round) string {
	for _, round := range rounds {
		for i := 0; round != nil && i < len(round.Components); i++ {
			c := &round.Components[i]
			if signal := decide.SignalOf(round, c); c.Over == spaces.OverCurriculum && signal != "" {
				return signal
			}
		}
	}
	return "the steered part"
}

// newMarginals compares the base with the target, factor by factor.
func newMarginals(space *loop.Space, round *loop.Round) (marginals []Marginal) {
	// Both are indexed by factor, then by level. Each is nil if the round has no valid marginals for it.
	base := space.Shares(round.Base)
	target := space.Shares(round.Target)
	for f := range base {
		m := Marginal{Factor: space.Factors[f].Name}
		for l, share := range base[f] {
			level := MarginalLevel{Level: space.Factors[f].Levels[l].Name, Share: share}
			if f < len(target) {
				level.Target = target[f][l]
			}
			m.Levels = append(m.Levels, level)
		}
		marginals = append(marginals, m)
	}
	return marginals
}

// newCanaryArm returns nil if the round has no canary.
func newCanaryArm(space *loop.Space, round *loop.Round) *CanaryArm {
	canary := round.Canary
	if canary == nil {
		return nil
	}

	canaryArm := round.Arm(true) // the canary's components as a round of their own
	return &CanaryArm{
		PolicyVersion: canary.PolicyVersion,
		Strategy:      canary.Strategy,
		Share:         float64(canary.Share) / evidence.MicroUnits, // in millionths, unlike a component's share
		Quota:         canaryArm.Quota(sample.Train),
		Step:          canary.Step,
		KL:            canary.KL,
		Memory:        newMemory(space, canary.Memory.Slices),
		Notes:         canary.Notes,
		CodedNotes:    canary.CodedNotes,
		Tilt:          newTilt(space, canaryArm),
	}
}

func newTwins(space *loop.Space, twins []spaces.Twin) (out []Twin) {
	for _, t := range twins {
		out = append(out, Twin{
			Name:          space.Describe(t.Slice),
			Of:            t.Of,
			RealRows:      t.RealRows,
			RealRate:      t.RealRate,
			SyntheticRows: t.SyntheticRows,
			SyntheticRate: t.SyntheticRate,
			Verdict:       string(t.Verdict),
		})
	}
	return out
}

// newMemory converts the remembered slices of a round or of its canary to their API form.
func newMemory(space *loop.Space, remembered []spaces.Remembered) (out []Memory) {
	for _, r := range remembered {
		out = append(out, Memory{
			Name:        space.Describe(r.Slice),
			Slice:       space.Names(r.Slice),
			Since:       r.Round,
			Samples:     r.Samples,
			Damping:     r.Damping,
			Quarantined: r.Quarantined,
			Sentence:    r.Sentence,
		})
	}
	return out
}

// Rounds returns the rounds of a campaign that were decided so far.
func (c *Client) Rounds(ctx context.Context, campaign string) ([]Round, error) {
	list, err := get[RoundList](ctx, c, campaignPath(campaign, "rounds"), nil)
	return list.Rounds, err
}

// Round returns round n, counted from 1. If wait > 0 it waits up to that long for the round to be published; the
// caller must check State. It fails with a 404 if the round is still undecided when the wait ends, and a wait fails
// with a 409 if all samples of the round were abandoned.
func (c *Client) Round(ctx context.Context, campaign string, n int, wait time.Duration) (Round, error) {
	path := roundPath(campaign, n)

	// One long poll lasts at most maxWait, so a longer wait takes several.
	for {
		pollTime := min(wait, maxWait)
		wait -= pollTime
		var query url.Values
		if pollTime > 0 {
			query = url.Values{"wait": {pollTime.String()}}
		}

		round, err := get[Round](ctx, c, path, query)
		if wait <= 0 || (err == nil && round.State == RoundPublished) {
			return round, err
		}

		// A 404 means that the round is not decided yet, so keep waiting. Any other error is final.
		if err != nil && !errors.Is(err, loop.ErrNotFound) {
			return round, err
		}
	}
}

// RoundWithGenerators is like [Client.Round] without a wait, and also fills in [Decision].Generators, which takes a query.
func (c *Client) RoundWithGenerators(ctx context.Context, campaign string, n int) (Round, error) {
	return get[Round](ctx, c, roundPath(campaign, n), url.Values{"generators": {"true"}})
}

// CanonicalRound returns the canonical bytes of a decision: the encoding that a replay must reproduce exactly (I4).
func (c *Client) CanonicalRound(ctx context.Context, campaign string, n int) ([]byte, error) {
	resp, err := c.send(ctx, request{method: http.MethodGet, path: roundPath(campaign, n, "canonical")})
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	return io.ReadAll(io.LimitReader(resp.Body, maxResponse))
}

// The states of the evidence object that a round was decided from.
const (
	EvidenceNone    = "none"
	EvidenceIntact  = "intact"
	EvidenceAltered = "altered"
	EvidenceMissing = "missing"
)

// Replay is the result of recomputing a past round from its evidence object, its policy and space versions, the
// previous round, its budget and its seed (I4). It is unrelated to [Component].Replay, which draws samples near real
// failures.
type Replay struct {
	Campaign  string `json:"campaign"`
	Round     int    `json:"round" doc:"From 1"`
	Identical bool   `json:"identical" doc:"Whether the same inputs produced the same canonical bytes"`
	// Digest and Replayed are equal if and only if the bytes are.
	Digest        loop.Digest         `json:"digest" doc:"Digest of the original round's canonical bytes"`
	Replayed      *loop.Digest        `json:"replayed,omitempty" doc:"Digest of the recomputed round. Omitted if it could not be recomputed"`
	Evidence      string              `json:"evidence" enum:"none,intact,altered,missing" doc:"The state of the evidence object in the lake. It is intact if its hash matches the round's record. Altered or missing evidence prevents recomputing the round"`
	Sequence      uint64              `json:"sequence" doc:"The sequence of the evidence"`
	Differences   []spaces.Difference `json:"differences,omitempty" doc:"The first differences between the two rounds"`
	ShareDistance float64             `json:"share_distance,omitempty" doc:"The largest difference of a training component's share, as a fraction"`
	Problem       string              `json:"problem,omitempty" doc:"Why the round could not be recomputed"`
	EarlierRules  bool                `json:"earlier_rules,omitempty" doc:"Whether an earlier release decided the round by other rules, which explains any differences"`
	DecidedBy     *Build              `json:"decided_by,omitempty" doc:"The build that decided the round, if recorded"`
	ReplayedBy    Build               `json:"replayed_by"`
}

// Build identifies a binary. Another build or architecture may compute different bytes.
type Build struct {
	Version      string `json:"version"`
	Architecture string `json:"architecture" example:"amd64"`
}

// ReplayList is what `hone round replay CAMPAIGN` prints.
type ReplayList struct {
	Replays []Replay `json:"replays"`
}

// ReplayRound recomputes a past round and compares the result with the original (I4).
func (c *Client) ReplayRound(ctx context.Context, campaign string, n int) (Replay, error) {
	return postJSON[Replay](ctx, c, roundPath(campaign, n, "replay"), struct{}{})
}
