package loop

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"hone/internal/invalid"
)

// Priority orders campaigns for scheduling: higher priorities are served first, and campaigns of equal
// priority share the workers.
type Priority int

// The priorities.
const (
	PriorityLow    Priority = -1
	PriorityNormal Priority = 0
	PriorityHigh   Priority = 1
)

// Priorities lists the names of the priorities, lowest first.
var Priorities = []string{"low", "normal", "high"}

func (p Priority) String() string {
	if !p.Valid() {
		return strconv.Itoa(int(p))
	}
	return Priorities[p-PriorityLow]
}

// Valid reports whether there is such a priority.
func (p Priority) Valid() bool { return p >= PriorityLow && p <= PriorityHigh }

// ParsePriority parses the name of a priority. Errors refer to the field "priority".
func ParsePriority(name string) (Priority, error) {
	if i := slices.Index(Priorities, name); i >= 0 {
		return PriorityLow + Priority(i), nil
	}
	return 0, invalid.Errorf("priority", "%q is not a priority", name).WithRemedy("%s", strings.Join(Priorities, ", "))
}

// Deadline is the time by which a campaign should finish. It is soft: a late campaign keeps running. At most
// one field is set; the zero value means no deadline.
type Deadline struct {
	// At is an absolute time, in microseconds since 1970 UTC.
	At int64 `json:"at,omitempty"`
	// Within is a duration from the campaign's creation, in microseconds.
	Within int64 `json:"within,omitempty"`
}

// MaxWithin bounds how far off a deadline may be.
const MaxWithin = 10 * 365 * 24 * time.Hour

// By returns the absolute deadline of a campaign created at the given time, both in microseconds since 1970
// UTC. It returns 0 if there is no deadline.
func (d Deadline) By(created int64) int64 {
	if d.Within > 0 {
		return created + d.Within
	}
	return d.At
}

// deadlineLayouts lists the accepted layouts of an absolute deadline. All include a time zone, to avoid ambiguity.
var deadlineLayouts = []string{
	time.RFC3339,
	"2006-01-02T15:04Z07:00",
	"2006-01-02 15:04:05Z07:00",
	"2006-01-02 15:04Z07:00",
}

// ParseDeadline parses a timestamp such as 2027-01-31T18:00Z, or a duration such as 2h, 1h30m or 3d. Errors
// refer to the field "deadline".
func ParseDeadline(text string) (Deadline, error) {
	text = strings.TrimSpace(text)
	for _, layout := range deadlineLayouts {
		at, err := time.Parse(layout, text)
		if err != nil {
			continue
		}
		if at.Unix() <= 0 {
			return Deadline{}, invalid.Errorf("deadline", "%s is too far in the past", text)
		}
		return Deadline{At: at.UnixMicro()}, nil
	}

	// Recognise a timestamp without a time zone, only to give a better error.
	zonelessLayouts := []string{
		"2006-01-02T15:04:05",
		"2006-01-02T15:04",
		time.DateTime,
		"2006-01-02 15:04",
		time.DateOnly,
	}
	for _, layout := range zonelessLayouts {
		if at, err := time.Parse(layout, text); err == nil {
			problem := "%q has no time zone"
			if layout == time.DateOnly {
				problem = "%q has no time of day and no time zone"
			}
			return Deadline{}, invalid.Errorf("deadline", problem, text).
				WithRemedy("%sZ is in UTC, %s+01:00 an hour ahead of it",
					at.Format("2006-01-02T15:04"), at.Format("2006-01-02T15:04"))
		}
	}

	within, err := ParseSpan(text)
	switch {
	case err != nil:
		return Deadline{}, invalid.Errorf("deadline", "%q is neither a timestamp nor a duration", text).
			WithRemedy("for example 2027-01-31T18:00Z, or 2h, 1h30m, 3d")
	case within < time.Second:
		return Deadline{}, invalid.Errorf("deadline", "%q leaves no time", text).
			WithRemedy("a second or more, for example 2h")
	case within > MaxWithin:
		return Deadline{}, invalid.Errorf("deadline", "%q is more than ten years", text)
	}
	return Deadline{Within: within.Microseconds()}, nil
}

// ParseSpan is like time.ParseDuration, but also accepts a leading number of whole days: 3d, 1d12h.
func ParseSpan(text string) (time.Duration, error) {
	days, rest, found := strings.Cut(text, "d")
	if !found {
		return time.ParseDuration(text)
	}

	// Twelve bits allow 4,095 days, which is more than MaxWithin and cannot overflow a Duration.
	n, err := strconv.ParseUint(days, 10, 12)
	if err != nil {
		return 0, fmt.Errorf("days: %w", err)
	}

	span := time.Duration(n) * 24 * time.Hour
	if rest == "" {
		return span, nil
	}
	more, err := time.ParseDuration(rest)
	if err == nil && more < 0 {
		err = fmt.Errorf("%s is negative", rest)
	}
	if err == nil && span+more < 0 { // the sum has overflowed
		err = strconv.ErrRange
	}
	return span + more, err
}

// validateScheduling rejects a priority or deadline that no document could have specified.
func (c *Campaign) validateScheduling() error {
	d := c.Deadline
	hasBothForms := d.At > 0 && d.Within > 0
	switch {
	case !c.Priority.Valid():
		return invalid.Errorf("priority", "%d is not a priority", c.Priority).
			WithRemedy("%s", strings.Join(Priorities, ", "))
	case d.At < 0 || d.Within < 0 || hasBothForms || d.Within > MaxWithin.Microseconds():
		return invalid.Errorf("deadline", "%+v is not a deadline", d).
			WithRemedy("a timestamp, or a duration of up to ten years")
	}
	return nil
}
