package gate

import (
	"context"
	"errors"

	"hone/internal/annotation"
	"hone/loop"
)

// Labels is the gate "labels": every annotation file with a known name, such as boxes.json, must be well-formed and
// consistent with the image and the other annotations. Other files pass, as do samples without annotations.
type Labels struct{}

// Name is "labels".
func (Labels) Name() string { return "labels" }

// Judge validates the annotations.
func (Labels) Judge(_ context.Context, s *Sample) (bool, string, []loop.Score, error) {
	err := annotation.CheckAll(s.Members)
	if refused, ok := errors.AsType[*loop.Error](err); ok {
		return false, refused.Field + ": " + refused.Problem, nil, nil
	}
	return err == nil, "", nil, err
}
