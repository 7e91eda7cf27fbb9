package access

import (
	"slices"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
	"hone/coordinator/state"
	"hone/loop"
	"hone/server/httpapi/route"
)

// Sees is the one place that decides whether a caller may see what is private to an owner (C39). A token without
// owners may change every owner's resources, but sees no private ones.
func (r *request) Sees(owner string) bool {
	return owner == "" || r.logOnly || r.who.Has(api.RoleOperator) || r.who.judges && r.who.session.IsZero() || r.generates || slices.Contains(r.who.Owners, owner)
}

// namedByQuery maps the query parameters that name a resource, possibly as NAME@VERSION, to its kind.
var namedByQuery = map[string]route.Kind{
	"space": route.Space, "campaign": route.Campaign, "control": route.Campaign, "model": route.Model,
	"with": route.Dataset, "eval_set": route.Dataset, "exam": route.Dataset,
}

// searching are the tags of the routes that find rows or samples in all spaces that the caller sees.
var searching = []string{"Queries", "Samples"}

// seeNamed rejects a request whose URL names a resource that the caller may not see, and records reads of private
// data. Handlers hide the resources that they list, or that a body names, through [route.Server.View].
func (r *request) seeNamed(c huma.Context) error {
	op := c.Operation()
	var named [][2]string
	if prefix, _, ok := strings.Cut(op.Path, "}"); ok && namedBy[prefix+"}"] != "" {
		named = append(named, [2]string{namedBy[prefix+"}"], c.Param(prefix[strings.IndexByte(prefix, '{')+1:])})
	}
	for _, p := range op.Parameters {
		if kind := namedByQuery[p.Name]; kind != "" && p.In == "query" && c.Query(p.Name) != "" {
			name, _, _ := strings.Cut(c.Query(p.Name), "@")
			named = append(named, [2]string{kind, name})
		}
	}
	reads := allows(api.RoleViewer, op)
	for _, x := range named {
		private, err := r.see(x[0], x[1])
		if err != nil {
			return err
		}
		if private && reads {
			r.auditRead(x[0], x[1])
		}
	}
	if reads && !strings.Contains(op.Path, "{name}") && slices.Contains(searching, op.Tags[0]) {
		r.auditSearch()
	}
	return nil
}

// see reports whether a resource is private, and returns an error if the caller may not see it.
func (r *request) see(kind route.Kind, name string) (private bool, err error) {
	var owner string
	r.guard.node.View(func(s *state.State) { owner = s.PrivateTo(kind, name) })
	if r.Sees(owner) {
		return owner != "", nil
	}
	r.guard.refusals.add(refusal{reason: privateData, client: r.client, token: r.who.Name, operation: r.operation})
	return true, loop.NotFound(kind, "there is no %s %q that token %s may see", kind, name, r.who.Name)
}

// auditSearch records a read of every private space that the caller sees. The text of a query does not tell reliably
// which tables it reads.
func (r *request) auditSearch() {
	var spaces []string
	r.guard.node.View(func(s *state.State) {
		for _, v := range s.Spaces() {
			if owner := s.PrivateTo(route.Space, v.Space.Name); owner != "" && r.Sees(owner) {
				spaces = append(spaces, v.Space.Name)
			}
		}
	})
	for _, name := range spaces {
		r.auditRead(route.Space, name)
	}
}
