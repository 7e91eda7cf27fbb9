package deletions

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"

	"hone/api"
	"hone/coordinator/state"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
	"hone/server/history"
)

type eraseRequest struct {
	Body api.Erase
}

// erase deletes samples for good, with everything that refers to them (C35). It finds their traces, which are their
// bytes in packs and the rows of tables and dataset versions that name them, and proposes one command that lists all.
func (c *routes) erase(ctx context.Context, in *eraseRequest) (api.Deletion, error) {
	request := &in.Body
	byCondition := request.Where != "" || request.Space != ""
	byDigest := len(request.Digests) > 0
	if byCondition == byDigest {
		return api.Deletion{}, invalid.Errorf("digests", "samples are selected either by digest or by a condition").
			WithRemedy("give digests, or space and where")
	}

	// Describe the unexamined samples before the search, so that a sample that is committed meanwhile is either counted
	// or examined.
	unexamined := c.unexamined(request.Space)
	var found *traceSearch
	d, err := c.deleteTracked(ctx, &request.Delete, state.DeleteSamples, "", func(command *state.Delete) (err error) {
		digests := request.Digests
		if byCondition {
			digests, err = c.newTraceSearch(request, command, nil).matchingDigests(ctx)
			if err != nil {
				return err
			}
		}

		found, err = c.findTraces(ctx, request, command, digests)
		if err != nil {
			return err
		}
		if err := c.recordErasure(ctx, &request.Delete, command, found.digests); err != nil {
			return err
		}
		return found.storeFingerprints(ctx)
	})
	if err == nil && !d.DryRun && !d.Repeated {
		c.storeRemainingErrors(ctx, found.derived.errors)
	}
	if unexamined != "" && (errors.Is(err, loop.ErrNotFound) || errors.Is(err, errErased)) {
		err = loop.NotFound("where", "no samples of space %q match the condition; nothing was erased. %s",
			request.Space, unexamined)
	}

	d.Unexamined = unexamined
	c.View(ctx, func(s *state.State) { d.Trained = slices.Concat(history.TrainedOn(s, d.Datasets)) })
	return d, err
}

// findTraces adds the traces of some samples, and those of their copies, to a command. It returns the finished search.
func (c *routes) findTraces(
	ctx context.Context, request *api.Erase, command *state.Delete, digests []loop.Digest,
) (*traceSearch, error) {
	// A copy may lead to further ones: a reduced copy to its original, and that to an import under another name.
	withoutTraces := *command
	derived := &derivatives{calls: map[loop.Digest]string{}, erasedCalls: map[string]bool{}}
	for {
		s := c.newTraceSearch(request, command, digests)
		s.derived = derived
		if err := s.addAllTraces(ctx); err != nil {
			return nil, err
		}
		copies, err := s.findFurther(ctx)
		if err != nil || len(copies) == 0 {
			return s, err
		}

		*command = withoutTraces
		digests = slices.Concat(digests, copies)
	}
}

// derivatives is what the passes of one erasure learn about the samples that describe erased ones.
type derivatives struct {
	// calls has the call of each generated sample that was read, or "". erasedCalls has CAMPAIGN/CALL for each call
	// whose samples have been found.
	calls       map[loop.Digest]string
	erasedCalls map[string]bool
	// errors are the detectors' errors that are erased because of some of their images.
	errors []erasedErrors
}

// findFurther returns samples that must be erased too, because they copy or describe a wanted one (C35). Each kind of
// such samples has one entry here.
func (s *traceSearch) findFurther(ctx context.Context) ([]loop.Digest, error) {
	kinds := []func(context.Context) ([]loop.Digest, error){s.findAnswered, s.findCopies, s.findCalls, s.findErrors}
	for _, find := range kinds {
		found, err := find(ctx)
		if err != nil || len(found) > 0 {
			return found, err
		}
	}
	return nil, nil
}

// unexamined describes the samples of a space that a condition cannot select, because they have no row.
func (c *routes) unexamined(space string) string {
	var notes []string
	c.Node.View(func(s *state.State) {
		protected := slices.DeleteFunc(s.Datasets(), func(name string) bool {
			return !slices.ContainsFunc(s.DatasetVersions(name), func(v state.DatasetVersion) bool {
				return v.Protected() && v.Import.Space == space
			})
		})
		if len(protected) > 0 {
			notes = append(notes, fmt.Sprintf(
				"Protected datasets were checked only for identical samples: %s; erase their other samples by digest.",
				humanize.List(protected)))
		}
	})

	if inFlight := c.Coordinator.InFlight(space); inFlight > 0 {
		notes = append(notes,
			fmt.Sprintf("Samples in flight were not examined: %d; repeat the request when they are judged.", inFlight))
	}
	return strings.Join(notes, " ")
}

// traceSearch finds every trace of some samples, and adds them to a command. No single place knows all samples:
//
//   - The view (the SQL tables) knows the committed samples and the rejected ones.
//   - Only manifests, which list the samples of dataset versions, know protected samples, and those that were withdrawn
//     after they were published.
//   - Only packs, the files that hold samples' bytes, know those that were withdrawn earlier, and second copies.
//   - Only the leader knows those that no gate has judged.
type traceSearch struct {
	*routes
	request *api.Erase
	command *state.Delete
	// digests are the samples to erase, and wanted is the same as a set.
	digests []loop.Digest
	// present and erased say what is known of a wanted digest so far:
	//
	//	present  erased  meaning
	//	yes      either  its bytes exist, and the command erases them
	//	no       yes     it is known, but its bytes are gone: it was erased earlier, or rejected and is not kept
	//	no       no      it has no trace; findMissing fails if that remains so
	wanted, present, erased map[loop.Digest]bool
	// addresses is command.Addresses as a set.
	addresses map[loop.Address]bool
	// locations has an address for each present sample, and imported lists those that were imported.
	locations map[loop.Digest]loop.Address
	imported  map[loop.Digest]bool
	// importedInto has the datasets of the imported samples, except protected ones.
	importedInto map[loop.Digest][]string
	// sharedImages has the digests of the images that stay, because other examples have them too.
	sharedImages map[loop.Digest]bool
	// generated has the generated samples whose bytes exist.
	generated []occurrence
	derived   *derivatives
}

func (c *routes) newTraceSearch(request *api.Erase, command *state.Delete, digests []loop.Digest) *traceSearch {
	return &traceSearch{
		routes:    c,
		command:   command,
		request:   request,
		digests:   digests,
		wanted:    map[loop.Digest]bool{},
		present:   map[loop.Digest]bool{},
		erased:    map[loop.Digest]bool{},
		addresses: map[loop.Address]bool{},
		locations: map[loop.Digest]loop.Address{},
		imported:  map[loop.Digest]bool{},

		importedInto: map[loop.Digest][]string{},
		sharedImages: map[loop.Digest]bool{},
	}
}

// add records that a sample's bytes exist at an address, and adds the address to the command once.
func (s *traceSearch) add(digest loop.Digest, a loop.Address) {
	s.present[digest] = true
	s.locations[digest] = a
	if !s.addresses[a] {
		s.addresses[a] = true
		s.command.Addresses = append(s.command.Addresses, a)
	}
}

// versions returns all dataset versions. They must be read after the view, so that a sample that is withdrawn meanwhile
// is found in one or the other.
func (c *routes) versions() (all []state.DatasetVersion) {
	c.Node.View(func(current *state.State) {
		for _, name := range current.Datasets() {
			all = append(all, current.DatasetVersions(name)...)
		}
	})
	return all
}

var errErased = loop.Conflict("digests", "all of these samples are already erased")

// addAllTraces adds all traces of the samples to the command.
func (s *traceSearch) addAllTraces(ctx context.Context) (err error) {
	command := s.command
	for _, d := range s.digests {
		s.wanted[d] = true
	}

	// Search the units that await their gates first: a sample that is judged meanwhile is in the view, or makes the
	// command stale. The call adds the digests that it finds to s.present.
	command.Unjudged, err = s.Coordinator.UnjudgedUnits(ctx, s.wanted, s.present)
	if err != nil {
		return err
	}

	// Then the rows in the tables of every space that has any.
	var spaces []string
	s.Node.View(func(current *state.State) { spaces = current.SpacesWithParts() })
	for _, space := range spaces {
		if err := s.addTableTraces(ctx, space); err != nil {
			return err
		}
	}

	if len(s.digests) == 0 && len(command.Rows) == 0 {
		return loop.NotFound("where", "no samples of space %q match the condition; nothing was erased", s.request.Space)
	}
	if len(s.digests) == 0 { // only rejections whose bytes were not kept
		return nil
	}

	// Withdraw the committed samples.
	committed, err := s.Samples.SamplesByDigest(ctx, s.digests, s.Node.Sequence())
	if err != nil {
		return err
	}

	committedIndices := s.withdrawCommitted(committed)

	// Then the rows of dataset versions, and at last the expensive places, for digests that have no trace yet.
	for _, v := range s.versions() {
		if err := s.addVersionTraces(ctx, &v, committedIndices); err != nil {
			return err
		}
	}

	if !s.replaying { // a snapshot may be older than the samples
		if err := s.findMissing(ctx); err != nil {
			return err
		}
		if len(s.present) == 0 && len(command.Rows) == 0 {
			return errErased
		}
	}

	command.Samples = uint64(len(s.present))

	s.countBytes()
	return nil
}

// withdrawCommitted adds the withdrawal of committed samples to the command, and the deletion of the imported ones'
// rows. It returns the samples' sorted indices by component, with which to find them in dataset versions.
func (s *traceSearch) withdrawCommitted(committed []loop.KeptSample) map[component][]uint64 {
	command := s.command
	committedIndices := map[component][]uint64{}
	importedRows := map[uint64][]uint64{} // row numbers by the sequence of the change that added their part
	for _, sample := range committed {
		name := sample.Name
		key := component{sample.Campaign, name.Domain, name.Round, name.Component}
		committedIndices[key] = append(committedIndices[key], name.Index)
		if !sample.Imported {
			s.addGenerated(sample.Digest, sample.Campaign, name, s.locations[sample.Digest])
			command.Withdraw.Samples = append(command.Withdraw.Samples,
				state.NewRevokedSample(&sample))
		} else {
			s.imported[sample.Digest] = true
			s.importedInto[sample.Digest] = lists.AppendUnique(s.importedInto[sample.Digest], sample.Campaign)
			importedRows[sample.Reference] = append(importedRows[sample.Reference], uint64(sample.Row))
			command.Withdraw.Imported = append(command.Withdraw.Imported,
				state.ImportedSample{Dataset: sample.Campaign, Name: sample.Name})
		}
	}

	for _, partSequence := range lists.SortedKeys(importedRows) {
		command.Rows = append(command.Rows, state.DeletedRows{
			Reference: partSequence,
			Rows:      state.IndicesOf(importedRows[partSequence]...),
		})
	}

	for _, indices := range committedIndices {
		slices.Sort(indices)
	}
	return committedIndices
}

// countBytes adds the lengths of the command's addresses to its bytes, each once. If a pack was rewritten, rows and
// versions may name it by its old and its new key; Forwarded returns the new one.
func (s *traceSearch) countBytes() {
	counted := map[loop.Address]bool{}
	s.Node.View(func(current *state.State) {
		for _, a := range s.command.Addresses {
			a.Key = current.Forwarded(a.Key)
			if !counted[a] {
				counted[a] = true
				s.command.Bytes += uint64(a.Length)
			}
		}
	})
}

// findMissing looks for the digests that have no trace so far in the places that are expensive to read, and returns an
// error if one is not there either. Those places are the erased rows of manifests, and the unused samples in packs.
func (s *traceSearch) findMissing(ctx context.Context) error {
	unknown := func(d loop.Digest) bool { return !s.present[d] && !s.erased[d] }
	for _, v := range s.versions() {
		if v.Erased() > 0 && slices.ContainsFunc(s.digests, unknown) {
			found, err := s.withdrawnFrom(ctx, &v)
			if err != nil {
				return err
			}
			for _, o := range found {
				if v.ErasureOf(o.row) != nil {
					s.erased[o.digest] = true
				}
			}
		}
	}

	if !slices.ContainsFunc(s.digests, unknown) {
		return nil
	}

	unused, err := s.unusedSamples(ctx)
	for _, o := range unused {
		if s.wanted[o.digest] { // every purge of an erasure removes all unused samples, so it needs no address
			s.present[o.digest] = true
		}
	}

	if i := slices.IndexFunc(s.digests, unknown); i >= 0 && err == nil {
		return loop.NotFound("digests",
			"there is no sample %s; nothing was erased. If a worker has not delivered it yet, repeat the request when it has",
			s.digests[i])
	}
	return err
}

// namesSampleCondition returns the SQL condition that a table's row names one of the samples. Where the table has the
// column _digest (a digest's first 64 bits), that is compared first, so that the other rows' digests are not read.
func (s *traceSearch) namesSampleCondition(table loop.PartKind) string {
	texts := []string{"NULL"} // matches nothing, and keeps the list valid SQL if there are no digests
	var prefixes []string
	for _, d := range s.digests {
		texts = append(texts, api.SQLText(d.String()))
		prefixes = append(prefixes, fmt.Sprintf("%d::UBIGINT", binary.BigEndian.Uint64(d[:])))
	}

	column := "digest"
	if table == loop.OutcomeParts || table == loop.ScoreParts {
		column = "sample"
	}

	if table == loop.SampleParts || table == loop.ScoreParts {
		return queries.Text("hasDigest", humanize.List(prefixes), column, humanize.List(texts))
	}
	return fmt.Sprintf("%s IN (%s)", column, humanize.List(texts))
}

// storedSample is a row of the query addresses.
type storedSample struct {
	Digest loop.Digest
	loop.Address
	Campaign         string
	Round, Component int
	Index            uint64
}

func (s storedSample) name() loop.Name {
	return loop.Name{Round: s.Round, Component: s.Component, Index: s.Index}
}

// addTableTraces adds the bytes that a space's tables locate, and then the rows that refer to the samples.
func (s *traceSearch) addTableTraces(ctx context.Context, space string) error {
	schema, err := s.schemaOf(ctx, space)
	if err != nil {
		return err
	}

	command := s.command
	for _, table := range []loop.PartKind{loop.SampleParts, loop.VerdictParts} {
		query := queries.Text("addresses", schema, table, s.namesSampleCondition(table))
		rows, err := selectRows[storedSample](ctx, s.routes, query)
		if err != nil {
			return err
		}

		for _, row := range rows {
			if table == loop.SampleParts {
				s.add(row.Digest, row.Address)
				continue
			}

			// A rejected sample counts as erased already, unless the state still refers to its pack.
			s.erased[row.Digest] = true
			s.Node.View(func(current *state.State) {
				if current.References(row.Key) { // the whole pack of rejected samples is deleted
					s.present[row.Digest] = true
					command.Kept = append(command.Kept, row.Key)
					command.Bytes += uint64(row.Length)
					s.addGenerated(row.Digest, row.Campaign, row.name(), row.Address)
				}
			})
		}
	}

	// Delete the verdicts of rejections: a gate's reason may quote the sample, even if its bytes were not kept. The
	// state may have such reasons too, so command.Quoting names the campaigns.
	isRejectionSQL := s.namesSampleCondition(loop.VerdictParts)
	if space == s.request.Space {
		isRejectionSQL += " OR " + queries.Text("isMatchingAttempt", queries.Text("attempts", schema), s.request.Where)
	}
	quotingCampaigns, err := selectRows[string](ctx, s.routes,
		queries.Text("rejectingCampaigns", schema, isRejectionSQL))
	if err != nil {
		return err
	}
	command.Quoting = append(command.Quoting, quotingCampaigns...)
	if len(quotingCampaigns) > 0 {
		if err := s.addRows(ctx, command, space, loop.VerdictParts, isRejectionSQL); err != nil {
			return err
		}
	}

	// Then the outcomes and scores that name the samples.
	isOutcomeSQL, err := s.isOutcomeCondition(ctx, schema)
	if err != nil {
		return err
	}
	if err := s.addRows(ctx, command, space, loop.OutcomeParts, isOutcomeSQL); err != nil {
		return err
	}
	if err := s.addRows(ctx, command, space, loop.ScoreParts, s.namesSampleCondition(loop.ScoreParts)); err != nil {
		return err
	}

	// Then the observations that were derived from such outcomes.
	isObservationSQL := queries.Text("either",
		queries.Text("observedFrom", schema, isOutcomeSQL),
		queries.Text("observedInImport", schema, s.namesSampleCondition(loop.SampleParts)))
	if err := s.addRows(ctx, command, space, loop.ObservationParts, isObservationSQL); err != nil {
		return err
	}

	// At last, the examples of label requests.
	namesExampleSQL := queries.Text("namedBy", s.namesSampleCondition(loop.SampleParts))
	return s.addExamples(ctx, command, space, namesExampleSQL)
}

// addVersionTraces adds the traces in a dataset version. committedIndices has the indices of the wanted samples that
// are committed. It reads only those rows of the manifest that the view does not know.
func (s *traceSearch) addVersionTraces(
	ctx context.Context, v *state.DatasetVersion, committedIndices map[component][]uint64,
) (err error) {
	// rows are the manifest's rows to erase. found are those whose bytes only the manifest can locate.
	var rows []uint64
	var found []occurrence
	if v.Protected() {
		found, err = s.inManifest(ctx, v, func(o occurrence) bool { return s.wanted[o.digest] })
	} else {
		found, err = s.withdrawnFrom(ctx, v)
		// Erase the rows at the committed samples' indices, except for withdrawn rows: those hold an earlier attempt,
		// which is another sample.
		rows = slices.DeleteFunc(rowsAt(v, committedIndices), func(row uint64) bool {
			_, withdrawn := slices.BinarySearchFunc(found, row, func(o occurrence, row uint64) int {
				return cmp.Compare(o.row, row)
			})
			return withdrawn
		})
	}

	found = slices.DeleteFunc(found, func(o occurrence) bool {
		return !s.wanted[o.digest] || v.ErasureOf(o.row) != nil
	})
	if err == nil {
		err = s.locate(ctx, v, found)
	}

	for _, o := range found {
		s.add(o.digest, o.address)
		rows = append(rows, o.row)
		if v.Import != nil {
			s.imported[o.digest] = true
		} else {
			s.addGenerated(o.digest, o.campaign, o.name, o.address)
		}
		if v.Protected() {
			s.command.Withdraw.Imported = append(s.command.Withdraw.Imported,
				state.ImportedSample{Dataset: v.Name, Name: o.name})
		} else if v.Import != nil {
			s.importedInto[o.digest] = lists.AppendUnique(s.importedInto[o.digest], v.Name)
		}
	}

	if len(rows) > 0 {
		s.command.Erased = append(s.command.Erased, state.ErasedRows{
			Dataset: state.DatasetName{Name: v.Name, Version: v.Version},
			Rows:    state.IndicesOf(rows...),
		})
	}
	return err
}
