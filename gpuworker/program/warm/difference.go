package warm

import (
	"fmt"

	"hone/internal/humanize"
)

// DifferenceError says that an audit has failed, so the samples of all warm calls must be replaced. Further calls are
// cold, and the unit that gets this error can be made again at once.
type DifferenceError struct {
	// Reason names the file that differs.
	Reason  string
	starter *Starter
}

func (e *DifferenceError) Error() string {
	return e.Reason + ": add {warm=false} to the generator's command"
}

// TakeInvalidUnits returns the IDs of the finished units with warm calls. The first caller gets all, and must replace
// their samples.
func (e *DifferenceError) TakeInvalidUnits() []string {
	e.starter.mu.Lock()
	defer e.starter.mu.Unlock()

	units := e.starter.warmUnits
	e.starter.warmUnits = nil
	return units
}

// Difference begins the reason of a [DifferenceError]. A run finds it in stored advisories, so it must not change.
const Difference = "a warm and a cold call with the same seed differ"

func differIn(name string) string {
	return fmt.Sprintf("%s in %.200s", Difference, humanize.Printable(name))
}

// distrust ends the warm calls, and invalidates their samples.
func (s *Starter) distrust(reason string) {
	if s.project.HasState() { // the difference then proves nothing
		s.stayCold(seeded, "they depend on earlier calls, and so cannot be compared")
		return
	}
	s.stayCold(seeded, reason)

	s.mu.Lock()
	defer s.mu.Unlock()
	s.difference = &DifferenceError{Reason: reason, starter: s}
}

// FinishUnit must follow the calls of a unit. After a failed audit, it returns a [DifferenceError] if the unit has had
// a warm call, or if nobody has taken the invalid units yet.
func (s *Starter) FinishUnit(id string, hadWarmCall bool) error {
	s.mu.Lock()
	defer s.mu.Unlock()

	if s.difference != nil && (hadWarmCall || len(s.warmUnits) > 0) {
		return s.difference
	}
	if hadWarmCall {
		s.warmUnits = append(s.warmUnits, id)
	}
	return nil
}
