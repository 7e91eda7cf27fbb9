package state

import (
	"slices"

	"hone/loop"
	"hone/loop/sample"
)

// This file is the part of the reference model for campaigns, rounds and proposals.

type modelCampaign struct {
	samples     uint64
	evaluation  uint64 // per round
	rounds      int
	maxAttempts int
	money       float64
	terms       modelTerms

	version int
	// oldestValidVersion is the last version that changed more than the terms.
	oldestValidVersion int
	policy             string
	policyVersion      int
	gates              []string
	gateChanges        int

	steered         CampaignState
	steeredBy       string
	steeringVersion int
	halted          bool
	// rejectionStreak counts the rejections before any sample has passed the gates.
	rejectionStreak int

	opened        []*modelRound
	needsApproval bool
	proposals     []*modelProposal

	lastRevoke    uint64
	deduplication Deduplication
	verdicts      map[loop.Name]loop.ReviewVerdict
}

type modelTerms struct {
	priority loop.Priority
	deadline int64
}

type modelProposal struct {
	open    OpenRound
	state   ProposalState // empty while it is pending
	ruledBy string
}

type modelRound struct {
	sequence uint64
	// note stands for the round's content: the property test gives every round a note of its own.
	note          string
	policy        string
	policyVersion int
	components    []*modelComponent
}

type modelComponent struct {
	domain          sample.Domain
	number          int
	quota, reserved uint64
	rejected        int
	indices         map[uint64]*modelIndex
}

type modelIndex struct {
	attempt              int
	committed, abandoned bool
	// refunded is the number of attempts that do not count towards the limit.
	refunded        int
	abandonedByGate bool
}

func newModelCampaign(c loop.Campaign) *modelCampaign {
	return &modelCampaign{
		samples:            c.Samples,
		evaluation:         c.Evaluation.Target + c.Evaluation.Probe,
		rounds:             c.Rounds,
		maxAttempts:        c.MaxAttempts,
		version:            1,
		oldestValidVersion: 1,
		policy:             "plain",
		policyVersion:      1,
		steeringVersion:    1,
		needsApproval:      c.Decide == loop.DecidePropose,
	}
}

// component returns the component that a sample's name refers to, or nil.
func (m *referenceModel) component(campaign string, name loop.Name) *modelComponent {
	c := m.campaigns[campaign]
	if c == nil || name.Round < 1 || name.Round > len(c.opened) {
		return nil
	}

	for _, k := range c.opened[name.Round-1].components {
		if k.domain == name.Domain && k.number == name.Component {
			return k
		}
	}
	return nil
}

func (k *modelComponent) index(i uint64) *modelIndex {
	if k.indices[i] == nil {
		k.indices[i] = &modelIndex{}
	}
	return k.indices[i]
}

func (x *modelIndex) pending() bool { return !x.committed && !x.abandoned }

func componentsOf(rounds []*modelRound) (all []*modelComponent) {
	for _, r := range rounds {
		all = append(all, r.components...)
	}
	return all
}

// indicesOf returns the rounds' indices below their quotas, in the given domains.
func indicesOf(rounds []*modelRound, domains ...sample.Domain) (all []*modelIndex) {
	for _, k := range componentsOf(rounds) {
		if slices.Contains(domains, k.domain) {
			for i := range k.quota {
				all = append(all, k.index(i))
			}
		}
	}
	return all
}

func (c *modelCampaign) allIndices() []*modelIndex {
	return indicesOf(c.opened, sample.Train, sample.Evaluation, sample.Probe)
}

func trainingQuota(rounds []*modelRound) uint64 { return uint64(len(indicesOf(rounds, sample.Train))) }

// hasUnchecked reports whether a committed sample awaits the check for duplicates.
func (c *modelCampaign) hasUnchecked() bool {
	return c.deduplication.Committed != c.deduplication.Checked
}

func (c *modelCampaign) state() CampaignState {
	indices := c.allIndices()
	anyPending := c.hasUnchecked() || slices.ContainsFunc(indices, (*modelIndex).pending)
	anyAbandoned := slices.ContainsFunc(indices, func(x *modelIndex) bool { return x.abandoned })
	finished := len(c.opened) == c.rounds && !anyPending

	switch {
	case c.steered == Closed:
		return Closed
	case finished && anyAbandoned:
		return DoneShort
	case finished:
		return Done
	case c.steered == Paused:
		return Paused
	}
	return Running
}

// invalidateDecisions creates a campaign version that makes the rounds decided for earlier versions stale.
func (c *modelCampaign) invalidateDecisions() {
	c.version++
	c.oldestValidVersion = c.version
}

func (m *referenceModel) steer(cmd *SteerCampaign) Event {
	c := m.campaigns[cmd.Campaign]
	current := c.state()
	finished := current == Done || current == DoneShort

	reopens := current == Closed && cmd.To != Closed
	pausesFinished := finished && cmd.To == Paused
	if reopens || pausesFinished {
		return modelRefusal
	}

	alreadyThere := current == cmd.To && (c.steered != Paused || cmd.To == Paused)
	pointless := finished && (c.steered != Paused || cmd.To == Closed)
	if alreadyThere || pointless {
		if cmd.Version == c.steeringVersion {
			c.steeringVersion++
		}
		return CampaignSteered{Name: cmd.Campaign, To: current, Duplicate: true}
	}
	if isStale(cmd.Version, c.steeringVersion) {
		return modelRefusal
	}

	if cmd.Version != 0 {
		c.steeringVersion++
	}
	c.steered = cmd.To
	c.steeredBy = cmd.Author
	c.halted = false

	if cmd.To == Closed {
		for _, k := range componentsOf(c.opened) {
			k.quota = k.reserved
		}
		if p := c.pendingProposal(); p != nil {
			p.resolve(ProposalVoid, cmd.Author)
		}
	}
	return CampaignSteered{Name: cmd.Campaign, To: c.state()}
}

func (m *referenceModel) extend(cmd *ExtendCampaign) Event {
	c := m.campaigns[cmd.Campaign]
	if c.steered == Closed {
		return modelRefusal
	}
	sameMoney := cmd.Money == 0 || cmd.Money == c.money
	if cmd.Samples == c.samples && cmd.Rounds == c.rounds && sameMoney {
		return CampaignExtended{Name: cmd.Campaign, Version: c.version, Duplicate: true}
	}

	decided := trainingQuota(c.opened)
	roundsLeft := cmd.Rounds - len(c.opened)
	belowDecided := cmd.Samples < decided || roundsLeft < 0
	if isStale(cmd.Version, c.version) || belowDecided || cmd.Rounds < 1 {
		return modelRefusal
	}
	samplesWithoutRound := roundsLeft == 0 && cmd.Samples > decided
	roundWithoutSample := cmd.Samples > 0 && cmd.Samples-decided < uint64(roundsLeft)
	if samplesWithoutRound || roundWithoutSample {
		return modelRefusal
	}

	if p := c.pendingProposal(); p != nil && p.open.Round.Number > cmd.Rounds {
		p.resolve(ProposalVoid, cmd.Author)
	}
	c.samples = cmd.Samples
	c.rounds = cmd.Rounds
	if cmd.Money > 0 {
		c.money = cmd.Money
	}
	c.invalidateDecisions()
	return CampaignExtended{Name: cmd.Campaign, Version: c.version}
}

// rejectsAmendment holds the checks that all amendments share. A duplicate is never stale.
func (c *modelCampaign) rejectsAmendment(expectedVersion int, duplicate bool) bool {
	return c.steered == Closed || !duplicate && isStale(expectedVersion, c.version)
}

func (m *referenceModel) adoptPolicy(cmd *AdoptPolicy) Event {
	c := m.campaigns[cmd.Campaign]
	duplicate := c.policy == cmd.Policy && c.policyVersion == cmd.PolicyVersion
	if c.rejectsAmendment(cmd.Version, duplicate) || cmd.PolicyVersion > len(m.policies[cmd.Policy]) {
		return modelRefusal
	}

	if !duplicate {
		c.invalidateDecisions()
		c.policy = cmd.Policy
		c.policyVersion = cmd.PolicyVersion
	}
	return PolicyAdopted{
		Name:          cmd.Campaign,
		Version:       c.version,
		Policy:        cmd.Policy,
		PolicyVersion: cmd.PolicyVersion,
		Duplicate:     duplicate,
	}
}

func (m *referenceModel) changeGates(cmd *ChangeGates) Event {
	c := m.campaigns[cmd.Campaign]
	duplicate := slices.Equal(c.gates, cmd.Gates)
	if c.rejectsAmendment(cmd.Version, duplicate) {
		return modelRefusal
	}

	if !duplicate {
		c.invalidateDecisions()
		c.gateChanges++
		c.gates = cmd.Gates
	}
	return GatesChanged{Name: cmd.Campaign, Version: c.version, Duplicate: duplicate}
}

func (m *referenceModel) changeTerms(cmd *ChangeTerms) Event {
	c := m.campaigns[cmd.Campaign]
	next := c.terms
	if cmd.Priority != nil {
		next.priority = *cmd.Priority
	}
	if cmd.Deadline != nil {
		next.deadline = *cmd.Deadline
	}

	duplicate := next == c.terms
	if c.rejectsAmendment(cmd.Version, duplicate) {
		return modelRefusal
	}

	if !duplicate {
		c.version++
		c.terms = next
	}
	return TermsChanged{Name: cmd.Campaign, Version: c.version, Duplicate: duplicate}
}

func (m *referenceModel) giveUp(cmd *GiveUp) Event {
	c := m.campaigns[cmd.Campaign]
	if c.steered != Closed {
		return modelRefusal
	}

	event := GivenUp{Name: cmd.Campaign}
	for _, x := range c.allIndices() {
		if x.pending() {
			x.abandoned = true
			event.Indices++
		}
	}
	return event
}

func (m *referenceModel) openRound(o *OpenRound) Event {
	c := m.campaigns[o.Round.Campaign]
	event := RoundOpened{Campaign: o.Round.Campaign, Number: o.Round.Number}

	if o.Round.Number <= len(c.opened) {
		existing := c.opened[o.Round.Number-1]
		if o.Round.Notes[0] != existing.note {
			return modelRefusal
		}
		event.Sequence = existing.sequence
		event.Duplicate = true
		return event
	}

	if c.needsApproval || !m.canOpen(o) {
		return modelRefusal
	}
	event.Sequence = m.open(o)
	return event
}

// canary returns the policy version that a campaign runs beside its own, or 0.
func (m *referenceModel) canary(c *modelCampaign) int {
	versions := m.policies[c.policy]
	latest := len(versions)
	if versions[latest-1].canary == 0 || latest == c.policyVersion {
		return 0
	}
	return latest
}

func (m *referenceModel) canOpen(o *OpenRound) bool {
	c := m.campaigns[o.Round.Campaign]
	number := o.Round.Number

	isNext := number == len(c.opened)+1 && number <= c.rounds
	currentCampaign := o.CampaignVersion >= c.oldestValidVersion && o.CampaignVersion <= c.version
	currentPolicy := o.PolicyVersion == c.policyVersion && o.Canary == m.canary(c)
	stopped := c.steered == Paused || c.steered == Closed
	if !isNext || !currentCampaign || !currentPolicy || stopped || o.Sequence > m.sequence {
		return false
	}

	training := o.Round.Quota(sample.Train)
	if number > 1 {
		training += trainingQuota(c.opened[:number-2])
		for i, k := range c.opened[number-2].components {
			if i >= len(o.Cuts) || o.Cuts[i] != k.reserved {
				return false
			}
			if k.domain == sample.Train {
				training += o.Cuts[i]
			}
		}
	}

	withinRequest := training <= c.samples && o.Round.Quota(sample.Evaluation) <= c.evaluation
	endsShort := number == c.rounds && training < c.samples
	return withinRequest && !endsShort
}

// open cuts the previous round, adds the new one, and returns its sequence.
func (m *referenceModel) open(o *OpenRound) uint64 {
	c := m.campaigns[o.Round.Campaign]
	if o.Round.Number > 1 {
		for i, k := range c.opened[o.Round.Number-2].components {
			k.quota = o.Cuts[i]
		}
	}

	m.sequence++
	r := &modelRound{sequence: m.sequence, note: o.Round.Notes[0], policy: c.policy, policyVersion: c.policyVersion}
	for i, k := range o.Round.Components {
		r.components = append(r.components, &modelComponent{
			domain:   k.Domain,
			number:   k.Number,
			quota:    k.Quota,
			reserved: min(k.Quota, o.FirstReserve[i]),
			indices:  map[uint64]*modelIndex{},
		})
	}
	c.opened = append(c.opened, r)
	return m.sequence
}

func (c *modelCampaign) pendingProposal() *modelProposal {
	for _, p := range c.proposals {
		if p.state == "" {
			return p
		}
	}
	return nil
}

func (p *modelProposal) resolve(to ProposalState, author string) {
	p.state = to
	p.ruledBy = author
}

func (m *referenceModel) proposeRound(cmd *ProposeRound) Event {
	r := &cmd.Open.Round
	c := m.campaigns[r.Campaign]
	pending := c.pendingProposal()
	event := RoundProposed{Campaign: r.Campaign, Number: r.Number, Serial: cmd.Serial, Digest: r.Digest()}

	if pending != nil && cmd.Serial == len(c.proposals) && pending.open.Round.Notes[0] == r.Notes[0] {
		event.Duplicate = true
		return event
	}
	amendsNothing := cmd.Amends && pending == nil
	if !c.needsApproval || cmd.Serial != len(c.proposals)+1 || amendsNothing || !m.canOpen(&cmd.Open) {
		return modelRefusal
	}

	switch {
	case cmd.Amends:
		pending.resolve(ProposalAmended, cmd.Author)
	case pending != nil:
		pending.resolve(ProposalReplaced, cmd.Author)
	}
	c.proposals = append(c.proposals, &modelProposal{open: cmd.Open})
	return event
}

func (m *referenceModel) ruleProposal(cmd *RuleProposal) Event {
	c := m.campaigns[cmd.Campaign]
	if cmd.Serial < 1 || cmd.Serial > len(c.proposals) {
		return modelRefusal
	}

	p := c.proposals[cmd.Serial-1]
	event := ProposalRuled{Campaign: cmd.Campaign, Number: p.open.Round.Number, Serial: cmd.Serial}
	if cmd.Approve {
		event.To = ProposalApproved
	} else {
		event.To = ProposalRejected
	}

	switch {
	case cmd.Digest != p.open.Round.Digest():
		return modelRefusal
	case p.state == event.To:
		event.Duplicate = true
		return event
	case p.state != "", cmd.Approve && !m.canOpen(&p.open):
		return modelRefusal
	case cmd.Approve:
		m.open(&p.open)
	}

	p.resolve(event.To, cmd.Author)
	return event
}
