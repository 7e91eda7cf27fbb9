package state

import (
	"fmt"
	"maps"
	"slices"

	"hone/loop"
)

// referenceModel is a naive implementation of the rules in docs/rules.md, with which the property tests compare State.
// It uses plain maps: no bitmaps, no set of open indices and no copy-on-write.
//
// The method for a command returns the event that State must return, or modelRefusal.
type referenceModel struct {
	campaigns map[string]*modelCampaign
	policies  map[string][]modelPolicy

	sequence   uint64
	parts      map[uint64]*modelPart // by reference
	referenced map[string]bool       // the keys of the parts that commits have added
	deletions  map[string]Deletion   // by ID

	posts             []modelPost
	keysPerGeneration int
	outcomes          map[string]uint64 // rows, by model version
	scores            map[string]uint64 // rows, by model version
	sealed            []string

	published map[string]map[int]modelDataset
	imports   map[string][]modelImport

	workers      map[string]SteeredWorker
	heldByLeader map[string]bool

	access   modelAccess
	nodes    modelNodes
	budgets  modelBudgets
	readings modelReadings
	assets   []*loop.AssetChange
}

// modelRefusal means that State must reject the command, for any reason.
var modelRefusal Event = Refused{Err: &loop.Error{Problem: "rejected by the reference model"}}

// modelPolicy is a version of a policy. The floor stands for its whole content.
type modelPolicy struct {
	floor          float64
	author, reason string
	canary         uint32
}

type modelPart struct {
	kind    loop.PartKind
	rows    int
	void    map[uint32]bool
	samples map[uint32]sampleID // by row; only in a part of samples
}

// sampleID identifies one attempt of a sample.
type sampleID struct {
	campaign string
	name     loop.Name
}

type modelPost struct {
	identity string
	body     loop.Digest
	sequence uint64
}

// modelDataset is a published version of a dataset.
type modelDataset struct {
	manifest loop.Digest
	samples  map[sampleID]bool
	advisory map[sampleID]bool
}

// modelImport is an imported version of a dataset.
type modelImport struct {
	content loop.Digest
	rows    int
}

// newReferenceModel returns the model of a state that has applied preparation(campaigns...).
func newReferenceModel(keysPerGeneration int, campaigns ...loop.Campaign) *referenceModel {
	m := &referenceModel{
		campaigns:         map[string]*modelCampaign{},
		policies:          map[string][]modelPolicy{"plain": {{}}},
		sequence:          1, // the space
		parts:             map[uint64]*modelPart{},
		referenced:        map[string]bool{},
		deletions:         map[string]Deletion{},
		keysPerGeneration: keysPerGeneration,
		outcomes:          map[string]uint64{},
		scores:            map[string]uint64{},
		published:         map[string]map[int]modelDataset{},
		imports:           map[string][]modelImport{},
		workers:           map[string]SteeredWorker{},
		heldByLeader:      map[string]bool{},
		access:            modelAccess{owners: map[string]string{}},
		nodes:             newModelNodes(),
		budgets:           newModelBudgets(),
	}
	for _, c := range campaigns {
		m.campaigns[c.Name] = newModelCampaign(c)
	}
	return m
}

func (m *referenceModel) apply(c Command) Event {
	switch {
	case c.PutPolicy != nil:
		return m.putPolicy(c.PutPolicy)
	case c.SteerCampaign != nil:
		return m.steer(c.SteerCampaign)
	case c.ExtendCampaign != nil:
		return m.extend(c.ExtendCampaign)
	case c.AdoptPolicy != nil:
		return m.adoptPolicy(c.AdoptPolicy)
	case c.ChangeGates != nil:
		return m.changeGates(c.ChangeGates)
	case c.ChangeTerms != nil:
		return m.changeTerms(c.ChangeTerms)
	case c.GiveUp != nil:
		return m.giveUp(c.GiveUp)
	case c.OpenRound != nil:
		return m.openRound(c.OpenRound)
	case c.ProposeRound != nil:
		return m.proposeRound(c.ProposeRound)
	case c.RuleProposal != nil:
		return m.ruleProposal(c.RuleProposal)

	case c.Commit != nil:
		return m.commit(c.Commit)
	case c.Revoke != nil:
		return m.revoke(c.Revoke)
	case c.Delete != nil:
		return m.erase(c.Delete)
	case c.Deduplicate != nil:
		return m.deduplicate(c.Deduplicate)
	case c.RecordReviews != nil:
		return m.recordReviews(c.RecordReviews)

	case c.Append != nil:
		return m.append(c.Append)
	case c.SealModel != nil:
		return m.seal(c.SealModel)
	case c.VoidOutcomes != nil:
		return m.voidOutcomes(c.VoidOutcomes)
	case c.Publish != nil:
		return m.publish(c.Publish)
	case c.Import != nil:
		return m.importDataset(c.Import)
	case c.ChangeAssets != nil:
		return m.changeAssets(c.ChangeAssets)

	case c.Account != nil:
		m.readings = append(m.readings, c.Account.Meters...)
		return Accounted{}
	case c.SetBudget != nil:
		return m.budgets.setBudget(c.SetBudget)
	case c.PutWebhook != nil:
		return m.budgets.putWebhook(c.PutWebhook)
	case c.Announce != nil:
		return m.budgets.announce(c.Announce)
	case c.CreateTokens != nil:
		return m.access.createToken(c.CreateTokens)
	case c.EndTokens != nil:
		return m.access.endToken(c.EndTokens)
	case c.AssignOwner != nil:
		return m.access.assignOwner(c.AssignOwner)
	case c.SteerWorker != nil:
		return m.steerWorker(c.SteerWorker)
	case c.HoldWorker != nil:
		return m.holdWorker(c.HoldWorker)
	case c.RegisterNode != nil:
		return m.nodes.register(c.RegisterNode.Node)
	case c.ForgetNode != nil:
		return m.nodes.forget(c.ForgetNode)
	case c.RaiseVersion != nil:
		return m.nodes.raise(c.RaiseVersion.To)
	}
	panic(fmt.Sprintf("the reference model does not know the command %+v", c))
}

func (m *referenceModel) putPolicy(c *PutPolicy) Event {
	name := c.Policy.Name
	versions := m.policies[name]
	latest := len(versions)
	if latest > 0 && versions[latest-1].floor == c.Policy.Floor && versions[latest-1].canary == c.Canary {
		return PolicyPut{Name: name, Version: latest}
	}

	canaryWithoutStable := latest == 0 && c.Canary > 0
	if canaryWithoutStable || isStale(c.Next, latest+1) {
		return modelRefusal
	}

	m.policies[name] = append(versions, modelPolicy{c.Policy.Floor, c.Author, c.Reason, c.Canary})
	return PolicyPut{Name: name, Version: latest + 1, Created: true}
}

// isStale compares the version that a command expects with the actual one. Expecting 0 skips the check.
func isStale(expected, actual int) bool { return expected != 0 && expected != actual }

// addPart adds a part to the catalogue and returns its reference, or 0 if all its rows are void.
func (m *referenceModel) addPart(p *modelPart) uint64 {
	for _, void := range p.void {
		if !void {
			m.sequence++
			m.parts[m.sequence] = p
			return m.sequence
		}
	}
	return 0
}

// sampleRow is a row of a part of samples.
type sampleRow struct {
	sampleID
	reference uint64
	row       uint32
	void      bool
}

func (r sampleRow) revoked() RevokedSample {
	return RevokedSample{Campaign: r.campaign, Name: r.name, Reference: r.reference, Row: r.row}
}

// sampleRows returns the rows of all parts of samples, void or not, in the catalogue's order.
func (m *referenceModel) sampleRows() (rows []sampleRow) {
	for _, reference := range slices.Sorted(maps.Keys(m.parts)) {
		part := m.parts[reference]
		for row := range uint32(len(part.samples)) {
			rows = append(rows, sampleRow{part.samples[row], reference, row, part.void[row]})
		}
	}
	return rows
}

// postedRows returns the kind of part and the row counts of either scores or outcomes.
func (m *referenceModel) postedRows(scores bool) (loop.PartKind, map[string]uint64) {
	if scores {
		return loop.ScoreParts, m.scores
	}
	return loop.OutcomeParts, m.outcomes
}

// findPost searches the current generation of idempotency keys and the previous one.
func (m *referenceModel) findPost(identity string) *modelPost {
	generation := (len(m.posts) - 1) / m.keysPerGeneration
	oldest := max(0, generation-1) * m.keysPerGeneration
	for i := len(m.posts) - 1; i >= oldest; i-- {
		if m.posts[i].identity == identity {
			return &m.posts[i]
		}
	}
	return nil
}

func (m *referenceModel) append(c *Append) Event {
	kind, counts := m.postedRows(c.Scored)
	if c.Observed {
		kind = loop.ObservationParts
	}
	part := &modelPart{kind: kind, void: map[uint32]bool{}}

	var event Appended
	for _, p := range c.Posts {
		identity := fmt.Sprintf("%q", []string{p.Post.Space, p.Post.ModelLine, p.Post.Version, p.Post.Run, p.Post.Key})
		earlier := m.findPost(identity)
		version := p.Post.ModelLine + "@" + p.Post.Version

		var result PostResult
		switch {
		case earlier != nil && earlier.body != p.Post.Body:
			result.Refused = &Refused{Reason: Invalid}
		case earlier != nil:
			result.DuplicateOf = earlier.sequence
		case slices.Contains(m.sealed, version):
			result.Refused = &Refused{Reason: Conflict}
		default:
			result = PostResult{Accepted: uint64(p.Rows), Sequence: m.sequence + 1}
			m.posts = append(m.posts, modelPost{identity, p.Post.Body, result.Sequence})
			if !c.Observed {
				counts[version] += result.Accepted
			}
		}

		for i := range p.Rows {
			part.void[p.FirstRow+i] = result.Accepted == 0
			part.rows++
		}
		event.Posts = append(event.Posts, result)
	}

	m.addPart(part)
	return event
}

func (m *referenceModel) seal(c *SealModel) Event {
	version := c.Line + "@" + c.Version
	if m.outcomes[version] != c.Rows {
		return modelRefusal
	}

	duplicate := slices.Contains(m.sealed, version)
	if !duplicate {
		m.sealed = append(m.sealed, version)
	}
	return ModelSealed{Line: c.Line, Version: c.Version, Rows: c.Rows, Duplicate: duplicate}
}

func (m *referenceModel) voidOutcomes(c *VoidOutcomes) Event {
	version := c.Line + "@" + c.Version
	sealed := slices.Contains(m.sealed, version)
	_, hasScores := m.scores[version]
	_, hasOutcomes := m.outcomes[version]
	if !hasOutcomes && !hasScores && !sealed {
		return modelRefusal
	}

	kind, counts := m.postedRows(c.Scores)
	newlyVoid := map[uint64][]uint32{}
	total := uint64(0)
	for _, repeated := range c.Parts {
		part := m.parts[repeated.Reference]
		for row := range repeated.Rows.All() {
			if part == nil || part.kind != kind || int(row) >= part.rows {
				return modelRefusal
			}
			if !part.void[uint32(row)] {
				newlyVoid[repeated.Reference] = append(newlyVoid[repeated.Reference], uint32(row))
				total++
			}
		}
	}
	if total > 0 && (sealed || total > counts[version]) {
		return modelRefusal
	}

	for reference, rows := range newlyVoid {
		markVoid(m.parts[reference].void, rows)
		m.sequence++
	}
	counts[version] -= total
	return OutcomesVoided{Rows: counts[version], Duplicate: total == 0}
}

func (m *referenceModel) publish(c *Publish) Event {
	versions := m.published[c.Name]
	if v, exists := versions[c.Version]; exists {
		if v.manifest != c.Manifest.Digest {
			return modelRefusal
		}
		return Published{Name: c.Name, Version: c.Version, Samples: uint64(len(v.samples)), Duplicate: true}
	}

	source := m.campaigns[c.Campaign]
	if c.ExpectedLatest != len(versions) || c.Sequence < source.lastRevoke || source.hasUnchecked() {
		return modelRefusal
	}

	v := modelDataset{manifest: c.Manifest.Digest, samples: map[sampleID]bool{}, advisory: map[sampleID]bool{}}
	for _, selected := range c.Selection {
		for index := range selected.Indices.All() {
			name := selectedName(selected, index)
			k := m.component(c.Campaign, name)
			if k == nil || !k.index(index).committed {
				return modelRefusal
			}
			name.Attempt = k.index(index).attempt
			v.samples[sampleID{c.Campaign, name}] = true
		}
	}

	if versions == nil {
		m.published[c.Name] = map[int]modelDataset{}
	}
	m.published[c.Name][c.Version] = v
	return Published{Name: c.Name, Version: c.Version, Samples: uint64(len(v.samples))}
}

// selectedName returns the name of a selected index, without its attempt.
func selectedName(s Selected, index uint64) loop.Name {
	return loop.Name{Round: s.Round, Domain: s.Domain, Component: s.Component, Index: index}
}

func (m *referenceModel) importDataset(c *Import) Event {
	if m.campaigns[c.Name] != nil {
		return modelRefusal
	}

	versions := m.imports[c.Name]
	for i, v := range versions {
		isLatest := i+1 == len(versions)
		isRetry := i == c.ExpectedLatest
		if v.content == c.Content && (isLatest || isRetry) {
			return Published{Name: c.Name, Version: i + 1, Samples: uint64(v.rows), Duplicate: true}
		}
	}
	if c.ExpectedLatest != len(versions) {
		return modelRefusal
	}

	m.sequence += uint64(len(c.Samples))
	m.imports[c.Name] = append(versions, modelImport{c.Content, int(c.Manifest.Rows)})
	return Published{Name: c.Name, Version: len(versions) + 1, Samples: uint64(c.Manifest.Rows)}
}

func (m *referenceModel) changeAssets(c *loop.AssetChange) Event {
	isNew := true
	switch {
	case c.Import != nil: // compared with the latest import
		for _, earlier := range m.assets {
			if earlier.Import != nil {
				isNew = *earlier.Import != *c.Import
			}
		}
	case len(c.Withdrawal.Digests) == 0:
		return modelRefusal
	default:
		isNew = slices.ContainsFunc(c.Withdrawal.Digests, func(asset loop.Digest) bool {
			return !m.assetWithdrawn(asset, c.Withdrawal.Samples)
		})
	}

	if isNew {
		m.assets = append(m.assets, c)
		m.sequence++
	}
	return AssetsChanged{m.sequence}
}

func (m *referenceModel) assetWithdrawn(asset loop.Digest, withSamples bool) bool {
	return slices.ContainsFunc(m.assets, func(c *loop.AssetChange) bool {
		w := c.Withdrawal
		return w != nil && slices.Contains(w.Digests, asset) && (w.Samples || !withSamples)
	})
}
