package demo

import (
	"context"
	"fmt"
	"io"
	"slices"

	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/server/report/describe"
)

// nightlyResult is the nightly demo's last line with --output json.
type nightlyResult struct {
	Nights int `json:"nights"`
	// Accuracy is that of the model in production on the last day, and ControlAccuracy that of the model of the launch.
	Accuracy        float64 `json:"accuracy"`
	ControlAccuracy float64 `json:"control_accuracy"`
	// Labels counts those of all nights, and Guesses those of the last night.
	Labels  int `json:"labels"`
	Guesses int `json:"guesses"`
	// Refused has the nights whose models were refused.
	Refused []int `json:"refused_nights"`
	// Alerts are those that the attention list has had, as they first appeared.
	Alerts  []api.Attention `json:"alerts"`
	URL     string          `json:"url"`
	Elapsed float64         `json:"elapsed_seconds"`
}

// story prints what happens in the nightly demo. Its alerts and decisions are those of the server.
type story struct {
	out      io.Writer
	client   *api.Client
	calendar *calendar
	// open are the alerts of the previous night.
	open []api.Attention
	// hasGuesses is set if the previous night has trained on guesses.
	hasGuesses bool
	result     nightlyResult
}

// intro says what the demo does.
func (s *story) intro(n *nightlyDemo) {
	fmt.Fprintf(s.out, "Hone runs on %s with %d workers; the project is in %s.\n\n", n.url, n.workers, n.project)
	cmdutil.Paragraphf(s.out, "", "All data are simulated, including the photographs and their labels. After hone run, "+
		"the demo runs %d nights. Each day brings %d photographs. Each night, hone night generates samples like them, "+
		"trains a model, and promotes it unless it is worse. The model of the launch is that of the first night.",
		s.calendar.Nights, dailyPhotographs)
	fmt.Fprintf(s.out, "\nWatch in a browser, from the first night on: %s\n\n", s.result.URL)
}

// beforeNight announces the changes of the simulation.
func (s *story) beforeNight(night int) {
	if night == s.calendar.Winter {
		s.print(night, "Simulation: winter begins, and half of the photographs have low light.")
	}
	if night == s.calendar.Backlight {
		s.print(night, "Simulation: some stations get a backlight, which the generator cannot render.")
	}
	if night == s.calendar.Fault {
		s.print(night, "Simulation: tonight's training confuses the numbers of two classes.")
	}
}

// afterNight prints the alerts that have begun or ended, and what was unusual about a night.
func (s *story) afterNight(ctx context.Context, night *api.Night) error {
	if err := s.printAlerts(ctx, night.Number); err != nil {
		return fmt.Errorf("read the alerts: %w", err)
	}
	s.printLabels(night)
	if night.State == api.NightRefused {
		s.print(night.Number, fmt.Sprintf("The new model is refused, because %s.", night.Reason))
		s.result.Refused = append(s.result.Refused, night.Number)
	}
	return nil
}

// printLabels tells of the bursts of labels, and of the nights on which the teacher's guesses begin or end.
func (s *story) printLabels(night *api.Night) {
	p := night.Photographs
	s.result.Labels += p.AskedLabels
	s.result.Guesses = night.Model.Guesses
	if p.AskedLabels > p.Budget {
		cause := "The photographs have changed"
		if night.Number == 1 {
			cause = "The loop is new"
		}
		s.print(night.Number, fmt.Sprintf("%s, so Hone asks for %d labels at once. It then asks for fewer, to keep to %d a night.",
			cause, p.AskedLabels, p.Budget))
	}

	hasGuesses := night.Model.Guesses > 0
	if hasGuesses && !s.hasGuesses {
		s.print(night.Number, fmt.Sprintf("The teacher has passed its guard, so the model trains on its guesses for %d unlabelled "+
			"photographs, beside %d labels.", night.Model.Guesses, night.Model.Labels))
	}
	if !hasGuesses && s.hasGuesses {
		s.print(night.Number, "The teacher is no help at present, so its guesses are off.")
	}
	s.hasGuesses = hasGuesses
}

func (s *story) printAlerts(ctx context.Context, night int) error {
	list, err := s.client.Attention(ctx)
	if err != nil {
		return err
	}

	open := slices.DeleteFunc(list.Items, func(a api.Attention) bool { return a.Rule == "" })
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

func (s *story) printFigures(night int, production, launch float64) {
	s.result.Accuracy = production
	s.result.ControlAccuracy = launch
	s.print(night, fmt.Sprintf("Accuracy on the day's photographs: %s in production, %s for the model of the launch.",
		humanize.Percent(production), humanize.Percent(launch)))
}

// print writes a paragraph with the night in its margin.
func (s *story) print(night int, text string) {
	const margin = "          "
	var b lineBuffer
	cmdutil.Paragraph(&b, margin, text)
	fmt.Fprintf(s.out, "night %2d  %s", night, b.Bytes()[len(margin):])
}
