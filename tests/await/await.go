// Package await waits for events in tests. Each wait has its own deadline, and a failed wait for a condition prints the
// last values that the condition saw.
package await

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"
)

// Timeout limits one wait. It is far longer than any event takes, because a test must pass on a busy machine.
const Timeout = 5 * time.Minute

const (
	firstPause   = 5 * time.Millisecond
	longestPause = 50 * time.Millisecond
	// maxValueBytes limits the text of one value in a failure.
	maxValueBytes = 4000
)

// For calls condition until it returns nil. After [Timeout], it fails the test with the last error.
func For(t testing.TB, what string, condition func() error) {
	t.Helper()
	if err := Poll(condition); err != nil {
		t.Fatalf("waited %v for %s: %v", Timeout, what, err)
	}
}

// Receive returns a channel's next value, or the zero value if it is closed. After [Timeout], it fails the test.
// A synctest bubble does not need it: there a deadlock fails at once, and a correct wait may take hours of virtual time.
func Receive[T any](t testing.TB, channel <-chan T) (value T) {
	t.Helper()
	select {
	case value = <-channel:
	case <-time.After(Timeout):
		t.Fatalf("waited %v for a %T, which stayed open and empty", Timeout, channel)
	}
	return value
}

// Poll calls condition until it returns nil, or until [Timeout] has passed. It returns the last result.
func Poll(condition func() error) error {
	deadline := time.Now().Add(Timeout)
	for pause := firstPause; ; pause = min(2*pause, longestPause) {
		err := condition()
		if err == nil || time.Now().After(deadline) {
			return err
		}
		time.Sleep(pause)
	}
}

// That returns nil if a condition holds. Otherwise it returns an error with the values on which the condition depends.
func That(holds bool, seen any, alsoSeen ...any) error {
	if holds {
		return nil
	}

	texts := []string{describe(seen)}
	for _, value := range alsoSeen {
		texts = append(texts, describe(value))
	}
	return errors.New("last saw " + strings.Join(texts, "; "))
}

// describe prefers JSON, because fmt prints only the addresses of nested pointers.
func describe(value any) string {
	text := fmt.Sprintf("%+v", value)
	switch value.(type) {
	case nil, error, string:
	default:
		encoded, err := json.Marshal(value)
		if err == nil && !strings.Contains(string(encoded), "{}") { // {} may hide unexported fields
			text = string(encoded)
		}
	}

	if len(text) > maxValueBytes {
		return text[:maxValueBytes/2] + " ... " + text[len(text)-maxValueBytes/2:]
	}
	return text
}
