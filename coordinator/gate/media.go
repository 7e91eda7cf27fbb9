package gate

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"image"
	"iter"
	"path"
	"slices"
	"strings"

	"hone/dataset/media/annotation"
	"hone/dataset/media/callfiles"
	"hone/dataset/media/imagefile"
	"hone/dataset/media/mediafile"
	"hone/dataset/media/mediareader"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
)

// mediaGate is the gate "media". It reads every file of a sample whose format Hone knows, and rejects what cannot be
// decoded, is cut short, is not finite, or is blank in any frame or slice. The server adds it to every new campaign.
//
// It also changes what the campaign's other gates see, wherever it stands in the list: a sample without an image gets
// a preview in its place, and the gate duplicates compares such files by their pixels.
type mediaGate struct {
	Unconfigured
	// MayBeBlank adds to the labels that accompany another file.
	MayBeBlank    []string `json:"may_be_blank"`
	MayBeInfinite []string `json:"may_be_infinite"`
	Ignore        []string `json:"ignore"`
	MinMotion     float64  `json:"min_motion"`
}

func (mediaGate) Name() string { return mediafile.Gate }

// Version is raised when the gate would give another verdict, preview or digest for the same sample.
func (mediaGate) Version() string { return "3" }

func (mediaGate) Parameters() []loop.GateParameter {
	return []loop.GateParameter{{
		Name: "may_be_blank",
		Type: loop.ParameterList,
		Doc:  `The files or arrays that may be blank, such as ["edges*"], besides the masks and labels of another file`,
	}, {
		Name: "may_be_infinite",
		Type: loop.ParameterList,
		Doc:  "The files or arrays that may have infinite values, such as a depth map with a sky",
	}, {
		Name: loop.MayRepeat, // the state applies it: see loop.Gating.RejectsCopies
		Type: loop.ParameterBoolean,
		Doc:  "Whether the campaign may have identical samples. Default: false",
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
			r, err := readingOf(ctx, s, m)
			if err != nil {
				return false, "", nil, err
			}
			reason = g.defectOf(s, m, r)
		}
	}
	if reason == "" {
		reason = g.lackOfContent(s)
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

		r, err := readInPython(ctx, m, withPreview && m.Ext == shown.Ext)
		if err != nil {
			return err
		}
		readings[m.Ext] = r
	}
	s.readings = readings
	return nil
}

// readInPython returns an error only if this machine cannot read any file of that kind.
func readInPython(ctx context.Context, m loop.Member, withPreview bool) (*mediareader.Reading, error) {
	r, err := mediareader.Check(ctx, m, withPreview)
	switch {
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case errors.Is(err, mediareader.ErrUnsupported):
		_, cause, _ := strings.Cut(err.Error(), mediareader.ErrUnsupported.Error()+": ")
		return unreadable(m, cause), nil
	case err != nil:
		return nil, fmt.Errorf("%s %w. To skip the file, %s", misconfigured, err, listUnder("ignore", m.Ext))
	}
	return r, nil
}

// unreadable is the reading of a file of a known format that the gate cannot decode. To accept the file would count it
// as checked. The leader pauses a campaign whose first samples have such a file.
func unreadable(m loop.Member, cause string) *mediareader.Reading {
	return &mediareader.Reading{Problem: fmt.Sprintf("is unchecked, since %sit (%s); to accept it so, %s",
		mediafile.CannotRead, cause, listUnder("ignore", m.Ext))}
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

// readingOf returns what the gate finds in one of a sample's files.
func readingOf(ctx context.Context, s *Sample, m loop.Member) (*mediareader.Reading, error) {
	if r := s.readings[m.Ext]; r != nil {
		return r, nil
	}
	if !isImage(m) {
		return readNatively(m), nil
	}
	if r := readImage(s, m); r != nil {
		return r, nil
	}
	return readInPython(ctx, m, false /* withPreview */)
}

// defectOf returns the reason to reject a sample for the reading of one of its files, or "".
func (g mediaGate) defectOf(s *Sample, m loop.Member, r *mediareader.Reading) string {
	if r.Problem != "" {
		return m.Ext + " " + r.Problem
	}

	for _, f := range r.Findings {
		parameter := "ignore"
		name := m.Ext
		isAllowed := false
		switch f.Kind {
		case mediareader.Blank:
			parameter = "may_be_blank"
			name = cmp.Or(f.Part, m.Ext)
			isAllowed = matchesAny(g.MayBeBlank, m.Ext) || matchesAny(g.MayBeBlank, f.Part) ||
				mediafile.IsAnnotation(f.Part) || annotatesOther(s, m)
		case mediareader.Infinite:
			parameter = "may_be_infinite"
			name = cmp.Or(f.Part, m.Ext)
			isAllowed = matchesAny(g.MayBeInfinite, m.Ext) || matchesAny(g.MayBeInfinite, f.Part)
		}
		if !isAllowed {
			defect := strings.Join(strings.Fields(m.Ext+" "+f.Part+" "+f.Text), " ")
			return defect + "; if that is valid, " + listUnder(parameter, name)
		}
	}
	return ""
}

// listUnder says how to name a file in one of the gate's parameters.
func listUnder(parameter, name string) string {
	return fmt.Sprintf("add {%s: {%s: [%q]}} to the campaign's gates", mediafile.Gate, parameter, name)
}

// readImage returns the defects of an image, or nil if the image is whole but needs Python: it is too large, or of a
// variant that its header does not show.
func readImage(s *Sample, m loop.Member) *mediareader.Reading {
	if isOnlyGate := s.judge == nil || len(s.judge.gates) == 1; isOnlyGate && isClearJPEG(m.Bytes) {
		return &mediareader.Reading{}
	}

	img, err := s.Picture(m.Ext)
	if err != nil && cmp.Or(imagefile.Damage(m.Bytes), imagefile.Verify(m.Bytes)) == nil {
		return nil
	} else if err != nil {
		return &mediareader.Reading{Problem: strings.TrimPrefix(err.Error(), m.Ext+" ")}
	}

	// The single channel of a further image may have small numbers, such as those of objects.
	levels := uint32(blankLevels)
	switch img.(type) {
	case *image.Gray, *image.Gray16, *image.Paletted:
		if m.Ext != s.shownFile().Ext {
			levels = 0
		}
	}
	if !isFlat(img, levels) {
		return &mediareader.Reading{}
	}
	return &mediareader.Reading{Findings: []mediareader.Finding{{Kind: mediareader.Blank, Text: "is blank"}}}
}

// isClearJPEG reports whether a file is a whole JPEG that is far from blank. That takes half the time of decoding it, but
// leaves no pixels for other gates.
func isClearJPEG(content []byte) bool {
	if !bytes.HasPrefix(content, []byte("\xff\xd8")) {
		return false
	}
	preview, err := imagefile.Glance(content, loop.MaxPixels)
	return err == nil && !isFlat(preview, 8*blankLevels)
}

// content returns a sample's own files, without those that are named like their annotations.
func content(s *Sample) []loop.Member {
	return lists.Filter(callfiles.Without(s.Members), func(m loop.Member) bool { return !mediafile.IsAnnotation(m.Ext) })
}

// annotatesOther reports whether a file is a mask or the like of another, and so is blank if that shows no object.
func annotatesOther(s *Sample, m loop.Member) bool {
	isData := func(other loop.Member) bool { return !mediafile.IsText(other) }
	return mediafile.IsAnnotation(m.Ext) && slices.ContainsFunc(content(s), isData)
}

// lackOfContent returns the reason to reject a sample whose files are all empty, whatever their format, or "".
func (g mediaGate) lackOfContent(s *Sample) string {
	files := content(s)
	isValid := func(m loop.Member) bool {
		return len(bytes.TrimSpace(m.Bytes)) > 0 || matchesAny(g.MayBeBlank, m.Ext) || matchesAny(g.Ignore, m.Ext)
	}
	if len(files) == 0 || slices.ContainsFunc(files, isValid) {
		return ""
	}
	return files[0].Ext + " is empty; if that is valid, " + listUnder("may_be_blank", files[0].Ext)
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
