package access

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
	"hone/api/spec"
	"hone/coordinator/replica"
	"hone/coordinator/state"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/loop"
	"hone/loop/sample"
	"hone/server/httpapi/route"
)

// An owner is a name, such as a team's, that resources belong to. A token that lists owners may change only their
// resources. It claims each name that it creates: the command that creates the resource also assigns its owner.

// ownership is what the state says about a resource's owner.
type ownership struct {
	// nameInUse is set if the resource exists, or is a model line that a campaign learns from.
	nameInUse bool
	// declared is the owner that the latest version's document names. assigned comes from an operator or from a claim.
	declared, assigned string
	// learnerOwner is the owner of the campaign that learns from a model line without versions.
	learnerOwner string
	// campaign is set for a dataset that a campaign publishes, which always belongs to the campaign's owner.
	campaign string
}

// owner returns the effective owner, or "" if there is none.
func (o ownership) owner() string { return cmp.Or(o.declared, o.assigned, o.learnerOwner) }

// ownershipOf looks up the ownership of a name, whose resource need not exist.
func ownershipOf(s *state.State, kind route.Kind, name string) ownership {
	o := ownership{assigned: s.AssignedOwner(kind, name)}
	switch kind {
	case route.Campaign:
		if c, ok := s.CampaignSpec(name); ok {
			o.nameInUse = true
			o.declared = c.Owner
		}
	case route.Space:
		if v, ok := s.Space(name, 0); ok {
			o.nameInUse = true
			o.declared = cmp.Or(s.SpaceOwner(s.BaseOf(name)), v.Space.Owner)
		}
	case route.Policy:
		o.nameInUse = spec.BuiltInPolicy(name) != "" // all owners share them
		if versions := s.PolicyVersions(name); len(versions) > 0 {
			o.nameInUse = true
			o.declared = versions[len(versions)-1].Policy.Owner
		}
	case route.Model:
		_, o.nameInUse = s.ModelLine(name)
		if !o.nameInUse && o.assigned == "" {
			campaign := ownershipOf(s, route.Campaign, s.CampaignLearningFrom(name))
			o.nameInUse = campaign.nameInUse
			o.learnerOwner = campaign.owner()
		}
	case route.Dataset:
		campaign := s.CampaignPublishing(name)
		latest, exists := s.Dataset(name, 0)
		// Creating the campaign x must not take over a dataset x.eval that was imported earlier.
		publisher := ownershipOf(s, route.Campaign, campaign)
		if publisher.nameInUse && (!exists || latest.Campaign == campaign) {
			publisher.campaign = campaign
			return publisher
		}
		o.nameInUse = exists
		o.declared = latest.Owner
	}

	return o
}

// unusedNamePrivateTo returns the owner who must not be named for a name without a resource, or "". A campaign reserves
// the names of its datasets before it publishes them, and a claim outlives its resource.
func unusedNamePrivateTo(s *state.State, kind route.Kind, name string, o ownership) string {
	switch {
	case s.Has(kind, name):
		return ""
	case o.campaign != "":
		return s.PrivateTo(route.Campaign, o.campaign)
	case !o.nameInUse:
		return s.PrivateTo(state.BudgetKind, o.assigned) // a budget is private exactly if its owner has a private space
	}
	return ""
}

// kindByPathPrefix maps the path prefix of a resource's routes to its kind.
var kindByPathPrefix = map[string]route.Kind{
	"/v1/campaigns/{name}": route.Campaign,
	"/v1/spaces/{name}":    route.Space,
	"/v1/policies/{name}":  route.Policy,
	"/v1/datasets/{name}":  route.Dataset,
	"/v1/models/{line}":    route.Model,
}

// resourceInPath returns the resource that the first parameter of a request's path names, if it names one.
func resourceInPath(c huma.Context) (resource, bool) {
	prefix, _, _ := strings.Cut(c.Operation().Path, "}")
	kind, ok := kindByPathPrefix[prefix+"}"]
	if !ok {
		return resource{}, false
	}

	_, parameter, _ := strings.Cut(prefix, "{")
	return resource{kind, c.Param(parameter)}, true
}

// checkURLOwners checks that the caller may change the resources that the request's URL names.
func (r *request) checkURLOwners(ctx context.Context, c huma.Context) error {
	op := c.Operation()

	// The path's first parameter may name the resource, as in /v1/campaigns/{name}/....
	if named, ok := resourceInPath(c); ok {
		r.kind = named.kind
		r.name = named.name
		if allows(api.RoleViewer, op) { // a route that viewers may use changes nothing
			return nil
		}
		if r.kind != route.Model {
			return r.checkOrClaim(ctx, r.kind, r.name, "", checkOnly)
		}

		// A model line exists from its first mention, so this request may create it and must claim it.
		return cmp.Or(r.RequireOwner(ctx, r.kind, r.name, ""), r.checkVersionVisible(r.name, c.Param("version")))
	}

	// Otherwise only posts of rows name resources, in their query.
	if !slices.Contains(postPaths, op.Path) {
		return nil
	}

	// Observations move a space's target, also when they are posted as outcomes:
	//
	//	outcomes or scores   the model line
	//	with observed_by     the model line, and then the space
	//	observations         the space
	if op.Path != "/v1/observations" {
		line := humanize.Unversioned(c.Query("model"))
		if err := r.RequireOwner(ctx, route.Model, line, ""); err != nil || c.Query("observed_by") == "" {
			return err
		}
	}
	return r.checkOrClaim(ctx, route.Space, c.Query("space"), "", checkOnly)
}

// RequireOwner implements [route.Access]. declared is the owner that the request gives the resource, or "".
func (r *request) RequireOwner(ctx context.Context, kind route.Kind, name, declared string) error {
	if kind == route.Worker {
		return r.bindWorkerName(ctx, name)
	}
	return r.checkOrClaim(ctx, kind, name, declared, claimIfFree)
}

// The values of checkOrClaim's parameter claim.
const checkOnly, claimIfFree = false, true

// checkOrClaim returns an error unless the caller may change a resource. With claim, the command that creates the
// resource also assigns it to the caller's owner. Without it, the resource is only checked.
func (r *request) checkOrClaim(ctx context.Context, kind route.Kind, name, declared string, claim bool) error {
	if r.kind == "" { // the audit log names the first resource of a request
		r.kind = kind
		r.name = name
	}
	errPrivate := route.Forbidden("the name %s is taken by a private %s; choose another", name, kind)
	if _, err := r.checkVisible(kind, name); err != nil {
		return errPrivate
	}

	// A token without owners may change anything that it sees.
	owners := r.caller.Owners
	if len(owners) == 0 || name == "" {
		return nil
	}

	restriction := fmt.Sprintf("token %s may change only what belongs to %s",
		r.caller.Name, strings.Join(owners, " or "))
	if declared != "" && !r.caller.Owns(declared) {
		return r.forbid(wrongOwner, "%s, so it cannot name the owner %q", restriction, declared)
	}

	var o ownership
	var mayBePrivate bool
	r.guard.node.View(func(s *state.State) {
		o = ownershipOf(s, kind, name)
		mayBePrivate = !r.CanSee(unusedNamePrivateTo(s, kind, name, o))
	})
	switch {
	case mayBePrivate:
		return errPrivate
	case o.owner() != "" && !r.caller.Owns(o.owner()):
		return r.forbid(wrongOwner, "%s, and %s %s belongs to %s", restriction, kind, name, o.owner())
	case o.owner() == "" && o.nameInUse:
		if o.campaign != "" {
			kind = route.Campaign
			name = o.campaign
		}
		return r.forbid(wrongOwner,
			"%s, and %s %s has no owner; an operator can give it one: hone owner set %[2]s %[3]s OWNER",
			restriction, kind, name)
	}

	// Claim the name, unless it has this owner already. A campaign and its datasets need no claim: a campaign always
	// names its owner, and the state claims the names that it uses.
	owner := cmp.Or(declared, o.owner(), owners[0])
	if !claim || owner == o.assigned || kind == route.Campaign || o.campaign != "" {
		return nil
	}

	assign := &state.AssignOwner{
		Assignment: state.Assignment{Kind: kind, Name: name, Owner: owner},
		Previous:   o.assigned,
	}
	r.claim = assign
	assign.New = !o.nameInUse
	return nil
}

// bindWorkerName checks that the caller may use a worker's or gate machine's name, and binds a free name to its token's
// name when the machine connects. A name is free again once all tokens of that name have ended.
func (r *request) bindWorkerName(ctx context.Context, worker string) error {
	switch {
	case worker == api.ImportWorker:
		return r.Require(api.RoleTuner, "upload imports")
	case !r.caller.Has(api.RoleWorker) && !r.caller.Has(api.RoleGate):
		return r.Require(api.RoleWorker, "use a worker's name")
	case r.caller.Name == "": // no token, so there is nothing to bind the name to
		return nil
	case !sample.ValidName(worker):
		return invalid.Errorf("worker", "%.80q is not a worker's name", worker)
	}

	// Only a connection binds the name. The loop repeats if another request has changed the binding meanwhile.
	// The routes of staged files have "stage" in their IDs. They bind nothing, since an upload may still be refused.
	connects := !strings.Contains(r.operation, "stage")
	for {
		var holder string
		var taken bool
		r.guard.node.View(func(s *state.State) {
			holder = s.AssignedOwner(route.Worker, worker)
			taken = holder != "" && holder != r.caller.Name && s.HasActiveToken(holder, time.Now().UnixMicro())
		})

		switch {
		case holder == r.caller.Name, // the name is the caller's
			taken && r.caller.Has(api.RoleOperator), // an operator may use another token's name
			!taken && !connects:                     // the name is free, and stays so
			return nil
		case taken:
			return r.forbid(wrongOwner,
				"the name %s is bound to token %s, not to %s; choose another --name, or have an operator run: hone owner set worker %[1]s %[3]s",
				worker, holder, r.caller.Name)
		}

		assign := &state.AssignOwner{
			Assignment: state.Assignment{Kind: route.Worker, Name: worker, Owner: r.caller.Name},
			Previous:   holder,
		}
		if _, err := r.guard.node.Propose(ctx, state.Command{AssignOwner: assign}); !errors.Is(err, replica.ErrStale) {
			return err
		}
	}
}

func (c *routes) registerOwners(to huma.API) {
	route.Add(to, c, c.listOwners,
		route.Get("/v1/owners", "list-owners",
			"List the owners of resources", tag, api.RoleViewer))

	route.Add(to, c, c.setOwner,
		route.Post("/v1/owners", "set-owner",
			"Assign a resource to an owner", tag, api.RoleOperator),
		"An owner that the resource's own document names takes precedence, and cannot be changed here.")
}

func (c *routes) listOwners(ctx context.Context, _ *struct{}) (api.OwnershipList, error) {
	found := map[api.Ownership]bool{}
	c.Node.View(func(s *state.State) {
		visible := c.Node.Visible(ctx, s)
		add := func(kind route.Kind, name string) {
			// A name that is claimed but unused, or whose resource was deleted, may belong to a private space.
			// An owner's budget is hidden exactly if the owner has such a space.
			owner := ownershipOf(s, kind, name).owner()
			isVisibleClaim := !s.Has(kind, name) && !visible.Hides(state.BudgetKind, owner)
			if owner != "" && (visible.Has(kind, name) || isVisibleClaim) {
				found[api.Ownership{Kind: kind, Name: name, Owner: owner}] = true
			}
		}

		for _, a := range s.Assignments() {
			add(a.Kind, a.Name)
		}
		for _, v := range s.Campaigns() {
			add(route.Campaign, v.Campaign.Name)
		}
		for _, v := range s.Spaces() {
			add(route.Space, v.Space.Name)
		}
		for _, v := range s.Policies() {
			add(route.Policy, v.Policy.Name)
		}
		for _, name := range s.Datasets() {
			add(route.Dataset, name)
		}
	})

	list := slices.AppendSeq([]api.Ownership{}, maps.Keys(found))
	slices.SortFunc(list, func(a, b api.Ownership) int {
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Name, b.Name))
	})
	return api.OwnershipList{Owners: list}, nil
}

// setOwner assigns a resource to an owner, or clears the assignment if the owner is empty. The owner of a worker's name
// is the name of a token.
func (c *routes) setOwner(ctx context.Context, in *route.Body[api.Ownership]) (api.Ownership, error) {
	body := in.Body
	r := requestOf(ctx)
	r.kind = body.Kind
	r.name = body.Name
	_, err := c.Node.ProposeWithRetry(ctx, func(s *state.State) (state.Command, error) {
		o := ownershipOf(s, body.Kind, body.Name)
		switch {
		case o.campaign != "":
			return state.Command{}, loop.Conflict("name", "dataset %s belongs to the owner of campaign %s",
				body.Name, o.campaign)
		case body.Kind == route.Space && s.SpaceOwner(s.BaseOf(body.Name)) != "" && o.declared != body.Owner:
			return state.Command{}, loop.Conflict("name", "space %s belongs to the owner of space %s",
				body.Name, s.BaseOf(body.Name))
		case o.declared != "" && o.declared != body.Owner:
			return state.Command{}, loop.Conflict("owner", "%s %s itself names the owner %s, which takes precedence",
				body.Kind, body.Name, o.declared)
		case !o.nameInUse && o.assigned == "" && body.Owner != "" &&
			body.Kind != route.Worker && body.Kind != route.Model:
			// Only the name of a worker or a model line can get an owner before it is used.
			return state.Command{}, loop.NotFound("name", "there is no %s %q", body.Kind, body.Name)
		case body.Kind == route.Worker && body.Owner != "" && !s.HasActiveToken(body.Owner, time.Now().UnixMicro()):
			return state.Command{}, loop.NotFound("owner", "there is no active token named %q", body.Owner)
		}

		return state.Command{AssignOwner: &state.AssignOwner{
			Assignment: state.Assignment{Kind: body.Kind, Name: body.Name, Owner: body.Owner},
			Previous:   o.assigned,
		}}, nil
	})

	return body, err
}

// requestOf returns the request that [Guard.Authorise] has put into ctx.
func requestOf(ctx context.Context) *request { return route.AccessOf(ctx).(*request) }
