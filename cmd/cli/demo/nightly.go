package demo

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"hone/examples/shapes"
	"hone/gpuworker/program/child"
	"hone/internal/humanize"
	"hone/runner/night"
)

// calendar has the nights on which the nightly demo's world changes. They count from 1.
type calendar struct {
	// From Winter on, the light is lower, and from Backlight on, some parts are backlit. The training of Fault is faulty.
	Nights, Winter, Fault, Backlight int
}

var (
	fullCalendar  = calendar{Nights: 21, Backlight: 5, Fault: 10, Winter: 15}
	quickCalendar = calendar{Nights: 8, Fault: 2, Backlight: 5, Winter: 9}
)

const (
	dailyPhotographs = 120
	testPhotographs  = 300
	auditLabels      = 40
)

// nightlyDemo runs a project through the commands hone run and hone night, on the demo's server and workers.
type nightlyDemo struct {
	*demo

	executable, url, project string
	world                    *deployment
	story                    *story
	// launched is the first model in production.
	launched *shapes.Learner
}

// runNights runs the nightly demo, and prints its story and its result.
func (d *demo) runNights(ctx context.Context) (err error) {
	n := &nightlyDemo{demo: d, executable: d.cluster.executable, url: d.cluster.webURL()}
	n.project = filepath.Join(d.dir, "project")
	n.story = &story{out: d.screen.out, client: d.client, calendar: d.calendar}
	n.story.result = nightlyResult{Nights: d.calendar.Nights, URL: n.url + loopPage}
	n.story.intro(n)

	if err := n.runExperiment(ctx); err != nil {
		return err
	}
	for night := 1; night <= d.calendar.Nights; night++ {
		if err := n.runNight(ctx, night); err != nil {
			return fmt.Errorf("night %d: %w", night, err)
		}
	}

	n.story.result.Elapsed = secondsSince(d.started)
	fmt.Fprintf(n.story.out, "\nThe %d nights have asked for %d labels, besides the audit.\n", d.calendar.Nights, n.story.result.Labels)
	fmt.Fprintf(n.story.out, "The model in production, and every night: %s\n", n.story.result.URL)
	if d.keep {
		fmt.Fprintf(n.story.out, "To run the commands of that page, first enter in another terminal:\n\n   cd %s\n   export HONE_SERVER=%s\n",
			humanize.ShellQuote(n.project), n.url)
	}
	return d.printResult(n.story.result)
}

// runExperiment writes the project, and runs it. The nights begin with its samples.
func (n *nightlyDemo) runExperiment(ctx context.Context) (err error) {
	n.world, err = newDeployment(n.calendar, n.seed)
	if err != nil {
		return err
	}

	if err := writeProject(n.project, n.executable, n.seed); err != nil {
		return err
	}
	if err := n.world.photograph(filepath.Join(n.project, "test"), 0, testPhotographs, true /* inClasses */); err != nil {
		return err
	}
	if err := n.world.photograph(filepath.Join(n.project, "photos"), 0, dailyPhotographs, false); err != nil {
		return err
	}
	_, err = n.hone(ctx, "run")
	return err
}

// hone runs a command on the project, and returns its JSON output.
func (n *nightlyDemo) hone(ctx context.Context, arguments ...string) ([]byte, error) {
	command := child.Command(ctx, n.executable, append(arguments, "--server", n.url, "--output", "json")...)
	command.Dir = n.project
	command.Cancel = func() error { return command.Process.Signal(os.Interrupt) } // it then ends its own children
	var messages strings.Builder
	command.Stderr = &messages

	output, err := command.Output()
	if err != nil {
		return nil, fmt.Errorf("hone %s: %w\n%s", arguments[0], err, messages.String())
	}
	return output, nil
}

// runNight takes a day's photographs, runs its night, and answers the request for labels. The last night is yesterday's.
func (n *nightlyDemo) runNight(ctx context.Context, number int) error {
	n.story.beforeNight(number)
	day := n.started.AddDate(0, 0, number-n.calendar.Nights-1).Format(time.DateOnly)
	if err := n.world.photograph(filepath.Join(n.project, "camera", day), number, dailyPhotographs, false); err != nil {
		return err
	}
	if number == n.calendar.Fault {
		marker := filepath.Join(n.project, faultFile)
		if err := os.WriteFile(marker, nil, 0o644); err != nil {
			return err
		}
		defer os.Remove(marker)
	}

	output, err := n.hone(ctx, "night", "--date", day)
	if err != nil {
		return err
	}
	var result night.Result
	if err := json.Unmarshal(output, &result); err != nil {
		return err
	}

	if err := errors.Join(n.story.afterNight(ctx, &result.Night), n.measure(number), n.audit(ctx, number)); err != nil {
		return err
	}
	return n.world.label(filepath.Join(n.project, "hone-results", "to-label"))
}

// audit asks for random labels on the second day of the backlight. The model is sure of its wrong classes there, so the
// doubtful photographs would take longer to show them.
func (n *nightlyDemo) audit(ctx context.Context, night int) error {
	if night != n.calendar.Backlight+1 {
		return nil
	}
	n.story.print(night, fmt.Sprintf("Simulation: a person asks for an audit of %d random labels.", auditLabels))
	_, err := n.hone(ctx, "model", "audit", fmt.Sprint(auditLabels))
	return err
}

// measure compares the model in production with that of the launch, once a week and on the last night.
func (n *nightlyDemo) measure(night int) error {
	production, err := shapes.LoadLearner(filepath.Join(n.project, "hone-results", "production", shapes.ModelFile))
	if err != nil {
		return err
	}
	if n.launched == nil {
		n.launched = production
	}
	if night%7 != 0 && night != 1 && night != n.calendar.Nights {
		return nil
	}

	accuracies, err := n.world.accuracies(night, production, n.launched)
	if err == nil {
		n.story.printFigures(night, accuracies[0], accuracies[1])
	}
	return err
}
