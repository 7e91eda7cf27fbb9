package state

import (
	"fmt"
	"math"
	"slices"

	"pgregory.net/rapid"

	"hone/loop"
	"hone/loop/decide"
	"hone/loop/sample"
	"hone/loop/space"
)

// This file draws the commands of the property tests. Most are what a leader would propose in the current state; some
// are wrong on purpose.

func drawOne[T any](t *rapid.T, label string, values ...T) T {
	return rapid.SampledFrom(values).Draw(t, label)
}

func drawInt(t *rapid.T, label string, least, most int) int {
	return rapid.IntRange(least, most).Draw(t, label)
}

func drawUpTo(t *rapid.T, label string, most uint64) uint64 {
	return rapid.Uint64Range(0, most).Draw(t, label)
}

func drawBool(t *rapid.T, label string) bool { return rapid.Bool().Draw(t, label) }

// oneIn draws one of n numbers, and reports whether it is the first.
func oneIn(t *rapid.T, label string, n int) bool { return drawInt(t, label, 0, n-1) == 0 }

func drawAuthor(t *rapid.T, authors int) string {
	return fmt.Sprint("author ", drawInt(t, "author", 0, authors-1))
}

func (m *machine) drawCampaignName(t *rapid.T) string {
	return drawOne(t, "campaign", m.campaigns...).Name
}

func (m *machine) drawCampaign(t *rapid.T) Campaign {
	c, _ := m.state.Campaign(m.drawCampaignName(t))
	return c
}

func (m *machine) skipBefore(t *rapid.T, version int) {
	if m.state.Version() < version {
		t.Skip("the cluster cannot decode the command yet")
	}
}

// proposeAndMaybeApply puts a command in flight, and sometimes also applies it at once.
func (m *machine) proposeAndMaybeApply(t *rapid.T, c Command) {
	m.propose(c)
	atOnce := drawBool(t, "at once")
	if atOnce {
		m.applyNow(t, c)
	}
}

// proposeRound opens a campaign's next round, or submits it for approval.
func (m *machine) proposeRound(t *rapid.T) {
	current := m.drawCampaign(t)
	c := current.Campaign
	rounds := m.state.Rounds(c.Name)
	cuts, undecided := cutLastRound(rounds, c.Samples)

	r := drawRound(t, c, len(rounds)+1, undecided)
	r.Notes = []string{fmt.Sprint("proposal ", m.proposed)}
	r.PolicyVersion = current.PolicyVersion
	if current.Canary > 0 {
		r.Canary = &space.CanaryArm{PolicyVersion: current.Canary}
	}
	var reserve []uint64
	for range r.Components {
		reserve = append(reserve, drawUpTo(t, "reserve", 4))
	}

	open := openRound(r, cuts, reserve).OpenRound
	open.Sequence = m.state.Sequence()
	open.CampaignVersion = current.Version
	open.PolicyVersion = current.PolicyVersion
	open.Canary = current.Canary

	asksForApproval := c.Decide == loop.DecidePropose && !oneIn(t, "skips approval", 10)
	if !asksForApproval {
		m.propose(Command{OpenRound: open})
		return
	}
	m.propose(Command{ProposeRound: &ProposeRound{
		Open:   *open,
		Serial: len(m.state.Proposals(c.Name)) + drawOne(t, "serial", 1, 1, 1, 0),
		Author: drawAuthor(t, 2),
		Amends: drawBool(t, "amends"),
	}})
}

// cutLastRound returns the cuts of the last round, and the number of training samples that are then undecided.
func cutLastRound(rounds []Round, samples uint64) (cuts []uint64, undecided uint64) {
	undecided = samples
	for i, r := range rounds {
		for _, k := range r.Components {
			quota := k.Quota
			if i == len(rounds)-1 {
				cuts = append(cuts, k.Reserved)
				quota = k.Reserved
			}
			if k.Domain == sample.Train {
				undecided -= quota
			}
		}
	}
	return cuts, undecided
}

// drawRound draws a round with two training components, whose quotas sometimes exceed the budget.
func drawRound(t *rapid.T, c *loop.Campaign, number int, undecided uint64) loop.Round {
	budget := undecided
	if number < c.Rounds {
		budget = drawUpTo(t, "budget", undecided)
	}
	wrongBudget := oneIn(t, "wrong budget", 10)
	if wrongBudget {
		budget++
	}

	first := drawUpTo(t, "first", budget)
	r := testRound(c.Name, number, first, budget-first)
	if quota := c.Evaluation.Target + c.Evaluation.Probe; quota > 0 {
		evaluation := space.Component{Domain: sample.Evaluation, Over: space.OverTarget, Quota: quota}
		r.Components = append(r.Components, evaluation)
	}
	return r
}

// proposeRuling approves or rejects a proposal, usually the latest, and sometimes with another proposal's digest.
func (m *machine) proposeRuling(t *rapid.T) {
	proposals := m.state.Proposals("b")
	if len(proposals) == 0 {
		t.Skip("no round was proposed")
	}

	age := drawOne(t, "age", 0, 0, 0, 1, 2)
	p := proposals[max(0, len(proposals)-1-age)]
	c := &RuleProposal{
		Campaign: "b",
		Serial:   p.Serial,
		Digest:   p.Digest,
		Approve:  !oneIn(t, "rejects", 3),
		Author:   drawAuthor(t, 2),
	}
	wrongDigest := oneIn(t, "wrong digest", 6)
	if wrongDigest {
		c.Digest = proposals[0].Digest
	}
	m.propose(Command{RuleProposal: c})
}

// steerAtOnce pauses, resumes or closes a campaign.
func (m *machine) steerAtOnce(t *rapid.T) {
	to := drawOne(t, "to", Paused, Running, Closed)
	name := m.drawCampaignName(t)
	current, _ := m.state.Steered(name)

	m.applyNow(t, Command{SteerCampaign: &SteerCampaign{
		Campaign: name,
		To:       to,
		Version:  drawOne(t, "version", 0, current.Version(), current.Version(), current.Advances),
		Author:   drawAuthor(t, 10),
		Reason:   "because",
	}})
}

func (m *machine) proposeExtendCampaign(t *rapid.T) {
	current := m.drawCampaign(t)
	c := current.Campaign

	m.propose(Command{ExtendCampaign: &ExtendCampaign{
		Campaign: c.Name,
		Version:  drawOne(t, "version", 0, current.Version),
		Samples:  c.Samples + drawUpTo(t, "samples", 6) - min(2, c.Samples),
		Rounds:   c.Rounds + drawInt(t, "rounds", -1, 1),
		Money:    drawOne(t, "money", 0, 0, 2.5),
	}})
}

// proposePolicy stores a version of a policy, and expects either the next version number or the current one.
func (m *machine) proposePolicy(t *rapid.T) {
	name := drawOne(t, "policy", "plain", "bold")
	next := len(m.state.PolicyVersions(name)) + drawInt(t, "ahead", 0, 1)
	canary := drawOne[uint32](t, "canary", 0, 0, decide.LeastCanary, decide.MostCanary)
	floor := float64(drawInt(t, "floor", 0, 2))

	m.propose(Command{PutPolicy: &PutPolicy{
		Policy:   decide.Policy{Name: name, Strategy: decide.StrategyUniform, Floor: floor},
		Document: "name: " + name,
		Next:     next,
		Author:   "ann",
		Reason:   fmt.Sprint("reason ", m.proposed),
		Canary:   canary,
	}})
}

// proposeAdoption switches a campaign to a policy version, which may not exist.
func (m *machine) proposeAdoption(t *rapid.T) {
	current := m.drawCampaign(t)

	m.propose(Command{AdoptPolicy: &AdoptPolicy{
		Campaign:      current.Campaign.Name,
		Version:       drawOne(t, "version", 0, current.Version),
		Policy:        drawOne(t, "policy", "plain", "bold"),
		PolicyVersion: drawInt(t, "policy version", 1, 4),
		Author:        "ann",
		Reason:        "because",
	}})
}

func (m *machine) proposeGates(t *rapid.T) {
	m.skipBefore(t, Halting)
	current := m.drawCampaign(t)

	m.propose(Command{ChangeGates: &ChangeGates{
		Campaign: current.Campaign.Name,
		Version:  drawOne(t, "version", 0, current.Version),
		Gates:    drawOne(t, "gates", nil, []string{"blank"}, []string{"blank", "format"}),
		Author:   "ann",
		Reason:   "because",
	}})
}

// proposeTerms changes a campaign's priority, deadline or both.
func (m *machine) proposeTerms(t *rapid.T) {
	m.skipBefore(t, Halting)
	current := m.drawCampaign(t)
	c := &ChangeTerms{
		Campaign: current.Campaign.Name,
		Version:  drawOne(t, "version", 0, current.Version),
		Author:   "ann",
		Reason:   "because",
	}

	changesPriority := drawBool(t, "changes priority")
	if changesPriority {
		c.Priority = new(drawOne(t, "priority", loop.PriorityLow, loop.PriorityNormal, loop.PriorityHigh))
	}
	changesDeadline := !changesPriority || drawBool(t, "changes deadline")
	if changesDeadline {
		c.Deadline = new(drawOne[int64](t, "deadline", 0, 1, 2))
	}
	m.propose(Command{ChangeTerms: c})
}

func (m *machine) proposeGiveUp(t *rapid.T) { m.propose(giveUp(m.drawCampaignName(t))) }

func (m *machine) proposeCommit(t *rapid.T) { m.propose(Command{Commit: m.drawCommit(t)}) }

// commitAtOnce applies a commit without delay, which is the usual case.
func (m *machine) commitAtOnce(t *rapid.T) {
	c := m.drawCommit(t)
	m.proposed++
	m.applyNow(t, Command{Commit: c})
}

// drawCommit draws a commit of one or two units, and stores its part of samples in the lake.
func (m *machine) drawCommit(t *rapid.T) *Commit {
	c := &Commit{}
	accepted := map[uint32]sampleID{}
	rejected := 0
	for range drawInt(t, "deliveries", 1, 2) {
		d := m.drawDelivery(t)
		d.FirstRow = uint32(len(accepted))
		d.FirstVerdict = uint32(rejected)
		c.Deliveries = append(c.Deliveries, d)

		for offset := range d.Accepted.All() {
			accepted[uint32(len(accepted))] = sampleID{d.Unit.Campaign, d.Unit.Name(offset)}
		}
		rejected += len(d.Rejected)
	}

	epoch := int(m.state.Epoch())
	if len(accepted) > 0 {
		part := object("parts", epoch, fmt.Sprint("s", m.proposed), len(accepted))
		c.Samples = &part
		m.lake[c.Samples.Key] = accepted
	}
	if rejected > 0 {
		part := object("parts", epoch, fmt.Sprint("v", m.proposed), rejected)
		c.Verdicts = &part
	}

	extends := drawBool(t, "extends")
	if extends {
		u := c.Deliveries[0].Unit
		c.Extensions = []Extension{{u.Campaign, u.Round, u.Domain, u.Component, drawUpTo(t, "extension", 8)}}
	}
	return c
}

// drawDelivery draws a unit, and the gates' verdict on each of its samples.
func (m *machine) drawDelivery(t *rapid.T) Delivered {
	u := m.drawUnit(t)
	current, _ := m.state.Campaign(u.Campaign)
	d := Delivered{
		Worker:        "w",
		Unit:          u,
		Gates:         current.GateChanges,
		Doubted:       oneIn(t, "suspect worker", 5),
		Fingerprinted: m.fingerprints,
	}

	for offset := range u.Count {
		verdict := drawInt(t, "verdict", 0, 9)
		if m.rejectsMost && verdict < 9 {
			verdict = 1
		}

		switch verdict {
		case 0: // dropped by the leader
		case 1, 2, 3:
			rejected := Rejected{Offset: uint16(offset), Gate: "blank", Reason: fmt.Sprint("reason ", offset)}
			d.Rejected = append(d.Rejected, rejected)
		default:
			d.Accepted.Add(offset)
		}
	}
	return d
}

// drawUnit usually draws a unit that can be leased now, and otherwise an arbitrary one.
func (m *machine) drawUnit(t *rapid.T) loop.Unit {
	u := loop.Unit{
		Campaign:  m.drawCampaignName(t),
		Round:     drawInt(t, "round", 1, 3),
		Domain:    sample.Train,
		Component: drawInt(t, "component", 0, 2),
	}
	if u.Component == 2 {
		u.Domain = sample.Evaluation
		u.Component = 0
	}

	arbitrary := oneIn(t, "arbitrary unit", 4)
	if !arbitrary {
		if open := m.state.OpenRuns(u.Campaign, u.Round, u.Domain, u.Component, 0, 9); len(open) > 0 {
			return drawOne(t, "run", open...)
		}
	}

	u.Attempt = drawInt(t, "attempt", 0, 2)
	u.First = drawUpTo(t, "first", 5)
	u.Count = drawInt(t, "count", 1, 3)
	return u
}

// proposePosts appends observations, scores or outcomes. Recent keys are reused, sometimes with another body.
func (m *machine) proposePosts(t *rapid.T) {
	kind := drawInt(t, "kind", 0, 4)
	c := &Append{Observed: kind == 0, Scored: kind == 1}

	total := 0
	for range drawInt(t, "posts", 1, 2) {
		rows := drawInt(t, "rows", 1, 2)
		p := loop.Post{
			Space:     "lab",
			ModelLine: "net",
			Version:   drawOne(t, "version", "1", "2"),
			Key:       fmt.Sprint("key ", drawInt(t, "key", m.proposed-9, m.proposed)),
			Body:      digestOf(string([]byte{byte(drawInt(t, "body", 0, 3) / 3)})),
		}
		if c.Observed {
			p.ModelLine = ""
			p.Version = ""
		}
		c.Posts = append(c.Posts, Posted{Post: p, FirstRow: uint32(total), Rows: uint32(rows)})
		total += rows
	}

	c.Part = object("parts", 1, fmt.Sprint("o", m.proposed), total)
	m.propose(Command{Append: c})
}

func (m *machine) proposeSeal(t *rapid.T) {
	version := drawOne(t, "version", "1", "2")
	current, _ := m.state.Model("net", version)
	m.propose(seal(version, current.Rows))
}

// proposeVoidOutcomes voids rows of a part of outcomes or scores, sometimes with a wrong row, part or model version.
func (m *machine) proposeVoidOutcomes(t *rapid.T) {
	parts := slices.Concat(m.state.Parts(loop.OutcomeParts, "lab"), m.state.Parts(loop.ScoreParts, "lab"))
	if len(parts) == 0 {
		t.Skip("nothing was posted")
	}

	added := drawOne(t, "part", parts...)
	row := rapid.Uint64Range(0, uint64(added.Part.Object.Rows))
	rows := rapid.SliceOfNDistinct(row, 1, 2, rapid.ID).Draw(t, "rows")
	reference := added.Reference + uint64(drawOne(t, "reference error", 0, 0, 0, 0, 1))

	c := voidOutcomes(drawOne(t, "version", "1", "2"), reference, rows...)
	c.VoidOutcomes.Scores = added.Part.Kind == loop.ScoreParts
	m.propose(c)
}

func (m *machine) proposePublish(t *rapid.T) {
	name := m.drawCampaignName(t)
	selection := m.state.Select(name, sample.Train, 1, 3)
	rows := int(Count(selection))
	latest := len(m.state.DatasetVersions(name))
	content := fmt.Sprint("m", m.proposed)

	m.propose(Command{Publish: &Publish{
		Name:           name,
		ExpectedLatest: latest,
		Version:        latest + 1,
		Campaign:       name,
		Sequence:       m.state.Sequence(),
		Selection:      selection,
		Manifest:       object("manifests", 1, content, rows),
		Addresses:      object("manifests", 1, content+"a", rows),
		Packs: []string{
			object("packs", 1, fmt.Sprint("p", m.proposed%3), 1).Key,
			object("packs", 1, "p", 1).Key,
		},
	}})
}

// proposeImport imports a dataset version, sometimes under a campaign's name or from an outdated state.
func (m *machine) proposeImport(t *rapid.T) {
	name := drawOne(t, "name", "photos", "field", "a")
	latest := len(m.state.DatasetVersions(name)) - drawInt(t, "behind", 0, 1)
	content := drawOne(t, "content", "x", "y")
	m.propose(importOf(name, max(latest, 0), content, 1, 2))
}

func (m *machine) proposeRevoke(t *rapid.T) { m.propose(Command{Revoke: m.drawRevoke(t)}) }

// drawRevoke draws a revoke of delivered samples, sometimes with a wrong row.
func (m *machine) drawRevoke(t *rapid.T) *Revoke {
	var candidates []RevokedSample
	for _, r := range m.model.sampleRows() {
		candidates = append(candidates, r.revoked())
	}
	if len(candidates) == 0 {
		t.Skip("nothing was committed")
	}

	// The reference model cannot handle a command that names an index or a row twice.
	index := func(sample RevokedSample) sampleID {
		sample.Name.Attempt = 0
		return sampleID{sample.Campaign, sample.Name}
	}
	samples := rapid.SliceOfNDistinct(rapid.SampledFrom(candidates), 1, 2, index).Draw(t, "samples")

	wrongRow := oneIn(t, "wrong row", 6)
	if wrongRow {
		samples = samples[:1]
		samples[0].Row += 100
	}
	return &Revoke{Samples: samples}
}

// proposeErasure deletes samples, sometimes from an outdated lookup.
func (m *machine) proposeErasure(t *rapid.T) {
	withdraw := m.drawRevoke(t)

	m.propose(Command{Delete: &Delete{
		ID:        fmt.Sprint("erasure ", m.proposed+1),
		Kind:      DeleteSamples,
		Reason:    "on request",
		Withdraw:  *withdraw,
		Published: drawOne(t, "published", 0, 0, 0, 1),
	}})
}

// proposeDeduplication reports a pass, or a part of one, that finds any of the unchecked samples to be duplicates.
func (m *machine) proposeDeduplication(t *rapid.T) {
	current := m.drawCampaign(t)
	name := current.Campaign.Name
	progress := m.state.Deduplication(name)
	if !progress.Due() {
		t.Skip("no sample is unchecked")
	}

	c := &Deduplicate{
		Campaign:   name,
		After:      progress.Checked,
		Through:    progress.Committed,
		LastRevoke: current.LastRevoke,
		More:       oneIn(t, "more", 4),
		Halt:       drawOne(t, "halt", "", "", "collapsed"),
	}
	continuesPass := progress.Partial != 0 && !oneIn(t, "restarts", 4)
	if continuesPass {
		c.Through = progress.Partial
	}

	for _, r := range m.model.sampleRows() {
		inPass := r.campaign == name && r.reference > c.After && r.reference <= c.Through
		duplicate := inPass && !r.void && drawBool(t, "duplicate")
		if duplicate {
			c.Samples = append(c.Samples, r.revoked())
		}
	}
	if len(c.Samples) > 0 {
		c.Verdicts = new(object("parts", 1, fmt.Sprint("v", m.proposed), len(c.Samples)))
	}
	m.proposeAndMaybeApply(t, Command{Deduplicate: c})
}

// proposeReview gives a verdict on delivered samples, sometimes with a wrong row or as if a gate had rejected one.
func (m *machine) proposeReview(t *rapid.T) {
	c := &RecordReviews{
		Campaign: m.drawCampaignName(t),
		Author:   "ann",
		Reason:   "because",
		Overrule: drawBool(t, "overrule"),
		Verdict:  drawOne(t, "verdict", loop.ReviewAccept, loop.ReviewAccept, loop.ReviewReject, loop.ReviewWrongLabel),
	}

	var candidates []ReviewedSample
	for _, r := range m.model.sampleRows() {
		if r.campaign == c.Campaign {
			candidates = append(candidates, ReviewedSample{
				Name:        r.name,
				Reference:   r.reference,
				Row:         r.row,
				Calibration: &loop.Reviewed{Gates: r.name.Key()}, // lets checkReviews identify the sample
			})
		}
	}
	if len(candidates) == 0 {
		t.Skip("nothing was committed")
	}
	c.Samples = rapid.SliceOfN(rapid.SampledFrom(candidates), 1, 3).Draw(t, "samples")

	last := &c.Samples[len(c.Samples)-1]
	switch drawInt(t, "fault", 0, 7) {
	case 0:
		last.Row += 100
	case 1:
		last.RejectedBy = "blank"
	}
	m.proposeAndMaybeApply(t, Command{RecordReviews: c})
}

// proposeReading advances a worker's meter, and reports the reading alone or with a commit.
func (m *machine) proposeReading(t *rapid.T) {
	id := meterID{
		process:  drawOne(t, "process", "p", "q", "r"),
		campaign: drawOne(t, "campaign", "a", "b", "unknown"),
	}
	loading := drawUpTo(t, "loading", 9)
	tokens := drawUpTo(t, "tokens", 9)
	generating := drawUpTo(t, "millis", 9)
	calls := drawUpTo(t, "calls", 9)

	r := m.meters[id]
	r.Connection = id.process
	r.Campaign = id.campaign
	r.Millis += generating + loading
	r.Loading += loading
	r.Usage = r.Usage.Plus(loop.Usage{"tokens": tokens, "calls": calls})
	r.UsageMicros += 5 * tokens
	r.Micros = 3*r.Millis + r.UsageMicros
	m.meters[id] = r

	alone := drawBool(t, "alone")
	if alone {
		m.propose(account(r))
		return
	}
	commit := m.drawCommit(t)
	commit.Meters = []Meter{r}
	m.propose(Command{Commit: commit})
}

// proposeConfiguration checks the budgets and webhooks, and then changes one or records an announcement.
func (m *machine) proposeConfiguration(t *rapid.T) {
	m.skipBefore(t, Budgeting)
	m.checkConfiguration(t)

	name := drawOne(t, "name", "x", "y")
	version := m.state.ConfigVersion()
	switch drawInt(t, "kind", 0, 2) {
	case 0:
		budget := Budget{Owner: name, Micros: drawUpTo(t, "limit", 2), Currency: drawOne(t, "currency", "USD", "EUR")}
		m.propose(Command{SetBudget: &SetBudget{Version: version, Budget: budget}})
	case 1:
		endpoint := Endpoint{Name: name, URL: drawOne(t, "url", "one", "two", "")}
		m.propose(Command{PutWebhook: &PutWebhook{Version: version, Endpoint: endpoint}})
	default:
		webhook, _ := m.state.Webhook(name)
		ids := rapid.SliceOfN(rapid.SampledFrom([]string{"p", "q", "r"}), 0, 2)
		m.propose(Command{Announce: &Announce{
			Webhook: name,
			Serial:  webhook.Serial,
			Add:     ids.Draw(t, "add"),
			Forget:  ids.Draw(t, "forget"),
		}})
	}
}

// proposeAssetChange checks which assets are withdrawn, and then withdraws some or imports a batch.
func (m *machine) proposeAssetChange(t *rapid.T) {
	assets := []loop.Digest{{1}, {2}, {3}, {4}}
	for _, asset := range assets {
		want := m.model.assetWithdrawn(asset, false /* withSamples */)
		wantEqual(t, "an asset is withdrawn", m.replica.AssetWithdrawn(asset), want)
	}

	withdrawn := rapid.SliceOfN(rapid.SampledFrom(assets), 0, 2).Draw(t, "assets")
	withSamples := drawBool(t, "samples")
	batch := drawOne(t, "batch", "", "", "a", "b")
	if batch == "" {
		m.propose(withdrawAssets(withSamples, withdrawn...))
	} else {
		m.propose(importAssets(batch, 1))
	}
}

// proposeAccessChange creates or ends a token, or assigns an owner, on behalf of a request.
func (m *machine) proposeAccessChange(t *rapid.T) {
	var c Command
	id := drawOne(t, "id", "1", "2", "3")
	switch drawOne(t, "kind", "create", "end", "assign") {
	case "create":
		token := testToken(id, drawOne(t, "name", "ann", "bob"), drawOne(t, "role", "viewer", "tuner"))
		c.CreateTokens = &CreateTokens{Tokens: []Token{token}, First: drawBool(t, "first")}
	case "end":
		c.EndTokens = &EndTokens{IDs: []string{id}, Holder: drawOne(t, "holder", "", "n1", "n2")}
	default:
		c.AssignOwner = &AssignOwner{
			Assignment: Assignment{Kind: "space", Name: id, Owner: drawOne(t, "owner", "", "a", "b")},
			Previous:   drawOne(t, "previous", "", "a", "b"),
		}
	}

	c.Attribute(Request{Author: "ann", Operation: "test"})
	m.propose(c)
}

// proposeNodeChange registers or forgets a node, or raises the encoding version.
func (m *machine) proposeNodeChange(t *rapid.T) {
	name := drawOne(t, "node", "n1", "n2", "n3")
	instance := name + drawOne(t, "instance", "x", "y")
	version := drawInt(t, "version", 1, LatestVersion)

	switch drawInt(t, "kind", 0, 4) {
	case 0:
		m.propose(forgetNode(name, instance))
	case 1:
		m.propose(raise(version))
	default:
		m.propose(registerNode(Node{Name: name, Instance: instance, Version: version, Address: name + ":1"}))
	}
}

// proposeWorkerChange holds a worker as the leader would, or steers it as a user would.
func (m *machine) proposeWorkerChange(t *rapid.T) {
	name := drawOne(t, "worker", "w", "v")
	byLeader := oneIn(t, "by the leader", 3)
	if byLeader {
		until := drawOne[int64](t, "until", 0, 1, math.MaxInt64)
		m.propose(Command{HoldWorker: &HoldWorker{Worker: name, Generator: "g", Until: until}})
		return
	}

	c := &SteerWorker{
		Worker:  name,
		To:      WorkerState(drawInt(t, "to", 0, 2)),
		Author:  fmt.Sprint("author ", m.proposed),
		Version: m.state.SteeredWorker(name).Version - drawOne(t, "late", 0, 0, 0, 1),
	}
	if c.To == WorkerDraining {
		c.Process = drawOne(t, "process", "first", "second")
	}
	m.propose(Command{SteerWorker: c})
}
