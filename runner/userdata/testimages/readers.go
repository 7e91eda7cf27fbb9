package testimages

import (
	"context"

	"hone/api"
	"hone/runner/workspace"
)

// MaySend reports whether no other team could read test images on the workspace's server. Otherwise it tells the user
// why they are not sent.
func MaySend(ctx context.Context, ws *workspace.Workspace) bool {
	if ws.IsEmbedded() {
		return true
	}

	isPrivate, err := isPrivate(ctx, ws.Client, ws.BaseCampaign.Space)
	switch {
	case isPrivate || ctx.Err() != nil:
	case err != nil:
		ws.Warnf("The web UI lacks the test images: %v.", err)
	default:
		ws.Notef("Not sending the test images for the web UI, because space %s is not private to an owner.",
			ws.BaseCampaign.Space)
	}
	return isPrivate
}

// isPrivate reports whether only one user or one owner can read a space, besides operators and gate machines.
func isPrivate(ctx context.Context, client *api.Client, space string) (bool, error) {
	identity, err := client.Whoami(ctx)
	if err != nil || identity.Authentication != api.AuthenticationEnforced {
		return identity.SingleUser, err
	}
	definition, err := client.ShowSpace(ctx, space, 0 /* the latest version */)
	return definition.PrivateTo != "", err
}
