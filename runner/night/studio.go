package night

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"hone/dataset/files/labelstudio"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/runner/project"
	"hone/server/report"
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

// studioAddress returns the address of a project's Label Studio without the parameters of a page, or "".
func studioAddress(p *project.Project) string {
	address, err := labelstudio.ParseAddress(p.Nightly.LabelStudio)
	if err != nil { // CheckNightly has validated the key, so it is not set
		return ""
	}
	return address.String()
}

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

// checkStudio refuses a task that the connection does not serve. In a check, it also tries the connection, and changes
// nothing in Label Studio.
func (s *session) checkStudio(ctx context.Context) error {
	if s.hasStudio() && !s.task.asksForBoxes && !s.task.isSorted {
		return s.ws.KeyErrorf("nightly: label_studio: the connection has only classes and boxes; " +
			"remove this key, and use hone label export with --tool polygon or brush")
	}
	if !s.hasStudio() || !s.isCheck {
		return nil
	}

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
	s.exchanged.Recorded += result.Recorded
	s.exchanged.Withdrawn += result.Withdrawn
	s.exchanged.Sent += result.Sent
	s.exchanged.Deleted += result.Deleted
	s.exchanged.Skipped = result.Skipped

	if err != nil {
		s.ws.WarnOnce("label_studio", fmt.Sprintf("Hone cannot use %s%s: %v. Answers, questions and erasures wait for a later night.",
			connection.Address, humanize.Optional(", and could not since %s", state.FailedSince), err))
		state.FailedSince = cmp.Or(state.FailedSince, s.day, "an audit")
	} else {
		state.FailedSince = ""
	}
	return project.WriteState(s.studioFile(), state)
}

// noteExchange says what the command's syncs have done.
func (s *session) noteExchange() {
	done := s.exchanged
	if done.Recorded+done.Sent+done.Deleted > 0 {
		s.notef("Label Studio: collected %s, sent %s and deleted %d.",
			humanize.Count(done.Recorded, "answer"), humanize.Count(done.Sent, "task"), done.Deleted)
	}
	if done.Withdrawn > 0 {
		s.notef("Label Studio: withdrew %s, because people have deleted the annotations.", humanize.Count(done.Withdrawn, "label"))
	}
	if done.Skipped > 0 {
		s.notef("Label Studio: people have skipped %s. Each stays open until its request expires.",
			humanize.Count(done.Skipped, "task"))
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
