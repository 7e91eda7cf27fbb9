package api

import (
	"context"
	"io"
	"net/http"
	"net/url"

	"hone/loop"
)

// ReusableSamples downloads those samples of a worker's unit that other campaigns have, from that version of the
// generator. [DecodeSamples] reads them. The error is [loop.ErrNotFound] if the unit's whole round has none.
func (c *Client) ReusableSamples(ctx context.Context, unit loop.Unit, version string) (io.ReadCloser, error) {
	return c.openBody(ctx, request{
		method: http.MethodGet,
		path:   v1Path("units", unit.ID(), "reusable"),
		query:  url.Values{"generator_version": {version}},
	})
}
