package spaces

import (
	"cmp"
	"context"
	"errors"
	"strings"

	"hone/api"
	"hone/api/spec"
	"hone/coordinator/state"
	"hone/loop"
	"hone/loop/spacechange"
	"hone/server/httpapi/assets"
	"hone/server/httpapi/route"
)

// putSpaceRequest is a request to store a space's document.
type putSpaceRequest struct {
	route.Change
	RawBody []byte `contentType:"application/yaml"`
}

func (c *routes) putSpace(ctx context.Context, in *putSpaceRequest) (api.SpacePut, error) {
	return c.storeDocument(ctx, in.RawBody, api.Because(in.Change))
}

// storeDocument stores a document as the next version of its space, with the present results of its asset queries.
func (c *routes) storeDocument(ctx context.Context, document []byte, why api.Because) (out api.SpacePut, err error) {
	space, err := spec.ParseSpace(document)
	if err != nil {
		return out, err
	}
	if err := route.AccessOf(ctx).RequireOwner(ctx, route.Space, space.Name, c.futureOwner(ctx, &space)); err != nil {
		return out, err
	}
	if space.Visibility == "private" && !route.AccessOf(ctx).CanSee(space.Owner) {
		return out, route.Forbidden(
			"only a token that was created with --owner %s, or an operator's, may make its space private", space.Owner)
	}

	owner := c.futureOwner(ctx, &space)
	c.View(ctx, func(s *state.State) { owner = cmp.Or(owner, s.SpaceOwner(space.Name), route.Caller(ctx).Owner()) })
	frozen, err := assets.Freeze(ctx, c.Server, space, owner, document)
	if err != nil {
		return out, err
	}

	// Private assets count as real data: their names and attributes are in the space, and they show in its samples.
	var privateTo string
	if frozen.DrawsPrivateAssets && space.Visibility == "" {
		privateTo = owner
		if _, err := c.OwnerOfRealData(ctx, space.Name); err != nil {
			return out, err
		}
	}
	if err := frozen.Put(ctx, c.Server, c.Node.Epoch()); err != nil {
		return out, err
	}

	var previous state.SpaceVersion
	var wasPrivate bool
	event, err := c.Node.ProposeWithRetry(ctx, func(s *state.State) (state.Command, error) {
		put := &state.PutSpace{
			Space:     frozen.Space,
			Document:  string(frozen.Document),
			Next:      1,
			Author:    why.Author,
			Reason:    why.Reason,
			PrivateTo: privateTo,
		}
		previous, _ = s.Space(space.Name, 0)
		wasPrivate = s.PrivateTo(route.Space, space.Name) != ""
		if previous.Space != nil {
			put.Next += previous.Space.Version
		}

		isRetry := previous.Document == put.Document
		if err := route.CheckExpected("space", space.Name, put.Next-1, why.Expected); err != nil && !isRetry {
			return state.Command{}, err
		}
		if why.Expected == 0 && !isRetry { // with an expected version, the caller has seen what it replaces
			if err := checkKeepsRetargets(s.SpaceVersions(space.Name), &frozen.Space); err != nil {
				return state.Command{}, err
			}
		}
		return state.Command{PutSpace: put}, nil
	})
	if errors.Is(err, loop.ErrEpochClosed) { // garbage collection may delete the asset list: store it again (C18)
		return c.storeDocument(ctx, document, why)
	}
	if err != nil {
		return out, err
	}

	put := event.(state.SpacePut)
	out.Put = api.Put{Name: put.Name, Version: put.Version, Created: put.Created, Assets: frozen.Note}
	if put.Created && previous.Space != nil {
		out.Changes = spacechange.Between(previous.Space, &frozen.Space)
	}
	c.View(ctx, func(s *state.State) { out.Campaigns = campaignsBehind(s, put.Name) })
	if len(out.Changes) > 0 && out.Campaigns != nil {
		out.Warning = renamedLevels(previous.Space, &frozen.Space)
	}
	if put.Created && privateTo != "" && !wasPrivate {
		out.Warning = strings.TrimSpace(out.Warning + "\n" + route.HiddenNote(space.Name, privateTo))
	}
	return out, c.updateCameraSpaces(ctx, put.Name)
}
