package api

import (
	"context"
	"net/url"

	"hone/loop"
)

// Put is the response to storing a space, policy or campaign. Storing identical content again returns the same
// version, with Created false.
type Put struct {
	Name    string `json:"name" example:"shapes"`
	Version int    `json:"version" example:"1"`
	Created bool   `json:"created" doc:"Whether this request created the version; false if identical content was already stored"`
	Assets  string `json:"assets,omitempty" doc:"For a space that draws assets: a line for each such factor, with their number"`
	Warning string `json:"warning,omitempty" doc:"For a campaign: why outcomes may not steer it. For a space: replaced fitted shares, renamed levels, and that it has become private"`
}

// Definition is a space or policy as its author wrote it.
type Definition struct {
	Name     string `json:"name" example:"shapes"`
	Version  int    `json:"version" example:"1"`
	Versions int    `json:"versions,omitempty" example:"1" doc:"The number of versions"`
	Owner    string `json:"owner,omitempty"`
	Document string `json:"document" doc:"The source text, YAML or JSON, exactly as submitted"`
	Settings string `json:"settings,omitempty" doc:"For a policy: a YAML document with every setting in effect"`
	// At is in RFC 3339, UTC.
	At string `json:"at,omitempty" example:"2026-01-02T15:04:05Z" doc:"When the version was created"`
	// PrivateTo and CameraSpace are set only for a space.
	PrivateTo   string `json:"private_to,omitempty" doc:"The owner to whom the space is private, by its document or by real data"`
	CameraSpace string `json:"camera_space,omitempty" doc:"The name for this space with a fitted camera, if an unrelated space has taken NAME_camera"`

	Canary *Canary `json:"canary,omitempty" doc:"For a policy: its present canary. Pins and bans cannot be changed while it has one"`
}

// Defined names a space or policy in a list.
type Defined struct {
	Name    string `json:"name" example:"shapes"`
	Version int    `json:"version" example:"1" doc:"The latest version"`
	Owner   string `json:"owner,omitempty"`
}

// SpaceList is the response to GET /v1/spaces, sorted by name.
type SpaceList struct {
	Spaces []Defined `json:"spaces"`
}

// PolicyList is the response to GET /v1/policies, sorted by name.
type PolicyList struct {
	Policies []Defined `json:"policies"`
}

// documentType is the content type of space, policy and campaign documents. JSON is a subset of YAML.
const documentType = "application/yaml"

// PutSpace creates or updates a space from a YAML or JSON document.
func (c *Client) PutSpace(ctx context.Context, document []byte) (Put, error) {
	return post[Put](ctx, c, "/v1/spaces", documentType, document)
}

// ShowSpace returns a version of a space, 0 for the latest.
func (c *Client) ShowSpace(ctx context.Context, name string, version int) (Definition, error) {
	return get[Definition](ctx, c, v1Path("spaces", name), atVersion(version))
}

// ShowPolicy returns a version of a policy, 0 for the latest.
func (c *Client) ShowPolicy(ctx context.Context, name string, version int) (Definition, error) {
	return get[Definition](ctx, c, v1Path("policies", name), atVersion(version))
}

// atVersion returns the query that selects a version. It is empty for 0, the latest.
func atVersion(version int) url.Values { return withOptional(url.Values{}, "version", version) }

// ListSpaces lists the latest version of every space.
func (c *Client) ListSpaces(ctx context.Context) ([]Defined, error) {
	list, err := get[SpaceList](ctx, c, "/v1/spaces", nil)
	return list.Spaces, err
}

// ListPolicies lists the latest version of every policy.
func (c *Client) ListPolicies(ctx context.Context) ([]Defined, error) {
	list, err := get[PolicyList](ctx, c, "/v1/policies", nil)
	return list.Policies, err
}

// Classes is the request and response body of POST /v1/spaces/NAME/classes.
type Classes struct {
	Classes []loop.ObjectClass `json:"classes" maxItems:"65536" doc:"In the response, all classes of the space. A class's index is its YOLO number, and its COCO id minus one"`
}

// RegisterClasses assigns numbers to the classes that are new to the space, and returns all of its classes. Numbers
// never change.
func (c *Client) RegisterClasses(
	ctx context.Context, space string, classes []loop.ObjectClass,
) ([]loop.ObjectClass, error) {
	all, err := postJSON[Classes](ctx, c, v1Path("spaces", space, "classes"),
		Classes{append([]loop.ObjectClass{}, classes...)}) // never nil, which JSON would encode as null
	return all.Classes, err
}
