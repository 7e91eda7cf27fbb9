package state

import (
	"cmp"
	"slices"
	"strings"

	"hone/internal/lists"
	"hone/loop"
)

// Deleting takes two steps (C35). The command Delete, in this file, removes the data from the state and from the nodes'
// views at once, and leaves a permanent [Deletion] record. Garbage collection later removes the bytes from the lake,
// and reports its progress with the command Purge (purge.go).
//
// The state knows rows only by position. So the proposer looks up in its view what a request matches, and lists the
// positions in the command. [State.CheckDelete] rejects the command as stale if they have changed since the lookup.
//
// To erase a sample is to overwrite its bytes in its pack (a tar archive), even though dataset versions contain it.

// DeletionKind says what a deletion removes.
type DeletionKind string

// The kinds of deletion.
const (
	// DeleteDataset deletes one version of the dataset Name, or all.
	DeleteDataset DeletionKind = "dataset"
	// DeleteCampaign deletes the campaign Name with its rounds, samples and datasets.
	DeleteCampaign DeletionKind = "campaign"
	// DeleteRejected deletes the bytes of the rejected samples that the campaign Name keeps for review.
	DeleteRejected DeletionKind = "rejected"
	// DeleteRows deletes outcomes, scores, observations or labels of the space Name.
	DeleteRows DeletionKind = "rows"
	// DeleteSamples erases samples from all dataset versions.
	DeleteSamples DeletionKind = "samples"
	// DeleteSeal reopens a model version; Name is LINE@VERSION.
	DeleteSeal DeletionKind = "seal"
	// DeleteAssets deletes the contents and thumbnails of withdrawn assets.
	DeleteAssets DeletionKind = "assets"
)

// Delete removes data from the state and from all views, and closes the lake's epoch (C35). The bytes stay in the lake
// until a garbage collection has purged them. The command holds positions, never the deleted values or a user's
// condition, because the log outlives it. Result: Deleted.
//
// Every kind may have Rows and Examples. The other fields that select data belong to particular kinds:
//
//	DeleteDataset  Version, Published, ExpiredAt
//	DeleteSamples  Published, Withdraw, Erased, Addresses, Kept, Quoting, Unjudged
//	DeleteAssets   Assets, Addresses
type Delete struct {
	// ID identifies the request, so that a retry is a duplicate (C10).
	ID     string       `cbor:"1,keyasint"`
	Kind   DeletionKind `cbor:"2,keyasint"`
	Name   string       `cbor:"3,keyasint,omitempty"`
	Author string       `cbor:"4,keyasint,omitempty"`
	Reason string       `cbor:"5,keyasint"`
	// Version is the dataset version to delete; 0 deletes all.
	Version int `cbor:"6,keyasint,omitempty"`
	// Rows are the rows that are deleted with the resource. The proposer has looked them up in the view.
	Rows []DeletedRows `cbor:"7,keyasint,omitempty"`
	// Samples and Bytes are the number and size of the samples whose bytes are deleted, as the proposer counted them.
	Samples uint64 `cbor:"8,keyasint,omitempty"`
	Bytes   uint64 `cbor:"9,keyasint,omitempty"`
	// Published is [State.PublishedVersions] at the lookup. A later version may hold samples that the lookup missed.
	Published int `cbor:"10,keyasint,omitempty"`
	// Withdraw names the samples to erase, Erased lists their rows in manifests, and Addresses locates their bytes.
	Withdraw  Revoke         `cbor:"11,keyasint,omitzero"`
	Erased    []ErasedRows   `cbor:"12,keyasint,omitempty"`
	Addresses []loop.Address `cbor:"13,keyasint,omitempty"`
	// Kept are the keys of the packs of rejected samples, kept for review, that hold a sample to erase.
	Kept []string `cbor:"14,keyasint,omitempty"`
	// Quoting names the campaigns that lose verdicts, and whose state may have a gate's reason that quotes a sample.
	Quoting []string `cbor:"15,keyasint,omitempty"`
	// Assets are the assets whose bytes lie at Addresses.
	Assets []loop.Digest `cbor:"16,keyasint,omitempty"`
	// Unjudged are the delivered or staged units that hold an erased sample.
	Unjudged []UnjudgedUnit `cbor:"17,keyasint,omitempty"`
	// Examples leave their label requests, and lose their labels.
	Examples []ErasedExamples `cbor:"18,keyasint,omitempty"`
	// ExpiredAt is the leader's time, in Unix microseconds, if Version is deleted because it has expired.
	ExpiredAt int64 `cbor:"19,keyasint,omitempty"`
}

// UnjudgedUnit is a unit whose open indices all move to their next attempt, so that no delivery of it is judged or
// stored any more. Open is their number at the lookup.
type UnjudgedUnit struct {
	Unit loop.Unit `cbor:"1,keyasint"`
	Open int       `cbor:"2,keyasint"`
}

// IsErasure reports whether the deletion removes single samples, rows or assets, as on a person's request. Its purge
// spares no snapshot (C38).
func (d *Deletion) IsErasure() bool {
	return d.Kind == DeleteSamples || d.Kind == DeleteRows || d.Kind == DeleteAssets
}

// DeletedRows are rows of the part that the change Reference added. Outcomes and scores are listed by model version.
type DeletedRows struct {
	Reference uint64    `cbor:"1,keyasint"`
	Rows      Indices   `cbor:"2,keyasint"`
	Model     ModelName `cbor:"3,keyasint,omitzero"`
}

// ModelName names a model version.
type ModelName struct {
	Line    string `cbor:"1,keyasint"`
	Version string `cbor:"2,keyasint"`
}

func (m ModelName) String() string { return m.Line + "@" + m.Version }

// ErasedRows are rows of a version's manifest, counted from 0.
type ErasedRows struct {
	Dataset DatasetName `cbor:"1,keyasint"`
	Rows    Indices     `cbor:"2,keyasint"`
}

// Deletion is the permanent record of a Delete. Its slices are shared and must not be modified.
type Deletion struct {
	// Number counts the deletions from 1. Sequence identifies the catalogue change that ends this one.
	Number   int          `cbor:"1,keyasint"`
	Sequence uint64       `cbor:"2,keyasint"`
	At       int64        `cbor:"3,keyasint"`
	ID       string       `cbor:"4,keyasint"`
	Kind     DeletionKind `cbor:"5,keyasint"`
	Name     string       `cbor:"6,keyasint,omitempty"`
	Author   string       `cbor:"7,keyasint,omitempty"`
	Reason   string       `cbor:"8,keyasint"`
	// Datasets are the versions that were deleted or, for DeleteSamples, that lost samples.
	Datasets []DatasetName `cbor:"9,keyasint,omitempty"`
	// Models lost rows or their seal. Evidence lists the keys of the evidence objects that counted those rows.
	Models   []ModelName `cbor:"10,keyasint,omitempty"`
	Evidence []string    `cbor:"11,keyasint,omitempty"`
	Samples  uint64      `cbor:"12,keyasint,omitempty"`
	Bytes    uint64      `cbor:"13,keyasint,omitempty"`
	// Rows counts the deleted outcomes, scores and observations, and the examples of label requests.
	Rows uint64 `cbor:"14,keyasint,omitempty"`
	// External is set if the data may be personal, so that no node may keep a copy in the files of its view.
	External bool `cbor:"15,keyasint,omitempty"`
	// Rewritten is the log time from which the state references none of the deleted data. An earlier snapshot may
	// still reference some. It is 0 until the deletion is purged.
	Rewritten int64 `cbor:"16,keyasint,omitempty"`
	// Spaces lists the spaces that lost data, so that the record stays as private as they are (C39). Before encoding
	// version TracingSpaces, it lists only those that were private.
	Spaces []string `cbor:"30,keyasint,omitempty"`
	// Assets are the deleted assets.
	Assets []loop.Digest `cbor:"17,keyasint,omitempty"`
	// Packs hold the erased samples or assets, until they are purged. Earlier releases did not record them.
	Packs []string `cbor:"18,keyasint,omitempty"`
	// SetAside are the packs that may hold its data, and that the last purge could not rewrite.
	SetAside []string `cbor:"19,keyasint,omitempty"`
	// Labels counts those of the examples in Rows that had a label.
	Labels uint64 `cbor:"31,keyasint,omitempty"`
}

// Purged reports whether the lake holds no more of the deletion's data. through is the number of the last deletion that
// a purge has covered, as [State.Deletions] returns it.
func (d *Deletion) Purged(through int) bool { return d.Number <= through && len(d.SetAside) == 0 }

// Deleted is the result of Delete.
type Deleted struct {
	Deletion
	Duplicate bool
}

func (Deleted) event() {}

// delete applies a deletion, unless its request has been applied before.
func (s *State) delete(c *Delete) Event {
	if d, ok := s.DeletionByID(c.ID); ok {
		return Deleted{Deletion: d, Duplicate: true}
	}

	d, r := s.CheckDelete(c)
	if r != nil {
		return *r
	}

	d.Spaces = s.affectedSpaces(c, &d)
	if s.version < ProtectingLabels {
		d.Labels = 0
	}

	// Erased samples are also revoked. That is the last step that can fail.
	if c.Kind == DeleteSamples {
		withdraw := Revoke{Samples: c.Withdraw.Samples, Imported: c.Withdraw.Imported, Revise: true}
		if r, refused := s.revoke(&withdraw).(Refused); refused {
			return r
		}
	}

	s.voidRows(c.Rows)
	s.eraseExamples(c.Examples)

	// Outcomes tells the views that a model version may have lost its last outcome on an evaluation set.
	change := loop.Deleted{Outcomes: len(d.Models) > 0}
	switch c.Kind {
	case DeleteDataset:
		deleted, _ := s.Dataset(c.Name, c.Version)
		s.removeVersions(d.Datasets)
		s.releaseUnanswered(&deleted)
	case DeleteCampaign:
		s.removeVersions(d.Datasets)
		s.removeCampaign(c.Name)
		change.Campaign = c.Name
	case DeleteRejected:
		s.dropKept(c.Name, func(string) bool { return true })
	case DeleteSamples, DeleteAssets:
		s.erase(c, &d)
	case DeleteSeal:
		s.unseal(d.Models[0])
	case DeleteRows: // voidRows and eraseExamples have done everything
	}

	// An object's key includes the epoch. So equal bytes that are put from now on get another key, which this deletion
	// does not affect.
	s.epoch++
	d.Sequence = s.addChange(loop.Change{Deleted: &change})
	s.retention.record(d)
	s.retention.finishTracked(&d)
	return Deleted{Deletion: d}
}

// CheckDelete validates a command without applying it, and returns the record that it would leave.
func (s *State) CheckDelete(c *Delete) (d Deletion, r *Refused) {
	d = Deletion{
		Number:  len(s.retention.deletions) + 1,
		At:      s.logTime,
		ID:      c.ID,
		Kind:    c.Kind,
		Name:    c.Name,
		Author:  c.Author,
		Reason:  c.Reason,
		Samples: c.Samples,
		Bytes:   c.Bytes,
	}

	if r := checkAuthorAndReason(c.Author, c.Reason); r != nil {
		return d, r
	}
	switch {
	case c.ID == "" || len(c.ID) > maxVersionLength:
		return d, refuseLength("id", c.ID, maxVersionLength)
	case strings.TrimSpace(c.Reason) == "":
		return d, refused(Invalid, "reason", "a deletion needs a reason").
			remedy("say why, without naming a person: the reason is kept")
	}

	// Any kind of deletion may list examples and rows. Each plan… function validates its part of the command, and
	// fills in its part of the record.
	if r := s.planExamples(c, &d); r != nil {
		return d, r
	}
	samples, r := s.planRows(c.Rows, &d)
	if r != nil {
		return d, r
	}

	switch c.Kind {
	case DeleteDataset:
		r = s.planDeleteDataset(c, &d)
	case DeleteCampaign:
		r = s.planDeleteCampaign(c.Name, &d)
		if r != nil {
			return d, r
		}
		// The campaign's rows must leave the views' files too. Earlier logs must replay as they were applied.
		d.External = s.version >= ErasingEverywhere

		// The command must list the row of every committed sample.
		if campaign, _ := s.Campaign(c.Name); samples != campaign.Total.Committed {
			r = refused(Stale, "rows", "%d rows, but campaign %q has %d samples",
				samples, c.Name, campaign.Total.Committed)
		}
	case DeleteRejected:
		if _, ok := s.Campaign(c.Name); !ok {
			return d, s.CampaignNotFound(c.Name)
		}
		kept := s.campaigns[c.Name].review.keptTotal()
		d.Samples = uint64(kept.Samples)
		d.Bytes = uint64(kept.Bytes)
	case DeleteRows:
		d.External = true
	case DeleteSamples:
		r = s.planErase(c, &d)
	case DeleteAssets:
		d.Assets = c.Assets
		r = s.checkAddresses(c.Addresses, loop.MaxAssetBytes+tarBlock) // an address includes the tar header
	case DeleteSeal:
		r = s.planUnseal(c.Name, &d)
	default:
		r = refused(Invalid, "kind", "%q is not a kind of deletion", c.Kind)
	}

	return d, r
}

// planRows counts the rows to delete into d, and returns how many of them are samples.
func (s *State) planRows(all []DeletedRows, d *Deletion) (samples uint64, _ *Refused) {
	type counter struct {
		ModelName
		scores bool
	}
	counts := map[counter]uint64{} // the outcomes or scores that each model version loses
	seen := map[uint64]*set{}      // the rows listed so far, by part reference
	for i := range all {
		deleted := &all[i]
		field := element("rows", i)
		change, ok := s.findChange(deleted.Reference)
		if !ok || partOf(change) == nil {
			return 0, refused(Stale, field, "change %d is not a part of the catalogue", deleted.Reference)
		}
		if seen[deleted.Reference] == nil {
			seen[deleted.Reference] = new(set)
		}

		// The rows must exist, be listed only once, and still count.
		part := partOf(change)
		n := deleted.Rows.Count()
		if n == 0 || deleted.Rows.set.end() > uint64(part.Object.Rows) ||
			seen[deleted.Reference].intersectionCount(&deleted.Rows.set) > 0 {
			return 0, refused(Invalid, field, "the rows are missing, repeated, or not in the part")
		}

		seen[deleted.Reference].merge(&deleted.Rows.set)
		if void := s.void[deleted.Reference]; void != nil && void.Intersects(deleted.Rows.set.bitmap()) {
			return 0, refused(Stale, field, "some of the rows are void by now")
		}

		switch part.Kind {
		case loop.SampleParts:
			samples += n
		case loop.ObservationParts, loop.CorrectionParts, loop.EpochParts:
			d.Rows += n
		case loop.OutcomeParts, loop.ScoreParts:
			key := counter{deleted.Model, part.Kind == loop.ScoreParts}
			model, _ := s.Model(deleted.Model.Line, deleted.Model.Version)
			posted := *model.count(key.scores)
			counts[key] += n
			if counts[key] > posted {
				return 0, refused(Invalid, field, "%s has only %d %s", deleted.Model, posted, part.Kind)
			}
			d.Rows += n
			if !slices.Contains(d.Models, deleted.Model) {
				d.Models = append(d.Models, deleted.Model)
			}
		default: // verdicts
		}
	}

	slices.SortFunc(d.Models, func(a, b ModelName) int { return cmp.Compare(a.String(), b.String()) })
	d.Evidence = s.evidenceOf(d.Models)
	return samples, nil
}

// evidenceOf returns the keys of the evidence objects that count outcomes of the model versions, sorted.
func (s *State) evidenceOf(models []ModelName) (keys []string) {
	collect := func(key string, counted []loop.EvidenceModel) {
		if key != "" && s.References(key) && countsAny(counted, models) {
			keys = append(keys, key)
		}
	}

	for _, c := range s.campaigns {
		for _, r := range c.rounds {
			collect(r.decided.EvidenceKey, r.decided.Models)
		}
		for i := range c.proposals {
			collect(c.proposals[i].EvidenceKey, c.proposals[i].Models)
		}
	}

	slices.Sort(keys)
	return slices.Compact(keys)
}

// countsAny reports whether evidence that counted some model versions includes one of models.
func countsAny(counted []loop.EvidenceModel, models []ModelName) bool {
	return slices.ContainsFunc(counted, func(m loop.EvidenceModel) bool {
		return slices.Contains(models, ModelName{m.ModelLine, m.Version})
	})
}

// voidRows voids rows that planRows has accepted.
func (s *State) voidRows(all []DeletedRows) {
	byPart := map[uint64]*set{}
	for i := range all {
		deleted := &all[i]
		change, _ := s.findChange(deleted.Reference)
		s.noteErasure(deleted.Model, partOf(change).Kind)
		if kind := partOf(change).Kind; kind == loop.OutcomeParts || kind == loop.ScoreParts {
			s.countRows(deleted.Model, partOf(change).Space, kind == loop.ScoreParts, -int64(deleted.Rows.Count()))
		}
		if byPart[deleted.Reference] == nil {
			byPart[deleted.Reference] = new(set)
		}
		byPart[deleted.Reference].merge(&deleted.Rows.set)
	}

	// A part that loses all its live rows is dropped. In the others, the rows become void.
	var emptied []uint64
	for _, reference := range lists.SortedKeys(byPart) {
		rows := byPart[reference].bitmap()
		if change, _ := s.findChange(reference); rows.GetCardinality() >= s.liveRows(change) {
			emptied = append(emptied, reference) // a list of its rows might be huge
		} else {
			s.addChange(loop.Change{Void: &loop.Void{Reference: reference, Rows: rows.ToArray()}})
		}
	}
	s.dropParts(emptied)
}

// planUnseal rejects the reopening of a model version that is not sealed, or from which a round was decided.
func (s *State) planUnseal(name string, d *Deletion) *Refused {
	line, version, _ := strings.Cut(name, "@")
	switch v, ok := s.Model(line, version); {
	case !ok:
		return refused(NotFound, "model", "there is no model version %s", name)
	case !v.Sealed:
		return refused(Conflict, "model", "%s is not sealed", name)
	}

	d.Models = []ModelName{{line, version}}
	for _, campaign := range lists.SortedKeys(s.campaigns) {
		for n, r := range s.campaigns[campaign].rounds {
			if countsAny(r.decided.Models, d.Models) {
				return refused(Conflict, "model", "round %d of campaign %q was decided from %s", n+1, campaign, name).
					remedy("post the outcomes as another version, and seal that")
			}
		}
	}
	return nil
}

// unseal reopens a model version, and removes it from its line's sealing order.
func (s *State) unseal(m ModelName) {
	v := s.mutableVersion(m.Line, m.Version)
	if s.version >= CorrectingResults {
		v.FirstSealedAt = cmp.Or(v.FirstSealedAt, v.At)
	}
	s.forgetRanks(m)
	v.IsChosen = false
	v.Sealed = false
	v.At = 0
	v.Sequence = 0
	v.Partial = nil
	v.LateRows = 0
	v.LateSequence = 0
	line := s.models[m.Line]
	line.sealed = slices.DeleteFunc(line.sealed, func(i int) bool { return i == line.positions[m.Version] })
}

// checkEvidence rejects a round whose evidence was read before one of its model versions lost rows or its seal.
func (s *State) checkEvidence(o *OpenRound) *Refused {
	for i := range s.retention.deletions {
		d := &s.retention.deletions[i]
		if !countsAny(o.Models, d.Models) {
			continue
		}

		// A DeleteSeal has exactly one model version. The evidence must have been read after that was sealed again.
		v, _ := s.Model(d.Models[0].Line, d.Models[0].Version)
		if d.Kind == DeleteSeal && (!v.Sealed || o.Sequence < max(d.Sequence, v.Sequence)) {
			return refused(Stale, "models", "the seal of %s was taken back", d.Name)
		}
		if o.Sequence < d.Sequence {
			return refused(Stale, "sequence", "outcomes in its evidence were deleted")
		}
	}

	return nil
}
