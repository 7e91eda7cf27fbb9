package space

import (
	"strings"
	"unicode"

	"hone/internal/invalid"
)

// MaxFailureLimits bounds Space.FailureLimits.
const MaxFailureLimits = 64

// FailureLimit is the highest acceptable failure rate on the real examples of a slice. The empty slice has all examples.
type FailureLimit struct {
	Slice  Slice   `json:"slice,omitempty"`
	AtMost float64 `json:"at_most"`
	Reason string  `json:"reason,omitempty"`
	// Label restricts the slice to the examples of one true class, in a space that has no column named label.
	Label string `json:"label,omitempty"`
}

// maxLabelBytes is the length of the longest label that an outcome can have.
const maxLabelBytes = 1024

// DescribeLimited names the examples to which a limit applies: "light=low ∧ label=defect".
func DescribeLimited(s *Space, limit FailureLimit) string {
	switch {
	case limit.Label == "":
		return s.Describe(limit.Slice)
	case len(limit.Slice) == 0:
		return "label=" + limit.Label
	}
	return s.Describe(limit.Slice) + " ∧ label=" + limit.Label
}

func (s *Space) validateFailureLimits() error {
	for i, limit := range s.FailureLimits {
		field := invalid.Index("failure_limits", i)
		if len(limit.Slice) > 0 {
			if err := s.ValidateSlice(field+".slice", limit.Slice); err != nil {
				return err
			}
		}

		if limit.Label != "" && s.HasColumn("label") {
			return invalid.Errorf(field+".slice.label", "outcomes have no class, because the space defines label itself").
				WithRemedy("name levels of factors")
		}
		if len(limit.Label) > maxLabelBytes || strings.ContainsFunc(limit.Label, unicode.IsControl) {
			return invalid.Errorf(field+".slice.label", "%.40q is not the name of a class", limit.Label).
				WithRemedy("one line of at most %d bytes", maxLabelBytes)
		}

		if !(limit.AtMost > 0 && limit.AtMost < 1) {
			return invalid.Errorf(field+".at_most", "%v is not a failure rate", limit.AtMost).
				WithRemedy("above 0, below 1: for 5 %%, write 0.05")
		}
	}
	return nil
}
