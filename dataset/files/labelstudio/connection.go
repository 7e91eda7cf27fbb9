package labelstudio

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"time"

	"hone/api"
	"hone/internal/humanize"
	"hone/loop"
)

// syncTimeout bounds a sync with a Label Studio that answers each request, but slowly.
const syncTimeout = 15 * time.Minute

// Connection connects the label queue of a dataset to a project.
type Connection struct {
	Address Address
	Token   string
	// Transport, if set, replaces the default one.
	Transport http.RoundTripper

	Hone           *api.Client
	Space, Dataset string
	// Boxes says whether the queue asks for boxes.
	Boxes bool
	// Image returns an example's image as an upright PNG or JPEG file.
	Image func([]loop.Member) (loop.Member, error)
}

// Report says what a sync has done, also if it has then failed.
type Report struct {
	Recorded, Withdrawn, Sent, Deleted int
	// Skipped counts the open examples whose task a person has skipped.
	Skipped int
	// Warnings name what a person should repair.
	Warnings []string
}

// Check reads the project, and returns an error if a sync could not use it. It changes nothing.
func (c *Connection) Check(ctx context.Context) (Report, error) {
	s := c.newSync(&Index{})
	if err := s.readSettings(ctx); err != nil {
		return s.report, err
	}
	if _, err := s.studio.changedSince(ctx, s.startedAt); err != nil {
		return s.report, err
	}
	s.checkPrelabelling()
	_, err := s.findForm(&api.LabelQuestion{Boxes: c.Boxes})
	return s.report, err
}

// Sync records the project's answers, withdraws the deleted ones, deletes the tasks that are no longer needed, and sends the
// open questions. It updates index, which stays valid after an error.
func (c *Connection) Sync(ctx context.Context, index *Index) (Report, error) {
	limited, cancel := context.WithTimeout(ctx, syncTimeout)
	defer cancel()

	s := c.newSync(index)
	err := s.run(limited)
	if err != nil && limited.Err() != nil && ctx.Err() == nil {
		err = fmt.Errorf("it has not finished within %s", humanize.Seconds(syncTimeout.Seconds()))
	}
	return s.report, err
}

func (c *Connection) newSync(index *Index) *sync {
	return &sync{Connection: c, studio: newClient(c.Address, c.Token, c.Transport), index: index}
}

func (s *sync) readSettings(ctx context.Context) (err error) {
	s.settings, err = s.studio.settings(ctx)
	s.startedAt = s.studio.date
	return err
}

// findForm returns the project's form for a question. If the project has no configuration yet, that is Hone's.
func (s *sync) findForm(question *api.LabelQuestion) (*form, error) {
	config := s.settings.Config
	if isBlank(config) {
		config = NewConfig(question, ToolFor(question))
	}
	f, err := findForm(config, question)
	if err != nil {
		return nil, fmt.Errorf("its labelling configuration %s: correct it under Settings > Labeling Interface, "+
			"or name a new project, which Hone configures", s.studio.quote(err.Error()))
	}
	return f, nil
}

// configure gives the project a configuration with all classes of a question, and returns its form.
func (s *sync) configure(ctx context.Context, question *api.LabelQuestion) (*form, error) {
	f, err := s.findForm(question)
	if err != nil {
		return nil, err
	}
	missing := f.missingLines(question)
	var config string
	switch {
	case isBlank(s.settings.Config):
		config = withColours(NewConfig(question, ToolFor(question)), 0)
	case missing != "":
		config = f.withLines(s.settings.Config, withColours(missing, len(f.classes)))
	default:
		return f, nil
	}

	err = s.studio.setConfig(ctx, config)
	if statusOf(err) != 0 && missing != "" { // people can still label the other classes
		s.warnf("Hone could not add classes to the labelling configuration: %v. Add these to the tag %q: %s",
			err, f.control, strings.Join(strings.Fields(missing), " "))
		return f, nil
	}
	if err != nil {
		return nil, err
	}
	s.settings.Config = config
	return s.findForm(question)
}

// checkPrelabelling warns if a person's settings keep the editor from filling in Hone's boxes.
func (s *sync) checkPrelabelling() {
	isOwnVersion := s.settings.ModelVersion == "" || s.settings.ModelVersion == modelVersion
	if s.Boxes && !(s.settings.FillsIn && isOwnVersion) {
		s.warnf("The editor does not fill in production's boxes. Under Settings > Annotation, "+
			"turn on the use of predictions to prelabel tasks, and choose %q", modelVersion)
	}
}
