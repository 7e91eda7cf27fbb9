package route

import (
	"strconv"
	"strings"
	"time"

	"hone/api"
	"hone/coordinator/state"
	"hone/internal/invalid"
)

// Document is a request body in YAML or JSON.
type Document struct {
	RawBody []byte `contentType:"application/yaml"`
}

// Named is a request for a resource by name.
type Named struct {
	Name string `path:"name" doc:"The name" example:"shapes"`
}

// NamedVersion is a request for a version of a space or policy.
type NamedVersion struct {
	Name    string `path:"name" doc:"The name" example:"shapes"`
	Version int    `query:"version" minimum:"0" doc:"The version. Defaults to the latest"`
}

// DigestPath is the part of a request that names a sample or an asset.
type DigestPath struct {
	Digest string `path:"digest" example:"sha256:9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08"`
}

// ModelPath is the part of a request that names a model version.
type ModelPath struct {
	Line    string `path:"line" doc:"The model line" example:"detector"`
	Version string `path:"version" doc:"The model version" example:"7"`
}

// SplitVersion reads NAME or NAME@VERSION from a field; version 0 means the latest.
func SplitVersion(field, s string) (name string, version int, err error) {
	name, text, ok := strings.Cut(s, "@")
	if ok {
		version, err = strconv.Atoi(text)
		if err != nil || version < 1 {
			return "", 0, invalid.Errorf(field, "%q is not NAME or NAME@VERSION", s)
		}
	}
	return name, version, nil
}

// MaxWait is the maximum duration of a long poll.
const MaxWait = time.Minute

// ParseWait parses a wait parameter and caps it at [MaxWait]. An empty parameter means no wait.
func ParseWait(text string) (time.Duration, error) {
	if text == "" {
		return 0, nil
	}
	wait, err := time.ParseDuration(text)
	if err != nil || wait < 0 {
		return 0, invalid.Errorf("wait", "%q is not a duration", text).WithRemedy("for example 30s")
	}
	return min(wait, MaxWait), nil
}

// RFC3339 formats a state timestamp, which is in Unix microseconds.
func RFC3339(at int64) string { return time.UnixMicro(at).UTC().Format(time.RFC3339Nano) }

// ToSecond formats a time to the second, or returns "" for the zero time.
func ToSecond(at time.Time) string {
	if at.IsZero() {
		return ""
	}
	return at.UTC().Format(time.RFC3339)
}

// Review converts a recorded verdict.
func Review(r *state.Review) *api.Review {
	return &api.Review{
		Verdict:    r.Verdict,
		Author:     r.Author,
		Reason:     r.Reason,
		At:         RFC3339(r.At),
		Calibrates: r.Sample.Calibration != nil,
	}
}

// Withdrawal converts a withdrawal to its API form.
func Withdrawal(w *state.Withdrawal) *api.Withdrawal {
	return &api.Withdrawal{Author: w.Author, Reason: w.Reason, At: RFC3339(w.At)}
}
