package gpuworker

import (
	"context"
	"errors"
	"io"
	"net/http"
	"time"

	"hone/api"
	"hone/internal/invalid"
	"hone/loop"
)

// stageOverHTTP stages through the coordinator, which is always possible (C19).
func stageOverHTTP(client *api.Client, worker string) Stage {
	return func(ctx context.Context, unit loop.Unit, bundle io.ReadSeeker, size int64) error {
		// Time out a hung upload: any working connection is faster than 64 KB/s.
		ctx, cancel := context.WithTimeout(ctx, 30*time.Second+time.Duration(size/(64<<10))*time.Second)
		defer cancel()

		err := client.Stage(ctx, worker, unit, loop.Bundle, bundle)
		if p, ok := errors.AsType[*api.Problem](err); ok {
			switch p.Status {
			case http.StatusBadRequest, http.StatusConflict,
				http.StatusRequestEntityTooLarge, http.StatusUnprocessableEntity:
				return invalid.Errorf("bundle", "the server answered %d: %v", p.Status, p)
			}
		}
		return err
	}
}
