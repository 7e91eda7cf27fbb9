package datasets

import (
	"context"

	"hone/api"
	"hone/coordinator/state"
	"hone/server/httpapi/route"
)

// importOwner returns the owner to whom an import makes its space private, or "" if the space stays as it is (C39).
func (c *routes) importOwner(ctx context.Context, request *api.Import) (owner string, err error) {
	access := route.AccessOf(ctx)
	caller := access.Caller()
	if caller.Name == "" || request.Protected { // the server has no tokens, or no token can read the records
		return "", nil
	}

	c.View(ctx, func(s *state.State) {
		space := s.PublicByDefault(request.Space)
		if space == "" {
			return
		}

		// A team cannot make a space private that is not its own, so the check refuses such an import.
		owner = s.SpaceOwner(space)
		if len(caller.Owners) > 0 && !caller.Owns(owner) {
			owner = caller.Owners[0]
		}
		if owner == "" {
			return
		}

		if refusal := s.CheckPrivateImport(space, owner); refusal != nil {
			err = *refusal
		} else if !access.CanSee(owner) {
			err = route.Forbidden("the import would make space %s private to %s, and so hide it from token %s: use a token "+
				"with --owner %[2]s, or add visibility: public to the space's document", space, owner, caller.Name)
		}
	})
	return owner, err
}
