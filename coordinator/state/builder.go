package state

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"

	"hone/internal/fault"
	"hone/loop"
)

// builder rebuilds a State from snapshot records. It validates every record, so that Apply can safely run on the
// result.
//
// Records arrive in the order of [State.records], and some belong to an earlier one: a round to the last campaign, a
// component to the last round. Derived data, such as open indices and reference counts, is computed on the way.
type builder struct {
	// version is the active encoding version.
	version int
	// s is the state so far; nil until the header is read.
	s *State
	// campaign and round are the last ones read.
	campaign *campaign
	round    *round
	// packs is the table of pack keys, into which dataset records index.
	packs []string
}

// errOrder rejects a record that is repeated or misplaced. The caller names the record.
var errOrder = errors.New("it is out of order")

// add adds one record to the state. The header must come first, and only once.
func (b *builder) add(r *record) error {
	if r.Header != nil {
		if b.s != nil {
			return errOrder
		}
		if r.Header.KeysPerGeneration < 1 || r.Header.Epoch < 1 {
			return errors.New("the header is out of bounds")
		}

		b.s = newSized(r.Header.Cluster, r.Header.KeysPerGeneration)
		b.s.logTime = r.Header.LogTime
		b.s.epoch = r.Header.Epoch
		b.s.version = b.version
		b.s.tenures = r.Header.Tenures
		maps.Copy(b.s.kronecker, r.Header.Kronecker)
		maps.Copy(b.s.evenAssets, r.Header.EvenAssets)
		return nil
	}

	if b.s == nil {
		return errOrder
	}

	switch {
	case r.Space != nil:
		return b.addSpace(r.Space)
	case r.Policy != nil:
		return b.addPolicy(r.Policy)
	case r.Generator != nil:
		b.s.generators[r.Generator.Name] = append(b.s.generators[r.Generator.Name], *r.Generator)
		return nil
	case r.Classes != nil:
		// The record is the command that registered the classes, so it is applied again.
		if _, refused := b.s.registerClasses(r.Classes).(Refused); refused {
			return errOrder
		}
		return nil
	case r.Campaign != nil:
		return b.addCampaign(r.Campaign)
	case r.Round != nil:
		return b.addRound(r.Round)
	case r.Component != nil:
		return b.addComponent(r.Component)
	case r.Proposal != nil:
		return b.addProposal(r.Proposal)
	case r.Review != nil:
		return b.addReviewing(r.Review)
	case r.Code != nil:
		return b.addCode(r.Code)
	case r.Loop != nil:
		return b.addLoop(r.Loop)
	case r.Alert != nil:
		return b.addAlert(r.Alert)
	case r.Labelling != nil:
		return b.addLabelling(r.Labelling)
	case r.Experiment != nil:
		return b.addExperiment(r.Experiment)
	case r.Model != nil:
		return b.addModel(r.Model)
	case r.Changes != nil:
		for i := range r.Changes {
			if err := b.addChange(&r.Changes[i]); err != nil {
				return err
			}
		}
		return nil
	case r.Keys != nil:
		return b.addKeys(r.Keys)
	case r.Packs != nil:
		b.packs = append(b.packs, r.Packs...)
		return nil
	case r.Dataset != nil:
		return b.addDataset(r.Dataset)
	case r.Token != nil:
		return b.addToken(r.Token)
	case r.Assignment != nil:
		return b.addAssignment(r.Assignment)
	case r.AuditLog != nil:
		for _, e := range r.AuditLog {
			b.s.auditLog.append(e)
		}
		return nil
	case r.Deletion != nil:
		return b.addDeletion(r.Deletion)
	case r.Retention != nil:
		return b.addRetention(r.Retention)
	case r.Node != nil:
		return b.addNode(r.Node)
	case r.Budgeting != nil:
		return b.addBudgeting(r.Budgeting)
	case r.Worker != nil:
		return b.addWorker(r.Worker)
	case r.Hold != nil:
		return b.addHold(r.Hold)
	case r.RemovedInstances != nil:
		if len(b.s.removedInstances) > 0 || len(r.RemovedInstances) > maxForgotten {
			return errOrder
		}
		b.s.removedInstances = r.RemovedInstances
		return nil
	}

	return errors.New("it is empty")
}

func (b *builder) addSpace(r *SpaceVersion) error {
	if r.Space == nil || r.Space.Version != len(b.s.spaces[r.Space.Name])+1 {
		return errOrder
	}
	b.s.spaces[r.Space.Name] = append(b.s.spaces[r.Space.Name], *r)
	return nil
}

func (b *builder) addPolicy(r *PolicyVersion) error {
	if r.Policy == nil || r.Policy.Version != len(b.s.policies[r.Policy.Name])+1 {
		return errOrder
	}
	if rejection := checkCanary(r.Canary, r.Policy.Version); rejection != nil {
		return rejection
	}
	b.s.policies[r.Policy.Name] = append(b.s.policies[r.Policy.Name], *r)
	return nil
}

// addCampaign adds a campaign, to which the following round records belong.
func (b *builder) addCampaign(r *campaignRecord) error {
	if r.Campaign == nil || b.s.campaigns[r.Campaign.Name] != nil {
		return errOrder
	}
	if rejection := checkCampaign(r.Campaign); rejection != nil {
		return rejection
	}
	// versionAt takes 0 for the latest version, but a campaign is pinned to a particular one.
	if _, ok := versionAt(b.s.spaces[r.Campaign.Space], r.SpaceVersion); !ok || r.SpaceVersion == 0 {
		return fmt.Errorf("campaign %q is of a space that is not there", r.Campaign.Name)
	}

	b.campaign = &campaign{
		spec:          r.Campaign,
		original:      r.Campaign,
		spaceVersion:  r.SpaceVersion,
		policyVersion: r.PolicyVersion,
		document:      r.Document,
		createdAt:     r.At,
		from:          r.From,
		lastRevoke:    r.LastRevoke,

		fastFingerprints: r.FastFingerprints,
		rejectsCopies:    r.RejectsCopies,
		expiredRounds:    r.ExpiredRounds,
		visits:           r.Visits,
	}

	if r.Steered != nil {
		// Resuming a campaign that was never paused advances the steering version, and leaves To empty.
		onlyResumed := r.Steered.To == "" && r.Steered.Advances > 0
		validState := steerable(r.Steered.To) || onlyResumed
		if !validState || r.Steered.Advances < 0 {
			return fmt.Errorf("campaign %q is %q, which is no state to steer to", r.Campaign.Name, r.Steered.To)
		}
		b.campaign.steered = *r.Steered
	}

	// The record has the original definition. Replay the amendments to get the current one.
	for _, a := range r.Amendments {
		if _, ok := versionAt(b.s.policies[a.Policy], a.PolicyVersion); !ok && a.Policy != "" {
			return fmt.Errorf("campaign %q follows a policy that is not there", r.Campaign.Name)
		}
		// An amendment that keeps the space has version 0, which passes.
		if _, ok := versionAt(b.s.spaces[r.Campaign.Space], a.SpaceVersion); !ok {
			return fmt.Errorf("campaign %q follows a version of its space that is not there", r.Campaign.Name)
		}
		b.campaign.amend(a)
		if rejection := checkCampaign(b.campaign.spec); rejection != nil {
			return rejection
		}
	}

	if r.Deduplication != nil {
		b.campaign.deduplication = *r.Deduplication
	}
	if r.DuplicateIndex != nil {
		b.s.setDuplicateIndex(b.campaign, *r.DuplicateIndex)
	}
	if r.Streak != nil {
		b.campaign.streak = *r.Streak
	}

	if r.Meters != nil {
		if err := b.campaign.meters.restore(r.Meters); err != nil {
			return err
		}
	}

	b.round = nil
	b.s.campaigns[r.Campaign.Name] = b.campaign
	return nil
}

func (b *builder) addRound(r *roundRecord) error {
	if b.campaign == nil || r.Decided == nil || r.Decided.Round.Campaign != b.campaign.spec.Name ||
		r.Decided.Round.Number != len(b.campaign.rounds)+1 {
		return errOrder
	}
	if rejection := checkComponents(r.Decided.Round.Components); rejection != nil {
		return rejection
	}
	b.round = &round{decided: r.Decided}
	b.campaign.addRound(b.round)
	return nil
}

// addComponent adds the next component of the last round, and checks the invariants of its index sets.
func (b *builder) addComponent(r *componentRecord) error {
	if b.round == nil || len(b.round.components) == len(b.round.decided.Round.Components) {
		return errOrder
	}

	decided := &b.round.decided.Round.Components[len(b.round.components)]
	comp := &component{
		domain:    decided.Domain,
		number:    decided.Number,
		quota:     r.Quota,
		reserved:  r.Reserved,
		committed: r.Committed.set,
		abandoned: r.Abandoned.set,
		rejected:  r.Rejected,
	}
	if comp.reserved > comp.quota || comp.quota > decided.Quota {
		return fmt.Errorf("%d reserved of a quota of %d, decided %d", comp.reserved, comp.quota, decided.Quota)
	}

	end := max(comp.committed.end(), comp.abandoned.end())
	if end > comp.reserved || comp.committed.intersectionCount(&comp.abandoned) > 0 {
		return errors.New("committed and abandoned indices overlap, or are beyond what is reserved")
	}

	// The open indices are not stored: they are the reserved ones that are neither committed nor abandoned.
	comp.open.addRange(0, comp.reserved)
	if !fault.Planted("reuse an index after failover") {
		comp.open.subtract(&comp.committed)
	}
	comp.open.subtract(&comp.abandoned)

	var err error
	if comp.attempts, err = restoreAttempts(r.Attempts, comp.reserved); err != nil {
		return err
	}

	if comp.refunded, err = restoreAttempts(r.Refunded, comp.reserved); err != nil {
		return err
	}

	for i := range comp.attempts {
		// An abandoned index has no next attempt.
		if comp.attempts[i].indices.intersectionCount(&comp.abandoned) > 0 {
			return errors.New("the attempts are of indices that have none")
		}
	}

	// Every abandoned index must have exactly one reason.
	var withReason set
	for _, a := range r.Reasons {
		indices := a.Indices.set
		if indices.count == 0 || indices.intersectionCount(&comp.abandoned) != indices.count ||
			indices.intersectionCount(&withReason) > 0 {
			return errors.New("the reasons are not of what was abandoned")
		}
		withReason.merge(&indices)
		comp.reasons = append(comp.reasons, abandonedGroup{a.Gate, a.Reason, indices})
	}

	if withReason.count != comp.abandoned.count {
		return errors.New("indices are abandoned without a reason")
	}
	b.round.components = append(b.round.components, comp)
	return nil
}

// restoreAttempts rebuilds attempts from their records, which must ascend and have disjoint, reserved indices.
func restoreAttempts(records []attemptRecord, reserved uint64) (restored attempts, err error) {
	var seen set
	previous := 0
	for _, a := range records {
		if a.Attempt <= previous || a.Indices.Count() == 0 {
			return nil, errors.New("the attempts are out of order")
		}
		indices := a.Indices.set
		if indices.intersectionCount(&seen) > 0 || indices.end() > reserved {
			return nil, errors.New("the attempts overlap, or are of indices that have none")
		}

		previous = a.Attempt
		seen.merge(&indices)
		restored = append(restored, attemptIndices{a.Attempt, indices})
	}
	return restored, nil
}

// addModel adds a model line. r.Sealed lists positions in r.Versions, in the order in which they were sealed.
func (b *builder) addModel(r *modelRecord) error {
	if b.s.models[r.Line] != nil {
		return errOrder
	}

	l := &modelLine{positions: map[string]int{}, versions: r.Versions, sealed: r.Sealed}
	for i, v := range r.Versions {
		if _, ok := l.positions[v.Version]; ok {
			return fmt.Errorf("model version %q is there twice", v.Version)
		}
		l.positions[v.Version] = i
	}

	for _, i := range r.Sealed {
		if i < 0 || i >= len(l.versions) || l.versions[i].Sealed {
			return errors.New("the order of sealing is broken")
		}
		l.versions[i].Sealed = true
	}
	b.s.models[r.Line] = l
	return nil
}

// addChange appends a change to the catalogue. The record only names a space or round, which an earlier record added.
func (b *builder) addChange(r *changeRecord) error {
	// A record without a sequence follows directly on the previous change.
	c := loop.Change{Sequence: cmp.Or(r.Sequence, b.s.sequence+1), At: r.At}
	if c.Sequence <= b.s.sequence {
		return errOrder
	}

	switch {
	case r.Space != "":
		v, ok := versionAt(b.s.spaces[r.Space], r.SpaceVersion)
		if !ok {
			return fmt.Errorf("change %d is of a space that is not there", c.Sequence)
		}
		c.Space = v.Space
	case r.RoundCampaign != "":
		campaign := b.s.campaigns[r.RoundCampaign]
		if campaign == nil || campaign.round(r.RoundNumber) == nil || campaign.round(r.RoundNumber).sequence != 0 {
			return fmt.Errorf("change %d is of a round that is not there", c.Sequence)
		}

		// A round's record lacks its sequence and time, which come from this change.
		opened := campaign.round(r.RoundNumber)
		opened.sequence = c.Sequence
		opened.openedAt = c.At
		c.Round = opened.decided
	case r.Part != nil && r.First > 0: // a compaction
		if r.Last < r.First || r.Last >= c.Sequence || len(r.Part.Void) > 0 {
			return fmt.Errorf("change %d replaces what is no run of parts", c.Sequence)
		}
		c.Replace = &loop.Replace{
			First: r.First,
			Last:  r.Last,
			Part:  loop.Part{Kind: loop.PartKind(r.Part.Kind), Space: r.Part.Space, Object: loop.Object(r.Part.Object)},
		}
	case r.Part != nil:
		c.Part = &loop.Part{
			Kind:   loop.PartKind(r.Part.Kind),
			Space:  r.Part.Space,
			Object: loop.Object(r.Part.Object),
			Void:   r.Part.Void,
		}
	case r.Assets != nil:
		c.Assets = r.Assets
	case r.Trial != nil:
		c.Trial = r.Trial
	case r.Withdrawn != nil:
		c.Withdrawn = r.Withdrawn
	case r.Void != nil:
		if _, ok := b.s.Part(r.Void.Reference); !ok {
			return fmt.Errorf("change %d voids rows of an unknown part", c.Sequence)
		}
		c.Void = &loop.Void{Reference: r.Void.Reference, Rows: r.Void.Rows}
	case r.Deleted != nil:
		c.Deleted = r.Deleted
	default:
		return fmt.Errorf("change %d is empty", c.Sequence)
	}

	b.s.appendChange(&c)
	return nil
}

// addKeys adds packed idempotency keys to their generation, the current or the previous one. Each takes packedKeySize
// bytes: the hash of the key, the hash of the request's body, and a sequence.
func (b *builder) addKeys(r *keysRecord) error {
	generation := &b.s.keys.current
	if r.Previous {
		generation = &b.s.keys.previous
	}
	if len(r.Uses)%packedKeySize != 0 || generation.uses.len()+len(r.Uses)/packedKeySize > b.s.keys.size {
		return errors.New("the keys do not fit")
	}
	if len(generation.positions) == 0 && len(r.Uses) >= keysPerRecord*packedKeySize {
		// Preallocate: the first record is full, so more will probably follow.
		generation.positions = make(map[[keyBytes]byte]int, min(b.s.keys.size, KeysPerGeneration))
	}

	for packed := range slices.Chunk(r.Uses, packedKeySize) {
		use := keyUse{
			key:      [keyBytes]byte(packed),
			body:     [keyBytes]byte(packed[keyBytes:]),
			sequence: binary.BigEndian.Uint64(packed[2*keyBytes:]),
		}
		if _, ok := generation.positions[use.key]; ok {
			return errors.New("a key is there twice")
		}
		generation.put(use)
	}
	return nil
}

func (b *builder) addDataset(r *datasetRecord) error {
	versions := b.s.datasets[r.Name]
	n := len(versions)
	if n > 0 && (versions[n-1].Version >= r.Version || versions[n-1].Campaign != r.Campaign) {
		return errOrder
	}

	// A version is exactly one of these: a campaign's, imported, or a mixture.
	imported := r.Import != nil
	mixture := len(r.Sources) > 0
	ofCampaign := r.Campaign != ""
	if ofCampaign == (imported || mixture) || (imported && mixture) {
		return errors.New("a dataset is neither a campaign's nor imported nor mixed")
	}

	if r.Shared == nil { // an earlier encoding version has whole selections
		r.Shared, r.Selection = sharedWithLatest(r.Selection, versions)
	}

	// The shared beginning has been validated with its own version, but the rest must follow its last component.
	beginning, ok := r.Shared.in(versions)
	if !ok {
		return errors.New("a dataset's selection refers to components that the previous version lacks")
	}
	lastShared := beginning[max(0, len(beginning)-1):]
	selections := [][]Selected{slices.Concat(lastShared, r.Selection), r.Advisory}
	for _, x := range r.Sources {
		selections = append(selections, x.Source.Selection, x.Advisory)
	}

	for _, selection := range selections {
		for i, x := range selection {
			if x.Indices.Count() == 0 || (i > 0 && compareSelected(selection[i-1], x) >= 0) {
				return errors.New("a dataset's selection has an empty, duplicate or unsorted entry")
			}
		}
	}

	reuseIndices(r.Selection, versions)
	r.Selection = appendSelection(beginning, r.Selection)
	v := &DatasetVersion{
		Name:        r.Name,
		Version:     r.Version,
		Campaign:    r.Campaign,
		Split:       splitOf(r.Selection),
		Samples:     uint64(r.Manifest.Rows),
		Manifest:    loop.Object(r.Manifest),
		Addresses:   loop.Object(r.Addresses),
		Sequence:    r.Sequence,
		At:          r.At,
		Selection:   r.Selection,
		Advisory:    r.Advisory,
		Import:      r.Import,
		Sources:     r.Sources,
		Owner:       r.Owner,
		Reason:      r.Reason,
		Withdrawn:   r.Withdrawn,
		Retired:     r.Retired,
		Revise:      r.Revise,
		Revised:     r.Revised,
		Audit:       r.Audit,
		Base:        r.Base,
		Erasures:    r.Erasures,
		Provenances: r.Provenances,
		Expired:     r.Expired,
	}

	for _, x := range r.Sources { // a mixture takes its split from its sources
		v.Split = splitOf(x.Source.Selection)
	}

	// The record lists its packs as positions in the table.
	for i := range r.Packs.All() {
		if i >= uint64(len(b.packs)) {
			return errors.New("a pack is not in the table")
		}
		v.Packs = append(v.Packs, b.packs[i])
	}
	b.s.datasets[r.Name] = append(versions, v)
	b.s.referenceDataset(v)
	return nil
}

func (b *builder) addNode(n *Node) error {
	if _, ok := b.s.nodes[n.Name]; ok {
		return errOrder
	}
	if rejection := n.check(); rejection != nil {
		return rejection
	}
	b.s.nodes[n.Name] = *n
	return nil
}

// finish runs the checks that need the complete state.
func (b *builder) finish() (*State, error) {
	if b.s == nil {
		return nil, errors.New("there is no header")
	}

	for name, c := range b.s.campaigns {
		for n, r := range c.rounds {
			if r.sequence == 0 || len(r.components) != len(r.decided.Round.Components) {
				return nil, fmt.Errorf("round %d of %q is incomplete", n+1, name)
			}
		}
	}

	if b.s.version < Experiments {
		b.s.migrateExperiments()
	}
	return b.s, nil
}

func (b *builder) addWorker(w *SteeredWorker) error {
	_, known := b.s.workers[w.Name]
	if known || w.Version < 1 || w.To < WorkerFree || w.To > WorkerDraining || len(b.s.workers) >= maxSteeredWorkers {
		return fmt.Errorf("worker %q is there twice, or as it never was", w.Name)
	}
	b.s.workers[w.Name] = *w
	return nil
}
