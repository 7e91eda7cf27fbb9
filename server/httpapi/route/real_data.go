package route

import (
	"context"
	"embed"
	"fmt"

	"hone/api"
	"hone/coordinator/state"
	"hone/internal/sqlfile"
	"hone/loop"
)

// Everything real that an owner sends is private until that owner shares it (C39). Every route that stores real data
// asks [Server.OwnerOfRealData] first, which decides by the space and the caller:
//
//	the space                          the result
//	is private                         the data are stored
//	is another owner's                 a refusal
//	states visibility: public          the data are stored, and so shared
//	has no owner, nor has the caller   the data are stored, and public
//	has data that others may rely on   a refusal that asks for the key visibility
//	any other                          the space becomes private, and then the data are stored

var (
	//go:embed *.sql
	sqlFiles embed.FS
	queries  = sqlfile.MustParse(sqlFiles)
)

// OwnerOfRealData returns the owner to whom a space must become private before it stores the caller's real data, or ""
// if the space stays as it is. The error refuses the data.
func (c *Server) OwnerOfRealData(ctx context.Context, space string) (string, error) {
	owner, err := c.claimant(ctx, space)
	if owner == "" || err != nil {
		return "", err
	}

	public, err := c.PublicRows(ctx, space)
	if err != nil {
		return "", err
	}

	// The rows may be those of a concurrent request, which has made the space private first.
	owner, err = c.claimant(ctx, space)
	if owner != "" && err == nil && len(public) > 0 {
		return "", *state.NeedsVisibility(space)
	}
	return owner, err
}

// claimant is OwnerOfRealData, as far as the state can tell.
func (c *Server) claimant(ctx context.Context, space string) (owner string, err error) {
	access := AccessOf(ctx)
	caller := access.Caller()
	if caller.Name == "" { // the server has no tokens
		return "", nil
	}

	c.Node.View(func(s *state.State) { // View would filter all resources, for every post
		if !s.Has(Space, space) || s.PrivateTo(Space, space) != "" {
			return
		}

		spaceOwner := s.SpaceOwner(space)
		if spaceOwner != "" && !caller.Owns(spaceOwner) {
			err = Forbidden("space %s belongs to %s, and every token could read these real data of %s there: "+
				"use a space of your own, or one that has visibility: public and no owner", space, spaceOwner, caller.Owner())
			return
		}
		if s.PublicByDefault(space) == "" {
			return
		}

		// A team cannot make a space private that has no owner, so the check refuses its data.
		owner = spaceOwner
		if !caller.Owns(owner) {
			owner = caller.Owner()
		}
		if owner == "" {
			return
		}

		if refusal := s.CheckHiding(space, owner); refusal != nil {
			err = *refusal
		} else if !access.CanSee(owner) {
			err = Forbidden("real data would make space %s private to %s, and so hide it from token %s: use a token "+
				"with --owner %[2]s, or add visibility: public to the space's document", space, owner, caller.Name)
		}
	})
	return owner, err
}

// AdmitRealData makes a space private if [Server.OwnerOfRealData] says so, and then returns a sentence for the caller.
// The data may be stored once it has succeeded.
func (c *Server) AdmitRealData(ctx context.Context, space string) (note string, err error) {
	owner, err := c.OwnerOfRealData(ctx, space)
	if owner == "" || err != nil {
		return "", err
	}
	if _, err := c.Node.Propose(ctx, state.Command{HideSpace: &state.HideSpace{Space: space, Owner: owner}}); err != nil {
		return "", err
	}
	return HiddenNote(space, owner), nil
}

// HiddenNote says that a request has made a space private.
func HiddenNote(space, owner string) string {
	return fmt.Sprintf("space %s is now private to %s; to share it, add visibility: public to its document", space, owner)
}

// PublicRows returns the tables that have real rows, in a space that is public by default and in the spaces that share
// its visibility. It omits the rows of imports, which the state lists.
func (c *Server) PublicRows(ctx context.Context, space string) (tables []string, _ error) {
	var spaces []string
	var hasLabels bool
	c.Node.View(func(s *state.State) {
		spaces = s.PublicWith(space)
		for _, name := range spaces {
			hasLabels = hasLabels || len(s.Labelling(name).Examples) > 0
		}
	})

	type found struct{ Outcomes, Observations bool }
	var all found
	sequence := c.Node.Sequence()
	for _, name := range spaces {
		schema, err := api.Schema(ctx, c.TrustedQueries.Query, name, sequence)
		if err != nil {
			return nil, err
		}
		rows, err := Select[found](ctx, c.TrustedQueries, queries.Text("has_real_rows", schema), sequence)
		if err != nil {
			return nil, err
		}
		all.Outcomes = all.Outcomes || rows[0].Outcomes
		all.Observations = all.Observations || rows[0].Observations
	}

	if all.Outcomes {
		tables = append(tables, string(loop.OutcomeParts))
	}
	if all.Observations {
		tables = append(tables, string(loop.ObservationParts))
	}
	if hasLabels {
		tables = append(tables, "labels")
	}
	return tables, nil
}
