package deletions

import (
	"context"
	"errors"
	"time"

	"hone/api"
	"hone/coordinator/state"
	"hone/internal/wait"
	"hone/loop"
	"hone/server/httpapi/route"
)

// The leader looks for expired versions every expiryPoll. If one cannot be deleted, the pause before the next attempt
// grows with the time since its expiry, up to maxExpiryPause.
const (
	expiryPoll     = time.Second
	maxExpiryPause = time.Hour
)

// expiryReason is the reason in the record of an expiry.
const expiryReason = "its retention period has ended"

// Expire deletes the imported versions whose retention period has ended, while this node leads, until ctx ends.
// publishAnswers publishes the answers of a dataset's label queue. The state decides whether a version may go (C40), so
// a new leader needs nothing from the previous one.
func Expire(ctx context.Context, s *route.Server, publishAnswers func(context.Context, string) error) error {
	c := &routes{Server: s}
	retryAt := map[state.DatasetName]time.Time{}
	for wait.Sleep(ctx, expiryPoll) {
		if !c.Node.Leading() {
			continue
		}

		now := time.Now()
		var expired []state.DatasetVersion
		c.View(ctx, func(s *state.State) { expired = s.ExpiredVersions(now.UnixMicro()) })
		for _, v := range expired {
			name := state.DatasetName{Name: v.Name, Version: v.Version}
			earliest, isRetry := retryAt[name]
			if now.Before(earliest) {
				continue
			}

			err := c.expire(ctx, name, now, publishAnswers)
			if err == nil || ctx.Err() != nil {
				delete(retryAt, name)
				continue
			}

			overdue := now.Sub(time.UnixMicro(v.Import.ExpiresAt))
			retryAt[name] = now.Add(min(overdue/10, maxExpiryPause))
			if isInUse := errors.Is(err, loop.ErrConflict); !isInUse || !isRetry {
				c.Logger.Warn("an expired dataset version is not deleted yet", "dataset", name.String(), "error", err)
			}
		}
	}
	return ctx.Err()
}

// expire deletes one version. It publishes the answers only if the state has no other objection, so that a version
// which waits does not cause a version of answers for each new label.
func (c *routes) expire(
	ctx context.Context, name state.DatasetName, now time.Time, publishAnswers func(context.Context, string) error,
) error {
	request := &datasetRequest{Name: name.Name}
	request.Body.Version = name.Version
	request.Body.Steer = api.Steer{Author: state.SystemAuthor, Reason: expiryReason}

	var refusal *state.Refused
	c.View(ctx, func(s *state.State) {
		_, refusal = s.CheckDelete(&state.Delete{
			ID:        name.String(),
			Kind:      state.DeleteDataset,
			Name:      name.Name,
			Version:   name.Version,
			Reason:    expiryReason,
			ExpiredAt: now.UnixMicro(),
		})
	})
	if refusal != nil && refusal.Err.Field != state.UnpublishedAnswers {
		return *refusal
	}
	if refusal != nil {
		if err := publishAnswers(ctx, name.Name); err != nil {
			return err
		}
	}

	_, err := c.deleteVersions(ctx, request, now.UnixMicro())
	return err
}
