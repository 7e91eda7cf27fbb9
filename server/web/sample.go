package web

import (
	"context"
	"errors"
	"fmt"
	"html/template"
	"net/url"
	"strconv"

	"hone/api"
	"hone/dataset/media/mediafile"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/sample"
	loopspace "hone/loop/space"
	"hone/server/report/describe"
)

// imageSize is the size in pixels that is requested for the image of a single sample.
const imageSize = 1600

// shownSample is one sample, for the components "sample-contents" and "sample-facts".
type shownSample struct {
	api.ReviewItem
	Preview api.SamplePreview
	// Picture is the URL of its image.
	Picture string
	// Overlay, if set, has a model's boxes beside the true ones.
	Overlay template.HTML
	// Clips has the URLs of its clips, by file.
	Clips   map[string]string
	Small   bool
	Display display
	// Facts are its scenario and derived labels, and Scored the gates' scores.
	Facts, Scored []sampleFact
	Status        badge
}

type sampleFact struct{ Name, Value, URL string }

// reviewKey returns the cache key of a result that describes samples for review. It has what changes them without
// advancing the sequence: verdicts, and the state and settings that decide whether a sample is replaced.
func (f *campaignFrame) reviewKey(subject any) []any {
	return []any{f.Name, f.Verdicts, f.State, f.Version, f.Round, subject}
}

// item returns a sample by its name.
func (f *campaignFrame) item(key string) (api.ReviewItem, error) {
	return cachedAtLeast(f.r.Context(), f.r, f.Sequence, f.reviewKey(key),
		func(ctx context.Context) (api.ReviewItem, error) {
			return f.r.API.ReviewItem(ctx, f.Name, key)
		})
}

// prepareSample prepares a sample for display, and waits for the page's deferred parts. Those load in the background,
// and are shown as placeholders if they take too long.
func (f *campaignFrame) prepareSample(item *api.ReviewItem, loader *deferredLoader) (*shownSample, error) {
	s := &shownSample{ReviewItem: *item, Status: sampleBadge(item)}

	// The preview loads beside the deferred parts, but without their timeout: it needs no SQL, and a reviewer must see
	// the sample that gets a verdict.
	if !item.Withdrawn {
		loader.group.Go(func() {
			var err error
			s.Preview, err = f.r.preview(f.r.Context(), item.Digest, f.Name)
			if err != nil {
				s.Preview.Problem = api.ProblemFrom(err).Error()
			}
		})
	}

	loader.wait()
	space, err := f.space()
	if err != nil {
		return nil, err
	}
	if err := s.addImage(f.r, f.Name); err != nil {
		return nil, err
	}

	// List the scenario, each fact with a link to the samples of its level. item.Levels has only the bins of numeric
	// factors; another factor's value is its level.
	for _, factor := range space.Factors {
		name := factor.Name
		fact := sampleFact{Name: name, Value: fmt.Sprint(item.Scenario[name])}
		level, numeric := item.Levels[name]
		if !numeric {
			level = fact.Value
		} else if x, err := strconv.ParseFloat(fact.Value, 64); err == nil {
			fact.Value = formatSignificant(x)
		}

		if item.Scenario[name] != nil && level != loopspace.AbsentName {
			fact.URL = withWhere(f.URL+"/samples", []string{name + "=" + level})
			s.Facts = append(s.Facts, fact)
		}
	}

	for _, name := range lists.SortedKeys(item.Labels) {
		s.Facts = append(s.Facts, sampleFact{Name: name, Value: item.Labels[name]})
	}
	for _, name := range lists.SortedKeys(item.Scores) {
		s.Scored = append(s.Scored, sampleFact{Name: name, Value: formatSignificant(item.Scores[name])})
	}
	return s, nil
}

// showSample prepares a committed sample for display, without its facts.
func (r *request) showSample(name string, digest loop.Digest) (*shownSample, error) {
	preview, err := r.preview(r.Context(), digest, "")
	if err != nil {
		return nil, err
	}

	s := &shownSample{ReviewItem: api.ReviewItem{Sample: name, Digest: digest}, Preview: preview}
	return s, s.addImage(r, "")
}

// UnshownFiles returns the clips, scans and arrays of which the page shows nothing.
func (s *shownSample) UnshownFiles() []api.PreviewFile {
	image := s.Preview.Image
	return lists.Filter(s.Preview.Files, func(file api.PreviewFile) bool {
		kind := mediafile.KindOf(loop.Member{Ext: file.Member})
		isShown := image != nil && (file.Member == image.Member || (kind == mediafile.DICOM && image.Frames > 1))
		return kind != "" && !file.Clip && !isShown
	})
}

// addImage adds the image and the clips that the sample's preview describes, if any.
func (s *shownSample) addImage(r *request, campaign string) error {
	options, err := r.thumbnailOptions()
	if err == nil {
		options.Frame, err = r.intParameter("frame")
	}

	preview := &s.Preview
	s.Clips = map[string]string{}
	for _, file := range preview.Files {
		if file.Clip {
			query := url.Values{"member": {file.Member}, "campaign": {campaign}}
			s.Clips[file.Member] = "/v1/samples/" + s.Digest.String() + "/clip?" + query.Encode()
		}
	}

	// A clip is played, unless the user has chosen a frame.
	if err == nil && preview.Image != nil {
		options.Frame = min(options.Frame, preview.Image.Frames)
		options.Size = imageSize
		options.Campaign = campaign
		s.Picture = thumbnailURL(s.Digest, options)
		s.Small = isSmall(preview.Image)
		s.Display = r.display(preview.Image, len(preview.Objects) > 0, options)
		s.Display.addFrames(r, preview.Image.Frames, options.Frame)
		if s.Clips[preview.Image.Member] != "" && options.Frame == 0 {
			s.Picture = ""
		}
	}
	return err
}

// formatSignificant formats a number with five significant digits.
func formatSignificant(x float64) string { return strconv.FormatFloat(x, 'g', 5, 64) }

func sampleBadge(item *api.ReviewItem) badge {
	switch {
	case item.Withdrawn:
		return badge{"withdrawn", "bad"}
	case item.RejectedBy != "":
		return badge{"rejected by " + item.RejectedBy, "warn"}
	}
	return badge{"committed", "good"}
}

// sampleView is a sample with its lineage.
type sampleView struct {
	*campaignFrame
	Sample   *shownSample
	Lineage  deferred[lineage]
	Withdraw *form
}

// lineage is why a sample was generated, and what used it. Made is nil if it was never committed.
type lineage struct {
	Made   *api.Made
	Why    string
	Scores []api.SampleScore
	// Copies counts the other samples with the same bytes.
	Copies int
}

func loadSample(r *request, f *campaignFrame) (page, error) {
	item, err := f.item(r.PathValue("sample"))
	if err != nil {
		return page{}, err
	}

	v := sampleView{campaignFrame: f}
	name := f.Name + "/" + item.Sample
	loader := f.deferredLoader()
	v.Lineage.load(loader, func(ctx context.Context) (lineage, error) {
		// A new dataset version or model advances the log, but not the sequence.
		return cachedAtLeast(ctx, r, r.node.Applied, []any{name, f.Verdicts, item.Withdrawn},
			func(ctx context.Context) (lineage, error) {
				// The response lists all samples with these bytes. It may lack one that was never committed.
				why, err := r.API.Why(ctx, item.Digest)
				if made := lists.Find(why.Made, func(m *api.Made) bool { return m.Sample == name }); made != nil {
					return lineage{made, trimSliceName(made.Slice, describe.Reword(made.Sentence)), why.Scores, len(why.Made) - 1}, nil
				}
				if errors.Is(err, loop.ErrNotFound) {
					err = nil
				}
				return lineage{}, err
			})
	})

	v.Sample, err = f.prepareSample(&item, loader)
	if err != nil {
		return page{}, err
	}

	if f.CanTune && !item.Withdrawn && item.RejectedBy == "" {
		v.Withdraw = &form{
			ID:      "withdraw",
			Label:   "Withdraw",
			Title:   "Withdraw " + item.Sample,
			Tone:    "danger",
			Fields:  []field{requiredReason},
			Text:    replacementOf(&item) + " Published versions keep the sample, and get an advisory.",
			URL:     r.withParameters(f.SampleURL(item.Sample)+"/withdraw", galleryParameters...),
			Hidden:  map[string]string{"digest": item.Digest.String()},
			Command: command("sample", "withdraw", item.Digest.String(), "--only", name),
		}
	}

	return f.page("Samples", page{
		Title:   item.Sample,
		JSON:    f.Route + "/review/" + item.Sample,
		Command: command("sample", "why", item.Digest.String()),
		Data:    v,
	}), nil
}

// replacementOf says what follows if a committed sample is withdrawn.
func replacementOf(item *api.ReviewItem) string {
	if item.NotReplaced != "" {
		return "Nothing replaces it, because " + item.NotReplaced + "."
	}
	return "The campaign generates a replacement."
}

// withdrawSample handles the form Withdraw. It withdraws only this sample, not others with the same bytes.
func withdrawSample(r *request) (result, error) {
	digest, err := sample.ParseDigest(r.PostFormValue("digest"))
	if err != nil {
		return result{}, err
	}

	campaign := r.PathValue("name")
	withdrawn, err := r.API.Withdraw(r.Context(), api.Withdraw{
		Digests: []loop.Digest{digest},
		Only:    []string{campaign + "/" + r.PathValue("sample")},
		Steer:   r.steer(),
	})

	// Return to the list from which the sample was opened.
	query := r.URL.Query()
	query.Set("withdrawn", r.PathValue("sample"))
	if withdrawn.NotReplaced != "" {
		query.Set("replaced", "no")
	}
	return result{Next: withQuery(campaignURL(campaign)+"/samples", query), Leave: true}, err
}
