package night

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"hone/dataio/labelstudio"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/report"
	"hone/runner/project"
)

// maxStudioWarnings bounds the warnings of one sync, in which every task may have the same fault.
const maxStudioWarnings = 5

// studioState is what a project remembers of its Label Studio.
type studioState struct {
	Index labelstudio.Index
	// FailedSince is the day of the first of the syncs that have failed in a row, or "".
	FailedSince string `json:",omitempty"`
}

func (s *session) hasStudio() bool { return s.ws.Nightly.LabelStudio != "" }

func (s *session) studioFile() string { return filepath.Join(s.stateDir, "label-studio.json") }

func (s *session) studioState() (state studioState) {
	if err := s.ws.ReadState(s.studioFile(), &state); err != nil {
		return studioState{} // the next sync reads all tasks
	}
	return state
}

func (s *session) studio() *labelstudio.Connection {
	address, _ := labelstudio.ParseAddress(s.ws.Nightly.LabelStudio) // CheckNightly has validated it
	return &labelstudio.Connection{
		Address: address,
		Token:   os.Getenv(labelstudio.TokenVariable),
		Hone:    s.ws.Client,
		Space:   s.name,
		Dataset: s.photographsName(),
		Boxes:   s.task.asksForBoxes,
		Image:   report.FullSize,
	}
}

// checkStudio tries the connection, and changes nothing in Label Studio.
func (s *session) checkStudio(ctx context.Context) error {
	connection := s.studio()
	result, err := connection.Check(ctx)
	if err != nil {
		return s.ws.KeyErrorf("nightly: label_studio: a night cannot use %s: %v", connection.Address, err)
	}
	s.warnOfStudio(result.Warnings)
	s.notef("The nights can use %s. The check has sent no task.", connection.Address)
	return nil
}

// syncStudio exchanges answers and questions with Label Studio. A failure is only a warning, since a later sync catches up.
func (s *session) syncStudio(ctx context.Context) error {
	connection := s.studio()
	state := s.studioState()
	result, err := connection.Sync(ctx, &state.Index)
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	s.warnOfStudio(result.Warnings)
	if result.Recorded+result.Sent+result.Deleted > 0 {
		s.ws.Notef("Label Studio: recorded %s, sent %s and deleted %d in %s", humanize.Count(result.Recorded, "answer"),
			humanize.Count(result.Sent, "task"), result.Deleted, connection.Address)
	}

	if err != nil {
		s.ws.WarnOnce("label_studio", fmt.Sprintf("Hone cannot use %s%s: %v. Answers, questions and erasures wait for a later night.",
			connection.Address, humanize.Optional(", and could not since %s", state.FailedSince), err))
		state.FailedSince = cmp.Or(state.FailedSince, s.day, "an audit")
	} else {
		state.FailedSince = ""
		s.noteWaiting(result.Waiting, connection.Address)
	}
	return project.WriteState(s.studioFile(), state)
}

// noteWaiting says where to label, in place of the note of an earlier sync.
func (s *session) noteWaiting(count int, address labelstudio.Address) {
	prefix := fmt.Sprintf("To label in Label Studio, open %s", address)
	s.notes = slices.DeleteFunc(s.notes, func(note string) bool { return strings.HasPrefix(note, prefix) })
	if count > 0 {
		s.notef("%s (%s).", prefix, humanize.Count(count, "open task"))
	}
}

func (s *session) warnOfStudio(warnings []string) {
	for _, warning := range lists.Head(warnings, maxStudioWarnings) {
		s.ws.WarnNow("Label Studio: " + humanize.Printable(strings.TrimSuffix(warning, ".")) + ".")
	}
	if further := len(warnings) - maxStudioWarnings; further > 0 {
		s.ws.WarnNow(fmt.Sprintf("Label Studio: %s not shown.", humanize.Count(further, "further warning")))
	}
}
