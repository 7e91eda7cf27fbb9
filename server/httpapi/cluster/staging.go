package cluster

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"strconv"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
	"hone/coordinator/state"
	"hone/loop"
	"hone/loop/sample"
	"hone/server/httpapi/route"
)

// A unit is a batch of samples that one worker generates. The worker stages (uploads) the unit's files, and then
// reports its delivery. The files wait in the staging area until the gates have checked them.

// stageRequest is the upload of one file of a unit. Its body is streamed.
type stageRequest struct {
	Worker string `path:"worker"`
	Unit   string `path:"unit" example:"loop.3-t2-0-100-50"`
	Name   string `path:"name" example:"samples.tar"`
	body   io.Reader
	// size is the length of the body, or 0 if that is unknown.
	size int
}

// Resolve keeps the body for stage.
func (s *stageRequest) Resolve(ctx huma.Context) []error {
	s.body = ctx.BodyReader()
	s.size, _ = strconv.Atoi(ctx.Header("Content-Length")) // a chunked body has none
	return nil
}

type stagedFilePath struct {
	Worker string `path:"worker"`
	Unit   string `path:"unit" example:"loop.3-t2-0-100-50"`
	Name   string `path:"name" example:"rows.ndjson"`
}

type stagedBytes struct {
	Bytes int64 `json:"bytes" doc:"The number of bytes staged"`
}

// noDeclaredOwner tells RequireOwner that the request does not give the resource an owner.
const noDeclaredOwner = ""

// registerStaging adds the upload route, which is always available to workers (C19). The handler, not huma, reads the
// body, so that it is streamed.
func (c *routes) registerStaging(to huma.API) {
	o := route.Operation(http.MethodPut, "/v1/staging/{worker}/{unit}/{name}", "stage",
		"Upload a file of a finished unit for the gates", "Workers", api.RoleWorker, api.RoleTuner)
	o.RequestBody = &huma.RequestBody{
		Required: true,
		Content:  map[string]*huma.MediaType{"application/octet-stream": {}},
	}
	o.MaxBodyBytes = sample.MaxBundleBytes // the lake enforces the same limit on a body of unknown length
	o.Metadata = map[string]any{route.StreamedBody: true}
	route.Add(to, c, c.stage, o,
		"The file may be up to 32 GiB. The unit must belong to an existing round or to an import.")

	route.Add(to, c, c.showStaged,
		route.Get("/v1/staging/{worker}/{unit}/{name}", "show-staged",
			"Get a staged file's size and digest, to avoid uploading it again",
			"Workers", api.RoleWorker, api.RoleTuner))

	o = route.Get("/v1/staging/{worker}/{unit}/{name}/content", "download-staged",
		"Download a staged file", "Workers", api.RoleGate)
	o.Description = "Gate machines use this for files that are on the leader's disk, and not in the shared lake."
	route.AddStream(to, c, c.downloadStaged, o,
		"application/octet-stream", "The file")
}

func (c *routes) downloadStaged(ctx context.Context, in *stagedFilePath) (*huma.StreamResponse, error) {
	file, size, err := c.Staging.OpenStaged(ctx, in.Worker, in.Unit, in.Name)
	if errors.Is(err, fs.ErrNotExist) {
		err = loop.NotFound("name", "%s of unit %s is not staged", in.Name, in.Unit)
	}
	if err != nil {
		return nil, err
	}

	return &huma.StreamResponse{Body: func(response huma.Context) {
		defer file.Close()
		response.SetHeader("Content-Type", "application/octet-stream")
		response.SetHeader("Content-Length", strconv.FormatInt(size, 10))
		_, _ = io.Copy(response.BodyWriter(), file) // the client notices a short body
	}}, nil
}

func (c *routes) showStaged(ctx context.Context, in *stagedFilePath) (out api.Staged, err error) {
	if err := route.AccessOf(ctx).RequireOwner(ctx, route.Worker, in.Worker, noDeclaredOwner); err != nil {
		return out, err
	}

	file, size, err := c.Staging.OpenStaged(ctx, in.Worker, in.Unit, in.Name)
	if errors.Is(err, fs.ErrNotExist) {
		return out, loop.NotFound("name", "%s of unit %s is not staged", in.Name, in.Unit)
	}
	if err != nil {
		return out, err
	}
	defer file.Close()

	hash := sha256.New()
	if _, err := io.Copy(hash, file); err != nil {
		return out, fmt.Errorf("hash the staged file: %w", err)
	}
	return api.Staged{Bytes: size, Digest: loop.Digest(hash.Sum(nil))}, nil
}

// stage stores one file of a unit in the staging area.
func (c *routes) stage(ctx context.Context, in *stageRequest) (stagedBytes, error) {
	if err := route.AccessOf(ctx).RequireOwner(ctx, route.Worker, in.Worker, noDeclaredOwner); err != nil {
		return stagedBytes{}, err
	}

	unit, err := sample.ParseUnit(in.Unit)
	if err != nil {
		return stagedBytes{}, err
	}

	if in.Worker == api.ImportWorker {
		// An import has no round. Its unit has the dataset's name in place of a campaign's.
		if err := route.AccessOf(ctx).RequireOwner(ctx, route.Dataset, unit.Campaign, noDeclaredOwner); err != nil {
			return stagedBytes{}, err
		}
	} else {
		var roundExists bool
		c.View(ctx, func(s *state.State) { _, roundExists = s.Round(unit.Campaign, unit.Round) })
		if !roundExists { // 422, since workers retry after 404
			return stagedBytes{}, &loop.Error{
				Field: "unit",
				Problem: fmt.Sprintf("%s is not a unit of this cluster: there is no round %d of campaign %q",
					in.Unit, unit.Round, unit.Campaign),
			}
		}
	}

	body := &uploadBody{in: in.body, size: in.size, heartbeat: func() { c.Coordinator.Brings(in.Worker) }}
	n, err := c.Staging.Stage(ctx, in.Worker, in.Unit, in.Name, body)
	body.heartbeat() // the worker still has to report the delivery

	if body.readErr != nil {
		// The sender or the network failed, and nothing was kept.
		return stagedBytes{}, api.NewProblem(http.StatusServiceUnavailable,
			"the upload was interrupted: "+body.readErr.Error()+"; retry it")
	}

	// Tell the leader about a failure of the storage, but not about an invalid or cancelled request.
	_, invalid := errors.AsType[*loop.Error](err)
	if err != nil && !invalid && ctx.Err() == nil {
		c.Coordinator.Unstaged(in.Worker, unit, err)
	}
	return stagedBytes{n}, err
}

// uploadBody wraps an upload's body. It records a read error, and sends the leader a heartbeat while bytes arrive.
type uploadBody struct {
	in            io.Reader
	size          int
	readErr       error
	heartbeat     func()
	lastHeartbeat time.Time
}

// heartbeatInterval is well below the shortest time that a lease can have left, so that none expires during an upload.
const heartbeatInterval = 10 * time.Second

// Len returns the announced size, so that the lake can reject an upload before it is read.
func (s *uploadBody) Len() int { return s.size }

func (s *uploadBody) Read(p []byte) (int, error) {
	if time.Since(s.lastHeartbeat) >= heartbeatInterval {
		s.heartbeat()
		s.lastHeartbeat = time.Now()
	}
	n, err := s.in.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		s.readErr = err
	}
	return n, err
}
