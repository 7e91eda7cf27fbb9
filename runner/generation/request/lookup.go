package request

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"hone/api"
	"hone/api/spec"
	"hone/loop"
)

// FetchSpace fetches a version of a space from the server; 0 is the latest.
func FetchSpace(ctx context.Context, client *api.Client, name string, version int) (*loop.Space, error) {
	definition, err := client.ShowSpace(ctx, name, version)
	if err != nil {
		return nil, err
	}
	space, err := spec.ParseSpace([]byte(definition.Document))
	if err != nil {
		return nil, fmt.Errorf("space %s: %w", definition.Name, err)
	}
	space.Version = definition.Version
	return &space, nil
}

// IsGone reports whether the server responded that the resource has been deleted.
func IsGone(err error) bool {
	problem, ok := errors.AsType[*api.Problem](err)
	return ok && problem.Status == http.StatusGone
}

// TrainsOnce reports whether a campaign needs a model only for its last round.
func TrainsOnce(c *api.Campaign) bool {
	return strings.Contains(c.Document, "\nadvance: "+loop.AdvancePublished+"\n")
}
