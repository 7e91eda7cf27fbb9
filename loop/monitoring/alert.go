package monitoring

import "time"

// Alert is a period in which a rule has found a problem.
type Alert struct {
	// Rule is one of the constants Rule... of package api. Key names the problem among those of its subject.
	Rule, Key string
	// Since and Until are in Unix microseconds. Since is 0 if it is unknown, and Until is 0 while the problem lasts.
	Since, Until int64
	// Summary is plain text for a person, and Command the command to start with. Neither names an example.
	Summary, Command string
	// Slice names the examples that the problem concerns. It is empty for all examples.
	Slice string
}

// IsOpen reports whether the problem lasts.
func (a *Alert) IsOpen() bool { return a.Until == 0 }

// MaxSilence is how long after the last results, observations or photographs their alerts end. It allows for data that
// arrive once a month.
const MaxSilence = 35 * 24 * time.Hour
