package alerts

import (
	"fmt"
	"runtime/debug"
	"strings"

	"hone/api"
	"hone/coordinator/state"
	"hone/internal/humanize"
)

// maxCause bounds the text of an error in an alert. The log has all of it.
const maxCause = 300

func isUnchecked(a *state.Alert) bool { return a.Rule == api.RuleUnchecked }

// unchecked returns the finding that a subject's rules cannot run, or none if cause is nil.
func unchecked(subject *Subject, cause error) []state.Alert {
	if cause == nil || subject.Space == "" {
		return nil
	}

	firstLine, _, _ := strings.Cut(cause.Error(), "\n")
	text := strings.TrimSuffix(humanize.Truncate(firstLine, maxCause, "…"), ".")
	return []state.Alert{{
		Key:       api.RuleUnchecked,
		Rule:      api.RuleUnchecked,
		Summary:   fmt.Sprintf("Hone cannot check %s for alerts, so a problem may go unnoticed: %s.", subject.Title, text),
		Command:   "hone status",
		Space:     subject.Space,
		ModelLine: subject.ModelLine,
		Dataset:   subject.Dataset,
	}}
}

// recovering turns a panic into an error. Every leader reads the same results, so results that crash a rule would
// otherwise stop one node after another.
func recovering(do func() error) (err error) {
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("internal error: %v\n%s", cause, debug.Stack())
		}
	}()
	return do()
}
