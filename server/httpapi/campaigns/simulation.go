package campaigns

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
	"hone/api/spec"
	"hone/coordinator/leader"
	"hone/coordinator/state"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/internal/wait"
	"hone/loop"
	"hone/loop/decide"
	"hone/loop/evidence"
	"hone/loop/space"
	"hone/server/httpapi/route"
)

// A simulation is a what-if analysis that decides rounds without opening them. Only one runs at a time, which
// bounds memory, and each has a time limit.
//
// It estimates how often the model would fail on a simulated round by reweighting the evidence's outcomes (see
// decide.OffPolicy). That is optimistic if the same rows decided the round, so it cross-validates: the rows are divided
// into folds, and the round is decided again without each fold. So each round is decided from a list of subsets of the
// evidence, which gives a list of rounds:
//
//	[0]    from all rows: the round that is shown
//	[1+f]  without fold f: only for the estimate
//
// A decide.Chain keeps the list that it last decided in Last, and continues each subset from its own previous round. If
// Last has only one round, all subsets continue from that.
const (
	simulationTimeout = 90 * time.Second
	// maxPastRounds is the number of recent rounds that the evidence rows may have been drawn from.
	maxPastRounds = 32
)

func (c *routes) registerSimulations(to huma.API) {
	o := route.Post("/v1/campaigns/{name}/simulate", "simulate-policy",
		"Simulate what another policy would decide", "Campaigns", api.RoleViewer)
	o.Metadata = map[string]any{route.EmbedsYAML: true}
	route.Add(to, c, c.simulate, o,
		"Decides future or past rounds with a candidate policy, which need not be stored, and compares them with the",
		"campaign's own policy. No state is changed. Only one simulation runs at a time.")
}

// simulationInputs holds the inputs of a simulation.
type simulationInputs struct {
	campaign  state.Campaign
	space     *loop.Space
	candidate *decide.Policy     // from the request
	current   *decide.Policy     // the campaign's own
	rounds    []state.Round      // the campaign's rounds so far
	query     loop.EvidenceQuery // selects the evidence that both policies need
	// recentSamplers are those of the rounds from which the evidence's rows may have been drawn.
	recentSamplers []*space.Sampler
}

func (c *routes) simulate(ctx context.Context, in *campaignRequest[api.Simulate]) (api.Simulation, error) {
	sim, err := c.readSimulationInputs(ctx, in)
	if err != nil {
		return api.Simulation{}, err
	}

	ctx, cancel := context.WithTimeout(ctx, simulationTimeout)
	defer cancel()

	if !wait.Send(ctx, c.simulating, struct{}{}) { // a semaphore with one slot
		return api.Simulation{}, timeoutError(ctx)
	}
	defer func() { <-c.simulating }()

	run := c.simulateFuture
	if in.Body.Replay {
		run = c.simulatePast
	}
	out, err := run(ctx, sim, in.Body.Rounds)
	if errors.Is(err, context.DeadlineExceeded) {
		err = timeoutError(ctx)
	}
	return out, err
}

func timeoutError(ctx context.Context) error {
	if errors.Is(ctx.Err(), context.Canceled) {
		return ctx.Err()
	}
	return loop.Conflict("rounds",
		"the simulation took more than %s, including the wait for other simulations: request fewer rounds, or retry later",
		simulationTimeout)
}

// readSimulationInputs reads the state and parses the candidate policy.
func (c *routes) readSimulationInputs(
	ctx context.Context, in *campaignRequest[api.Simulate],
) (*simulationInputs, error) {
	candidate, err := spec.ParsePolicy([]byte(in.Body.Policy))
	if err != nil {
		return nil, err
	}

	sim := &simulationInputs{candidate: &candidate}
	models, err := c.Coordinator.Models(ctx, in.Name)
	if err != nil {
		return nil, err
	}

	err = c.viewCampaign(ctx, in.Name, func(s *state.State, campaign *state.Campaign, space *loop.Space) {
		if len(campaign.Campaign.Make) > 0 || campaign.Campaign.Samples == 0 {
			return // it has no policy, and sim.space stays nil
		}
		sim.campaign = *campaign
		sim.space = space
		policy, _ := s.Policy(campaign.Campaign.Policy, campaign.PolicyVersion)
		sim.current = policy.Policy
		sim.rounds = s.Rounds(in.Name)
		sim.query = leader.EvidenceQuery(s, campaign, leader.CoveringPolicy(policy.Policy, &candidate), &models)
	})
	if err != nil {
		return nil, err
	}
	if sim.space == nil {
		return nil, loop.Conflict("campaign", "%q lists its samples explicitly, so it has no policy", in.Name)
	}
	if decide.TakesSubmissions(sim.current) || decide.TakesSubmissions(&candidate) {
		return nil, loop.Conflict("policy",
			"one of the two policies has the strategy submitted, whose scenarios a job chooses: compare them as arms instead")
	}

	for i := max(0, len(sim.rounds)-maxPastRounds); i < len(sim.rounds); i++ {
		// Skip rounds of another space version, whose densities differ. Rows drawn from them are counted
		// separately.
		round := &sim.rounds[i].Decided.Round
		if round.SpaceVersion != sim.space.Version || round.Strategy == decide.StrategySubmitted {
			continue
		}
		if sampler, err := space.NewSampler(sim.space, round); err == nil {
			sim.recentSamplers = append(sim.recentSamplers, sampler)
		}
	}
	return sim, nil
}

// projection decides a campaign's future rounds with one policy, all from the current evidence.
type projection struct {
	inputs   *leader.Decision
	evidence *loop.Evidence
	subsets  []*loop.Evidence
	chain    *decide.Chain
}

// newProjection continues from the campaign's latest round, with the inputs that the leader would give the policy.
func (c *routes) newProjection(ctx context.Context, sim *simulationInputs, policy *decide.Policy) (*projection, error) {
	p := &projection{chain: sim.chain(policy), evidence: &loop.Evidence{}}
	var previous *state.Round
	if n := len(sim.rounds); n > 0 {
		previous = &sim.rounds[n-1]
	}
	inputs, evidence, err := c.Coordinator.SimulationInputs(ctx, &sim.campaign, previous, policy)
	if err != nil {
		return nil, err
	}

	if previous != nil {
		p.chain.Last = []*loop.Round{inputs.Last}
	}
	p.inputs = inputs
	p.evidence = cmp.Or(evidence, p.evidence)
	return p, nil
}

// divide sets the subsets. Their folds are those of the outcomes from which the failure rates are estimated.
func (p *projection) divide(outcomes loop.Evidence) {
	outcomes.Made = p.evidence.Made
	outcomes.Scores = p.evidence.Scores
	outcomes.Labels = p.evidence.Labels
	outcomes.Classes = p.evidence.Classes
	p.subsets = outcomes.Views()
	p.subsets[0] = p.evidence
}

// next decides the next round from each subset of the evidence.
func (p *projection) next() ([]*loop.Round, error) {
	rounds, err := p.chain.Decide(p.subsets, p.inputs.Budget)
	if err != nil {
		return nil, fmt.Errorf("round %d: %w", p.inputs.Budget.Number, err)
	}
	p.inputs.Advance(rounds[0])
	return rounds, nil
}

// simulateFuture simulates future rounds, all from the current evidence.
func (c *routes) simulateFuture(ctx context.Context, sim *simulationInputs, rounds int) (api.Simulation, error) {
	current, err := c.newProjection(ctx, sim, sim.current)
	if err != nil {
		return api.Simulation{}, err
	}
	candidate, err := c.newProjection(ctx, sim, sim.candidate)
	if err != nil {
		return api.Simulation{}, err
	}

	// The estimates use the evidence of the policy that reads more.
	evidence := current.evidence
	if candidate.evidence.Len() > evidence.Len() {
		evidence = candidate.evidence
	}

	name := sim.campaign.Campaign.Name
	hadEvidence := slices.ContainsFunc(sim.rounds, func(r state.Round) bool { return r.Decided.EvidenceKey != "" })
	switch {
	case evidence.Len() == 0 && hadEvidence: // photographs or scores steer it, and future samples have no scores yet
		return c.simulatePast(ctx, sim, rounds)
	case evidence.Len() == 0 && len(sim.query.Models) > 0:
		return api.Simulation{}, loop.Conflict("campaign",
			"campaign %q has no evidence: its sealed model versions have no usable outcomes; post outcomes of an evaluation set drawn from the target or the mixture", name)
	}

	estimator, err := decide.NewOffPolicy(asObserved(sim.space, &current.inputs.Budget), evidence, sim.recentSamplers)
	if err != nil {
		return api.Simulation{}, err
	}

	current.divide(*evidence)
	candidate.divide(*evidence)
	result := decide.NewSimulation(sim.space)
	var decided []api.RoundPair
	for range cmp.Or(rounds, api.SimulatedRounds) {
		if err := ctx.Err(); err != nil {
			return api.Simulation{}, err
		}

		candidateRounds, err := candidate.next()
		if err != nil {
			return api.Simulation{}, fmt.Errorf("the candidate's %w", err)
		}
		currentRounds, err := current.next()
		if err != nil {
			return api.Simulation{}, err
		}
		if err := result.Add(estimator, evidence.Made, candidateRounds, currentRounds); err != nil {
			return api.Simulation{}, err
		}
		decided = append(decided, api.RoundPair{Current: currentRounds[0], Candidate: candidateRounds[0]})
	}

	out, err := api.NewSimulation(sim.space, sim.campaign.Price(), result, learnedEntries(sim, evidence), decided)
	out.Evidence = evidence.Digest()
	out.Rows = evidence.TotalRows()

	// List the caveats: what the simulation cannot predict.
	out.Unpredicted = result.Unpredicted(false /* replay */)
	if sim.campaign.Canary > 0 {
		out.Unpredicted = append(out.Unpredicted,
			fmt.Sprintf("The campaign tries %s@%d as a canary: the current policy shown here is %[1]s@%[3]d alone.",
				sim.current.Name, sim.campaign.Canary, sim.current.Version))
	}

	if sim.campaign.Round >= sim.campaign.Campaign.Rounds || sim.campaign.State != state.Running {
		out.Unpredicted = append(out.Unpredicted,
			fmt.Sprintf("The campaign is %s after round %d: the simulation shows further rounds of the same size, as if it were extended.",
				sim.campaign.State, sim.campaign.Round))
	}
	return sim.withNames(out, sim.query.Models), err
}

// chain returns a chain that decides the campaign's successive rounds with a policy.
func (sim *simulationInputs) chain(p *decide.Policy) *decide.Chain {
	return &decide.Chain{Space: sim.space, Policy: p, Seed: sim.campaign.Campaign.Seed}
}

// simulatePast recomputes past rounds, each from its own evidence and from the candidate's previous round.
func (c *routes) simulatePast(ctx context.Context, sim *simulationInputs, rounds int) (api.Simulation, error) {
	rounds = cmp.Or(rounds, api.MaxSimulated)
	if len(sim.rounds) == 0 {
		return api.Simulation{}, loop.Conflict("campaign",
			"campaign %q has decided no round yet: there is nothing to recompute", sim.campaign.Campaign.Name)
	}

	_, generationTimes, err := c.currentEvidence(ctx, sim.query)
	if err != nil {
		return api.Simulation{}, err
	}

	result := decide.NewSimulation(sim.space)
	candidate := sim.chain(sim.candidate)
	var evidence *loop.Evidence
	var decided []api.RoundPair
	var canaryRoundNumbers []int // rounds with a canary

	// Evidence is coded by its round's version of the space, so begin with the first round of the latest version.
	first := len(sim.rounds) - 1
	for first > 0 && sim.rounds[first-1].Decided.Round.SpaceVersion == sim.space.Version {
		first--
	}
	for i := first; i < len(sim.rounds); i++ {
		if err := ctx.Err(); err != nil {
			return api.Simulation{}, err
		}

		var inputs decisionInputs
		c.View(ctx, func(s *state.State) { inputs, err = decisionInputsOf(s, sim.rounds[i].Decided) })
		if err != nil {
			return api.Simulation{}, err
		}

		number := inputs.budget.Number
		if inputs.space.Version != sim.space.Version {
			return api.Simulation{}, loop.Conflict("campaign",
				"round %d was decided for version %d of space %s, and the campaign has version %d now",
				number, inputs.space.Version, sim.space.Name, sim.space.Version)
		}

		if i == first && inputs.previous != nil {
			candidate.Last = []*loop.Round{inputs.previous}
		}
		evidence, err = c.evidence(ctx, inputs.decided)
		if err != nil {
			return api.Simulation{}, fmt.Errorf("evidence of round %d: %w", number, err)
		}

		// Only the latest rounds are reported. An earlier one only feeds the later ones.
		reported := i >= len(sim.rounds)-rounds

		subsets := []*loop.Evidence{nil} // a round without evidence is decided once, from nil
		var estimator *decide.OffPolicy
		if evidence != nil && evidence.Len() == 0 { // it has only scores, from which no failure rate follows
			subsets[0] = evidence
		} else if evidence != nil {
			subsets = evidence.Views()
			if !reported {
				subsets = subsets[:1]
			}
			estimator, err = decide.NewOffPolicy(asObserved(sim.space, &inputs.budget), evidence, sim.recentSamplers)
			if err != nil {
				return api.Simulation{}, err
			}
		}

		candidateRounds, err := candidate.Decide(subsets, inputs.budget)
		if err != nil {
			return api.Simulation{}, fmt.Errorf("the candidate's round %d: %w", number, err)
		}

		// Keep only the round decided from the full evidence: the next round's subsets split different rows.
		candidate.Last = candidateRounds[:1]
		if !reported {
			continue
		}

		currentRounds, err := inputs.decideAgain(subsets)
		if err != nil {
			return api.Simulation{}, fmt.Errorf("round %d: %w", number, err)
		}

		if inputs.decided.Round.Canary != nil {
			canaryRoundNumbers = append(canaryRoundNumbers, number)
		}
		if err := result.Add(estimator, generationTimes, candidateRounds, currentRounds); err != nil {
			return api.Simulation{}, err
		}
		decided = append(decided, api.RoundPair{Current: currentRounds[0], Candidate: candidateRounds[0]})
	}

	out, err := api.NewSimulation(sim.space, sim.campaign.Price(), result, learnedEntries(sim, evidence), decided)
	if evidence != nil {
		out.Rows = evidence.TotalRows()
	}

	out.Replay = true
	out.Unpredicted = result.Unpredicted(out.Replay)
	if evidence != nil && evidence.Len() == 0 {
		out.Unpredicted = []string{
			"The scores are those of the samples that were actually made. The candidate's own samples would correct a " +
				"step that is too large or too small, so later rounds overstate the difference.",
			"What training on the samples would gain is not predicted. To measure it, list the policy under arms in hone.yaml.",
		}
	}
	if len(canaryRoundNumbers) > 0 {
		out.Unpredicted = append(out.Unpredicted,
			fmt.Sprintf("Rounds with a canary (%s) are shown as their stable policy alone would have decided them.",
				strings.Trim(fmt.Sprint(canaryRoundNumbers), "[]")))
	}
	return sim.withNames(out, sim.rounds[len(sim.rounds)-1].Decided.Models), err
}

// decideAgain decides a past round from each subset of its evidence, with the stable policy that it had. For the full
// evidence the stored round stands, unless a canary decided a part of it.
func (inputs *decisionInputs) decideAgain(subsets []*loop.Evidence) ([]*loop.Round, error) {
	actual := decide.Chain{Space: inputs.space, Policy: inputs.arms.Stable, Seed: inputs.seed}
	if inputs.previous != nil {
		actual.Last = []*loop.Round{inputs.previous}
	}
	rounds, err := actual.Decide(subsets, inputs.budget)
	if err == nil && inputs.decided.Round.Canary == nil {
		rounds[0] = &inputs.decided.Round
	}
	return rounds, err
}

// currentEvidence returns the current evidence and the generation times so far. A decision uses the times only if its
// policy asks for them.
func (c *routes) currentEvidence(ctx context.Context, q loop.EvidenceQuery) (loop.Evidence, []evidence.Made, error) {
	if len(q.Models) == 0 {
		return loop.Evidence{}, nil, nil
	}
	q.Timed = true
	q.Scores = true
	e, _, err := c.Samples.Evidence(ctx, q)
	return e, e.Made, err
}

// learnedEntries returns the learn_from entries that the evidence covers. Evidence that lists none covers the
// campaign's only entry.
func learnedEntries(sim *simulationInputs, e *loop.Evidence) []space.Learned {
	if e != nil && len(e.Learned) > 0 {
		return e.Learned
	}
	return lists.Map(sim.campaign.Campaign.LearnFrom, func(l loop.LearnFrom) space.Learned {
		return space.Learned{ModelLine: l.ModelLine, EvalSet: l.EvalSet, Task: l.Task, Importance: 1}
	})
}

// withNames adds the names of the campaign, the policies and the models to a response.
func (sim *simulationInputs) withNames(out api.Simulation, models []loop.EvidenceModel) api.Simulation {
	out.Campaign = sim.campaign.Campaign.Name
	out.Candidate = sim.candidate.Name
	out.Current = humanize.Versioned(sim.current.Name, sim.current.Version)
	out.Models = []string{}
	for _, m := range models {
		out.Models = lists.AppendUnique(out.Models, m.ModelLine+"@"+m.Version)
	}
	return out
}
