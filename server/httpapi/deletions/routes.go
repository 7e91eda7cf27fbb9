package deletions

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
	"hone/coordinator/state"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/sample"
	"hone/server/httpapi/route"
)

// A deletion has two stages (C35). The handlers here find what to delete, and commit a command that hides it at once.
// Garbage collection later purges it: it removes the bytes from the lake. The view is the analytics view, in which the
// handlers look up the rows.

// routes is the receiver of the package's handlers.
type routes struct {
	*route.Server
	// replaying is set while a restored node repeats deletions. The lake has their records, and the data may be missing.
	replaying bool
}

// Register adds the routes for deletions.
func Register(to huma.API, s *route.Server) {
	c := &routes{Server: s}
	const tag = "Deletions"
	// result points to the field of an operation's result that holds the response.
	result := func(r *api.OperationResult) **api.Deletion { return &r.Deleted }

	route.RegisterLong(to, s, c.deleteDataset, result,
		route.Post("/v1/datasets/{name}/delete", "delete-dataset",
			"Delete a dataset or one of its versions", tag, api.RoleTuner),
		"Refused while an unfinished campaign or a mixture uses the version. Its number is never used again, and",
		"requests for it get 410. Also deletes the labels of the examples that no other imported version has.")

	route.RegisterLong(to, s, c.deleteCampaign, result,
		route.Post("/v1/campaigns/{name}/delete", "delete-campaign",
			"Delete a finished campaign", tag, api.RoleTuner),
		"Deletes its rounds, samples, judgements and datasets. Outcomes and scores stay, and so does its cost. The name",
		"is never used again.")

	route.RegisterLong(to, s, c.deleteRows, result,
		route.Post("/v1/outcomes/delete", "delete-outcomes",
			"Delete outcomes, scores, observations or labels", tag, api.RoleOperator),
		"Also deletes the evidence of the rounds that learned from the affected model versions. A condition on only",
		"the columns example and group deletes every row and label of the examples or groups that match.")

	route.RegisterLong(to, s, c.erase, result,
		route.Post("/v1/samples/erase", "erase-samples",
			"Erase samples", tag, api.RoleOperator),
		"Erases their bytes and rows, and the outcomes, observations, scores and labels that name them. Dataset versions",
		"keep their manifests, and record which rows are erased.")

	route.Add(to, c, c.unseal,
		route.Post("/v1/models/{line}/{version}/unseal", "unseal-model",
			"Take back a model version's seal", tag, api.RoleTrainer),
		"Refused once a round has been decided from the version. A pending proposal that uses it can no longer be",
		"approved.")

	route.Add(to, c, c.list,
		route.Get("/v1/deletions", "list-deletions",
			"List deletions", tag, api.RoleViewer))

	route.Add(to, c, c.listFingerprints,
		route.Get("/v1/deletions/fingerprints", "list-erased-fingerprints",
			"List the fingerprints of erased examples", tag, api.RoleViewer),
		"With them, a client can avoid importing such an example again. Generated and protected samples have none.")
}

// deleteTracked is delete for personal data: the request is listed as unfinished until it has succeeded or is refused.
func (c *routes) deleteTracked(
	ctx context.Context, request *api.Delete, kind state.DeletionKind, name string, find func(*state.Delete) error,
) (api.Deletion, error) {
	if request.DryRun {
		return c.delete(ctx, request, kind, name, find)
	}
	finish, err := c.Coordinator.Upkeep().TrackDeletion(state.TrackDeletion{
		Kind:   kind,
		Name:   name,
		Author: request.Author,
		Reason: request.Reason,
	})
	if err != nil {
		return api.Deletion{}, err
	}

	// A new deletion ends the tracking itself. Any other outcome must end it here.
	d, err := c.delete(ctx, request, kind, name, find)
	if d.Repeated || errors.Is(err, errErased) {
		finish(nil)
	} else if err != nil {
		finish(err)
	}
	return d, err
}

// delete runs a deletion. find adds to the command what is to be deleted, and is called again if its result has become
// stale. A retry of an earlier request, recognised by its ID, gets that deletion with Repeated set.
func (c *routes) delete(
	ctx context.Context, request *api.Delete, kind state.DeletionKind, name string, find func(*state.Delete) error,
) (api.Deletion, error) {
	id := cmp.Or(request.ID, rand.Text())
	reason := request.Reason
	if request.DryRun {
		reason = cmp.Or(reason, "dry run")
	}

	// The query awaitView only waits until the view has applied a sequence.
	affectsView := kind != state.DeleteSeal && kind != state.DeleteRejected
	if affectsView {
		// Let the view catch up first, because Coordinator.Delete pauses compaction while find runs.
		if _, err := c.Queries.Query(ctx, queries.Text("awaitView"), c.Node.Sequence()); err != nil {
			return api.Deletion{}, err
		}
	}

	var repeated *api.Deletion
	d, err := c.Coordinator.Upkeep().Delete(ctx, request.DryRun, func() (*state.Delete, error) {
		command := &state.Delete{
			ID:     id,
			Kind:   kind,
			Name:   name,
			Author: request.Author,
			Reason: reason,
		}
		// A version that is published after this point may hold samples that find misses.
		c.Node.View(func(s *state.State) { command.Published = s.PublishedVersions() })
		err := find(command)

		// An ID that an earlier deletion has makes this a retry or an error. Otherwise the deletion must have the count
		// that the client expects from its dry run.
		c.Node.View(func(s *state.State) {
			planned, refusal := s.CheckDelete(command)
			if earlier, ok := s.DeletionByID(id); ok {
				if err == nil && refusal != nil {
					err = *refusal
				}
				repeated, err = checkRetry(s, command, &earlier, &planned, err)
				return
			}

			allowed := err == nil && refusal == nil
			count := Describe(&planned, 0).Count
			if allowed && request.Expect != nil && count != *request.Expect {
				err = loop.Conflict("expect",
					"the data has changed since the dry run, which counted %d: the count is %d now; nothing was deleted",
					*request.Expect, count)
			}
		})

		if err == nil && (kind == state.DeleteDataset || kind == state.DeleteCampaign) {
			c.recordRemoval(ctx, request, command)
		}
		return command, err
	})

	if repeated != nil {
		return *repeated, nil
	}
	if err != nil {
		c.discardRecord(ctx, request, id, err)
		return api.Deletion{}, err
	}

	if affectsView && !request.DryRun {
		// Queries may lag the view. Once the view has the deletion, none shows the deleted rows. The deletion stands
		// even if this fails.
		_, _ = c.TrustedQueries.Query(ctx, queries.Text("awaitView"), d.Sequence)
	}

	out := Describe(&d, 0)
	if request.DryRun {
		out.DryRun = true
		out.Number = 0
		out.At = time.Time{}
		out.Reason = request.Reason
	}
	return out, nil
}

// checkRetry handles a request that has the ID of an earlier deletion. A condition is never stored, so the request
// counts as a retry if it agrees with the record and finds nothing left to delete. failure is why the request would
// fail without its ID.
//
// abort is never nil, so that Coordinator.Delete proposes nothing. For a retry, the client gets repeated instead.
func checkRetry(
	s *state.State, request *state.Delete, earlier, planned *state.Deletion, failure error,
) (repeated *api.Deletion, abort error) {
	name := request.Name
	if request.Version != 0 {
		name = state.DatasetName{Name: name, Version: request.Version}.String()
	}

	// An internal failure is returned as it is. Each kind of deletion shows differently that nothing is left:
	//
	//	a seal              any failure
	//	rejected attempts   a plan without samples
	//	an erasure          errErased
	//	any kind            ErrNotFound
	noSeal := request.Kind == state.DeleteSeal && failure != nil
	noRejections := request.Kind == state.DeleteRejected && planned.Samples == 0
	nothingLeft := errors.Is(failure, loop.ErrNotFound) || errors.Is(failure, errErased) || noSeal || noRejections
	_, invalid := errors.AsType[*loop.Error](failure)
	if failure != nil && !invalid && !nothingLeft {
		return nil, failure
	}

	if nothingLeft && earlier.Kind == request.Kind && earlier.Name == name && earlier.Reason == request.Reason {
		_, purged := s.Deletions()
		out := Describe(earlier, purged)
		out.Repeated = true
		repeated = &out
	}

	return repeated, &loop.Error{
		Field: "id",
		Problem: fmt.Sprintf(
			"deletion %d has this id, but this request asks for more or for something else; nothing was deleted",
			earlier.Number),
		Remedy: "give each request an id of its own",
	}
}

// Describe converts a record to its API form. Deletions are numbered in order, and garbage collection has purged them
// up to the number purgedUpTo. A caller that knows that d is not purged may pass 0.
func Describe(d *state.Deletion, purgedUpTo int) api.Deletion {
	out := api.Deletion{
		Number:   d.Number,
		Kind:     string(d.Kind),
		Name:     d.Name,
		Author:   d.Author,
		Reason:   d.Reason,
		At:       time.UnixMicro(d.At).UTC(),
		Samples:  int64(d.Samples),
		Bytes:    int64(d.Bytes),
		Rows:     int64(d.Rows),
		Labels:   int64(d.Labels),
		Evidence: len(d.Evidence),
		Purged:   d.Purged(purgedUpTo),
	}
	if len(d.SetAside) > 0 {
		out.Unfinished = "garbage collection cannot rewrite " + humanize.List(d.SetAside) + "; hone lake gc says why"
	}

	for _, v := range d.Datasets {
		out.Datasets = append(out.Datasets, v.String())
	}

	for _, m := range d.Models {
		out.Models = append(out.Models, m.String())
	}
	out.Count = int64(len(out.Datasets)) + out.Samples + out.Rows + out.Labels
	return out
}

func (c *routes) list(ctx context.Context, _ *struct{}) (out api.DeletionList, _ error) {
	oldest, err := c.Coordinator.Upkeep().OldestSnapshot(ctx)
	if err != nil {
		return out, err
	}

	retention := c.Coordinator.Upkeep().BucketRetention(ctx)

	out.Deletions = []api.Deletion{}
	c.View(ctx, func(s *state.State) {
		all, purged := s.Deletions()
		for i := range all {
			d := Describe(&all[i], purged)
			// A snapshot may still have the data if the deletion is not purged yet, or the snapshot predates the purge.
			d.InSnapshots = !oldest.IsZero() && all[i].Kind != state.DeleteSeal &&
				(!d.Purged || oldest.UnixMicro() < all[i].Rewritten)
			if d.Purged && all[i].Kind != state.DeleteSeal {
				noteRetention(&d, retention, time.UnixMicro(all[i].Rewritten))
			}
			out.Deletions = append(out.Deletions, d)
		}

		for _, request := range s.BegunDeletions() {
			d := Describe(&request, -1) // a request has the number 0, which must not count as purged
			d.Unfinished = "nothing was deleted; unless hone operation list shows it running, repeat it with the same reason"
			out.Unfinished = append(out.Unfinished, d)
		}
	})

	return out, nil
}

// noteRetention adds to a purged deletion whether the bucket may still keep its bytes. The purge has deleted the objects
// after the time rewritten, so the period gets a further day.
func noteRetention(d *api.Deletion, r api.BucketRetention, rewritten time.Time) {
	until := rewritten.AddDate(0, 0, r.Days+1).UTC()
	switch {
	case r.Days == 0:
		d.InBucket = r.Cause
	case time.Now().Before(until):
		d.InBucket = r.Cause
		d.InBucketUntil = until
	}
}

type datasetRequest struct {
	Name string `path:"name" example:"real-eval"`
	Body api.DeleteDataset
}

// deleteDataset deletes one version of a dataset, or all if the request's version is 0.
func (c *routes) deleteDataset(ctx context.Context, in *datasetRequest) (api.Deletion, error) {
	return c.deleteVersions(ctx, in, 0 /* expiredAt */)
}

// deleteVersions is deleteDataset with a value for [state.Delete.ExpiredAt].
func (c *routes) deleteVersions(ctx context.Context, in *datasetRequest, expiredAt int64) (api.Deletion, error) {
	return c.delete(ctx, &in.Body.Delete, state.DeleteDataset, in.Name, func(command *state.Delete) error {
		command.Version = in.Body.Version
		command.ExpiredAt = expiredAt
		var versions []state.DatasetVersion
		c.View(ctx, func(s *state.State) { versions = s.DatasetVersions(in.Name) })

		isDeleted := func(v state.DatasetVersion) bool { return command.Version == 0 || v.Version == command.Version }
		targets := lists.Filter(versions, isDeleted)
		remaining := slices.DeleteFunc(versions, isDeleted)
		if len(targets) == 0 || targets[0].Import == nil { // other samples belong to a campaign, and so keep their rows
			return nil
		}

		space := targets[0].Import.Space
		deleted := "campaign = " + api.SQLText(in.Name) + " AND " + c.addImportedSamples(ctx, command, targets, remaining)
		if err := c.addRows(ctx, command, space, loop.SampleParts, deleted); err != nil {
			return err
		}
		if expiredAt != 0 { // labels outlive an expired version, and late ones are still recorded
			return nil
		}

		// An example keeps its labels while another imported version has it.
		inDeleted := queries.Text("namedBy", deleted)
		inOthers := queries.Text("namedBy", "NOT ("+deleted+")")
		return c.addExamples(ctx, command, space, inDeleted+" AND NOT "+inOthers)
	})
}

type campaignRequest struct {
	Name string `path:"name" example:"loop"`
	Body api.DeleteCampaign
}

// campaignSize is the row of the query campaignSize.
type campaignSize struct{ Samples, Bytes uint64 }

// deleteCampaign deletes a campaign with its samples and verdicts, or only the rejected attempts that it kept.
func (c *routes) deleteCampaign(ctx context.Context, in *campaignRequest) (api.Deletion, error) {
	if in.Body.OnlyRejected {
		return c.delete(ctx, &in.Body.Delete, state.DeleteRejected, in.Name, func(*state.Delete) error { return nil })
	}

	return c.delete(ctx, &in.Body.Delete, state.DeleteCampaign, in.Name, func(command *state.Delete) error {
		var campaign state.Campaign
		var kept state.Kept
		var refusal *state.Refused
		c.View(ctx, func(s *state.State) {
			campaign, _ = s.Campaign(in.Name)
			kept, _ = s.KeptRejections(in.Name)
			_, refusal = s.CheckDelete(command)
		})
		if refusal != nil && refusal.Reason != state.Stale { // stale: the rows are not listed yet
			return *refusal
		}

		space := campaign.Campaign.Space
		schema, err := c.schemaOf(ctx, space)
		if err != nil {
			return err
		}
		size, err := selectRows[campaignSize](ctx, c, queries.Text("campaignSize", schema, in.Name))
		if err != nil {
			return err
		}
		command.Samples = size[0].Samples + uint64(kept.Samples)
		command.Bytes = size[0].Bytes + uint64(kept.Bytes)

		ofCampaign := "campaign = " + api.SQLText(in.Name)
		if err := c.addRows(ctx, command, space, loop.SampleParts, ofCampaign); err != nil {
			return err
		}
		return c.addRows(ctx, command, space, loop.VerdictParts, ofCampaign)
	})
}

type rowsRequest struct {
	Body api.DeleteRows
}

func (c *routes) deleteRows(ctx context.Context, in *rowsRequest) (api.Deletion, error) {
	request := &in.Body
	table := loop.PartKind(request.Table)
	return c.deleteTracked(ctx, &request.Delete, state.DeleteRows, request.Space, func(command *state.Delete) error {
		if err := checkCondition(request.Where); err != nil {
			return err
		}

		if err := c.addMatches(ctx, command, request.Space, table, request.Where); err != nil {
			return err
		}
		if len(command.Rows)+len(command.Examples) > 0 {
			return c.recordErasure(ctx, &request.Delete, command, nil /* digests */)
		}

		rows := string(table)
		if table == "" {
			rows = "rows"
		}
		return loop.NotFound("where", "no %s of space %q match the condition; nothing was deleted", rows, request.Space)
	})
}

type unsealRequest struct {
	route.ModelPath
	Body api.Delete
}

func (c *routes) unseal(ctx context.Context, in *unsealRequest) (api.Deletion, error) {
	if !sample.ValidName(in.Line) {
		return api.Deletion{}, loop.NotFound("model", "there is no model line %q", in.Line)
	}
	return c.delete(ctx, &in.Body, state.DeleteSeal, in.Line+"@"+in.Version, func(*state.Delete) error { return nil })
}
