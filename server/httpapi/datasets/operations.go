package datasets

import (
	"context"
	"slices"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
	"hone/coordinator/operations"
	"hone/coordinator/state"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/loop"
	"hone/server/httpapi/route"
)

type operateRequest struct {
	Wait string `query:"wait" example:"30s" doc:"Wait up to this long for the operation to finish; at most 1m"`
	Body api.Operate
}

type operationRequest struct {
	ID   string `path:"id" example:"3f0c81aa52d94be7"`
	Wait string `query:"wait" example:"30s" doc:"Wait up to this long for the operation to finish; at most 1m"`
}

func (c *routes) registerOperations(to huma.API) {
	route.Add(to, c, c.startOperation,
		route.Post("/v1/operations", "operate",
			"Start a long-running publish, import or garbage collection", "Operations", api.RoleTuner),
		"An identical request joins the running operation. Operations are atomic: if the leader fails, the operation",
		"has either fully happened or not at all. Repeat the request to restart it on the new leader.")

	route.Add(to, c, c.listOperations,
		route.Get("/v1/operations", "list-operations",
			"List running and recently finished operations", "Operations", api.RoleViewer))

	route.Add(to, c, c.showOperation,
		route.Get("/v1/operations/{id}", "show-operation",
			"Get an operation's progress", "Operations", api.RoleViewer))
}

func (c *routes) startOperation(ctx context.Context, in *operateRequest) (api.Operation, error) {
	o, err := c.begin(ctx, &in.Body)
	if err != nil {
		return api.Operation{}, err
	}
	return awaitOperation(ctx, o, in.Wait)
}

func (c *routes) showOperation(ctx context.Context, in *operationRequest) (api.Operation, error) {
	all, err := c.visibleOperations(ctx)
	if err != nil {
		return api.Operation{}, err
	}

	for _, o := range all {
		if o.Status().ID == in.ID {
			status, err := awaitOperation(ctx, o, in.Wait)
			if !c.Hidden(ctx, route.Space, o.Space) { // the space may have been hidden during the wait
				return status, err
			}
		}
	}
	return api.Operation{}, loop.NotFound("id",
		"there is no operation %q: it ended long ago, or the leader has changed", in.ID)
}

type listOperationsRequest struct {
	All bool `query:"all" doc:"Also list deletions and withdrawals of assets, without their results"`
}

func (c *routes) listOperations(ctx context.Context, in *listOperationsRequest) (api.OperationList, error) {
	all, err := c.visibleOperations(ctx)
	out := api.OperationList{Operations: []api.Operation{}}
	for _, o := range all {
		// Deletions and withdrawals are the Private operations. They are listed only on request, because clients of
		// earlier releases do not know their kinds, and never with their results.
		if status := o.Status(); in.All || !o.Private {
			status.Result.Deleted = nil
			status.Result.Withdrawn = nil
			out.Operations = append(out.Operations, status)
		}
	}
	return out, err
}

// visibleOperations returns the operations that the caller may see. A private one, such as a deletion, is visible only
// to operators and to the token that started it.
func (c *routes) visibleOperations(ctx context.Context) ([]*operations.Operation, error) {
	registry, err := c.Coordinator.Operations()
	if err != nil {
		return nil, err
	}

	all := registry.All()
	caller := route.Caller(ctx)
	c.View(ctx, func(s *state.State) {
		all = slices.DeleteFunc(all, func(o *operations.Operation) bool {
			privateToAnother := o.Private && o.Caller != caller.Name && caller.Role != api.RoleOperator
			return privateToAnother || s.Hides(route.Space, o.Space)
		})
	})
	return all, nil
}

// visibleSpaceOf returns the space of an operation's data, or an error if the caller may not see it. It checks every
// source, because the request may join another caller's operation. It returns the last source's space: a mix of
// several spaces is refused later.
func (c *routes) visibleSpaceOf(ctx context.Context, spec *api.Operate) (space string, err error) {
	c.View(ctx, func(s *state.State) {
		if spec.Import != nil {
			// A partial state is one from which private resources are hidden, so a missing name may be a private one.
			space = spec.Import.Space
			if !s.Has(route.Space, space) && s.Partial() {
				err = loop.NotFound("space", "there is no space %q", space)
			}
		}

		if spec.Publish == nil {
			return
		}

		for _, source := range append([]string{spec.Publish.From}, spec.Publish.Sources...) {
			name := humanize.Unversioned(source)
			if v, ok := s.Dataset(name, 0); ok {
				space = s.SpaceOf(&v)
			} else if name != "" && s.Partial() {
				err = route.DatasetNotFound(s, name, 0)
			}
		}
	})

	return space, err
}

// awaitOperation returns an operation's status once it has finished or the wait has expired.
func awaitOperation(ctx context.Context, o *operations.Operation, wait string) (api.Operation, error) {
	timeout, err := route.ParseWait(wait)
	if err != nil {
		return api.Operation{}, err
	}
	waitCtx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	_, _ = o.Wait(waitCtx) // the status includes the result or error
	return o.Status(), ctx.Err()
}

// runOperation runs an operation, waits for it for as long as the client does, and returns the field of its result that
// resultOf selects.
func runOperation[T any](
	ctx context.Context, c *routes, spec api.Operate, resultOf func(*api.OperationResult) *T,
) (out T, err error) {
	o, err := c.begin(ctx, &spec)
	if err != nil {
		return out, err
	}
	result, err := o.Wait(ctx)
	if err != nil {
		return out, err
	}
	return *resultOf(&result), nil
}

// begin starts the requested operation, or joins an identical running one.
func (c *routes) begin(requestCtx context.Context, spec *api.Operate) (*operations.Operation, error) {
	space, err := c.visibleSpaceOf(requestCtx, spec)
	if err != nil {
		return nil, err
	}

	description, work, err := c.operationFor(requestCtx, spec)
	if err != nil {
		return nil, err
	}
	if err := authoriseOperation(requestCtx, spec); err != nil {
		return nil, err
	}
	return c.Begin(requestCtx, description, operations.Audience{Space: space}, spec, work)
}

// authoriseOperation checks what depends on the kind of operation. A kind that it does not know needs an operator.
func authoriseOperation(ctx context.Context, spec *api.Operate) error {
	access := route.AccessOf(ctx)
	switch {
	case spec.Publish != nil:
		return access.RequireOwner(ctx, route.Dataset, spec.Publish.Name, spec.Publish.Owner)
	case spec.Import != nil:
		return access.RequireOwner(ctx, route.Dataset, spec.Import.Name, "")
	}
	return access.Require(api.RoleOperator, "collect garbage")
}

// operationFor returns a request's description, and the function that performs it. It resolves a source without a
// version to the latest, and writes that into spec, by which begin recognises an identical request.
func (c *routes) operationFor(
	requestCtx context.Context, spec *api.Operate,
) (description api.Operation, work operations.Work, err error) {
	publish := spec.Publish
	importInto := spec.Import
	collect := spec.Collect

	// Exactly one of the three must be set. A publication is a mix of several sources, or a subset of one version.
	switch {
	case publish != nil && importInto == nil && collect == nil:
		if len(publish.Sources) > 0 {
			if publish.From != "" {
				return description, nil, invalid.Errorf("from", "from and sources are mutually exclusive").
					WithRemedy("leave one of them out")
			}
			return api.Operation{Kind: "publish", Dataset: publish.Name},
				func(ctx context.Context, progress operations.ProgressFunc) (api.OperationResult, error) {
					published, err := c.mix(ctx, publish, progress)
					return api.OperationResult{Published: &published}, err
				}, nil
		}

		if len(publish.Rows) > 0 {
			return description, nil, invalid.Errorf("rows", "it applies only to sources").WithRemedy("leave it out")
		}
		if publish.From == "" {
			return description, nil, invalid.Errorf("from", "it is missing").
				WithRemedy("name the version to take samples from")
		}
		name, version, err := route.SplitVersion("from", publish.From)
		if err != nil {
			return description, nil, err
		}

		from, err := c.DatasetVersion(requestCtx, name, version)
		if err != nil {
			return description, nil, err
		}

		publish.From = humanize.Versioned(from.Name, from.Version)
		return api.Operation{Kind: "publish", Dataset: publish.Name},
			func(ctx context.Context, progress operations.ProgressFunc) (api.OperationResult, error) {
				published, err := c.publishSubset(ctx, publish, &from, progress)
				return api.OperationResult{Published: &published}, err
			}, nil
	case publish == nil && importInto != nil && collect == nil:
		var owner string
		if !importInto.Protected { // no token can read the records of a protected dataset
			owner, err = c.OwnerOfRealData(requestCtx, importInto.Space)
			if err != nil {
				return description, nil, err
			}
		}
		return api.Operation{Kind: "import", Dataset: importInto.Name},
			func(ctx context.Context, progress operations.ProgressFunc) (api.OperationResult, error) {
				out, err := c.Coordinator.Publisher().Import(ctx, importInto.Name, owner, &importInto.Import, c.ErasedExamples, progress)
				imported := api.Imported{Dataset: datasetResponse(&out.Version), Created: out.Created, Warning: out.Warning}
				imported.PrivateTo = owner
				return api.OperationResult{Imported: &imported}, err
			}, nil
	case publish == nil && importInto == nil && collect != nil:
		return api.Operation{Kind: "collect"},
			func(ctx context.Context, progress operations.ProgressFunc) (api.OperationResult, error) {
				collected, err := c.Coordinator.Upkeep().CollectGarbage(ctx, *collect, progress)
				return api.OperationResult{Collected: &collected}, err
			}, nil
	}

	return description, nil, &loop.Error{
		Problem: "exactly one operation must be requested",
		Remedy:  "set publish, import or collect",
	}
}
