package state

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"io"
	"maps"
	"slices"

	"hone/internal/fault"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/sample"
)

// A snapshot consists of snapshotMagic, one byte with the active encoding version (C25), frames and a checksum. A frame
// is a record's length as an unsigned varint, followed by the record as CBOR; an empty frame ends the sequence. The
// checksum is the SHA-256 of everything before it, and doubles as the state's digest.
const snapshotMagic = "hone state\n"

// Snapshot is an immutable view of the state, from [State.Snapshot]. It may be encoded concurrently with Apply.
type Snapshot struct{ state State }

// Snapshot freezes the state. It copies no bitmaps; they are copied on write (C23).
func (s *State) Snapshot() *Snapshot {
	frozen := &Snapshot{*s}

	// Apply modifies these maps in place. Their values are immutable, append-only, or copied on write.
	frozen.state.spaces = maps.Clone(s.spaces)
	frozen.state.policies = maps.Clone(s.policies)
	frozen.state.generators = maps.Clone(s.generators)
	frozen.state.kronecker = maps.Clone(s.kronecker)
	frozen.state.evenAssets = maps.Clone(s.evenAssets)
	frozen.state.classes = maps.Clone(s.classes)
	frozen.state.campaigns = maps.Clone(s.campaigns)
	frozen.state.budgeting = s.budgeting.clone()
	frozen.state.models = maps.Clone(s.models)
	frozen.state.datasets = maps.Clone(s.datasets)
	frozen.state.labelling = maps.Clone(s.labelling)
	frozen.state.experiments = maps.Clone(s.experiments)
	frozen.state.access = s.access.snapshot()
	frozen.state.retention = s.retention.snapshot()
	frozen.state.nodes = maps.Clone(s.nodes)
	frozen.state.workers = maps.Clone(s.workers)

	// Derived data is not encoded, and Apply goes on modifying it.
	frozen.state.referenced = nil
	frozen.state.void = nil
	frozen.state.experimentOf = nil
	frozen.state.assets = assetIndex{}
	frozen.state.keys.current.positions = nil
	frozen.state.keys.previous.positions = nil

	// From now on, Apply copies a campaign, model line or bitset leaf before its first change.
	s.generation++
	return frozen
}

// Sequence returns the sequence of the last change.
func (f *Snapshot) Sequence() uint64 { return f.state.Sequence() }

// Time is like [State.Time].
func (f *Snapshot) Time() int64 { return f.state.Time() }

// Epoch is the lake's open epoch.
func (f *Snapshot) Epoch() uint64 { return f.state.epoch }

// Dataset is like [State.Dataset].
func (f *Snapshot) Dataset(name string, version int) (DatasetVersion, bool) {
	return f.state.Dataset(name, version)
}

// Select is like [State.Select].
func (f *Snapshot) Select(campaign string, domain sample.Domain, first, last int) []Selected {
	return f.state.selected(campaign, domain, first, last)
}

// Digest returns the checksum of the state's snapshot, which is equal on all replicas at the same log index (I6). Like
// any getter, it must not run concurrently with Apply.
func (s *State) Digest() loop.Digest { return (&Snapshot{*s}).Digest() }

// Digest is the snapshot's checksum.
func (f *Snapshot) Digest() loop.Digest {
	digest, err := f.encode(io.Discard)
	invariant(err == nil, "the state cannot be encoded: %v", err)
	return digest
}

// Encode writes the snapshot.
func (f *Snapshot) Encode(w io.Writer) error {
	digest, err := f.encode(w)
	if err == nil {
		_, err = w.Write(digest[:])
	}
	if err != nil {
		return fmt.Errorf("encode snapshot: %w", err)
	}
	return nil
}

// encode writes the snapshot without its checksum, and returns the checksum.
func (f *Snapshot) encode(w io.Writer) (loop.Digest, error) {
	hash := sha256.New()
	// A bufio.Writer keeps its first error and Flush returns it, so the single writes need no check.
	out := bufio.NewWriterSize(io.MultiWriter(hash, w), 1<<16)
	out.WriteString(snapshotMagic)
	out.WriteByte(byte(f.state.version))

	var length [binary.MaxVarintLen64]byte
	err := f.state.records(func(r *record) error {
		frame, err := encoding.Marshal(r)
		if err != nil {
			return err
		}
		out.Write(length[:binary.PutUvarint(length[:], uint64(len(frame)))])
		_, err = out.Write(frame)
		return err
	})
	if err != nil {
		return loop.Digest{}, err
	}

	out.WriteByte(0) // the empty frame
	if err := out.Flush(); err != nil {
		return loop.Digest{}, err
	}
	return loop.Digest(hash.Sum(nil)), nil
}

// records emits the state as records, in snapshot order. It does not modify the state. Some fields of the records have
// older names than the state's: [builder], which reads them, lists those.
func (s *State) records(emit func(*record) error) error {
	e := emitter{emit: emit}
	e.put(&record{Header: &headerRecord{
		Cluster:           s.cluster,
		LogTime:           s.logTime,
		Epoch:             s.epoch,
		KeysPerGeneration: s.keys.size,
		Tenures:           s.tenures,
		Kronecker:         s.kronecker,
		EvenAssets:        s.evenAssets,
	}})

	for _, name := range lists.SortedKeys(s.spaces) {
		for _, v := range s.spaces[name] {
			e.put(&record{Space: &v})
		}
	}

	for _, name := range lists.SortedKeys(s.policies) {
		for _, v := range s.policies[name] {
			e.put(&record{Policy: &v})
		}
	}

	for _, g := range s.Generators() {
		e.put(&record{Generator: &g})
	}

	for _, space := range lists.SortedKeys(s.classes) {
		e.put(&record{Classes: &RegisterClasses{space, s.classes[space]}})
	}

	for _, name := range lists.SortedKeys(s.campaigns) {
		e.campaign(s.campaigns[name])
	}

	for _, name := range lists.SortedKeys(s.models) {
		l := s.models[name]
		e.put(&record{Model: &modelRecord{Line: name, Versions: l.versions, Sealed: l.sealed}})
	}

	for chunk := range s.changes.slicesFrom(0) {
		e.changes(chunk)
	}

	if !fault.Planted("forget keys on restart") {
		e.keys(&s.keys.previous.uses, true /* previous */)
		e.keys(&s.keys.current.uses, false /* previous */)
	}

	e.datasets(s.datasets, s.version)
	e.retention(&s.retention)
	for _, n := range s.Nodes() {
		e.put(&record{Node: &n})
	}

	if len(s.removedInstances) > 0 {
		e.put(&record{RemovedInstances: s.removedInstances})
	}

	e.access(s)

	// Split the audit log into records exactly as older builds do, because all replicas' digests must agree.
	for generation := range slices.Chunk(s.auditLog.entries, MinAuditEntriesPerAuthor) {
		for chunk := range slices.Chunk(generation, chunkLength) {
			e.put(&record{AuditLog: chunk})
		}
	}

	e.budgeting(s)
	for _, w := range s.SteeredWorkers() {
		e.put(&record{Worker: &w})
	}

	for _, h := range s.holds {
		e.put(&record{Hold: &h})
	}
	for _, l := range s.Labellings() {
		e.put(&record{Labelling: &l})
	}
	if s.version >= Experiments {
		for _, experiment := range lists.SortedValues(s.experiments) {
			e.put(&record{Experiment: experiment})
		}
	}
	for _, c := range s.code {
		e.put(&record{Code: &c})
	}
	for _, a := range s.alerts {
		e.put(&record{Alert: &a})
	}
	for _, l := range s.loops {
		e.put(&record{Loop: &l})
	}
	return e.err
}

// emitter emits records until one fails.
type emitter struct {
	emit func(*record) error
	err  error
	// sequence is the sequence of the last change emitted.
	sequence uint64
}

func (e *emitter) put(r *record) {
	if e.err == nil {
		e.err = e.emit(r)
	}
}

// campaign writes a campaign's original definition and amendments, and then its rounds, proposals and reviews.
func (e *emitter) campaign(c *campaign) {
	r := &campaignRecord{
		Campaign:      c.original,
		SpaceVersion:  c.spaceVersion,
		PolicyVersion: c.policyVersion,
		Document:      c.document,
		At:            c.createdAt,
		From:          c.from,
		LastRevoke:    c.lastRevoke,
		Amendments:    c.amendments,
		Meters:        c.meters.toRecord(),

		FastFingerprints: c.fastFingerprints,
		RejectsCopies:    c.rejectsCopies,
		ExpiredRounds:    c.expiredRounds,
		Visits:           c.visits,
	}
	if c.steered != (Steered{}) {
		r.Steered = &c.steered
	}

	if c.streak.Rejected > 0 {
		r.Streak = &c.streak
	}
	if c.deduplication != (Deduplication{}) {
		r.Deduplication = &c.deduplication
	}
	if c.duplicateIndex.Updates > 0 {
		r.DuplicateIndex = &c.duplicateIndex
	}

	e.put(&record{Campaign: r})
	for _, r := range c.rounds {
		e.put(&record{Round: &roundRecord{r.decided}})
		for _, comp := range r.components {
			e.component(comp)
		}
	}

	for _, p := range c.proposals {
		e.put(&record{Proposal: &p})
	}
	e.review(&c.review)
}

func (e *emitter) component(comp *component) {
	r := &componentRecord{
		Quota:     comp.quota,
		Reserved:  comp.reserved,
		Rejected:  comp.rejected,
		Committed: Indices{comp.committed},
		Abandoned: Indices{comp.abandoned},
	}

	for _, a := range comp.attempts {
		r.Attempts = append(r.Attempts, attemptRecord{a.attempt, Indices{a.indices}})
	}

	for _, a := range comp.refunded {
		r.Refunded = append(r.Refunded, attemptRecord{a.attempt, Indices{a.indices}})
	}
	for _, a := range comp.reasons {
		r.Reasons = append(r.Reasons, reasonRecord{a.gate, a.reason, Indices{a.indices}})
	}
	e.put(&record{Component: r})
}

// changes writes a run of the catalogue as one record. A sequence is omitted if it follows directly on the previous
// one, and a space or round is only named, because an earlier record has it.
func (e *emitter) changes(changes []loop.Change) {
	records := make([]changeRecord, len(changes))
	for i, c := range changes {
		r := changeRecord{At: c.At, Deleted: c.Deleted, Assets: c.Assets, Trial: c.Trial, Withdrawn: c.Withdrawn}
		if c.Sequence != e.sequence+1 {
			r.Sequence = c.Sequence
		}

		e.sequence = c.Sequence
		switch {
		case c.Space != nil:
			r.Space = c.Space.Name
			r.SpaceVersion = c.Space.Version
		case c.Round != nil:
			r.RoundCampaign = c.Round.Round.Campaign
			r.RoundNumber = c.Round.Round.Number
		case c.Part != nil:
			r.Part = &partRecord{string(c.Part.Kind), c.Part.Space, objectRecord(c.Part.Object), c.Part.Void}
		case c.Void != nil:
			r.Void = &voidRecord{c.Void.Reference, c.Void.Rows}
		case c.Replace != nil:
			r.Part = &partRecord{
				Kind:   string(c.Replace.Part.Kind),
				Space:  c.Replace.Part.Space,
				Object: objectRecord(c.Replace.Part.Object),
			}
			r.First = c.Replace.First
			r.Last = c.Replace.Last
		}
		records[i] = r
	}
	e.put(&record{Changes: records})
}

// keys writes one generation of idempotency keys, packed into records of keysPerRecord.
func (e *emitter) keys(uses *list[keyUse], previous bool) {
	var packed []byte
	flush := func() {
		if len(packed) > 0 {
			e.put(&record{Keys: &keysRecord{previous, packed}})
			packed = packed[:0]
		}
	}

	for chunk := range uses.slicesFrom(0) {
		for i := range chunk {
			packed = append(packed, chunk[i].key[:]...)
			packed = append(packed, chunk[i].body[:]...)
			packed = binary.BigEndian.AppendUint64(packed, chunk[i].sequence)
		}
		if len(packed) >= keysPerRecord*packedKeySize {
			flush()
		}
	}
	flush()
}

// datasets writes one sorted table of all packs and then the versions, which index the table, because a campaign's
// versions share most of their packs.
func (e *emitter) datasets(datasets map[string][]*DatasetVersion, encodingVersion int) {
	// Collect the distinct packs, and then number them in the order of their keys.
	positions := map[string]uint64{}
	for _, versions := range datasets {
		for _, v := range versions {
			for _, key := range v.Packs {
				positions[key] = 0
			}
		}
	}

	table := lists.SortedKeys(positions)
	for i, key := range table {
		positions[key] = uint64(i)
	}

	for chunk := range slices.Chunk(table, packsPerRecord) {
		e.put(&record{Packs: chunk})
	}

	for _, name := range lists.SortedKeys(datasets) {
		for i, v := range datasets[name] {
			packs := lists.Map(v.Packs, func(key string) uint64 { return positions[key] })
			r := &datasetRecord{
				Name:        v.Name,
				Version:     v.Version,
				Campaign:    v.Campaign,
				Manifest:    objectRecord(v.Manifest),
				Addresses:   objectRecord(v.Addresses),
				Sequence:    v.Sequence,
				At:          v.At,
				Selection:   v.Selection,
				Advisory:    v.Advisory,
				Packs:       IndicesOf(packs...),
				Import:      v.Import,
				Sources:     v.Sources,
				Owner:       v.Owner,
				Reason:      v.Reason,
				Withdrawn:   v.Withdrawn,
				Retired:     v.Retired,
				Revise:      v.Revise,
				Revised:     v.Revised,
				Audit:       v.Audit,
				Base:        v.Base,
				Erasures:    v.Erasures,
				Provenances: v.Provenances,
				Expired:     v.Expired,
			}
			if encodingVersion >= SharedSelections {
				r.Shared, r.Selection = sharedWithLatest(v.Selection, datasets[name][:i])
			}
			e.put(&record{Dataset: r})
		}
	}
}

// maxFrame bounds a record, in bytes. An incompressible component of MaxQuota indices takes half of it.
const maxFrame = 1 << 31

// Restore reads a snapshot in any encoding version that this build supports. It returns an error, and does not panic,
// if the checksum is wrong or the state would be unsafe for Apply.
func Restore(r io.Reader) (*State, error) { return RestoreUpTo(r, LatestVersion) }

// RestoreUpTo is Restore for encoding versions up to version (C25). A later version is a *VersionError.
func RestoreUpTo(r io.Reader, version int) (*State, error) {
	in := &hashingReader{in: bufio.NewReaderSize(r, 1<<16), hash: sha256.New()}
	s, err := readState(in, version)
	if _, ok := errors.AsType[*VersionError](err); ok {
		return nil, fmt.Errorf("restore: %w", err)
	}
	if err != nil {
		return nil, fmt.Errorf("restore: the snapshot is damaged: %w", err)
	}

	want := loop.Digest(in.hash.Sum(nil))
	var got loop.Digest
	if _, err := io.ReadFull(in, got[:]); err != nil {
		return nil, fmt.Errorf("restore: the snapshot is damaged: checksum: %w", unexpectedEOF(err))
	}
	if got != want {
		return nil, fmt.Errorf("restore: the snapshot is damaged: its checksum is %s, but the content's is %s",
			got, want)
	}
	if _, err := in.ReadByte(); !errors.Is(err, io.EOF) {
		return nil, errors.New("restore: the snapshot is damaged: bytes after the checksum")
	}
	return s, nil
}

// hashingReader hashes what is read from it.
type hashingReader struct {
	in   *bufio.Reader
	hash hash.Hash
}

func (r *hashingReader) Read(p []byte) (int, error) {
	n, err := r.in.Read(p)
	r.hash.Write(p[:n])
	return n, err
}

func (r *hashingReader) ReadByte() (byte, error) {
	b, err := r.in.ReadByte()
	if err == nil {
		r.hash.Write([]byte{b})
	}
	return b, err
}

// unexpectedEOF converts io.EOF to io.ErrUnexpectedEOF.
func unexpectedEOF(err error) error {
	if errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}

// readState reads a snapshot up to its checksum.
func readState(in *hashingReader, version int) (*State, error) {
	start := make([]byte, len(snapshotMagic)+1)
	if _, err := io.ReadFull(in, start); err != nil {
		return nil, unexpectedEOF(err)
	}
	if string(start[:len(snapshotMagic)]) != snapshotMagic {
		return nil, errors.New("this is no snapshot")
	}

	activeVersion := start[len(snapshotMagic)]
	if err := checkVersion("snapshot", activeVersion, version); err != nil {
		return nil, err
	}

	b := builder{version: int(activeVersion)}
	var frame bytes.Buffer
	for n := 0; ; n++ {
		length, err := binary.ReadUvarint(in)
		if err != nil {
			return nil, unexpectedEOF(err)
		}
		if length == 0 {
			return b.finish()
		}
		if length > maxFrame {
			return nil, fmt.Errorf("record %d has %d bytes", n, length)
		}

		frame.Reset()
		if _, err := io.CopyN(&frame, in, int64(length)); err != nil {
			return nil, unexpectedEOF(err)
		}

		var r record
		if err := decoding.Unmarshal(frame.Bytes(), &r); err != nil {
			return nil, fmt.Errorf("record %d: %w", n, err)
		}
		if err := b.add(&r); err != nil {
			return nil, fmt.Errorf("record %d: %w", n, err)
		}
	}
}
