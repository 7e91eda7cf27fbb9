package api

import (
	"context"

	"hone/loop/decide"
)

// SpacePut is the response to a request that stores a version of a space.
type SpacePut struct {
	Put
	Changes   []decide.PolicyChange `json:"changes,omitempty" doc:"The changes from the previous version, if this request created one"`
	Campaigns *SpaceUsers           `json:"campaigns,omitempty" doc:"The unfinished campaigns that use an earlier version"`
}

// SpaceUsers are the unfinished campaigns that use an earlier version of a space than the latest.
type SpaceUsers struct {
	Staying   []SpaceUser `json:"staying,omitempty" doc:"The campaigns that keep their version"`
	Following []SpaceUser `json:"following,omitempty" doc:"The campaigns that adopt the latest version with their next round"`
}

// SpaceUser is one of [SpaceUsers].
type SpaceUser struct {
	Campaign string `json:"campaign" example:"loop"`
	Version  int    `json:"version" doc:"The space version that the campaign uses"`
	Sentence string `json:"sentence" doc:"What the campaign will do, with the command that moves it if there is one"`
}

// UpdateSpace is [Client.PutSpace] with an author and a reason. It also returns what has changed.
func (c *Client) UpdateSpace(ctx context.Context, document []byte, why Because) (SpacePut, error) {
	r := postRequest("/v1/spaces", documentType, document)
	r.query = why.query()
	return do[SpacePut](ctx, c, r)
}

// SpaceHistory returns every version of a space and what it changed, in the form of a policy's history.
func (c *Client) SpaceHistory(ctx context.Context, name string) (PolicyHistory, error) {
	return get[PolicyHistory](ctx, c, v1Path("spaces", name, "history"), nil)
}

// RollbackSpace stores the content of an older version as the next version.
func (c *Client) RollbackSpace(ctx context.Context, name string, to Rollback) (SpacePut, error) {
	return postJSON[SpacePut](ctx, c, v1Path("spaces", name, "rollback"), to)
}
