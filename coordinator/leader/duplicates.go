package leader

import (
	"fmt"

	"hone/coordinator/state"
	"hone/internal/lists"
	"hone/loop"
	"hone/media/quality/fingerprint"
)

// DedupPass describes one pass over a campaign's unchecked samples (C28). The duplicates gate only computes a sample's
// fingerprint: hashes that are close for similar samples. After the commit, a pass compares the fingerprint with those
// of the samples kept so far, and withdraws the sample if it matches one. Samples are selected by the sequence of their
// commit, in the range (After, Through].
type DedupPass struct {
	// Kept selects the samples that earlier passes kept, and Unchecked those that this pass checks.
	Kept, Unchecked loop.FingerprintQuery

	// lastRevoke is the campaign's last withdrawal of samples when the pass began. A later one may have removed a kept
	// sample, and so makes the pass's commands stale.
	lastRevoke uint64
	// committed counts the committed samples of each split of each round.
	committed map[split]uint64
}

// split identifies the samples of one domain in one round.
type split struct {
	round  int
	domain loop.Domain
}

// passOf returns a campaign's next pass: the one that a previous leader recorded in part, or else a new one.
func passOf(s *state.State, campaign *state.Campaign) *DedupPass {
	name := campaign.Campaign.Name
	dedup := s.Deduplication(name)
	p := &DedupPass{lastRevoke: campaign.LastRevoke, committed: map[split]uint64{}}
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

// Deduplicator performs the passes of one campaign, and keeps the index of its kept samples between them. It does not
// use the Leader, so it needs no lock. The zero value is ready. A pass is:
//
//	Begin; Keep for each sample of Pass.Kept, if Begin asks for them; Check for each sample of Pass.Unchecked, in the
//	order of loop.FingerprintQuery; then Next and Recorded, until the command has no More.
//
// A pass may be abandoned at any point. The next one then rebuilds the index.
type Deduplicator struct {
	index fingerprint.Index
	// byContent has the IDs of the kept samples, by a prefix of their digest. It finds identical samples whose
	// fingerprints differ, because the gate's version or parameters changed.
	byContent map[contentKey]uint64
	// The fingerprint index knows a sample by a 64-bit ID. groups lists the distinct sample names with Index set to 0,
	// and positions is its inverse. An ID is position*loop.MaxQuota + Name.Index.
	groups    []loop.Name
	positions map[loop.Name]uint64
	// If complete is set, the last pass was recorded in full. The index then holds the samples that were kept up to the
	// sequence checked, and some that were withdrawn since. lastRevoke starts as the pass's, and then follows the
	// withdrawals that the pass itself makes.
	complete            bool
	checked, lastRevoke uint64

	// olderTexts counts the kept text samples that version 1 of the duplicates gate hashed.
	olderTexts int

	pass  *DedupPass
	stats PassStats
	// found lists the duplicates that are not yet recorded, and bySplit counts all duplicates of the pass.
	found   []match
	bySplit map[split]uint64
	// inLastCommand is how many of found the last command took.
	inLastCommand int
}

// contentKey is a prefix of a sample's digest. Two of 50 million samples share one with a probability below 1e-4, and
// one of them is then generated again.
type contentKey [8]byte

// PassStats counts the samples of a pass. Truncated counts the searches that reached their step limit. If the pass
// checks texts that version 2 of the gate hashed, OlderTexts is the number of indexed texts that version 1 hashed.
type PassStats struct{ Checked, Duplicates, Truncated, OlderTexts int }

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

// Begin starts a pass. It reports whether the index must be rebuilt from DedupPass.Kept, as in a new term. withdrawn
// reports whether a sample is no longer committed; such a sample matches nothing.
func (d *Deduplicator) Begin(p *DedupPass, withdrawn func(loop.Name) bool) (rebuild bool) {
	if !d.complete || d.checked != p.Kept.Through {
		*d = Deduplicator{positions: map[loop.Name]uint64{}, byContent: map[contentKey]uint64{}}
		rebuild = p.Kept.Through > 0
	}

	d.lastRevoke = p.lastRevoke
	d.index.Removed = func(id uint64) bool { return withdrawn(d.name(id)) }
	d.complete = false
	d.pass = p
	d.stats = PassStats{}
	d.found = nil
	d.bySplit = map[split]uint64{}
	return rebuild
}

// Keep adds a sample that an earlier pass kept.
func (d *Deduplicator) Keep(sample loop.Fingerprinted) error {
	f, err := fingerprint.Decode(sample.Fingerprint)
	if err != nil {
		return fmt.Errorf("sample %s: %w", sample.Name.Key(), err)
	}
	d.keep(&f, &sample)
	return nil
}

// keep adds a sample to the index and to byContent.
func (d *Deduplicator) keep(f *fingerprint.Fingerprint, sample *loop.Fingerprinted) {
	id := d.id(sample.Name)
	d.index.Add(f, id)
	if !sample.Digest.IsZero() {
		d.byContent[contentKey(sample.Digest[:])] = id
	}

	// Only a text that version 1 of the gate hashed has a near-duplicate hash but no tone.
	if f.Near && f.Tone == (fingerprint.Tone{}) {
		d.olderTexts++
	}
}

// Check keeps a sample, unless it matches one that is already kept.
func (d *Deduplicator) Check(sample loop.Fingerprinted) error {
	hashes, err := fingerprint.Decode(sample.Fingerprint)
	if err != nil {
		return fmt.Errorf("sample %s: %w", sample.Name.Key(), err)
	}

	d.stats.Checked++
	if hashes.Tone == fingerprint.TextTone { // a text that version 2 of the gate hashed
		d.stats.OlderTexts = d.olderTexts
	}

	result := d.index.Search(&hashes)
	if id, found := d.byContent[contentKey(sample.Digest[:])]; found && !d.index.Removed(id) {
		result = fingerprint.Match{Found: true, ID: id, Exact: true}
	}
	if result.Truncated {
		d.stats.Truncated++
	}
	if !result.Found {
		d.keep(&hashes, &sample)
		return nil
	}
	if result.ID == d.id(sample.Name) {
		return fmt.Errorf("the view lists sample %s twice", sample.Name.Key())
	}

	d.stats.Duplicates++
	d.found = append(d.found, match{
		sample:   d.id(sample.Name),
		kept:     result.ID,
		distance: uint8(result.Distance),
		exact:    result.Exact,
	})
	d.bySplit[split{sample.Name.Round, sample.Name.Domain}]++
	return nil
}

// Len returns the number of fingerprints in the index.
func (d *Deduplicator) Len() int { return d.index.Len() }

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
func (d *Deduplicator) Recorded(command *state.Deduplicate, event state.Deduplicated) {
	d.found = d.found[d.inLastCommand:]
	d.lastRevoke = event.LastRevoke
	if !command.More {
		d.complete = true
		d.checked = command.Through
		d.found = nil
	}
}

// collapseReason returns the reason to pause the campaign, or "". It is paused if several samples, and more than half,
// of one split of a round are duplicates: most replacements would be duplicates, too.
func (d *Deduplicator) collapseReason() string {
	for _, m := range d.found {
		name := d.name(m.sample)
		key := split{name.Round, name.Domain}
		if n := d.bySplit[key]; n > 1 && 2*n > d.pass.committed[key] {
			example := d.duplicate(m)
			return fmt.Sprintf(
				"gate %s rejected %d of the %d %s samples of round %d (%s is %s): make the generator use each sample's seed; "+
					"if the samples are meant to be alike, set the gate's parameters members, within or near",
				loop.DuplicatesGate, n, d.pass.committed[key], key.domain, key.round, name.Key(), example.Reason())
		}
	}
	return ""
}

func (d *Deduplicator) duplicate(m match) Duplicate {
	return Duplicate{Name: d.name(m.sample), Kept: d.name(m.kept), Exact: m.exact, Distance: int(m.distance)}
}

// id packs a sample's name into an ID for the index, and name unpacks it: see Deduplicator.groups.
func (d *Deduplicator) id(name loop.Name) uint64 {
	group := name
	group.Index = 0
	position, known := d.positions[group]
	if !known {
		position = uint64(len(d.groups))
		d.groups = append(d.groups, group)
		d.positions[group] = position
	}
	return position*loop.MaxQuota + name.Index
}

func (d *Deduplicator) name(id uint64) loop.Name {
	name := d.groups[id/loop.MaxQuota]
	name.Index = id % loop.MaxQuota
	return name
}
