package code

import (
	"context"
	"encoding/json"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
	"hone/api/code"
	"hone/coordinator/state"
	"hone/internal/lru"
	"hone/loop"
	"hone/server/httpapi/assets"
	"hone/server/httpapi/route"
)

type routes struct {
	*route.Server
	lists lru.Cache[string, *list] // by key
	fleet fleet
}

// list is the object that [state.Code] refers to.
type list struct {
	Manifest code.Manifest `json:"manifest"`
	// Addresses has the contents that were sent, by digest.
	Addresses map[string]loop.Address `json:"addresses,omitempty"`
}

// Register adds the routes of code.
func Register(to huma.API, s *route.Server) {
	const path, tag = "/v1/spaces/{name}/code/{generator}", "Workers"
	c := &routes{Server: s}

	o := route.Post(path, "send-code", "Store the code of a project's generator", tag, api.RoleTuner)
	o.RequestBody = &huma.RequestBody{Required: true, Content: map[string]*huma.MediaType{"application/octet-stream": {}}}
	o.MaxBodyBytes = maxManifestBytes + code.MaxBytes
	o.Metadata = map[string]any{route.StreamedBody: true}
	route.Add(to, c, c.store, o,
		"The body is a JSON object with manifest, with_files and attached, a list of digests. Their contents follow it",
		"directly. The generator's name ends with the manifest's digest. hone run sends this request. A body with only",
		"offer: true says that the sender will add the files to a stored manifest when a worker needs them.")

	route.Add(to, c, c.manifest,
		route.Get(path+"/manifest", "get-code", "Get a generator's command, and the list of its files", tag, api.RoleViewer, api.RoleWorker))
	route.AddStream(to, c, c.file,
		route.Get(path+"/files/{digest}", "code-file", "Download one of a generator's files", tag, api.RoleViewer),
		"application/octet-stream", "The file")
	route.Add(to, c, c.candidates,
		route.Get(path+"/workers", "code-workers", "List the workers that could serve a generator", tag, api.RoleTuner))
	route.Add(to, c, c.poll,
		route.Post("/v1/workers/{name}/code", "poll-code", "Ask which code a worker should offer", tag, api.RoleWorker))
}

// CodePath names a generator's code in a URL.
type CodePath struct {
	Name      string `path:"name" example:"shapes"`
	Generator string `path:"generator" example:"shapes"`
}

type fileRequest struct {
	CodePath
	route.DigestPath
	From int64 `query:"from" minimum:"0" doc:"The first byte to return. Use it to resume a download"`
}

func (c *routes) manifest(ctx context.Context, in *CodePath) (code.Manifest, error) {
	l, err := c.open(ctx, in, c.authoriseManifest)
	if err != nil {
		return code.Manifest{}, err
	}
	return l.Manifest, nil
}

func (c *routes) file(ctx context.Context, in *fileRequest) (*huma.StreamResponse, error) {
	l, err := c.open(ctx, &in.CodePath, c.authoriseFiles)
	if err != nil {
		return nil, err
	}
	address, ok := l.Addresses[in.Digest]
	if !ok {
		return nil, loop.NotFound("digest", "generator %s has no file %s", in.Generator, in.Digest)
	}
	return assets.Send(ctx, c.Objects, address, in.From, "application/octet-stream")
}

func (c *routes) find(ctx context.Context, in *CodePath) (stored state.Code, _ error) {
	c.View(ctx, func(s *state.State) { stored, _ = s.Code(in.Generator) })
	if stored.Space != in.Name {
		return stored, loop.NotFound("generator", "space %s has no code of generator %q", in.Name, in.Generator)
	}
	return stored, nil
}

// open returns a generator's list, if the caller is authorised.
func (c *routes) open(
	ctx context.Context, in *CodePath, authorise func(context.Context, *state.Code) error,
) (*list, error) {
	stored, err := c.find(ctx, in)
	if err != nil {
		return nil, err
	}
	if err := authorise(ctx, &stored); err != nil {
		return nil, err
	}
	return c.read(ctx, stored.List)
}

func (c *routes) read(ctx context.Context, key string) (*list, error) {
	if l, ok := c.lists.Get(key); ok {
		return l, nil
	}

	object, size, err := c.Objects.OpenObject(ctx, key)
	if err != nil {
		return nil, err
	}
	defer object.Close()

	l := new(list)
	if err := json.NewDecoder(object).Decode(l); err != nil {
		return nil, err
	}
	c.lists.Put(key, l, int(size))
	return l, nil
}
