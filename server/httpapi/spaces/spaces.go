package spaces

import (
	"context"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
	"hone/coordinator/state"
	"hone/internal/lists"
	"hone/loop"
	"hone/server/httpapi/route"
)

// spaceExample is the document that the page at /docs shows.
const spaceExample = `name: parts
factors:
  - {name: light, kind: ordinal, levels: {low: 0.2, mid: 0.5, high: 0.3}}
  - {name: glove, kind: categorical, levels: {worn: 0.4, bare: 0.6}}
`

// registerSpaces adds the routes that manage spaces.
func (c *routes) registerSpaces(to huma.API) {
	route.Add(to, c, c.putSpace,
		route.Post("/v1/spaces", "put-space",
			"Create or update a space", "Spaces", api.RoleTuner))
	route.DescribeDocumentBody(to, "/v1/spaces", "space", spaceExample)

	route.Add(to, c, c.listSpaces,
		route.Get("/v1/spaces", "list-spaces",
			"List spaces", "Spaces", api.RoleViewer))

	route.Add(to, c, c.showSpace,
		route.Get("/v1/spaces/{name}", "show-space",
			"Get a space's document", "Spaces", api.RoleViewer))

	route.Add(to, c, c.spaceHistory,
		route.Get("/v1/spaces/{name}/history", "space-history",
			"List a space's versions", "Spaces", api.RoleViewer))

	route.Add(to, c, c.rollbackSpace,
		route.Post("/v1/spaces/{name}/rollback", "rollback-space",
			"Roll a space back to an older version", "Spaces", api.RoleTuner),
		"The older version's document becomes the next version, with the present owner, visibility and assets.",
		"No version and no row is deleted.")

	route.Add(to, c, c.registerClasses,
		route.Post("/v1/spaces/{name}/classes", "register-classes",
			"Assign numbers to object classes", "Spaces", api.RoleViewer),
		"Appends the classes and keypoints that are new to the space. Numbers never change, so all COCO and YOLO",
		"exports of a space agree. Send an empty list to read the classes.")
}

type spaceRequest[T any] struct {
	Name string `path:"name" doc:"The space" example:"shapes"`
	Body T
}

// registerClasses returns a space's object classes, after numbering those of the request that are new. A viewer may
// call it, so the further rights are checked only if something is new.
func (c *routes) registerClasses(ctx context.Context, in *spaceRequest[api.Classes]) (out api.Classes, err error) {
	if _, _, err := c.latestSpace(ctx, in.Name, 0); err != nil {
		return out, err
	}

	changed := false
	c.View(ctx, func(s *state.State) { out.Classes, changed = loop.WithClasses(s.Classes(in.Name), in.Body.Classes) })
	if changed {
		if err := route.AccessOf(ctx).Require(api.RoleTrainer, "number new classes"); err != nil {
			return out, err
		}
		if err := route.AccessOf(ctx).RequireOwner(ctx, route.Space, in.Name, ""); err != nil {
			return out, err
		}

		event, err := c.Node.Propose(ctx, state.Command{RegisterClasses: &state.RegisterClasses{
			Space:   in.Name,
			Classes: in.Body.Classes,
		}})
		if err != nil {
			return out, err
		}
		out.Classes = event.(state.ClassesRegistered).Classes
	}

	out.Classes = append([]loop.ObjectClass{}, out.Classes...) // [] instead of null in JSON
	return out, nil
}

func (c *routes) listSpaces(ctx context.Context, _ *struct{}) (out api.SpaceList, _ error) {
	c.View(ctx, func(s *state.State) {
		out.Spaces = lists.Map(s.Spaces(), func(v state.SpaceVersion) api.Defined {
			return api.Defined{Name: v.Space.Name, Version: v.Space.Version, Owner: shownOwner(s, v.Space)}
		})
	})
	return out, nil
}

func (c *routes) showSpace(ctx context.Context, in *route.NamedVersion) (out api.Definition, err error) {
	c.View(ctx, func(s *state.State) {
		v, ok := s.Space(in.Name, in.Version)
		if !ok {
			err = route.MissingVersion("space", in.Name, in.Version)
			return
		}

		latest, _ := s.Space(in.Name, 0)
		out = api.Definition{
			Name:        v.Space.Name,
			Version:     v.Space.Version,
			Versions:    latest.Space.Version,
			Owner:       shownOwner(s, v.Space),
			Document:    v.Document,
			At:          route.RFC3339(v.At),
			PrivateTo:   s.PrivateTo(route.Space, in.Name),
			CameraSpace: otherCameraSpace(s, in.Name),
		}
	})

	return out, err
}
