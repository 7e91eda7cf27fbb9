package campaigns

import (
	"context"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
	"hone/api/spec"
	"hone/coordinator/leader"
	"hone/coordinator/state"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/sample"
	loopspace "hone/loop/space"
	"hone/server/httpapi/route"
	"hone/server/photographs"
)

type showRoundRequest struct {
	RoundPath
	Wait       string `query:"wait" example:"30s" doc:"Wait up to this long for the round to be published; at most 1m"`
	Generators bool   `query:"generators" doc:"Also name the releases of the generator that made the round's samples"`
}

func (c *routes) registerRounds(to huma.API) {
	route.Add(to, c, c.listRounds,
		route.Get("/v1/campaigns/{name}/rounds", "list-rounds",
			"List a campaign's rounds", "Rounds", api.RoleViewer))

	route.Add(to, c, c.visitRound,
		route.Post("/v1/campaigns/{name}/rounds/{number}/visits", "visit-round",
			"Keep a round open while a job works on it", "Rounds", api.RoleTrainer),
		"The next round waits until the job has left, or has not repeated this request for a minute.")

	route.Add(to, c, c.showRound,
		route.Get("/v1/campaigns/{name}/rounds/{number}", "show-round",
			"Get a round, optionally waiting until it is published", "Rounds", api.RoleViewer))

	o := route.Get("/v1/campaigns/{name}/rounds/{number}/canonical", "canonical-round",
		"Download a round's canonical bytes", "Rounds", api.RoleViewer)
	o = route.Streams(o, "application/json",
		"The exact bytes of the decision. The same evidence, policy, space and seed give the same bytes")
	huma.Register(to, o, c.canonicalRound)
}

func (c *routes) listRounds(ctx context.Context, in *route.Named) (out api.RoundList, err error) {
	err = c.viewCampaign(ctx, in.Name, func(s *state.State, _ *state.Campaign, _ *loop.Space) {
		out.Rounds = lists.Map(s.Rounds(in.Name), func(r state.Round) api.Round {
			return roundResponse(s, in.Name, &r)
		})
	})
	return out, err
}

// showRound returns a round, optionally after waiting for it to be published.
func (c *routes) showRound(ctx context.Context, in *showRoundRequest) (api.Round, error) {
	wait, err := route.ParseWait(in.Wait)
	if err != nil {
		return api.Round{}, err
	}

	timeout := time.After(wait)

	// Read the round again after every change of the state. After the timeout, return it as it is.
	timedOut := wait == 0
	for {
		changed := c.Node.Changed()
		var out api.Round
		var document string
		var ready bool
		var err error
		c.View(ctx, func(s *state.State) {
			round, ok := s.Round(in.Name, in.Number)
			if ok {
				// A round that ended empty is never published, so waiting for it would not help.
				ready = leader.Published(s, in.Name, &round) || leader.EndedEmpty(s, in.Name, &round)
				document = editedDocument(s, round.Decided.Space, round.Decided.Round.SpaceVersion)
			}
			if ready || timedOut {
				out, err = decidedRound(s, &in.RoundPath)
			} else if !ok {
				err = checkRoundPossible(s, &in.RoundPath)
			}
			if ready && wait > 0 && out.State != api.RoundPublished {
				err = emptyRoundError(s, &in.RoundPath)
			}
		})

		if ready || timedOut || err != nil {
			addEdits(out.Decision, document)
			if in.Generators && out.Decision != nil {
				out.Decision.Generators = c.roundGenerators(ctx, &in.RoundPath)
			}
			return out, err
		}

		select {
		case <-changed:
		case <-timeout:
			timedOut = true
		case <-ctx.Done(): // leadership may have ended, so the local state may be stale
			return api.Round{}, ctx.Err()
		}
	}
}

// emptyRoundError tells a client that waits for a round why it ended without samples, so that the client stops asking.
// It returns nil for a closed campaign, which clients recognise by its state.
func emptyRoundError(s *state.State, in *RoundPath) error {
	campaign, _ := s.Campaign(in.Name)
	if campaign.State == state.Closed {
		return nil
	}

	cause := ""
	largest := uint64(0)
	for _, abandoned := range campaign.Abandoned {
		if count := abandoned.Indices.Count(); abandoned.Round == in.Number && count > largest {
			largest = count
			cause = abandoned.Reason
		}
	}
	return loop.Conflict("", "round %d of campaign %s has no dataset, because all of its samples were abandoned%s",
		in.Number, in.Name, humanize.Optional(": %s", cause))
}

// checkRoundPossible returns an error for a round that the campaign will never have.
func checkRoundPossible(s *state.State, in *RoundPath) error {
	campaign, ok := s.Campaign(in.Name)
	switch {
	case !ok:
		return route.MissingCampaign(in.Name)
	case campaign.LastRound() > 0 && in.Number > campaign.LastRound():
		return loop.NotFound("round", "campaign %q has only %d rounds", in.Name, campaign.Campaign.Rounds)
	case in.Number > campaign.Round && campaign.State == state.Closed:
		return loop.NotFound("round", "campaign %q was closed after %d rounds", in.Name, campaign.Round)
	}
	return nil
}

// decidedRound returns a round with its decision, or an error that says why the round does not exist.
func decidedRound(s *state.State, in *RoundPath) (api.Round, error) {
	round, ok := s.Round(in.Name, in.Number)
	if !ok {
		if err := checkRoundPossible(s, in); err != nil {
			return api.Round{}, err
		}
		return api.Round{}, loop.NotFound("round",
			"campaign %q has no round %d yet: hone campaign show %s shows what it is waiting for",
			in.Name, in.Number, in.Name)
	}

	out := roundResponse(s, in.Name, &round)
	out.Expiry = describeExpiry(s, in.Name, in.Number)
	if space, ok := s.Space(round.Decided.Space, round.Decided.Round.SpaceVersion); ok {
		out.Decision = api.NewDecision(space.Space, &round.Decided.Round)
		addTarget(out.Decision, s, space.Space, &round.Decided.Round, round.Decided.Budget)
		photographs.Add(out.Decision, s, space.Space, &round.Decided.Round, round.Decided.Budget)
		out.Decision.Policy = round.Decided.Policy
		out.Decision.Models = newestModels(round.Decided.Models)
		out.Decision.Notes = append(partialEvaluationNotes(s, round.Decided.Models), out.Decision.Notes...)
	}
	return out, nil
}

// editedDocument returns the document to whose lines the advice on a space refers. A project's camera is added to the
// version that the user wrote, which moves its lines.
func editedDocument(s *state.State, name string, version int) string {
	stored, ok := s.Space(name, version)
	if !ok {
		return ""
	}
	for earlier := version - 1; earlier > 0 && loopspace.HasCamera(stored.Space); earlier-- {
		base, ok := s.Space(name, earlier)
		if ok && strings.HasPrefix(stored.Space.Description, loopspace.CameraDescription(base.Space)) {
			return base.Document
		}
	}
	return stored.Document
}

// addEdits completes a decision's advice with the edits of the space's document. Call it outside a view of the state:
// it parses the document.
func addEdits(d *api.Decision, document string) {
	if d == nil || d.Advice == nil {
		return
	}
	for i := range d.Advice.Narrow {
		n := &d.Advice.Narrow[i]
		n.Edits = spec.Widen([]byte(document), n.Factor, n.Low, n.High)
	}
}

// roundResponse converts a round to its API form, without its decision.
func roundResponse(s *state.State, campaign string, round *state.Round) api.Round {
	decided := &round.Decided.Round
	out := api.Round{Campaign: campaign, Round: decided.Number, State: api.RoundOpen, Sequence: round.Decided.Sequence}
	if leader.Published(s, campaign, round) {
		out.State = api.RoundPublished
	}

	// The counts are those of the training samples or, if the round has none, of the evaluation samples.
	domain := sample.Train
	if decided.Quota(sample.Train) == 0 {
		domain = sample.Evaluation
	}

	var counts state.Counts
	for _, p := range round.Components {
		if p.Domain == domain {
			counts.Quota += p.Quota
			counts.Committed += p.Committed
			counts.Abandoned += p.Abandoned
			counts.Rejected += p.Rejected
			counts.Replaced += p.Replaced
		}
	}

	out.Counts = accounting(counts.Quota, counts, 0) // 0 in flight: such samples count as pending here

	// Name the dataset versions that exist. A version has the number of the round that published it.
	for _, set := range leader.DatasetsOf(campaign) {
		if _, ok := s.Dataset(set.Name, decided.Number); ok && set.Domain == sample.Train {
			out.Dataset = humanize.Versioned(set.Name, decided.Number)
		} else if ok {
			out.EvalDataset = humanize.Versioned(set.Name, decided.Number)
		}
	}
	if fixed := loop.FixedCampaign(campaign); s.HasFixedEvaluation(campaign) {
		out.FixedDataset = humanize.Versioned(loop.EvaluationSet(fixed), 1)
	}
	return out
}

// canonical is the response with a round's canonical bytes, which are sent unchanged.
type canonical struct {
	ContentType string `header:"Content-Type"`
	Body        []byte
}

func (c *routes) canonicalRound(ctx context.Context, in *RoundPath) (*canonical, error) {
	var out *canonical
	c.View(ctx, func(s *state.State) {
		if round, ok := s.Round(in.Name, in.Number); ok {
			out = &canonical{ContentType: "application/json", Body: round.Decided.Round.Canonical()}
		}
	})
	if out == nil {
		return nil, c.Problem(ctx, route.MissingRound(in.Name, in.Number))
	}
	return out, nil
}

type visitRequest struct {
	RoundPath
	Body api.Visit
}

func (c *routes) visitRound(ctx context.Context, in *visitRequest) (api.Visit, error) {
	visit := state.VisitRound{Campaign: in.Name, Round: in.Number, Job: in.Body.Job, HasLeft: in.Body.HasLeft}
	_, err := c.Node.Propose(ctx, state.Command{VisitRound: &visit})
	return in.Body, err
}
