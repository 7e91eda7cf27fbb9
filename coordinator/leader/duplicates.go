package leader

import (
	"encoding/binary"
	"errors"
	"fmt"
	"iter"
	"slices"

	"hone/coordinator/state"
	"hone/dataset/media/quality/fingerprint"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/sample"
)

// DedupPass describes one pass over a campaign's unchecked samples (C28). The duplicates gate only computes a sample's
// fingerprint: hashes that are close for similar samples. After the commit, a pass compares the fingerprint with those
// of the samples kept so far, and withdraws the sample if it matches one. Samples are selected by the sequence of their
// commit, in the range (After, Through].
type DedupPass struct {
	// Kept selects the samples that earlier passes kept, and Unchecked those that this pass checks.
	Kept, Unchecked loop.FingerprintQuery
	// IsProbe is set for a pass over an unfinished round. Which copy it keeps depends on timing, so it must record nothing
	// but [Deduplicator.Pause].
	IsProbe bool

	// campaign is as it was when the pass began. A withdrawal after its LastRevoke may have removed a kept sample, and so
	// makes the pass's commands stale.
	campaign *state.Campaign
	// committed counts the committed samples of each split of each round.
	committed map[split]uint64
}

// split identifies the samples of one domain in one round.
type split struct {
	round  int
	domain sample.Domain
}

// passOf returns a campaign's next pass: the one that a previous leader recorded in part, or else a new one.
func passOf(s *state.State, campaign *state.Campaign) *DedupPass {
	name := campaign.Campaign.Name
	dedup := s.Deduplication(name)
	p := &DedupPass{campaign: campaign, committed: map[split]uint64{}}
	p.Kept = loop.FingerprintQuery{
		Space:    campaign.Campaign.Space,
		Campaign: name,
		Through:  dedup.Checked,
		AtLeast:  s.Sequence(),
	}

	// The unchecked samples follow the kept ones. An interrupted pass must cover the same range again.
	p.Unchecked = p.Kept
	p.Unchecked.After = dedup.Checked
	p.Unchecked.Through = dedup.Committed
	if dedup.Partial != 0 {
		p.Unchecked.Through = dedup.Partial
	}

	for _, round := range s.Rounds(name) {
		for _, component := range round.Components {
			p.committed[split{round.Decided.Round.Number, component.Domain}] += component.Committed
		}
	}
	return p
}

// Deduplicator performs one pass. It does not use the Leader, so it needs no lock. Call Check, and then Next and Recorded
// until the command has no More.
//
// A pass may be abandoned at any point. The next one finds the samples that it had kept in the index, and keeps them.
type Deduplicator struct {
	pass  *DedupPass
	index *RunIndex
	// BatchSize is the number of samples that are checked together. Each batch becomes a run.
	BatchSize int

	// A match knows a sample by a 64-bit ID. groups lists the distinct sample names with Index set to 0, and positions is
	// its inverse. An ID is position*sample.MaxQuota + Name.Index.
	groups    []loop.Name
	positions map[loop.Name]uint64
	// lastRevoke starts as the pass's, and then follows the withdrawals that the pass itself makes.
	lastRevoke uint64

	stats PassStats
	// found lists the duplicates that are not yet recorded, and bySplit counts all duplicates of the pass.
	found   []match
	bySplit map[split]uint64
	// replacements counts the checked samples of a later attempt, and repeatedReplacements the duplicates among them.
	replacements, repeatedReplacements int
	// inLastCommand is how many of found the last command took.
	inLastCommand int
}

// NewDeduplicator begins a pass.
func NewDeduplicator(pass *DedupPass, index *RunIndex) *Deduplicator {
	return &Deduplicator{
		pass:       pass,
		index:      index,
		BatchSize:  fingerprint.MaxRun,
		positions:  map[loop.Name]uint64{},
		lastRevoke: pass.campaign.LastRevoke,
		bySplit:    map[split]uint64{},
	}
}

// PassStats counts the samples of a pass. Truncated counts the searches that left out part of a dense cluster. If the
// pass checks texts that a later version of the gate hashed, OlderTexts is the number of indexed texts that version 1
// hashed. Rebuilt is set if the index had to be rebuilt.
type PassStats struct {
	Checked, Duplicates, Truncated, OlderTexts int
	Rebuilt                                    bool
}

// match is the compact form of a Duplicate: a collapsed generator may produce millions.
type match struct {
	sample, kept uint64
	distance     uint8
	exact        bool
}

// Duplicate is a sample that matches a kept one.
type Duplicate struct {
	Name, Kept loop.Name
	Exact      bool
	// Distance is the number of bits in which the hashes differ.
	Distance int
}

// Reason is the text of the duplicate's verdict.
func (d *Duplicate) Reason() string {
	if d.Exact {
		return "an exact copy of " + d.Kept.Key()
	}
	return fmt.Sprintf("a near duplicate of %s: %d of %d bits differ", d.Kept.Key(), d.Distance, fingerprint.HashBits)
}

// Fingerprints yields the samples that a query selects, in its order. An error is the last item.
type Fingerprints func(loop.FingerprintQuery) iter.Seq2[loop.Fingerprinted, error]

// Check finds the duplicates among the unchecked samples, and adds the others to the index. It first rebuilds the
// index if that lacks kept samples.
func (d *Deduplicator) Check(samples Fingerprints) error {
	keepAll := func(_ *state.DuplicateIndex, batch []fingerprint.Entry) ([]fingerprint.Entry, error) {
		return batch, nil
	}
	if index := d.index.Store.Index(); index.Through < d.pass.Kept.Through {
		d.stats.Rebuilt = true
		if err := d.index.discard(&index); err != nil {
			return err
		}
		if err := d.addToIndex(samples, d.pass.Kept, keepAll); err != nil {
			return err
		}
	}

	if d.pass.campaign.Campaign.AllowsRepeats() { // the samples were committed before it did
		return d.addToIndex(samples, d.pass.Unchecked, keepAll)
	}
	return d.addToIndex(samples, d.pass.Unchecked, d.checkBatch)
}

// addToIndex reads samples in batches, and stores those that keep returns. The last batch completes the index up to the
// end of the query.
func (d *Deduplicator) addToIndex(
	samples Fingerprints,
	q loop.FingerprintQuery,
	keep func(*state.DuplicateIndex, []fingerprint.Entry) ([]fingerprint.Entry, error),
) error {
	var batch []fingerprint.Entry
	expected := d.index.Store.Index().Updates
	flush := func(isLast bool) error {
		// A purge may have found a damaged run, and discarded what earlier batches had added.
		index := d.index.Store.Index()
		if index.Updates != expected || index.Through < q.After {
			return errIndexChanged
		}
		expected++

		kept, err := keep(&index, batch)
		if err != nil {
			return err
		}

		batch = batch[:0]
		if isLast {
			return d.index.add(&index, kept, q.Through)
		}
		return d.index.add(&index, kept, index.Through)
	}

	var previous loop.Name
	for sample, err := range samples(q) {
		if err != nil {
			return err
		}
		f, err := fingerprint.Decode(sample.Fingerprint)
		if err != nil {
			return fmt.Errorf("sample %s: %w", sample.Name.Key(), err)
		}
		if sample.Name == previous {
			return fmt.Errorf("the view lists sample %s twice", sample.Name.Key())
		}
		previous = sample.Name

		if len(batch) == d.BatchSize {
			if err := flush(false); err != nil {
				return err
			}
		}
		content := binary.BigEndian.Uint64(sample.Digest[:])
		batch = append(batch, fingerprint.Entry{Fingerprint: f, Name: sample.Name, Content: content})
	}
	return flush(true)
}

var errIndexChanged = errors.New("a purge has changed the index meanwhile")

// checkBatch notes the duplicates of a batch, and returns the samples to add to the index.
func (d *Deduplicator) checkBatch(index *state.DuplicateIndex, entries []fingerprint.Entry) ([]fingerprint.Entry, error) {
	d.stats.Checked += len(entries)
	d.replacements += lists.Count(entries, func(e fingerprint.Entry) bool { return e.Name.Attempt > 0 })
	hasNewerTexts := slices.ContainsFunc(entries, func(e fingerprint.Entry) bool { return e.Tone == fingerprint.TextTone })

	stored := 0
	for _, run := range index.Runs {
		stored += run.Samples
	}

	batch := fingerprint.NewBatch(entries, stored, d.index.Withdrawn)
	olderTexts := 0
	for _, run := range index.Runs {
		err := d.index.read(index, run, func(opened *fingerprint.Run) error {
			olderTexts += opened.OlderTexts
			return batch.Search(opened)
		})
		if err != nil {
			return nil, err
		}
	}
	if hasNewerTexts {
		d.stats.OlderTexts = olderTexts
	}

	fresh, truncated := batch.Decide(func(duplicate fingerprint.Duplicate) {
		d.stats.Duplicates++
		if duplicate.Name.Attempt > 0 {
			d.repeatedReplacements++
		}
		d.bySplit[split{duplicate.Name.Round, duplicate.Name.Domain}]++
		d.found = append(d.found, match{
			sample:   d.id(duplicate.Name),
			kept:     d.id(duplicate.Kept),
			distance: uint8(duplicate.Distance),
			exact:    duplicate.Exact,
		})
	})
	d.stats.Truncated += truncated
	return fresh, nil
}

// Stats returns the counts of the current pass.
func (d *Deduplicator) Stats() PassStats { return d.stats }

// Next returns the next command, and up to limit duplicates. The caller adds their rows and verdicts to the command.
func (d *Deduplicator) Next(limit int) (state.Deduplicate, []Duplicate) {
	q := &d.pass.Unchecked
	command := state.Deduplicate{
		Campaign:   q.Campaign,
		After:      q.After,
		Through:    q.Through,
		LastRevoke: d.lastRevoke,
		More:       len(d.found) > limit,
	}
	if len(d.found) == d.stats.Duplicates { // none is recorded yet, so this is the first command
		command.Halt = d.collapseReason()
	}

	d.inLastCommand = min(limit, len(d.found))
	duplicates := lists.Map(d.found[:d.inLastCommand], d.duplicate)
	return command, duplicates
}

// Recorded notes that a command from Next was applied.
func (d *Deduplicator) Recorded(event state.Deduplicated) {
	d.found = d.found[d.inLastCommand:]
	d.lastRevoke = event.LastRevoke
}

// Pause returns the result of a probe: the command that pauses the campaign, or nil.
func (d *Deduplicator) Pause() *state.SteerCampaign {
	reason := d.collapseReason()
	if reason == "" {
		return nil
	}
	return &state.SteerCampaign{
		Campaign: d.pass.Unchecked.Campaign,
		To:       state.Paused,
		Author:   state.SystemAuthor,
		Version:  d.pass.campaign.Steered.Version(),
		Reason:   reason,
	}
}

// minRepeatedReplacements is the number of repeated replacements below which chance may be the cause.
const minRepeatedReplacements = 8

// collapseReason returns the reason to pause the campaign, or "". It is paused if several samples, and more than half,
// of one split of a round are duplicates: most replacements would be duplicates, too. A campaign that has not asked for
// the gate duplicates is also paused if most replacements are, because it would lose the scenarios that cannot vary.
func (d *Deduplicator) collapseReason() string {
	const copies = "%d of the %d %s are copies (%s is %s): make the generator use each sample's seed; " + loop.MayRepeatRemedy
	hasGate := slices.Contains(d.pass.campaign.Campaign.Gates, loop.DuplicatesGate)
	for _, m := range d.found {
		name := d.name(m.sample)
		key := split{name.Round, name.Domain}
		n := d.bySplit[key]
		if n <= 1 || 2*n <= d.pass.committed[key] {
			continue
		}

		example := d.duplicate(m)
		samples := fmt.Sprintf("%s samples of round %d", key.domain, key.round)
		if !hasGate {
			return fmt.Sprintf(copies, n, d.pass.committed[key], samples, name.Key(), example.Reason())
		}
		return fmt.Sprintf(
			"gate %s rejected %d of the %d %s (%s is %s): make the generator use each sample's seed; "+
				"if the samples are meant to be alike, set the gate's parameters members, within or near",
			loop.DuplicatesGate, n, d.pass.committed[key], samples, name.Key(), example.Reason())
	}

	if hasGate || d.repeatedReplacements < minRepeatedReplacements || 2*d.repeatedReplacements <= d.replacements {
		return ""
	}
	example := d.duplicate(d.found[len(d.found)-1])
	return fmt.Sprintf(copies, d.repeatedReplacements, d.replacements, "replacements", example.Name.Key(), example.Reason())
}

func (d *Deduplicator) duplicate(m match) Duplicate {
	return Duplicate{Name: d.name(m.sample), Kept: d.name(m.kept), Exact: m.exact, Distance: int(m.distance)}
}

// id packs a sample's name into an ID, and name unpacks it: see Deduplicator.groups.
func (d *Deduplicator) id(name loop.Name) uint64 {
	group := name
	group.Index = 0
	position, known := d.positions[group]
	if !known {
		position = uint64(len(d.groups))
		d.groups = append(d.groups, group)
		d.positions[group] = position
	}
	return position*sample.MaxQuota + name.Index
}

func (d *Deduplicator) name(id uint64) loop.Name {
	name := d.groups[id/sample.MaxQuota]
	name.Index = id % sample.MaxQuota
	return name
}
