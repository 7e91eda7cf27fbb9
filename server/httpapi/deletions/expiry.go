package deletions

import (
	"context"
	"time"

	"hone/api"
	"hone/coordinator/state"
	"hone/server/httpapi/route"
)

// expiryReason is the reason in the record of an expiry.
const expiryReason = "its retention period has ended"

// Expire deletes a version whose retention period has ended. It publishes the answers of its label queue only if the
// state has no other objection, so that a version which waits does not cause a version of answers for each new label.
// keepAwaited copies the examples that are out for labelling.
func Expire(
	ctx context.Context, s *route.Server, name state.DatasetName, now time.Time,
	publishAnswers func(dataset string) error, keepAwaited func() error,
) error {
	c := &routes{Server: s}
	request := &datasetRequest{Name: name.Name}
	request.Body.Version = name.Version
	request.Body.Steer = api.Steer{Author: state.SystemAuthor, Reason: expiryReason}

	var refusal *state.Refused
	var version state.DatasetVersion
	c.View(ctx, func(s *state.State) {
		version, _ = s.Dataset(name.Name, name.Version)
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
		if err := publishAnswers(version.QueuedDataset()); err != nil {
			return err
		}
	}
	if err := keepAwaited(); err != nil {
		return err
	}

	_, err := c.deleteVersions(ctx, request, now.UnixMicro())
	return err
}
