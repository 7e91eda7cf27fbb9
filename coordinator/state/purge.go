package state

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"

	"hone/internal/lists"
	"hone/loop"
)

// Purging is the second step of a deletion (delete.go): garbage collection removes the deleted bytes from the lake, and
// records its progress here. A pack (an archive of samples) with erased samples is rewritten under a new key, with
// those samples overwritten. Rows and dataset versions keep the old key, which is forwarded to the new one. A pack that
// cannot be rewritten is set aside, and the deletions whose data it may hold stay unpurged.
//
// Deletions are numbered from 1. External data, such as an imported dataset, may be personal. An evidence object holds
// the counts from which a round was decided.

// retention holds the deletions, and what garbage collection has done or must still do for them (C35).
type retention struct {
	// deletions only grows or is replaced, so snapshots share it.
	deletions []Deletion
	// The data of the deletions 1 to purgedThrough has left the lake, except for packs set aside.
	purgedThrough int
	// lastExternalPurge is a sequence. Views and caches that are older hold copies of the purged data.
	lastExternalPurge uint64
	// erasing holds, by pack, the samples that must still be overwritten. forwarded maps the key of a rewritten pack to
	// that of its successor, in which the other samples have the same offsets.
	erasing   map[string][]loop.Address
	forwarded map[string]string
	// releasedEvidence is derived: the keys of the evidence objects that deletions have released.
	releasedEvidence map[string]bool
	// unfinished lists the requests that have not ended: see TrackDeletion. The slice is replaced, never modified.
	unfinished []Deletion
}

func newRetention() retention {
	return retention{
		erasing:          map[string][]loop.Address{},
		forwarded:        map[string]string{},
		releasedEvidence: map[string]bool{},
	}
}

// snapshot returns a copy to encode. It omits releasedEvidence, which is not stored.
func (r *retention) snapshot() retention {
	return retention{
		deletions:         r.deletions,
		purgedThrough:     r.purgedThrough,
		lastExternalPurge: r.lastExternalPurge,
		erasing:           maps.Clone(r.erasing),
		forwarded:         maps.Clone(r.forwarded),

		unfinished: r.unfinished,
	}
}

// record appends a deletion, and notes the evidence objects that it releases.
func (r *retention) record(d Deletion) {
	r.deletions = append(r.deletions, d)
	for _, key := range d.Evidence {
		r.releasedEvidence[key] = true
	}
}

// awaitsRemoval reports whether a deletion has marked an object for removal, although rounds or versions may still name
// its key.
func (r *retention) awaitsRemoval(key string) bool {
	return r.releasedEvidence[key] || r.forwarded[key] != "" || r.erasing[key] != nil
}

// TrackDeletion records that the leader has begun to search for the data of a deletion or, with Ended, that it has
// rejected the request. A request that is neither rejected nor applied stays listed as unfinished. The user's filter is
// never stored, so a later request of the same kind, name and reason counts as its repetition. Result: DeletionTracked.
type TrackDeletion struct {
	Kind   DeletionKind `cbor:"1,keyasint"`
	Name   string       `cbor:"2,keyasint,omitempty"`
	Author string       `cbor:"3,keyasint,omitempty"`
	Reason string       `cbor:"4,keyasint"`
	Ended  bool         `cbor:"5,keyasint,omitempty"`
}

// trackDeletion removes an earlier entry for the same request and, unless the request has ended, lists it again.
func (s *State) trackDeletion(c *TrackDeletion) Event {
	if refusal := checkAuthorAndReason(c.Author, c.Reason); refusal != nil {
		return *refusal
	}

	d := Deletion{
		At:     s.logTime,
		Kind:   c.Kind,
		Name:   c.Name,
		Author: c.Author,
		Reason: c.Reason,
	}
	repeated := s.retention.finishTracked(&d)
	if !c.Ended {
		s.retention.unfinished = append(s.retention.unfinished, d)
	}
	return DeletionTracked{Repeated: repeated}
}

// DeletionTracked is the result of TrackDeletion. Repeated is set if such a request was listed before.
type DeletionTracked struct{ Repeated bool }

func (DeletionTracked) event() {}

// finishTracked removes the unfinished request that d repeats, and reports whether there was one.
func (r *retention) finishTracked(d *Deletion) bool {
	before := len(r.unfinished)
	r.unfinished = slices.DeleteFunc(slices.Clone(r.unfinished), func(begun Deletion) bool {
		return begun.Kind == d.Kind && begun.Name == d.Name && begun.Reason == d.Reason
	})
	return len(r.unfinished) < before
}

// BegunDeletions returns the requests that are running or were interrupted. Their spaces are unknown, so a partial
// state ([State.VisibleTo]) has none.
func (s *State) BegunDeletions() []Deletion {
	if s.Partial() {
		return nil
	}
	return s.retention.unfinished
}

// Purge records a step in removing deleted data from the lake (C35). The command is idempotent. Result: Purged.
//
//	fields set                       step
//	Pack, Rewritten, Erased, Unused  forwards one pack to its rewritten copy
//	none                             drops the parts that have no live row
//	Through, Since, SetAside         drops those parts too, and marks deletions as purged
type Purge struct {
	// Pack was rewritten as Rewritten, with the first Erased of its erased samples overwritten. Rewritten is empty if
	// the pack no longer exists.
	Pack      string `cbor:"1,keyasint,omitempty"`
	Rewritten string `cbor:"2,keyasint,omitempty"`
	Erased    int    `cbor:"3,keyasint,omitempty"`
	// Through, if not 0, states that the lake holds nothing more of the deletions up to that number.
	Through int `cbor:"4,keyasint,omitempty"`
	// Since is the time of a state that no longer referenced any of their data.
	Since int64 `cbor:"5,keyasint,omitempty"`
	// Unused is set if Pack has no erased samples, and was rewritten without those that no row and no version refers
	// to.
	Unused bool `cbor:"6,keyasint,omitempty"`
	// SetAside are the exceptions to Through: the packs that could not be rewritten.
	SetAside []SetAsidePack `cbor:"7,keyasint,omitempty"`
}

// SetAsidePack is a pack that a purge could not rewrite.
type SetAsidePack struct {
	Key string `cbor:"1,keyasint"`
	// Unused is set if it has unused samples, which may be copies of any erased one.
	Unused bool `cbor:"2,keyasint,omitempty"`
}

// mayHold reports whether the pack may hold data of a deletion.
func (p SetAsidePack) mayHold(d *Deletion) bool {
	if d.Kind != DeleteSamples && d.Kind != DeleteAssets {
		return false
	}
	packsUnknown := len(d.Packs) == 0 // earlier releases did not record them
	return p.Unused || packsUnknown || slices.Contains(d.Packs, p.Key)
}

// Purged is the result of Purge.
type Purged struct{}

func (Purged) event() {}

// purge applies one of the steps of [Purge].
func (s *State) purge(c *Purge) Event {
	r := &s.retention
	if c.Pack != "" {
		return s.forward(c)
	}
	if c.Through < 0 || c.Through > len(r.deletions) {
		return *refused(Invalid, "through", "there is no deletion %d", c.Through)
	}

	s.dropParts(s.emptyParts())

	// External data may be personal, and must leave the files of the nodes' views too.
	newlyPurged := r.deletions[min(r.purgedThrough, c.Through):c.Through]
	if slices.ContainsFunc(newlyPurged, func(d Deletion) bool { return d.External }) {
		// [State.Changes] reports lastExternalPurge with every change, and a view that sees a new value is rebuilt from
		// the first change. So the old Deleted changes can go. The empty one gives the views a change to read.
		s.removeChanges(func(change *loop.Change) bool { return change.Deleted != nil })
		r.lastExternalPurge = s.addChange(loop.Change{Deleted: &loop.Deleted{}})
	}

	r.markPurged(c)
	return Purged{}
}

// emptyParts returns the references of the parts whose rows are all void.
func (s *State) emptyParts() (empty []uint64) {
	for _, reference := range lists.SortedKeys(s.void) {
		if change, ok := s.findChange(reference); ok && s.liveRows(change) == 0 {
			empty = append(empty, reference)
		}
	}
	return empty
}

// markPurged marks each deletion up to c.Through as purged, unless a pack that was set aside may still hold its data.
func (r *retention) markPurged(c *Purge) {
	r.deletions = slices.Clone(r.deletions)
	for i := range c.Through {
		d := &r.deletions[i]
		if d.Purged(r.purgedThrough) {
			continue
		}

		d.SetAside = nil
		for _, pack := range c.SetAside {
			if pack.mayHold(d) {
				d.SetAside = append(d.SetAside, pack.Key)
			}
		}
		if len(d.SetAside) == 0 {
			d.Rewritten = c.Since
			d.Packs = nil
		}
	}
	r.purgedThrough = max(r.purgedThrough, c.Through)
}

// forward records that a pack was rewritten without its erased samples. The command is stale if more samples of the
// pack were erased during the rewrite.
func (s *State) forward(c *Purge) Event {
	r := &s.retention
	switch pending := r.erasing[c.Pack]; {
	case r.forwarded[c.Pack] != "", pending == nil && !c.Unused: // a duplicate: forwarded already, or nothing to erase
		return Purged{}
	case len(pending) != c.Erased:
		return *refused(Stale, "erased", "%d samples of %s are erased by now, not %d", len(pending), c.Pack, c.Erased)
	}

	if c.Rewritten != "" {
		// finalKey validates a key, and returns the epoch under which its object was put; s.epoch is the open one.
		// Only a pack of a closed epoch is forwarded, so forwarding has no cycles.
		if epoch, rejection := s.finalKey("pack", c.Pack); rejection != nil || epoch == s.epoch {
			return *refused(Invalid, "pack", "%q is not a pack of a closed epoch", c.Pack)
		}

		epoch, rejection := s.finalKey("rewritten", c.Rewritten)
		if rejection != nil {
			return *rejection
		}
		if epoch < s.epoch {
			return *refused(EpochClosed, "rewritten", "%q is of epoch %d, which is closed", c.Rewritten, epoch)
		}
		r.forwarded[c.Pack] = c.Rewritten
	}

	delete(r.erasing, c.Pack)
	return Purged{}
}

// liveRows returns the number of rows that count in the part of a change.
func (s *State) liveRows(c *loop.Change) uint64 {
	rows := uint64(partOf(c).Object.Rows)
	if void := s.void[c.Sequence]; void != nil {
		rows -= void.GetCardinality()
	}
	return rows
}

// dropParts removes parts from the catalogue, and tells the views that have loaded them.
func (s *State) dropParts(references []uint64) {
	dropped := map[uint64]bool{}
	for _, reference := range references {
		change, _ := s.findChange(reference)
		delete(s.void, reference) // first, so that describePart does not list the void rows
		part := s.describePart(change)
		dropped[reference] = true
		s.releaseKey(part.Part.Object.Key)
		s.addChange(loop.Change{Deleted: &loop.Deleted{
			Kind:  part.Part.Kind,
			Space: part.Part.Space,
			First: part.First,
			Last:  part.Last,
		}})
	}

	if len(dropped) > 0 {
		s.removeChanges(func(c *loop.Change) bool {
			return dropped[c.Sequence] || (c.Void != nil && dropped[c.Void.Reference])
		})
	}
}

// Deletions returns all deletions, oldest first, and how many of them are purged from the lake. The slice must not be
// modified.
func (s *State) Deletions() (all []Deletion, purged int) {
	return slices.Clip(s.retention.deletions), s.retention.purgedThrough
}

// LastExternalPurge returns the sequence of the last purge of data that may be personal, or 0.
func (s *State) LastExternalPurge() uint64 { return s.retention.lastExternalPurge }

// DeletionByID returns the deletion that a request has made.
func (s *State) DeletionByID(id string) (Deletion, bool) {
	return lists.First(s.retention.deletions, func(d Deletion) bool { return d.ID == id })
}

// AssetDeletion returns the deletion that removed an asset's bytes, or nil.
func (s *State) AssetDeletion(asset loop.Digest) *Deletion {
	return lists.Find(s.retention.deletions, func(d *Deletion) bool { return slices.Contains(d.Assets, asset) })
}

// PendingErasures returns, for each pack that must be rewritten, its erased samples. The slices must not be modified.
func (s *State) PendingErasures() map[string][]loop.Address { return maps.Clone(s.retention.erasing) }

// Forwarded returns the key under which a pack's samples are stored now. Any other key is returned unchanged.
func (s *State) Forwarded(key string) string {
	for s.retention.forwarded[key] != "" {
		key = s.retention.forwarded[key]
	}
	return key
}

// EvidenceDeleted reports whether an evidence object was released because it counted deleted rows.
func (s *State) EvidenceDeleted(key string) bool { return s.retention.releasedEvidence[key] }

// deletedVersions calls visit with every deleted dataset version, oldest deletion first.
func (s *State) deletedVersions(visit func(DatasetName, *Deletion)) {
	for i := range s.retention.deletions {
		// A deletion of samples does not remove the dataset versions that it lists.
		if d := &s.retention.deletions[i]; d.Kind != DeleteSamples {
			for _, name := range d.Datasets {
				visit(name, d)
			}
		}
	}
}

// PublishedVersions counts the versions of all datasets, including deleted ones.
func (s *State) PublishedVersions() (n int) {
	for _, versions := range s.datasets {
		n += len(versions)
	}
	s.deletedVersions(func(DatasetName, *Deletion) { n++ })
	return n
}

// LastVersion returns a dataset's highest version number, or 0. It includes deleted versions, whose numbers are never
// used again (I8).
func (s *State) LastVersion(name string) int {
	latest, _ := s.Dataset(name, 0)
	last := latest.Version
	s.deletedVersions(func(v DatasetName, _ *Deletion) {
		if v.Name == name {
			last = max(last, v.Version)
		}
	})
	return last
}

// LastVersion is like [State.LastVersion].
func (f *Snapshot) LastVersion(name string) int { return f.state.LastVersion(name) }

// DeletionOf returns the deletion that removed a dataset version or, for version 0, any version of the dataset. It
// returns nil if there is none.
func (s *State) DeletionOf(name string, version int) (found *Deletion) {
	s.deletedVersions(func(v DatasetName, d *Deletion) {
		if v.Name == name && (version == 0 || v.Version == version) {
			found = d
		}
	})
	return found
}

// DatasetNotFound returns the error for a dataset version that is missing or deleted.
func (s *State) DatasetNotFound(name string, version int) *Refused {
	label := name
	if version != 0 {
		label = DatasetName{name, version}.String()
	}
	if d := s.DeletionOf(name, version); d != nil {
		return refused(NotFound, "dataset", "dataset %s was deleted%s", label, d.attribution())
	}
	return refused(NotFound, "dataset", "there is no dataset %s", label)
}

// CampaignNotFound returns the error for a campaign that is missing or deleted.
func (s *State) CampaignNotFound(name string) *Refused {
	for i := range s.retention.deletions {
		if d := &s.retention.deletions[i]; d.Kind == DeleteCampaign && d.Name == name {
			return refused(NotFound, "campaign", "campaign %q was deleted%s", name, d.attribution())
		}
	}
	return notFound("campaign", name)
}

// attribution returns the end of the sentence "… was deleted": the author, if known, and the reason.
func (d *Deletion) attribution() string {
	if d.Author == "" {
		return ": " + d.Reason
	}
	return " by " + d.Author + ": " + d.Reason
}

// retentionRecord is the stored form of retention. It follows the records of the deletions.
type retentionRecord struct {
	Purged    int               `cbor:"1,keyasint,omitempty"`
	Rebuilt   uint64            `cbor:"2,keyasint,omitempty"`
	Erasing   []loop.Address    `cbor:"3,keyasint,omitempty"`
	Forwarded []forwardedRecord `cbor:"4,keyasint,omitempty"`
	Begun     []Deletion        `cbor:"5,keyasint,omitempty"`
}

type forwardedRecord struct {
	From string `cbor:"1,keyasint"`
	To   string `cbor:"2,keyasint"`
}

// retention writes the deletions and their progress to a snapshot; addDeletion and addRetention read them back.
func (e *emitter) retention(r *retention) {
	// The leader purges only for a deletion, so without one nothing is forwarded either.
	if len(r.deletions)+len(r.unfinished) == 0 {
		return
	}

	for i := range r.deletions {
		e.put(&record{Deletion: &r.deletions[i]})
	}

	stored := &retentionRecord{Purged: r.purgedThrough, Rebuilt: r.lastExternalPurge, Begun: r.unfinished}
	for _, pack := range lists.SortedKeys(r.erasing) {
		stored.Erasing = append(stored.Erasing, r.erasing[pack]...)
	}
	for _, pack := range lists.SortedKeys(r.forwarded) {
		stored.Forwarded = append(stored.Forwarded, forwardedRecord{pack, r.forwarded[pack]})
	}
	e.put(&record{Retention: stored})
}

func (b *builder) addDeletion(d *Deletion) error {
	if d.Number != len(b.s.retention.deletions)+1 {
		return errOrder
	}

	if c := b.s.campaigns[d.Name]; d.Kind == DeleteCampaign {
		if c == nil || len(c.rounds) > 0 {
			return fmt.Errorf("the deleted campaign %q is missing, or has rounds", d.Name)
		}
		c.deleted = true
	}
	b.s.retention.record(*d)
	return nil
}

func (b *builder) addRetention(stored *retentionRecord) error {
	r := &b.s.retention
	if stored.Purged < 0 || stored.Purged > len(r.deletions) {
		return errOrder
	}

	r.purgedThrough = stored.Purged
	r.lastExternalPurge = stored.Rebuilt
	r.unfinished = stored.Begun
	for _, a := range stored.Erasing {
		r.erasing[a.Key] = append(r.erasing[a.Key], a)
	}

	for _, f := range stored.Forwarded {
		fromEpoch, badFrom := b.s.finalKey("from", f.From)
		toEpoch, badTo := b.s.finalKey("to", f.To)
		if cmp.Or(badFrom, badTo) != nil || toEpoch <= fromEpoch {
			return errors.New("a pack is not forwarded to a later epoch")
		}
		r.forwarded[f.From] = f.To
	}
	return nil
}
