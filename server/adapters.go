package server

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"hone/analytics"
	"hone/api"
	"hone/coordinator"
	"hone/coordinator/publishing"
	"hone/coordinator/replica"
	"hone/coordinator/state"
	"hone/dataset/lake"
	"hone/internal/lists"
	"hone/loop"
	"hone/server/flight"
	"hone/server/history"
	"hone/server/resultcache"
)

// outcomeParts writes ingest's parts (files of rows) under the open epoch, which garbage collection spares (C18).
type outcomeParts struct {
	lake  *lake.Lake
	coord *coordinator.Coordinator
}

func (p outcomeParts) WriteOutcomes(
	ctx context.Context, space *loop.Space, posts []loop.PostRows,
) (loop.Object, error) {
	return p.lake.WriteOutcomes(ctx, p.coord.Epoch(), space, posts)
}

// currentView resolves samples after the view has caught up with this node's commits (read-your-writes). A client
// that has read a manifest can therefore fetch its samples and post outcomes for them immediately, even while the
// view is being rebuilt.
type currentView struct {
	*analytics.View
	node *replica.Node
	lake *lake.Lake
}

// Resolve looks up samples by digest. The result omits the digests that are unknown.
func (v currentView) Resolve(
	ctx context.Context, space, evalSet string, digests []loop.Digest,
) (map[loop.Digest]loop.Resolved, error) {
	if err := v.Wait(ctx, v.node.Sequence()); err != nil {
		return nil, err
	}

	known, err := v.View.Resolve(ctx, space, evalSet, digests)
	if err == nil && evalSet != loop.AnyTrainingSet { // the rows are outcomes, and not scores
		err = publishing.CheckAccuracy(v.node, space, evalSet, importedNames(known))
	}
	if err != nil || len(known) == len(digests) {
		return known, err
	}

	// A digest that the view does not resolve may belong to a withdrawn sample.
	unknown := slices.DeleteFunc(slices.Clone(digests), func(d loop.Digest) bool {
		_, ok := known[d]
		return ok
	})
	withdrawn, err := coordinator.Withdrawn(ctx, v.node, v.lake, space, evalSet, unknown)
	maps.Copy(known, withdrawn)
	return known, err
}

// importedNames returns the examples' names of those samples that were imported.
func importedNames(samples map[loop.Digest]loop.Resolved) (names []string) {
	for _, sample := range samples {
		if sample.Example != "" {
			names = append(names, sample.Example)
		}
	}
	return names
}

// ResolvePlaced need not wait for the view: ingest calls it only after Resolve.
func (v currentView) ResolvePlaced(
	ctx context.Context, space, evalSet string, samples []loop.PlacedSample,
) (map[loop.PlacedSample]loop.Resolved, error) {
	return coordinator.ResolvePlaces(v.node, space, evalSet, samples,
		func(set string, inSet []loop.PlacedSample) (map[loop.PlacedSample]loop.Resolved, error) {
			return v.View.ResolvePlaced(ctx, space, set, inSet)
		})
}

// ResolveExamples looks up the examples of an imported evaluation set. The boolean reports whether evalSet is one.
func (v currentView) ResolveExamples(
	ctx context.Context, space, evalSet string, examples []string,
) (map[string]loop.Resolved, bool, error) {
	set, isImported, err := publishing.Imported(v.node, space, evalSet)
	if !isImported && err == nil {
		err = publishing.CheckAccuracy(v.node, space, evalSet, examples)
	}
	if !isImported || err != nil {
		return nil, isImported, err
	}
	if err := v.Wait(ctx, v.node.Sequence()); err != nil {
		return nil, true, err
	}
	rounds := loop.Selection{Space: space, Campaign: set.Name, FirstRound: set.Selection[0].Round, LastRound: set.Version}
	known, err := v.View.ResolveExamples(ctx, rounds, examples, set.Has)
	if err != nil {
		return nil, true, err
	}
	return known, true, publishing.CheckAccuracy(v.node, space, evalSet, lists.SortedKeys(known))
}

func (v currentView) Locate(ctx context.Context, digests []loop.Digest) (map[loop.Digest]loop.Address, error) {
	if err := v.Wait(ctx, v.node.Sequence()); err != nil {
		return nil, err
	}
	return v.View.Locate(ctx, digests, func(campaign string, name loop.Name) (hasExpired bool) {
		v.node.View(func(s *state.State) { hasExpired = s.HasExpired(campaign, name) })
		return hasExpired
	})
}

// assetStore finds assets in the view, and stores them in the lake.
type assetStore struct {
	*analytics.View
	*lake.Lake
}

// lateCoordinator gives the view what it needs from the coordinator: worker data, through the embedded methods, and each
// caller's scope. It is late-bound, because the view is created before the coordinator, which depends on it.
type lateCoordinator struct {
	*coordinator.Coordinator
	history *history.Reader
}

// flightQueries adapts the view to the Flight SQL server. Any node serves these queries from its local view.
type flightQueries struct {
	view  *analytics.View
	coord *coordinator.Coordinator
	// self is a client of this node, whose requests reach the leader.
	self *api.Client
}

// leaderPatience is how long a Flight SQL query waits for a leader.
const leaderPatience = 10 * time.Second

// minSequence returns the lowest sequence that a query must see: that of the last acknowledged change. A stale query on
// the leader needs the sequence at which the term began; otherwise a view that is being rebuilt would return partial
// results.
func (q flightQueries) minSequence(ctx context.Context) (uint64, error) {
	termStart, leads := q.coord.LeadsSince()
	if flight.IsStale(ctx) {
		return termStart, nil
	}
	if node := q.coord.Node(); leads && node.Verify() == nil {
		return node.Sequence(), nil
	}

	patient := *q.self
	patient.Patience = leaderPatience
	cluster, err := patient.Cluster(ctx)
	if err != nil {
		return 0, fmt.Errorf("no leader confirms the latest change; to query anyway, send the header consistency=stale: %w", err)
	}
	return cluster.Sequence, nil
}

func (q flightQueries) Records(ctx context.Context, query string, parameters []byte, w io.Writer) error {
	sequence, err := q.minSequence(ctx)
	if err != nil {
		return err
	}
	return q.view.Records(ctx, query, parameters, sequence, w)
}

func (q flightQueries) Shapes(ctx context.Context, queries []string) (columns, parameters []*arrow.Schema, err error) {
	sequence, err := q.minSequence(ctx)
	if err != nil {
		return nil, nil, err
	}
	return q.view.Schemas(ctx, queries, sequence)
}

// queries adapts the view to the HTTP API. internal is set for SQL that the routes build, as opposed to a user's SQL.
type queries struct {
	*analytics.View
	internal bool
}

// Query runs a user's SQL in the sandbox, and internal SQL without it.
func (q queries) Query(ctx context.Context, query string, atLeast uint64) (api.Table, error) {
	if q.internal {
		result, err := q.TrustedQuery(ctx, query, atLeast)
		return tableOf(ctx, result, err)
	}
	return resultcache.Query(ctx, query, atLeast, func() (api.Table, error) {
		result, err := q.View.Query(ctx, query, atLeast, 0)
		return tableOf(ctx, result, err)
	})
}

// tableOf converts a query's result and error to those of the API.
func tableOf(ctx context.Context, result analytics.Result, err error) (api.Table, error) {
	if err != nil {
		return api.Table{}, withoutRetry(ctx, err)
	}

	table := api.Table{Columns: []string{}, Rows: result.Rows, Sequence: result.Sequence, Truncated: result.Truncated}
	for _, c := range result.Columns {
		table.Columns = append(table.Columns, c.Name)
	}
	return table, nil
}

// Scan runs internal SQL, and passes its rows to a function.
func (q queries) Scan(ctx context.Context, query string, atLeast uint64, each func(arrow.RecordBatch) error) error {
	return withoutRetry(ctx, q.TrustedScan(ctx, query, atLeast, each))
}

// withoutRetry gives the error of a stalled view a status that clients do not retry, since they would wait in vain.
func withoutRetry(ctx context.Context, err error) error {
	if stalled, ok := errors.AsType[*analytics.StalledError](err); ok && ctx.Err() == nil {
		return api.NewProblem(http.StatusInsufficientStorage, stalled.Error())
	}
	return err
}
