package access

import (
	"fmt"
	"slices"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
	"hone/coordinator/state"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/server/experiments"
	"hone/server/httpapi/route"
)

// CanSee is the one place that decides whether a caller may see what is private to an owner (C39). Besides that owner's
// tokens, operators may; so may callers that run gates (but not through a browser session), workers on their own
// routes, and everyone in log-only mode. A token without owners may change every owner's resources, but sees no private
// ones. An owner of "" means that the resource is not private.
func (r *request) CanSee(owner string) bool {
	return owner == "" || r.seesAll() || slices.Contains(r.caller.Owners, owner)
}

// Audience implements [route.Access].
func (r *request) Audience() string {
	if r.seesAll() {
		return ""
	}
	return fmt.Sprintf("%q", r.caller.Owners)
}

func (r *request) seesAll() bool {
	isGate := r.caller.runsGates && r.caller.sessionExpiry.IsZero() // only a browser session has this expiry
	return r.logOnly || r.caller.Has(api.RoleOperator) || isGate || r.onWorkerRoute
}

// kindByQueryParam maps the query parameters that name a resource, possibly as NAME@VERSION, to its kind.
var kindByQueryParam = map[string]route.Kind{
	"space":    route.Space,
	"campaign": route.Campaign,
	"control":  route.Campaign,
	"model":    route.Model,
	"with":     route.Dataset,
	"eval_set": route.Dataset,
	"exam":     route.Dataset,
}

// searchTags are the tags of the routes that find rows or samples in all spaces that the caller sees.
var searchTags = []string{"Queries", "Samples"}

// checkURLVisibility rejects a request whose URL names a resource that the caller may not see, and records reads of
// private data. Handlers hide the resources that they list, or that a body names, through [route.Server.View].
func (r *request) checkURLVisibility(c huma.Context) error {
	op := c.Operation()

	// Collect the resources that the path and the query name.
	var resources []resource
	if named, ok := resourceInPath(c); ok {
		resources = append(resources, named)
	}

	if strings.HasPrefix(op.Path, "/v1/experiments/{name}") { // it is as private as its space
		r.guard.node.View(func(s *state.State) {
			if e, err := experiments.Find(s, c.Param("name")); err == nil && r.CanSee(s.PrivateTo(route.Space, e.Space)) {
				resources = append(resources, resource{route.Space, e.Space})
			}
		})
	}
	for _, p := range op.Parameters {
		kind := kindByQueryParam[p.Name]
		if kind != "" && p.In == "query" && c.Query(p.Name) != "" {
			name := humanize.Unversioned(c.Query(p.Name))
			resources = append(resources, resource{kind, name})
		}
	}

	// A route that viewers may use only reads, whatever its method. Remember what it reads, so that the request can be
	// ended if the caller loses access (see lostAccess).
	isRead := allows(api.RoleViewer, op)
	if isRead {
		r.reads = resources
	}

	for _, named := range resources {
		private, err := r.checkVisible(named.kind, named.name)
		if err != nil {
			return err
		}
		if private && isRead {
			r.auditRead(named.kind, named.name)
		}
	}

	// A query or a look-up of samples whose path names no resource may read any space.
	if isRead && !strings.Contains(op.Path, "{name}") && slices.Contains(searchTags, op.Tags[0]) {
		r.beginSearch()
	}
	return nil
}

// checkVisible reports whether a resource is private, and returns an error if the caller may not see it.
func (r *request) checkVisible(kind route.Kind, name string) (private bool, err error) {
	var owner string
	r.guard.node.View(func(s *state.State) { owner = s.PrivateTo(kind, name) })
	if r.CanSee(owner) {
		return owner != "", nil
	}
	r.guard.refusals.add(refusal{reason: privateData, client: r.client, token: r.caller.Name, operation: r.operation})
	return true, loop.NotFound(kind, "there is no %s %q that token %s may see", kind, name, r.caller.Name)
}

// checkVersionVisible rejects a change of a model version that has rows in a space that the caller may not see. Its
// seal, the final count of the version's rows, would include those rows.
func (r *request) checkVersionVisible(line, version string) (err error) {
	r.guard.node.View(func(s *state.State) {
		v, _ := s.Model(line, version)
		spaces := lists.Map(v.Posted, func(posted state.SpaceRows) string { return posted.Space })
		if v.Training != nil {
			spaces = append(spaces, v.Training.Spaces...)
		}
		for _, space := range spaces {
			if !r.CanSee(s.PrivateTo(route.Space, space)) {
				err = route.Forbidden("the name %s@%s is taken by a private version; choose another", line, version)
			}
		}
	})
	return err
}

// beginSearch notes that the request may read every space that the caller sees, and records a read of the private ones.
// The text of a query does not tell reliably which tables it reads.
func (r *request) beginSearch() {
	var private []string
	r.guard.node.View(func(s *state.State) {
		for _, v := range s.Spaces() {
			owner := s.PrivateTo(route.Space, v.Space.Name)
			if !r.CanSee(owner) {
				continue
			}
			r.reads = append(r.reads, resource{route.Space, v.Space.Name})
			if owner != "" {
				private = append(private, v.Space.Name)
			}
		}
	})

	for _, name := range private {
		r.auditRead(route.Space, name)
	}
}

// lostAccess reports whether something that the request reads has become hidden from the caller.
func (r *request) lostAccess() (lost bool) {
	r.guard.node.View(func(s *state.State) {
		lost = slices.ContainsFunc(r.reads, func(read resource) bool {
			return !r.CanSee(s.PrivateTo(read.kind, read.name))
		})
	})
	return lost
}
