package demo

import (
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"hone/api"
	"hone/cli/cmdutil"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/internal/wait"
	"hone/report/describe"
)

// nightlyResult is the nightly demo's last line with --output json.
type nightlyResult struct {
	Nights int `json:"nights"`
	// Accuracy and ControlAccuracy are those of the last night.
	Accuracy        float64 `json:"accuracy"`
	ControlAccuracy float64 `json:"control_accuracy"`
	// Alerts are those that the attention list has had, as they first appeared.
	Alerts  []api.Attention `json:"alerts"`
	URL     string          `json:"url"`
	Elapsed float64         `json:"elapsed_seconds"`
}

// story prints what happens in the nightly demo. Its alerts and figures come from the server.
type story struct {
	out      io.Writer
	client   *api.Client
	calendar *calendar
	// open are the alerts of the previous night.
	open   []api.Attention
	result nightlyResult
}

// intro says what the demo does.
func (s *story) intro(d *demo) {
	fmt.Fprintf(s.out, "Hone runs on %s with %d workers; its data is in %s.\n\n", d.url, d.workers, d.dir)
	cmdutil.Paragraphf(s.out, "", "All data are simulated, including the examples that are posted as real. "+
		"On each of %d nights, two models get %d new samples each, train, and are tested on the same %d examples "+
		"from deployment. The campaign %q follows deployment and its model's failures; "+
		"%q keeps the space and the target of the launch.",
		s.calendar.Nights, s.calendar.Samples, s.calendar.Examples, armNightly, armControl)
	fmt.Fprintf(s.out, "\nWatch in a browser, from the first night on: %s\n\n", s.result.URL)
}

// beforeNight announces a change of the simulation.
func (s *story) beforeNight(ctx context.Context, night int) error {
	switch night {
	case s.calendar.Winter:
		s.print(night, "Simulation: winter begins, and half of the examples have low light.")
	case s.calendar.Smudges:
		s.print(night, "Simulation: some lenses become smudged, which no factor records.")
	case s.calendar.NewFactor:
		if err := s.awaitFailuresAlert(ctx, night-1); err != nil {
			return fmt.Errorf("read the alerts: %w", err)
		}
		s.print(night, "Simulation: an engineer adds the factor lens to the space, and deployment now records it.")
	}
	return nil
}

// alertTimeout bounds the wait for an alert. The server examines a model less often than the demo retrains it.
const alertTimeout = time.Minute

// awaitFailuresAlert waits until the server has reported the model's failures, to which the engineer reacts.
func (s *story) awaitFailuresAlert(ctx context.Context, night int) error {
	isOfFailures := func(a api.Attention) bool { return a.Rule == api.RuleFailures }
	deadline := time.Now().Add(alertTimeout)
	for !slices.ContainsFunc(s.open, isOfFailures) && time.Now().Before(deadline) {
		if !wait.Sleep(ctx, pollInterval) {
			return context.Cause(ctx)
		}
		if err := s.printAlerts(ctx, night); err != nil {
			return err
		}
	}
	return nil
}

// afterNight prints the alerts that have begun or ended, and the figures once a week.
func (s *story) afterNight(ctx context.Context, night int) error {
	if err := s.printAlerts(ctx, night); err != nil {
		return fmt.Errorf("read the alerts: %w", err)
	}
	if night%7 != 0 && night != s.calendar.Nights {
		return nil
	}
	if err := s.printFigures(ctx, night); err != nil {
		return fmt.Errorf("read the models' history: %w", err)
	}
	return nil
}

func (s *story) printAlerts(ctx context.Context, night int) error {
	list, err := s.client.Attention(ctx)
	if err != nil {
		return err
	}

	// The control's own alerts would repeat most of the others.
	open := slices.DeleteFunc(list.Items, func(a api.Attention) bool {
		return a.Rule == "" || a.ModelLine == armControl
	})
	for _, a := range alertsMissingFrom(open, s.open) {
		raised, _ := lists.First(s.result.Alerts, func(first api.Attention) bool { return first.ID == a.ID })
		s.print(night, "Alert ended: "+describe.FirstSentence(raised.Summary))
	}
	for _, a := range alertsMissingFrom(s.open, open) {
		s.print(night, "ALERT: "+a.Summary)
		s.result.Alerts = append(s.result.Alerts, a)
	}
	s.open = open
	return nil
}

// alertsMissingFrom returns the candidates whose IDs a list lacks.
func alertsMissingFrom(list, candidates []api.Attention) []api.Attention {
	return slices.DeleteFunc(slices.Clone(candidates), func(a api.Attention) bool {
		return slices.ContainsFunc(list, func(other api.Attention) bool { return other.ID == a.ID })
	})
}

// printFigures prints both models' accuracy, and how many new samples have the condition that changed last.
func (s *story) printFigures(ctx context.Context, night int) error {
	slice := "light=low"
	if night > s.calendar.NewFactor {
		slice = "lens=smudged"
	}

	own, err := s.latest(ctx, armNightly)
	if err != nil {
		return err
	}
	control, err := s.latest(ctx, armControl)
	if err != nil {
		return err
	}
	inSlice, err := s.latest(ctx, armNightly, slice)
	if err != nil {
		return err
	}

	s.result.Accuracy = own.Accuracy
	s.result.ControlAccuracy = control.Accuracy
	text := fmt.Sprintf("Accuracy %s, control %s.", humanize.Percent(own.Accuracy), humanize.Percent(control.Accuracy))
	if inSlice.SliceSamples != nil {
		text += fmt.Sprintf(" Of the %d new samples, %d have %s.", inSlice.Samples, *inSlice.SliceSamples, slice)
	}
	s.print(night, text)
	return nil
}

// latest returns the last point of a line's history, which is zero if there is none.
func (s *story) latest(ctx context.Context, line string, where ...string) (api.HistoryPoint, error) {
	history, err := s.client.ModelHistory(ctx, line, api.HistoryOptions{Where: where})
	if err != nil || len(history.Points) == 0 {
		return api.HistoryPoint{}, err
	}
	return history.Points[len(history.Points)-1], nil
}

// print writes a paragraph with the night in its margin.
func (s *story) print(night int, text string) {
	const margin = "          "
	var b lineBuffer
	cmdutil.Paragraph(&b, margin, text)
	fmt.Fprintf(s.out, "night %2d  %s", night, b.Bytes()[len(margin):])
}
