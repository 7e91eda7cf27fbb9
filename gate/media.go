package gate

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"image"
	"iter"
	"path"
	"slices"
	"strings"

	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
	"hone/media/annotation"
	"hone/media/imagefile"
	"hone/media/mediafile"
	"hone/media/mediareader"
)

// mediaGate is the gate "media". It reads every image, array, clip and volume of a sample, and rejects what cannot be
// decoded, is cut short, is not finite, or has blank frames or slices.
//
// It also changes what the campaign's other gates see, wherever it stands in the list: a sample without an image gets
// a preview in its place, and the gate duplicates compares such files by their pixels.
type mediaGate struct {
	Unconfigured
	// MayBeBlank is nil for the files that are named like labels.
	MayBeBlank    []string `json:"may_be_blank"`
	MayBeInfinite []string `json:"may_be_infinite"`
	Ignore        []string `json:"ignore"`
	MinMotion     float64  `json:"min_motion"`
}

func (mediaGate) Name() string { return mediafile.Gate }

// Version is raised when the gate would give another verdict, preview or digest for the same sample.
func (mediaGate) Version() string { return "1" }

func (mediaGate) Parameters() []loop.GateParameter {
	return []loop.GateParameter{{
		Name: "may_be_blank",
		Type: loop.ParameterList,
		Doc:  `The files or arrays that may be blank, such as ["edges*"]. Default: those named like masks, labels or flow`,
	}, {
		Name: "may_be_infinite",
		Type: loop.ParameterList,
		Doc:  "The files or arrays that may have infinite values, such as a depth map with a sky",
	}, {
		Name: "ignore",
		Type: loop.ParameterList,
		Doc:  "The files that are not read",
	}, {
		Name: "min_motion",
		Type: loop.ParameterNumber,
		Doc:  "Reject a sample whose score motion is lower. Default: 0, since a still scene may be valid",
	}}
}

func (mediaGate) Configure(_ *loop.Space, parameters json.RawMessage) (Plan, error) {
	var g mediaGate
	if err := json.Unmarshal(parameters, &g); err != nil {
		return Plan{}, errors.New("may_be_blank, may_be_infinite and ignore are lists of names")
	}
	for _, pattern := range slices.Concat(g.MayBeBlank, g.MayBeInfinite, g.Ignore) {
		if _, err := path.Match(pattern, ""); err != nil {
			return Plan{}, invalid.Errorf("", "%q is no pattern", pattern).WithRemedy("write a name, with * for any text")
		}
	}
	if g.MinMotion < 0 || g.MinMotion >= 1 {
		return Plan{}, invalid.Errorf("min_motion", "%g is not between 0 and 1", g.MinMotion)
	}
	return Plan{Load: func(context.Context, *Data) (Gate, error) { return g, nil }}, nil
}

// Judge has the score "motion" if the sample has clips: that of the one that moves most.
func (g mediaGate) Judge(ctx context.Context, s *Sample) (ok bool, reason string, scores []loop.Score, _ error) {
	if err := g.read(ctx, s, false /* withPreview */); err != nil {
		return false, "", nil, err
	}

	var motions []float64
	for _, m := range s.Members {
		if r := s.readings[m.Ext]; r != nil && r.Motion != nil {
			motions = append(motions, *r.Motion)
		}
		if reason == "" && !matchesAny(g.Ignore, m.Ext) {
			reason = g.defectOf(s, m)
		}
	}

	if motions != nil {
		motion := slices.Max(motions)
		scores = []loop.Score{{Name: "motion", Value: motion}}
		if reason == "" && motion < g.MinMotion {
			reason = fmt.Sprintf("its motion is %.2g, below min_motion", motion)
		}
	}
	return reason == "", reason, scores, nil
}

// misconfigured begins an error at which the leader pauses the campaign.
const misconfigured = "Misconfigured:"

// read fills the sample's readings, unless it has them.
func (g mediaGate) read(ctx context.Context, s *Sample, withPreview bool) error {
	if s.readings != nil {
		return nil
	}

	readings := map[string]*mediareader.Reading{}
	shown := s.shownFile()
	for _, m := range s.Members {
		if matchesAny(g.Ignore, m.Ext) || (mediafile.KindOf(m) == "" && !isVariant(m)) {
			continue
		}

		r, err := mediareader.Check(ctx, m, withPreview && m.Ext == shown.Ext)
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case errors.Is(err, mediareader.ErrUnsupported):
			return fmt.Errorf(`%s %w. To skip the file, write "media: {ignore: [%s]}"`, misconfigured, err, m.Ext)
		case err != nil:
			return fmt.Errorf("%s %w", misconfigured, err)
		}
		readings[m.Ext] = r
	}
	s.readings = readings
	return nil
}

// isVariant reports whether a file is an image that only Python can decode, such as a TIFF with fractions.
func isVariant(m loop.Member) bool {
	if !isImage(m) {
		return false
	}
	file, err := imagefile.Open(m.Bytes, loop.MaxPixels)
	if err == nil && file.Format == "tiff" { // its header does not show every variant
		_, err = imagefile.Decode(m.Bytes, loop.MaxPixels)
	} else if err == nil {
		err = file.Problem
	}
	return errors.Is(err, imagefile.ErrVariant)
}

// defectOf returns the reason to reject a sample for one of its files, or "".
func (g mediaGate) defectOf(s *Sample, m loop.Member) string {
	r := s.readings[m.Ext]
	if r == nil {
		return g.defectOfImage(s, m)
	}
	if r.Problem != "" {
		return m.Ext + " " + r.Problem
	}

	for _, f := range r.Findings {
		defect := strings.Join(strings.Fields(m.Ext+" "+f.Part+" "+f.Text), " ")
		switch f.Kind {
		case mediareader.Blank:
			if !g.mayBeBlank(m.Ext) && !g.mayBeBlank(f.Part) {
				return defect + blankRemedy
			}
		case mediareader.Infinite:
			if !matchesAny(g.MayBeInfinite, m.Ext) && !matchesAny(g.MayBeInfinite, f.Part) {
				return defect + "; if that is valid, list it under may_be_infinite"
			}
		default:
			return defect
		}
	}
	return ""
}

const blankRemedy = "; if that is valid, list it under may_be_blank"

func (g mediaGate) defectOfImage(s *Sample, m loop.Member) string {
	if !isImage(m) {
		return ""
	}
	img, err := s.Picture(m.Ext)
	if err != nil {
		return err.Error()
	}

	// A single channel may have small numbers, such as those of objects.
	span, level := spanOf(img)
	tolerance := 2 * level
	switch img.(type) {
	case *image.Gray, *image.Gray16, *image.Paletted:
		tolerance = 0
	}
	if span <= tolerance && !g.mayBeBlank(m.Ext) {
		return m.Ext + " is blank" + blankRemedy
	}
	return ""
}

func (g mediaGate) mayBeBlank(name string) bool {
	if g.MayBeBlank == nil {
		return mediafile.IsLabel(name)
	}
	return matchesAny(g.MayBeBlank, name)
}

// matchesAny matches a file's name, or the last element of an array's.
func matchesAny(patterns []string, name string) bool {
	return name != "" && slices.ContainsFunc(patterns, func(pattern string) bool {
		matches, _ := path.Match(pattern, path.Base(name))
		return matches || pattern == name
	})
}

// shownFile returns the sample's image, or the file whose preview may stand in for that.
func (s *Sample) shownFile() loop.Member {
	m, hasImage := annotation.MainImage(s.Members)
	if !hasImage {
		m, _ = mediafile.StandIn(s.Members)
	}
	return m
}

func (s *Sample) hasPreview(m loop.Member) bool {
	r := s.readings[m.Ext]
	return r != nil && r.Preview != nil
}

// readMedia gives a sample its readings before the first gate needs them, if its campaign has the gate media.
func (dj *deliveryJudge) readMedia(ctx context.Context, s *Sample) error {
	g, ok := lists.First(dj.gates, func(g Gate) bool { return g.Name() == mediafile.Gate })
	if media, isBuiltIn := g.(mediaGate); ok && isBuiltIn {
		return media.read(ctx, s, len(dj.gates) > 1)
	}
	return nil
}

// addPreview lets a preview stand in for the image of a sample that no gate judges, such as one of a reference.
func (s *Sample) addPreview(ctx context.Context) error {
	m, ok := mediafile.StandIn(s.Members)
	if !ok {
		return nil
	}
	r, err := mediareader.Preview(ctx, m, 0)
	s.readings = map[string]*mediareader.Reading{m.Ext: r}
	return err
}

func withPreviews(ctx context.Context, samples iter.Seq2[*Sample, error]) iter.Seq2[*Sample, error] {
	return func(yield func(*Sample, error) bool) {
		for s, err := range samples {
			if err == nil {
				err = s.addPreview(ctx)
			}
			if !yield(s, err) || err != nil {
				return
			}
		}
	}
}

// comparesImages reports whether a gate compares a sample's image, or its preview, with those of a reference.
func comparesImages(g Gate) bool {
	switch g.(type) {
	case Privacy, likeness, Artifacts, Alignment:
		return true
	}
	return false
}
