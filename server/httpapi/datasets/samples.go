package datasets

import (
	"bufio"
	"context"
	"iter"
	"net/http"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
	"hone/internal/invalid"
	"hone/loop"
	"hone/loop/sample"
	"hone/server/httpapi/route"
)

type samplesRequest struct {
	Body api.Wanted
}

const tarType = "application/x-tar"

func (c *routes) registerSamples(to huma.API) {
	route.AddStream(to, c, c.sample,
		route.Get("/v1/samples/{digest}", "sample",
			"Download a sample", "Samples", api.RoleViewer),
		tarType, "A tar of the sample's members, named KEY.EXT")

	route.AddStream(to, c, c.manySamples,
		route.Post("/v1/samples", "samples",
			"Download a batch of samples", "Samples", api.RoleViewer),
		tarType, "A tar in WebDataset layout: samples in request order, with the members of each adjacent. "+
			"The connection is broken before a sample that cannot be read; request that sample alone to get the error")

	route.Add(to, c, c.cachedDescriptions,
		route.Post("/v1/samples/descriptions", "sample-descriptions",
			"Get cached descriptions of samples' images", "Samples", api.RoleViewer),
		"Hone's reports compare samples with real images by these descriptions. The server computes none on request.")

	route.AddStream(to, c, c.reusable,
		route.Get("/v1/units/{unit}/reusable", "reusable-samples",
			"Download the samples of an open unit that other campaigns already have", "Workers", api.RoleWorker),
		tarType, "A tar in WebDataset layout, in the order of the indices")

	route.Add(to, c, c.why,
		route.Get("/v1/samples/{digest}/why", "sample-why",
			"Get a sample's lineage", "Samples", api.RoleViewer))

	route.Add(to, c, c.withdraw,
		route.Post("/v1/samples/withdraw", "withdraw-samples",
			"Withdraw bad samples", "Samples", api.RoleTuner),
		"Their campaigns generate replacements with new seeds. Published versions keep their bytes, and carry an",
		"advisory.")

	route.Add(to, c, c.withdrawUnits,
		route.Post("/v1/workers/{name}/withdraw", "withdraw-units",
			"Withdraw a worker's own samples of some units", "Workers", api.RoleWorker))
}

func (c *routes) sample(ctx context.Context, in *route.DigestPath) (*huma.StreamResponse, error) {
	digest, err := sample.ParseDigest(in.Digest)
	if err != nil {
		return nil, err
	}
	addresses, err := c.locate(ctx, []loop.Digest{digest})
	if err != nil {
		return nil, err
	}
	return c.sendVerified(ctx, addresses[0], digest)
}

// sendVerified sends one sample, or returns an error that names its damaged pack.
func (c *routes) sendVerified(ctx context.Context, at loop.Address, digest loop.Digest) (*huma.StreamResponse, error) {
	entries, _, err := route.ReadSample(ctx, c.Objects, at, digest)
	return c.send(ctx, func(yield func([]byte, error) bool) { yield(entries, err) })
}

func (c *routes) manySamples(ctx context.Context, in *samplesRequest) (*huma.StreamResponse, error) {
	addresses, err := c.wantedAddresses(ctx, &in.Body)
	if err != nil {
		return nil, err
	}

	// Clients verify samples. One that finds a wrong sample asks for it alone, to learn which pack is damaged.
	if len(in.Body.Digests) == 1 {
		return c.sendVerified(ctx, addresses[0], in.Body.Digests[0])
	}
	return c.send(ctx, c.prefetcher.read(ctx, addresses))
}

type descriptionsRequest struct {
	Body api.DescriptionQuery
}

// cachedDescriptions omits the samples that the caller could not download.
func (c *routes) cachedDescriptions(
	ctx context.Context, in *descriptionsRequest,
) (api.DescriptionList, error) {
	list := api.DescriptionList{Descriptions: []api.Description{}}
	if c.Descriptions == nil || len(in.Body.Digests) == 0 {
		return list, nil
	}
	found, err := c.Samples.Locate(ctx, in.Body.Digests)
	if err != nil {
		return list, err
	}

	for _, digest := range in.Body.Digests {
		if _, isCommitted := found[digest]; !isCommitted {
			continue
		}
		if data := c.Descriptions.Export(digest, in.Body.Method); data != nil {
			list.Descriptions = append(list.Descriptions, api.Description{Digest: digest, Data: data})
		}
	}
	return list, nil
}

// wantedAddresses returns the lake addresses of the samples that a request names, by digest or by row of a dataset.
func (c *routes) wantedAddresses(ctx context.Context, w *api.Wanted) ([]loop.Address, error) {
	switch {
	case len(w.Digests)+len(w.Rows) == 0: // minItems does not apply to null
		return nil, invalid.Errorf("digests", "no samples were requested").
			WithRemedy("give digests, or a dataset and rows")
	case len(w.Digests) > 0 && (len(w.Rows) > 0 || w.Dataset != ""):
		return nil, invalid.Errorf("digests", "both digests and dataset rows are set").
			WithRemedy("give digests, or a dataset and rows")
	case len(w.Digests) > 0:
		return c.locate(ctx, w.Digests)
	}

	name, version, err := route.SplitVersion("dataset", w.Dataset)
	if err != nil {
		return nil, err
	}
	if version == 0 {
		return nil, invalid.Errorf("dataset", "%q has no version, which rows requires", w.Dataset).
			WithRemedy("write NAME@VERSION")
	}

	d, err := c.ReadableVersion(ctx, name, version)
	if err == nil {
		err = route.CheckNotExpired(&d)
	}
	if err == nil {
		err = c.checkVersionLicences(ctx, &d)
	}
	if err != nil {
		return nil, err
	}
	return c.addresses.lookup(ctx, &d, w.Rows)
}

// locate returns the addresses of samples that may be downloaded.
func (c *routes) locate(ctx context.Context, digests []loop.Digest) ([]loop.Address, error) {
	found, err := c.Samples.Locate(ctx, digests)
	if err != nil {
		return nil, err
	}

	addresses := make([]loop.Address, len(digests))
	for i, d := range digests {
		var ok bool
		addresses[i], ok = found[d]
		if !ok {
			return nil, c.SampleNotFound(ctx, d)
		}
	}
	return addresses, c.checkSampleLicences(ctx, digests)
}

// leadingSamples is the number of samples that are read before the status is sent. A client knows that a sample is
// complete only when the next begins. So it resumes an aborted download at the sample before the unreadable one.
const leadingSamples = 2

// send sends samples as one tar. It returns the error of a leading sample. A later error aborts the response, and the
// client gets that error when it resumes the download.
func (c *routes) send(ctx context.Context, samples iter.Seq2[[]byte, error]) (*huma.StreamResponse, error) {
	next, stop := iter.Pull2(samples)
	var leading [][]byte
	for range leadingSamples {
		entries, err, _ := next()
		if err != nil {
			stop()
			return nil, err
		}
		leading = append(leading, entries)
	}

	return &huma.StreamResponse{Body: func(response huma.Context) {
		defer stop()
		response.SetHeader("Content-Type", tarType)
		to := bufio.NewWriterSize(response.BodyWriter(), 1<<16)
		defer to.Flush() //nolint:errcheck // it fails if the client has disconnected

		for _, entries := range leading {
			_, _ = to.Write(entries) // the next write repeats any error
		}
		for entries, err, ok := next(); ok; entries, err, ok = next() {
			if err != nil && ctx.Err() == nil {
				c.Logger.Error("cannot read sample", "error", err)
			}
			if err == nil {
				_, err = to.Write(entries) // fails if the client has disconnected
			}
			if err != nil {
				abort(to, response)
			}
		}

		// The samples are stored as tar entries, so only the end marker is missing: two empty blocks of 512 bytes.
		_, _ = to.Write(make([]byte, 1024))
	}}, nil
}

// abort sends what is buffered, so that the client can resume after it, and breaks the connection. That is the only
// way to report an error once the status has been sent.
func abort(buffer *bufio.Writer, response huma.Context) {
	_ = buffer.Flush() // the client may have disconnected
	if w, ok := response.BodyWriter().(http.ResponseWriter); ok {
		_ = http.NewResponseController(w).Flush()
	}
	panic(http.ErrAbortHandler)
}
