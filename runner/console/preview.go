package console

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"unicode/utf8"

	"hone/api"
	"hone/dataset/files/records"
	"hone/dataset/files/trainingdata"
	"hone/dataset/media/annotation"
	"hone/dataset/media/mediafile"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
)

// PreviewCount is the number of samples that are shown.
const PreviewCount = 3

// The limits of a sample's line.
const (
	maxText    = 80
	maxFiles   = 6
	maxObjects = 4
	maxPoints  = 2
	maxColumns = 40
	maxValue   = 300
)

// Sample is a sample that was shown.
type Sample struct {
	Key      string         `json:"key"`
	Scenario map[string]any `json:"scenario"`
	Files    []string       `json:"files"`
	Class    string         `json:"class,omitempty"`
	// Texts has the beginning of each text file that is no class or list of objects.
	Texts map[string]string `json:"texts,omitempty"`
	// Objects is nil unless the sample has boxes, keypoints or a mask.
	Objects []Object `json:"objects,omitzero"`

	// row has the columns of a sample that is a row. Any may be its label, so each is shown.
	row records.Record
}

// Object is an object in a sample's image.
type Object struct {
	Class string         `json:"class"`
	Box   annotation.Box `json:"box"`

	// points describes each labelled keypoint.
	points []string
}

func (o Object) describe() string {
	box := fmt.Sprintf(" %.0f×%.0f at (%.0f, %.0f)", o.Box.Width, o.Box.Height, o.Box.X, o.Box.Y)
	if o.Box.Width*o.Box.Height == 0 && o.points != nil {
		box = ""
	}
	return o.Class + box + humanize.Optional(" [%s]", humanize.List(humanize.Abbreviate(o.points, maxPoints)))
}

// Preview prints the first samples of a run with their labels, so that a user sees a wrong label before the expensive
// work. Its methods may be called concurrently.
type Preview struct {
	ClassFactor string
	Masks       annotation.MaskMeaning
	// Gates are the campaign's.
	Gates []string
	Notef func(format string, args ...any)

	mu    sync.Mutex
	shown []Sample
}

// Samples returns those that were printed.
func (p *Preview) Samples() []Sample {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clip(p.shown)
}

// IsFull reports whether further samples are ignored.
func (p *Preview) IsFull() bool { return len(p.Samples()) == PreviewCount }

// Add prints a sample, unless its key has occurred: all arms begin with the same samples.
func (p *Preview) Add(key string, scenario *api.Described, members []loop.Member) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.shown) == PreviewCount || slices.ContainsFunc(p.shown, func(s Sample) bool { return s.Key == key }) {
		return
	}

	sample := Sample{
		Key:      key,
		Scenario: scenario.Scenario,
		Class:    cmp.Or(annotation.StatedClass(members), trainingdata.ClassOfScenario(scenario, p.ClassFactor)),
		Texts:    map[string]string{},
		Objects:  p.objectsOf(members),
	}
	for _, m := range members {
		sample.Files = append(sample.Files, m.Ext)
		if m.Ext == records.Member {
			_ = json.Unmarshal(m.Bytes, &sample.row) // any other content is shown as text
		}
		if annotation.KindOf(m.Ext) == "" && utf8.Valid(m.Bytes) && bytes.IndexByte(m.Bytes, 0) < 0 {
			sample.Texts[m.Ext] = humanize.Truncate(strings.TrimRight(string(m.Bytes), "\r\n"), maxText, "…")
		}
	}

	p.shown = append(p.shown, sample)
	p.Notef("Sample %d: %s", len(p.shown), humanize.Printable(sample.describe()))
	if warning := mediafile.Unchecked(members, mediafile.WithGate(p.Gates)); warning != "" && len(p.shown) == 1 {
		p.Notef("Warning: %s", warning)
	}
}

func (p *Preview) objectsOf(members []loop.Member) []Object {
	picture, err := p.Masks.Read(members) // the export or a gate reports invalid labels
	if err != nil || picture == nil || !slices.ContainsFunc(picture.Kinds, annotation.Kind.Locates) {
		return nil
	}

	objects := []Object{}
	for _, object := range picture.Objects {
		shown := Object{Class: object.Class, Box: object.Box}
		for _, name := range object.Order {
			if point := object.Points[name]; point != nil {
				shown.points = append(shown.points, fmt.Sprintf("%s (%.0f, %.0f)", name, point.X, point.Y))
			}
		}
		objects = append(objects, shown)
	}
	return objects
}

func describeRow(row records.Record) string {
	columns := lists.Map(lists.SortedKeys(row), func(column string) string {
		return column + ": " + humanize.Truncate(string(row[column]), maxValue, "…")
	})
	return "{" + humanize.List(humanize.Abbreviate(columns, maxColumns)) + "}"
}

func (s *Sample) describe() string {
	files := lists.Map(s.Files, func(file string) string {
		if file == records.Member && s.row != nil {
			return file + " " + describeRow(s.row)
		}
		if text, isText := s.Texts[file]; isText {
			return fmt.Sprintf("%s %q", file, text)
		}
		return file
	})
	line := humanize.List(humanize.Abbreviate(files, maxFiles)) + humanize.Optional("; class %q", s.Class)
	if s.Objects == nil {
		return line
	}

	objects := lists.Map(s.Objects, Object.describe)
	return line + "; " + cmp.Or(humanize.List(humanize.Abbreviate(objects, maxObjects)), "no objects")
}
