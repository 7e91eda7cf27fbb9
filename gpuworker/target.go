package gpuworker

import (
	"context"
	"fmt"

	"hone/gpuworker/wire"
	"hone/internal/invalid"
	"hone/loop"
	"hone/loop/sample"
)

// Uploads is the hub's interface for bundles that workers upload directly into the lake (C19).
type Uploads interface {
	// UploadTarget authorises a worker to upload a unit's bundle of the given size in bytes.
	UploadTarget(ctx context.Context, worker string, unit loop.Unit, size int64) (loop.UploadTarget, error)
	// Brings reports that a worker is still uploading. It does not block.
	Brings(worker string)
}

// maxAuthorising limits a worker's concurrent requests for upload targets.
const maxAuthorising = 2 * maxUploads

// handleUpload responds to a request for an upload target. A worker gets one only in its own staging area, and for a
// unit that it has leased or announced (C16).
func (s *session) handleUpload(request *wire.Upload) error {
	uploads := s.hub.o.Uploads
	if uploads == nil {
		return invalid.Errorf("upload", "this server did not offer direct uploads")
	}

	u, err := sample.ParseUnit(request.Unit)
	if err != nil {
		return err
	}

	// A request without a size is the heartbeat of an upload in progress.
	if request.Size == 0 {
		uploads.Brings(s.worker.Name)
		return nil
	}

	s.mu.Lock()
	defer s.mu.Unlock()

	response := &wire.Target{Unit: request.Unit}
	switch {
	case s.leases[u] == 0:
		response.Problem = fmt.Sprintf("unit %s is not with this worker", u.ID())
	case s.authorising >= maxAuthorising:
		response.Problem = "earlier requests are still waiting for the lake"
	default:
		s.authorising++

		// The lake may be slow, and the session must keep reading.
		s.hub.goroutinePool.do(func() {
			target, err := uploads.UploadTarget(s.socket.ctx, s.worker.Name, u, request.Size)
			response.URL = target.URL
			response.Dir = target.Dir
			response.Draft = target.Draft
			if err != nil {
				response.Problem = wire.Clip(err.Error())
			}

			s.mu.Lock()
			s.authorising--
			s.mu.Unlock()
			s.socket.post(wire.Frame{Target: response})
		})
		return nil
	}

	s.socket.post(wire.Frame{Target: response})
	return nil
}
