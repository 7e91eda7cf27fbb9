package space

import "hone/internal/invalid"

// MaxFailureLimits bounds Space.FailureLimits.
const MaxFailureLimits = 64

// FailureLimit is the highest acceptable failure rate on the real examples of a slice. The empty slice has all examples.
type FailureLimit struct {
	Slice  Slice   `json:"slice,omitempty"`
	AtMost float64 `json:"at_most"`
	Reason string  `json:"reason,omitempty"`
}

func (s *Space) validateFailureLimits() error {
	for i, limit := range s.FailureLimits {
		field := invalid.Index("failure_limits", i)
		if len(limit.Slice) > 0 {
			if err := s.ValidateSlice(field+".slice", limit.Slice); err != nil {
				return err
			}
		}

		if !(limit.AtMost > 0 && limit.AtMost < 1) {
			return invalid.Errorf(field+".at_most", "%v is not a failure rate", limit.AtMost).
				WithRemedy("above 0, below 1: for 5 %%, write 0.05")
		}
	}
	return nil
}
