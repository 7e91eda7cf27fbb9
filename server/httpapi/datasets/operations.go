package datasets

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
	"hone/coordinator/operations"
	"hone/coordinator/state"
	"hone/loop"
	"hone/server/httpapi/route"
)

type operate struct {
	Wait string `query:"wait" example:"30s" doc:"Wait up to this long for the operation to finish; at most 1m"`
	Body api.Operate
}

type operationOf struct {
	ID   string `path:"id" example:"3f0c81aa52d94be7"`
	Wait string `query:"wait" example:"30s" doc:"Wait up to this long for the operation to finish; at most 1m"`
}

func (c *routes) operations(to huma.API) {
	o := route.Operation(http.MethodPost, "/v1/operations", "operate", "Start a long-running publish, import or garbage collection", "Operations", api.RoleTuner)
	o.Description = "An identical request joins the running operation. Operations are atomic: if the leader fails, the operation " +
		"has either fully happened or not at all. Repeat the request to restart it on the new leader."
	huma.Register(to, o, route.Handler(c, c.operate))
	huma.Register(to, route.Operation(http.MethodGet, "/v1/operations", "list-operations", "List running and recently finished operations", "Operations", api.RoleViewer), route.Handler(c, c.listOperations))
	huma.Register(to, route.Operation(http.MethodGet, "/v1/operations/{id}", "show-operation", "Get an operation's progress", "Operations", api.RoleViewer), route.Handler(c, c.showOperation))
}

func (c *routes) operate(ctx context.Context, in *operate) (api.Operation, error) {
	o, err := c.begin(ctx, &in.Body)
	if err != nil {
		return api.Operation{}, err
	}
	return awaited(ctx, o, in.Wait)
}

func (c *routes) showOperation(ctx context.Context, in *operationOf) (api.Operation, error) {
	all, err := c.visibleOperations(ctx)
	if err != nil {
		return api.Operation{}, err
	}
	for _, o := range all {
		if o.Now().ID == in.ID {
			return awaited(ctx, o, in.Wait)
		}
	}
	return api.Operation{}, loop.NotFound("id", "there is no operation %q: it ended long ago, or the leader has changed", in.ID)
}

type operationsOf struct {
	All bool `query:"all" doc:"Also list deletions and withdrawals of assets, without their results"`
}

func (c *routes) listOperations(ctx context.Context, in *operationsOf) (api.OperationList, error) {
	all, err := c.visibleOperations(ctx)
	out := api.OperationList{Operations: []api.Operation{}}
	for _, o := range all {
		if now := o.Now(); in.All || !o.Private { // released clients would take it for a garbage collection
			now.Result.Deleted, now.Result.Withdrawn = nil, nil
			out.Operations = append(out.Operations, now)
		}
	}
	return out, err
}

func (c *routes) visibleOperations(ctx context.Context) ([]*operations.Operation, error) {
	book, err := c.Coordinator.Operations()
	if err != nil {
		return nil, err
	}
	all, caller := book.All(), route.Caller(ctx)
	c.Node.View(func(s *state.State) {
		all = slices.DeleteFunc(all, func(o *operations.Operation) bool {
			return route.Hidden(ctx, s, route.Space, o.Space) || o.Private && o.Caller != caller.Name && caller.Role != api.RoleOperator
		})
	})
	return all, nil
}

// spaceOf returns the space of an operation's data, or an error if the caller may not see it. It checks every source,
// because the request may join another caller's operation.
func (c *routes) spaceOf(ctx context.Context, what *api.Operate) (space string, err error) {
	c.View(ctx, func(s *state.State) {
		if what.Import != nil {
			if space = what.Import.Space; !s.Has(route.Space, space) && s.Partial() {
				err = loop.NotFound("space", "there is no space %q", space)
			}
		}
		if what.Publish == nil {
			return
		}
		for _, source := range append([]string{what.Publish.From}, what.Publish.Sources...) {
			name, _, _ := strings.Cut(source, "@")
			if v, ok := s.Dataset(name, 0); ok {
				space = s.SpaceOf(&v)
			} else if name != "" && s.Partial() {
				err = route.NoDataset(s, name, 0)
			}
		}
	})
	return space, err
}

// awaited returns an operation's status once it has finished or the wait has expired.
func awaited(ctx context.Context, o *operations.Operation, wait string) (api.Operation, error) {
	patience, err := route.ParseWait(wait)
	if err != nil {
		return api.Operation{}, err
	}
	within, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	_, _ = o.Wait(within) // the status includes the result or error
	return o.Now(), ctx.Err()
}

// runOperation runs an operation, waits for it for as long as the client does, and returns its result.
func runOperation[T any](ctx context.Context, c *routes, what api.Operate, of func(*api.OperationResult) *T) (out T, err error) {
	o, err := c.begin(ctx, &what)
	if err != nil {
		return out, err
	}
	result, err := o.Wait(ctx)
	if err != nil {
		return out, err
	}
	return *of(&result), nil
}

// begin starts the requested operation, or joins an identical running one.
func (c *routes) begin(request context.Context, what *api.Operate) (*operations.Operation, error) {
	space, err := c.spaceOf(request, what)
	if err != nil {
		return nil, err
	}
	as, work, err := c.work(request, what)
	if err != nil {
		return nil, err
	}
	if err := authoriseOperation(request, what); err != nil {
		return nil, err
	}
	return c.Begin(request, as, operations.Audience{Space: space}, what, work)
}

// authoriseOperation checks what depends on the kind of operation. A kind that it does not know needs an operator.
func authoriseOperation(ctx context.Context, what *api.Operate) error {
	access := route.AccessOf(ctx)
	switch {
	case what.Publish != nil:
		return access.Own(ctx, route.Dataset, what.Publish.Name, what.Publish.Owner)
	case what.Import != nil:
		return access.Own(ctx, route.Dataset, what.Import.Name, "")
	}
	return access.Require(api.RoleOperator, "collect garbage")
}

// work returns the function that performs the request. It resolves a source without a version to the latest.
func (c *routes) work(request context.Context, what *api.Operate) (as api.Operation, work operations.Work, err error) {
	switch p, i, g := what.Publish, what.Import, what.Collect; {
	case p != nil && i == nil && g == nil:
		if len(p.Sources) > 0 {
			if p.From != "" {
				return as, nil, &loop.Error{Field: "from", Problem: "from and sources are mutually exclusive", Remedy: "leave one of them out"}
			}
			return api.Operation{Kind: "publish", Dataset: p.Name}, func(ctx context.Context, at operations.At) (api.OperationResult, error) {
				published, err := c.mix(ctx, p, at)
				return api.OperationResult{Published: &published}, err
			}, nil
		}
		if p.From == "" {
			return as, nil, &loop.Error{Field: "from", Problem: "it is missing", Remedy: "name the version to take samples from"}
		}
		name, version, err := route.SplitVersion("from", p.From)
		if err != nil {
			return as, nil, err
		}
		from, err := c.DatasetVersion(request, name, version)
		if err != nil {
			return as, nil, err
		}
		p.From = fmt.Sprintf("%s@%d", from.Name, from.Version)
		return api.Operation{Kind: "publish", Dataset: p.Name}, func(ctx context.Context, at operations.At) (api.OperationResult, error) {
			published, err := c.publish(ctx, p, &from, at)
			return api.OperationResult{Published: &published}, err
		}, nil
	case p == nil && i != nil && g == nil:
		return api.Operation{Kind: "import", Dataset: i.Name}, func(ctx context.Context, at operations.At) (api.OperationResult, error) {
			v, created, err := c.Coordinator.Import(ctx, i.Name, &i.Import, at)
			return api.OperationResult{Imported: &api.Imported{Dataset: dataset(&v), Created: created}}, err
		}, nil
	case p == nil && i == nil && g != nil:
		return api.Operation{Kind: "collect"}, func(ctx context.Context, at operations.At) (api.OperationResult, error) {
			collected, err := c.Coordinator.Collect(ctx, *g, at)
			return api.OperationResult{Collected: &collected}, err
		}, nil
	}
	return as, nil, &loop.Error{Problem: "exactly one operation must be requested", Remedy: "set publish, import or collect"}
}
