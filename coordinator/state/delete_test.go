package state

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"hone/loop"
)

func deletion(kind DeletionKind, name string, rows ...DeletedRows) Command {
	parts++
	return Command{Delete: &Delete{ID: fmt.Sprint("request ", parts), Kind: kind, Name: name, Reason: "asked for", Rows: rows}}
}

func referencedKeys(s *State) []string { return slices.Sorted(s.Referenced()) }

// decidedFromNet opens round 2 of campaign c from the sealed version net@1, as of a sequence.
func decidedFromNet(s *State, sequence uint64) Command {
	c := openRound(testRound("c", 2, 4), []uint64{4}, nil)
	c.OpenRound.Sequence, c.OpenRound.Models = sequence, []loop.EvidenceModel{{ModelLine: "net", Version: "1"}}
	c.OpenRound.EvidenceKey = object("evidence", int(s.Epoch()), "of net@1", 1).Key
	return c
}

// afterRoundOne returns a state with the published version c@1 and the sealed version net@1, and the references of
// their parts.
func afterRoundOne(t *testing.T) (s *State, samples, outcomes uint64) {
	s = prepared(t, 8, 2, 2)
	answer[RoundOpened](t, s, openRound(testRound("c", 1, 4), nil, []uint64{4}))
	samples = answer[Committed](t, s, delivered(unit("c", 1, 0, 0, 0, 4))).Samples
	answer[Published](t, s, published(s, "c", 1, s.Sequence()))
	outcomes = answer[Appended](t, s, post("key", "body", 3)).Posts[0].Sequence
	answer[ModelSealed](t, s, Command{SealModel: &SealModel{Line: "net", Version: "1", Rows: 3}})
	return s, samples, outcomes
}

// C35: the erasure of an unjudged unit makes its deliveries stale, and uses up none of its attempts.
func TestEraseUnjudgedC35(t *testing.T) {
	s := prepared(t, 8, 2, 2)
	answer[RoundOpened](t, s, openRound(testRound("c", 1, 4), nil, []uint64{4}))
	erasure := func(attempt, open int) Command {
		c := deletion(DeleteSamples, "")
		u := unit("c", 1, 0, 0, 0, 4)
		u.Attempt = attempt
		c.Delete.Unjudged = []UnjudgedUnit{{u, open}, {u, open}} // two workers have it
		return c
	}

	answer[Committed](t, s, delivered(unit("c", 1, 0, 0, 0, 1)))
	refusedAs(t, s, Stale, erasure(0, 4)) // the committed sample may be the wanted one
	for attempt := range 3 {
		answer[Deleted](t, s, erasure(attempt, 3))
	}

	for _, s := range []*State{restored(t, s), s} {
		if got := s.ClassifyUnit(unit("c", 1, 0, 0, 0, 4)); got != (loop.Standing{Duplicate: 1, Stale: 3}) {
			t.Errorf("the erased unit is delivered again: %+v", got)
		}
		if k := s.component("c", 1, loop.Train, 0); k.open.count != 3 || k.attempt(1) != 3 || k.refunded.get(1) != 3 {
			t.Errorf("%d indices are open, at attempt %d, of which %d do not count", k.open.count, k.attempt(1), k.refunded.get(1))
		}
	}
}

// C35: deleted rows leave the counts and the evidence, and no round opens from evidence that counted them.
func TestDeleteRowsC35(t *testing.T) {
	s, _, outcomes := afterRoundOne(t)
	row := func(n uint64) DeletedRows { return DeletedRows{outcomes, IndicesOf(n), ModelName{"net", "1"}} }
	read, first := s.Sequence(), deletion(DeleteRows, "lab", row(1))
	answer[Deleted](t, s, first)
	if again := answer[Deleted](t, s, first); !again.Duplicate || again.Rows != 1 {
		t.Errorf("a retry: %+v", again)
	}
	refusedAs(t, s, Stale, deletion(DeleteRows, "lab", row(1)))
	refusedAs(t, s, Invalid, deletion(DeleteRows, "lab", row(3)))
	refusedAs(t, s, Invalid, deletion(DeleteRows, "lab", row(0), row(0)))
	refusedAs(t, s, Invalid, deletion(DeleteRows, "lab", DeletedRows{outcomes, IndicesOf(0), ModelName{"net", "2"}}))
	unexplained := deletion(DeleteRows, "lab", row(0))
	unexplained.Delete.Reason = " "
	refusedAs(t, s, Invalid, unexplained)

	refusedAs(t, s, Stale, decidedFromNet(s, read))
	open := decidedFromNet(s, s.Sequence())
	answer[RoundOpened](t, s, open)
	d := answer[Deleted](t, s, deletion(DeleteRows, "lab", row(0)))
	for _, s := range []*State{s, restored(t, s)} {
		if v, _ := s.Model("net", "1"); v.Rows != 1 || !v.Sealed || visible(s, loop.OutcomeParts) != 1 {
			t.Errorf("%+v has %d rows in the catalogue", v, visible(s, loop.OutcomeParts))
		}
		if key := open.OpenRound.EvidenceKey; !slices.Equal(d.Evidence, []string{key}) || slices.Contains(referencedKeys(s), key) {
			t.Errorf("the evidence is still referenced after %+v", d)
		}
	}
}

// C35: a seal can be taken back until a round has used it, also against a decision that is under way.
func TestUnsealC35(t *testing.T) {
	s, _, _ := afterRoundOne(t)
	refusedAs(t, s, NotFound, deletion(DeleteSeal, "net@2"))
	answer[Deleted](t, s, deletion(DeleteSeal, "net@1"))
	refusedAs(t, s, Conflict, deletion(DeleteSeal, "net@1"))
	read := s.Sequence()
	refusedAs(t, s, Stale, decidedFromNet(s, read))
	more := post("more", "body", 2)
	more.Append.Part = object("parts", int(s.Epoch()), "more", 2)
	answer[Appended](t, s, more)
	s = restored(t, s)
	answer[ModelSealed](t, s, Command{SealModel: &SealModel{Line: "net", Version: "1", Rows: 5}})
	refusedAs(t, s, Stale, decidedFromNet(s, read))
	answer[RoundOpened](t, s, decidedFromNet(s, s.Sequence()))
	refusedAs(t, s, Conflict, deletion(DeleteSeal, "net@1"))
}

// C35: a deleted campaign references nothing, keeps its name, and still counts late costs.
func TestDeleteCampaignC35(t *testing.T) {
	s, samples, _ := afterRoundOne(t)
	rows := DeletedRows{Reference: samples, Rows: IndicesOf(0, 1, 2, 3)}
	refusedAs(t, s, Conflict, deletion(DeleteCampaign, "c", rows))
	answer[CampaignSteered](t, s, Command{SteerCampaign: &SteerCampaign{Campaign: "c", To: Closed}})
	answer[Published](t, s, published(s, "subset", 1, s.Sequence()))
	if r := refusedAs(t, s, Conflict, deletion(DeleteCampaign, "c", rows)); !strings.Contains(r.Error(), "dataset subset") {
		t.Errorf("%v", r)
	}

	subset := deletion(DeleteDataset, "subset")
	refusedAs(t, s, Stale, subset)
	subset.Delete.Published = 2
	answer[Deleted](t, s, subset)
	refusedAs(t, s, Stale, deletion(DeleteCampaign, "c", DeletedRows{Reference: samples, Rows: IndicesOf(0)}))
	frozen := s.Snapshot()
	digest := frozen.Digest()
	answer[Deleted](t, s, deletion(DeleteCampaign, "c", rows))
	if frozen.Digest() != digest {
		t.Error("the deletion changed an earlier snapshot")
	}

	for _, s := range []*State{s, restored(t, s)} {
		if keys := referencedKeys(s); len(s.Campaigns())+len(s.Datasets())+len(s.PackLists()) > 0 || len(keys) != 1 { // the outcomes stay
			t.Errorf("%v, %v and %q are left", s.Campaigns(), s.Datasets(), keys)
		}

		refusedAs(t, s, NotFound, deletion(DeleteCampaign, "c"))
		refusedAs(t, s, Conflict, preparation(testCampaign("c", 8, 2))[2])
		refusedAs(t, s, Conflict, preparation(testCampaign("subset", 8, 2))[2])
		refusedAs(t, s, Conflict, importOf("c", 0, "photos", 1))
		late := delivered(unit("c", 1, 0, 0, 0, 4))
		late.Commit.Samples, late.Commit.Packs = objectAt("parts", int(s.Epoch()), "late", 4), nil
		late.Commit.Meters = []Meter{{Connection: "w", Campaign: "c", Millis: 5}}
		if got := answer[Committed](t, s, late); got.Deliveries[0].Closed != 4 {
			t.Errorf("a late delivery: %+v", got)
		}
		if spent, _ := s.Spent("c"); spent.Millis != 5 {
			t.Errorf("a late reading: %+v", spent)
		}
	}
}

// C35: an unfinished campaign protects its gates' references and its evaluation set, and the refusal says how.
func TestDeleteNamesTheUsersC35(t *testing.T) {
	s := prepared(t, 8, 2, 2)
	answer[Published](t, s, importOf("photos", 0, "a", 2))
	user := testCampaign("user", 8, 2)
	user.LearnFrom[0].EvalSet, user.Gates = "photos", []string{"realism"}
	user.GateSetups = loop.GateSetups{"realism": {References: map[string]loop.Reference{"reference": {Dataset: "photos", Version: 1}}}}
	answer[CampaignCreated](t, s, preparation(user)[2])
	one := deletion(DeleteDataset, "photos")
	one.Delete.Version = 1
	if text := refusedAs(t, s, Conflict, one).Error(); !strings.Contains(text, "running campaign user (a reference of its gate realism)") || !strings.Contains(text, "user (its evaluation set)") {
		t.Error(text)
	}

	answer[CampaignSteered](t, s, Command{SteerCampaign: &SteerCampaign{Campaign: "user", To: Closed}})
	answer[Deleted](t, s, one)
}

// C35, C18, C23: under any order of imports, erasures, deletions, purges and restores, the state agrees with a naive
// model on which versions exist, which rows are erased and visible, and which packs are live.
func TestRetentionAgainstModelC35(t *testing.T) {
	const rows = 3
	type version struct {
		reference uint64
		// original is the key that the version names, and pack the key that has its bytes now.
		original, pack string
		erased         map[uint64]bool
		pending        int
	}
	rapid.Check(t, func(r *rapid.T) {
		s, model, last := prepared(t, 8, 2, 2), map[int]*version{}, 0
		pick := func(r *rapid.T) (int, *version) {
			if len(model) == 0 {
				r.Skip("no version")
			}
			n := rapid.SampledFrom(slices.Sorted(maps.Keys(model))).Draw(r, "version")
			return n, model[n]
		}

		accept := func(r *rapid.T, c Command) {
			if refusal, ok := apply(t, s, c).(Refused); ok {
				r.Fatal(refusal)
			}
		}
		r.Repeat(map[string]func(*rapid.T){
			"import": func(r *rapid.T) {
				c, epoch, name := importOf("photos", last, fmt.Sprint(last)), int(s.Epoch()), fmt.Sprint("version ", last)
				c.Import.Samples, c.Import.Packs = []loop.Object{object("parts", epoch, name, rows)}, []string{object("packs", epoch, name, rows).Key}
				c.Import.Manifest, c.Import.Addresses = object("manifests", epoch, name, rows), object("manifests", epoch, name+"a", rows)
				accept(r, c)
				last++
				model[last] = &version{reference: s.Sequence(), original: c.Import.Packs[0], pack: c.Import.Packs[0], erased: map[uint64]bool{}}
			},
			"erase": func(r *rapid.T) {
				n, v := pick(r)
				row := rapid.Uint64Max(rows-1).Draw(r, "row")
				c := deletion(DeleteSamples, "", DeletedRows{Reference: v.reference, Rows: IndicesOf(row)})
				c.Delete.Published, c.Delete.Erased = last, []ErasedRows{{DatasetName{"photos", n}, IndicesOf(row)}}
				c.Delete.Withdraw.Imported = []ImportedSample{{"photos", loop.Name{Domain: loop.Evaluation, Round: n, Index: row}}}
				c.Delete.Addresses = []loop.Address{{Key: v.original, Offset: int64(row) * 1024, Length: 1024}}
				if v.erased[row] {
					refusedAs(t, s, Stale, c)
					return
				}

				accept(r, c)
				v.erased[row], v.pending = true, v.pending+1
			},
			"delete": func(r *rapid.T) {
				n, v := pick(r)
				c := deletion(DeleteDataset, "photos")
				for row := range uint64(rows) {
					if c.Delete.Version = n; !v.erased[row] {
						c.Delete.Rows = append(c.Delete.Rows, DeletedRows{Reference: v.reference, Rows: IndicesOf(row)})
					}
				}
				accept(r, c)
				delete(model, n)
			},
			"rewrite a pack": func(r *rapid.T) {
				if _, v := pick(r); v.pending > 0 {
					next := object("packs", int(s.Epoch()), v.pack, rows).Key
					refusedAs(t, s, Stale, Command{Purge: &Purge{Pack: v.pack, Rewritten: next, Erased: v.pending + 1}})
					accept(r, Command{Purge: &Purge{Pack: v.pack, Rewritten: next, Erased: v.pending}})
					v.pack, v.pending = next, 0
				}
			},
			"finish a purge": func(r *rapid.T) {
				all, _ := s.Deletions()
				accept(r, Command{Purge: &Purge{Through: len(all)}})
			},
			"restore": func(r *rapid.T) { s = restored(r, s) },
			"": func(r *rapid.T) {
				var packs []string
				live := 0
				for n := 1; n <= last; n++ {
					got, exists := s.Dataset("photos", n)
					v := model[n]
					if exists != (v != nil) || exists == (s.DeletionOf("photos", n) != nil) {
						r.Fatalf("version %d exists: %v", n, exists)
					} else if !exists {
						continue
					}

					for row := range uint64(rows) {
						if (got.ErasureOf(row) != nil) != v.erased[row] || got.Revoked() != got.Erased() {
							r.Fatalf("row %d of version %d: %+v", row, n, got)
						}
					}
					if len(s.PendingErasures()[v.pack]) != v.pending || s.Forwarded(v.original) != v.pack || s.References(v.original) != (len(v.erased) == 0) {
						r.Fatalf("the pack of version %d is not %+v", n, v)
					}
					packs, live = append(packs, v.pack), live+rows-len(v.erased)
				}

				slices.Sort(packs)
				got := slices.DeleteFunc(referencedKeys(s), func(key string) bool { return !strings.HasPrefix(key, "packs/") })
				if !slices.Equal(got, packs) || visible(s, loop.SampleParts) != live || s.LastVersion("photos") != last {
					r.Fatalf("packs %q and %d rows, not %q and %d", got, visible(s, loop.SampleParts), packs, live)
				}
			},
		})
	})
}

// C26: a revision is a delta of the version that it revises, or of an earlier revision of that version. Garbage
// collection keeps its base.
func TestBaseOfARevisionC26(t *testing.T) {
	s := prepared(t, 8, 2, 2)
	s.version = PublishingUnderReview
	upTo := func(round int) []Selected { return []Selected{{Round: round}} }

	s.datasets["c"] = []*DatasetVersion{{Name: "c", Version: 1, Selection: upTo(1), Revised: 1}, {Name: "c", Version: 2, Selection: upTo(2)}}
	s.datasets["c.revised"] = []*DatasetVersion{{Name: "c.revised", Version: 1, Selection: upTo(1), Base: BaseRevised, Manifest: loop.Object{Key: "delta"}}}
	for revises, want := range map[int]DatasetName{1: {"c.revised", 1}, 2: {"c", 2}} {
		base, number := (&Snapshot{*s}).DeltaBase(&Publish{Name: "c.revised", Version: 2, Revises: revises})
		if got := (DatasetName{base.Name, base.Version}); got != want || (number == BaseRevised) != (want.Name == "c") {
			t.Errorf("the revision of c@%d has the base %s (%d)", revises, got, number)
		}
	}

	if !slices.Contains(s.PackLists(), "delta") {
		t.Error("garbage collection does not read the bases of the revision")
	}
}

// C26: a reader follows few deltas, a row is stored few times, and a delta keeps the objects of a deleted base.
func TestDeltaBaseC26(t *testing.T) {
	s := prepared(t, 8, 2, 2)
	s.version = Deltas

	depth, stored := map[int]int{}, 0
	for n := 1; n <= 2000; n++ {
		base, number := (&Snapshot{*s}).DeltaBase(&Publish{Name: "c", Version: n})
		if stored += n - base.Version; number != 0 {
			depth[n] = depth[base.Version] + 1
		}
		s.datasets["c"] = append(s.datasets["c"], &DatasetVersion{Name: "c", Version: n, Base: base.Version, Manifest: loop.Object{Key: fmt.Sprint("manifest ", n)}})
	}

	if deepest := slices.Max(slices.Collect(maps.Values(depth))); deepest > 3*(deltaRadix-1) || stored > 3*2000 || len(s.PackLists()) > 0 {
		t.Errorf("2,000 rounds are stored as %d, behind up to %d deltas", stored, deepest)
	}
	s.datasets["c"] = s.datasets["c"][1:]
	if lists := s.PackLists(); len(lists) != 2 || lists[0] != "manifest 2" {
		t.Errorf("without version 1, garbage collection reads %q", lists)
	}
}
