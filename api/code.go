package api

import (
	"context"
	"io"
	"net/http"

	"hone/api/code"
	"hone/loop"
)

func codePath(space, generator string, rest ...string) string {
	return v1Path("spaces", space, "code", generator) + segments(rest...)
}

// SendCode stores a generator's code. open returns the body for each attempt: see [code.Upload].
func (c *Client) SendCode(
	ctx context.Context, space, generator string, open func() (io.ReadCloser, error),
) (code.UploadResult, error) {
	return do[code.UploadResult](ctx, c, request{
		method: http.MethodPost,
		path:   codePath(space, generator),
		header: http.Header{"Content-Type": {"application/octet-stream"}},
		body:   open,
		size:   -1,
	})
}

// Code returns the manifest of a generator.
func (c *Client) Code(ctx context.Context, space, generator string) (code.Manifest, error) {
	return get[code.Manifest](ctx, c, codePath(space, generator, "manifest"), nil)
}

// CodeFile writes one of a generator's files, like [Client.AssetContent].
func (c *Client) CodeFile(ctx context.Context, space, generator string, digest loop.Digest, size int64, to io.Writer) error {
	return c.downloadVerified(ctx, codePath(space, generator, "files", digest.String()), digest, size, to)
}

// CodeWorkers returns the workers that could serve a generator.
func (c *Client) CodeWorkers(ctx context.Context, space, generator string) (code.Candidates, error) {
	return get[code.Candidates](ctx, c, codePath(space, generator, "workers"), nil)
}

// PollCode reports a worker's readiness, and returns the generators that it should offer.
func (c *Client) PollCode(ctx context.Context, worker string, poll code.Poll) (code.PollResult, error) {
	return postJSON[code.PollResult](ctx, c, v1Path("workers", worker, "code"), poll)
}
