package server

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"hone/coordinator/replica"
	"hone/coordinator/state"
	"hone/internal/wait"
	"hone/loop"
	"hone/server/httpapi"
)

// The leader looks for expired versions every expiryPoll. If one cannot be deleted, the pause before the next attempt
// grows with the time since its expiry, up to maxExpiryPause.
const (
	expiryPoll     = time.Second
	maxExpiryPause = time.Hour
)

// expireVersions deletes the imported versions whose retention period has ended, while this node leads, until ctx ends.
// The state decides whether a version may go (C40), so a new leader needs nothing from the previous one.
func expireVersions(ctx context.Context, node *replica.Node, routes httpapi.Options, logger *slog.Logger) error {
	retryAt := map[state.DatasetName]time.Time{}
	for wait.Sleep(ctx, expiryPoll) {
		if !node.Leading() {
			continue
		}

		now := time.Now()
		var expired []state.DatasetVersion
		node.ViewAs(ctx, func(s *state.State) { expired = s.ExpiredVersions(now.UnixMicro()) })
		for _, v := range expired {
			name := state.DatasetName{Name: v.Name, Version: v.Version}
			earliest, isRetry := retryAt[name]
			if now.Before(earliest) {
				continue
			}

			err := httpapi.ExpireVersion(ctx, routes, name, now)
			if err == nil || ctx.Err() != nil {
				delete(retryAt, name)
				continue
			}

			overdue := now.Sub(time.UnixMicro(v.Import.ExpiresAt))
			retryAt[name] = now.Add(min(overdue/10, maxExpiryPause))
			if isInUse := errors.Is(err, loop.ErrConflict); !isInUse || !isRetry {
				logger.Warn("an expired dataset version is not deleted yet", "dataset", name.String(), "error", err)
			}
		}
	}
	return ctx.Err()
}
