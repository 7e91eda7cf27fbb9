package campaigns

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
	"hone/coordinator/leader"
	"hone/coordinator/state"
	"hone/internal/lists"
	"hone/internal/wait"
	"hone/loop"
	"hone/server/httpapi/route"
	"hone/spec"
)

// A simulation is a what-if analysis that decides rounds without opening them. Only one runs at a time, which
// bounds memory, and each has a time limit.
const (
	simulationTimeout = 90 * time.Second
	// simulatePast is the number of recent rounds that the evidence rows may have been drawn from.
	simulatePast = 32
)

func (c *routes) simulations(to huma.API) {
	o := route.Operation(http.MethodPost, "/v1/campaigns/{name}/simulate", "simulate-policy", "Simulate what another policy would decide", "Campaigns", api.RoleViewer)
	o.Description = "Decides future or past rounds with a candidate policy, which need not be stored, and compares them with the " +
		"campaign's own policy. No state is changed. Only one simulation runs at a time."
	o.Metadata = map[string]any{route.EmbedsYAML: true}
	huma.Register(to, o, route.Handler(c, c.simulate))
}

// simulated holds the inputs of a simulation.
type simulated struct {
	campaign  state.Campaign
	space     *loop.Space
	candidate *loop.Policy
	current   *loop.Policy
	rounds    []state.Round
	query     loop.EvidenceQuery
	past      []*loop.Sampler
}

func (c *routes) simulate(ctx context.Context, in *campaignRequest[api.Simulate]) (api.Simulation, error) {
	g, err := c.gather(ctx, in)
	if err != nil {
		return api.Simulation{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, simulationTimeout)
	defer cancel()
	if !wait.Send(ctx, c.simulating, struct{}{}) {
		return api.Simulation{}, tooLong(ctx)
	}
	defer func() { <-c.simulating }()
	run := c.next
	if in.Body.Replay {
		run = c.replay
	}
	out, err := run(ctx, g, in.Body.Rounds)
	if errors.Is(err, context.DeadlineExceeded) {
		err = tooLong(ctx)
	}
	return out, err
}

func tooLong(ctx context.Context) error {
	if errors.Is(ctx.Err(), context.Canceled) {
		return ctx.Err()
	}
	return loop.Conflict("rounds", "the simulation took more than %s, including the wait for other simulations: request fewer rounds, or retry later", simulationTimeout)
}

// gather reads the state and parses the candidate policy.
func (c *routes) gather(ctx context.Context, in *campaignRequest[api.Simulate]) (g *simulated, err error) {
	candidate, err := spec.ParsePolicy([]byte(in.Body.Policy))
	if err != nil {
		return nil, err
	}
	g = &simulated{candidate: &candidate}
	models, err := c.Coordinator.Models(ctx, in.Name)
	if err != nil {
		return nil, err
	}
	c.View(ctx, func(s *state.State) {
		var ok bool
		if g.campaign, ok = s.Campaign(in.Name); !ok {
			err = loop.NotFound("campaign", "there is no campaign %q", in.Name)
			return
		}
		if len(g.campaign.Campaign.Make) > 0 || g.campaign.Campaign.Samples == 0 {
			err = loop.Conflict("campaign", "%q lists its samples explicitly, so it has no policy", in.Name)
			return
		}
		space, _ := s.Space(g.campaign.Campaign.Space, g.campaign.SpaceVersion)
		policy, _ := s.Policy(g.campaign.Campaign.Policy, g.campaign.PolicyVersion)
		g.space, g.current, g.rounds = space.Space, policy.Policy, s.Rounds(in.Name)
		g.query = leader.EvidenceQuery(s, &g.campaign, leader.Widest(policy.Policy, &candidate), &models)
	})
	if err != nil {
		return nil, err
	}
	for i := max(0, len(g.rounds)-simulatePast); i < len(g.rounds); i++ {
		// Skip rounds of another space version, whose densities differ. Rows drawn from them are counted
		// separately.
		if sampler, err := loop.NewSampler(g.space, &g.rounds[i].Decided.Round); err == nil && g.rounds[i].Decided.Round.SpaceVersion == g.space.Version {
			g.past = append(g.past, sampler)
		}
	}
	return g, nil
}

// next simulates future rounds, all from the current evidence.
func (c *routes) next(ctx context.Context, g *simulated, rounds int) (api.Simulation, error) {
	rounds = cmp.Or(rounds, api.SimulatedRounds)
	name := g.campaign.Campaign.Name
	if len(g.query.Models) == 0 {
		return api.Simulation{}, loop.Conflict("campaign", "campaign %q has no evidence: no model version that it learns from is sealed, so every policy would generate only the base; post outcomes and seal the version", name)
	}
	evidence, made, err := c.currentEvidence(ctx, g.query)
	if err != nil {
		return api.Simulation{}, err
	}
	if evidence.Len() == 0 {
		return api.Simulation{}, loop.Conflict("campaign", "campaign %q has no evidence: its sealed model versions have no usable outcomes; post outcomes of an evaluation set drawn from the target or the mixture", name)
	}
	outcomes, err := loop.NewOffPolicy(g.space, &evidence, g.past)
	if err != nil {
		return api.Simulation{}, err
	}
	candidate, current := g.chain(g.candidate), g.chain(g.current)
	if n := len(g.rounds); n > 0 {
		last := []*loop.Round{&g.rounds[n-1].Decided.Round}
		candidate.Last, current.Last = last, last
	}
	m, views := loop.NewSimulation(g.space), evidence.Views()
	quota := g.campaign.Domains[loop.Train].Quota
	for i := range rounds {
		if err := ctx.Err(); err != nil {
			return api.Simulation{}, err
		}
		budget := g.budget(g.campaign.Round+1+i, quota)
		quota += budget.Train
		to, err := candidate.Decide(views, budget)
		if err != nil {
			return api.Simulation{}, fmt.Errorf("the candidate's round %d: %w", budget.Number, err)
		}
		from, err := current.Decide(views, budget)
		if err != nil {
			return api.Simulation{}, fmt.Errorf("round %d: %w", budget.Number, err)
		}
		if err := m.Add(outcomes, made, to, from); err != nil {
			return api.Simulation{}, err
		}
	}
	out, err := api.NewSimulation(g.space, g.campaign.Price(), m, learned(g, &evidence), candidate.Last[0])
	out.Evidence, out.Rows = evidence.Digest(), evidence.TotalRows()
	out.Unpredicted = m.Unpredicted(false)
	if g.campaign.Canary > 0 {
		out.Unpredicted = append(out.Unpredicted, fmt.Sprintf("The campaign tries %s@%d as a canary: the current policy shown here is %[1]s@%[3]d alone.", g.current.Name, g.campaign.Canary, g.current.Version))
	}
	if g.campaign.Round >= g.campaign.Campaign.Rounds || g.campaign.State != state.Running {
		out.Unpredicted = append(out.Unpredicted, fmt.Sprintf("The campaign is %s after %d rounds: the simulation shows further rounds of the same size, as if it were extended.", g.campaign.State, g.campaign.Round))
	}
	return g.named(out, g.query.Models), err
}

// chain returns a chain that decides the campaign's successive rounds with a policy.
func (g *simulated) chain(p *loop.Policy) *loop.Chain {
	return &loop.Chain{Space: g.space, Policy: p, Seed: g.campaign.Campaign.Seed}
}

// budget returns the budget of a future round. Beyond the last round it assumes that the campaign is extended.
func (g *simulated) budget(number int, decided uint64) loop.Budget {
	c := g.campaign.Campaign
	more := *c
	more.Rounds = max(number, c.Rounds)
	out := leader.Budget(&more, number, decided)
	out.Day, out.Revision = leader.Day(time.Now()), loop.LatestRevision
	if number > c.Rounds {
		out.Train = c.RoundSamples(c.Rounds)
	}
	return out
}

// replay recomputes past rounds, each from its own evidence and from the candidate's previous round.
func (c *routes) replay(ctx context.Context, g *simulated, rounds int) (api.Simulation, error) {
	rounds = cmp.Or(rounds, api.MaxSimulated)
	if len(g.rounds) == 0 {
		return api.Simulation{}, loop.Conflict("campaign", "campaign %q has decided no round yet: there is nothing to replay", g.campaign.Campaign.Name)
	}
	_, made, err := c.currentEvidence(ctx, g.query)
	if err != nil {
		return api.Simulation{}, err
	}
	m, candidate := loop.NewSimulation(g.space), g.chain(g.candidate)
	var evidence *loop.Evidence
	var beside []int // rounds with a canary
	for i := range g.rounds {
		if err := ctx.Err(); err != nil {
			return api.Simulation{}, err
		}
		var then arguments
		c.View(ctx, func(s *state.State) { then, err = argumentsOf(s, g.rounds[i].Decided) })
		if err != nil {
			return api.Simulation{}, err
		}
		number := then.budget.Number
		if then.space.Version != g.space.Version {
			return api.Simulation{}, loop.Conflict("campaign", "round %d was decided for version %d of space %s, and the campaign has version %d now", number, then.space.Version, g.space.Name, g.space.Version)
		}
		if evidence, err = c.evidence(ctx, then.decided); err != nil {
			return api.Simulation{}, fmt.Errorf("evidence of round %d: %w", number, err)
		}
		views := []*loop.Evidence{nil}
		var outcomes *loop.OffPolicy
		if evidence != nil {
			if views = evidence.Views(); i < len(g.rounds)-rounds {
				views = views[:1] // this round is not reported, and only feeds the later ones
			}
			if outcomes, err = loop.NewOffPolicy(g.space, evidence, g.past); err != nil {
				return api.Simulation{}, err
			}
		}
		to, err := candidate.Decide(views, then.budget)
		if err != nil {
			return api.Simulation{}, fmt.Errorf("the candidate's round %d: %w", number, err)
		}
		// Keep only the round decided from the full evidence: the next round's views split different rows.
		candidate.Last = to[:1]
		if i < len(g.rounds)-rounds {
			continue
		}
		actual := loop.Chain{Space: then.space, Policy: then.arms.Stable, Seed: then.seed}
		if then.previous != nil {
			actual.Last = []*loop.Round{then.previous}
		}
		from, err := actual.Decide(views, then.budget)
		if err != nil {
			return api.Simulation{}, fmt.Errorf("round %d: %w", number, err)
		}
		if then.decided.Round.Canary == nil {
			from[0] = &then.decided.Round
		} else {
			beside = append(beside, number)
		}
		if err := m.Add(outcomes, made, to, from); err != nil {
			return api.Simulation{}, err
		}
	}
	out, err := api.NewSimulation(g.space, g.campaign.Price(), m, learned(g, evidence), candidate.Last[0])
	if evidence != nil {
		out.Rows = evidence.TotalRows()
	}
	out.Replay, out.Unpredicted = true, m.Unpredicted(true)
	if len(beside) > 0 {
		out.Unpredicted = append(out.Unpredicted, fmt.Sprintf("Rounds with a canary (%s) are shown as their stable policy alone would have decided them.", strings.Trim(fmt.Sprint(beside), "[]")))
	}
	return g.named(out, g.rounds[len(g.rounds)-1].Decided.Models), err
}

// currentEvidence returns the current evidence and the generation times so far. A decision uses the times only if its
// policy asks for them.
func (c *routes) currentEvidence(ctx context.Context, q loop.EvidenceQuery) (loop.Evidence, []loop.Made, error) {
	if len(q.Models) == 0 {
		return loop.Evidence{}, nil, nil
	}
	q.Timed, q.Scores = true, true
	e, _, err := c.Samples.Evidence(ctx, q)
	return e, e.Made, err
}

// learned returns the learn_from entries that the evidence covers. Evidence that lists none covers the campaign's
// only entry.
func learned(g *simulated, e *loop.Evidence) []loop.Learned {
	if e != nil && len(e.Learned) > 0 {
		return e.Learned
	}
	return lists.Map(g.campaign.Campaign.LearnFrom, func(l loop.LearnFrom) loop.Learned {
		return loop.Learned{ModelLine: l.ModelLine, EvalSet: l.EvalSet, Task: l.Task, Importance: 1}
	})
}

// named adds the names of the campaign, the policies and the models to a response.
func (g *simulated) named(out api.Simulation, models []loop.EvidenceModel) api.Simulation {
	out.Campaign, out.Candidate = g.campaign.Campaign.Name, g.candidate.Name
	out.Current = fmt.Sprintf("%s@%d", g.current.Name, g.current.Version)
	out.Models = []string{}
	for _, m := range models {
		if name := m.ModelLine + "@" + m.Version; len(out.Models) == 0 || out.Models[len(out.Models)-1] != name {
			out.Models = append(out.Models, name)
		}
	}
	return out
}
