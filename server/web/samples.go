package web

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"hone/api"
	"hone/internal/lists"
	"hone/loop"
	loopspace "hone/loop/space"
	"hone/server/resultcache"
)

const (
	// galleryPage is the number of samples on a page, and thumbnailSize twice their usual width on the screen.
	galleryPage   = 60
	thumbnailSize = 320
	// maxListed is the most samples that the API lists at once.
	maxListed = 200
	// pixelatedSize is the size up to which an image is enlarged without smoothing.
	pixelatedSize = 96
	// excerptLength is the number of characters of a text sample in a grid.
	excerptLength = 240
	// maxFilterOptions bounds the levels in all of a page's filters. Factors beyond it are filtered by typing.
	maxFilterOptions = 400
	// maxUnfoldedFilters is the number of the generator's factors whose filters are always visible.
	maxUnfoldedFilters = 8
	// captionFactors is the most factors that a tile's caption names.
	captionFactors = 4
)

// samplesView is a grid of a campaign's samples.
type samplesView struct {
	*campaignFrame
	Filters  filters
	Filtered bool
	Gallery  deferred[gallery]
	Display  display
	// Newest and Older are the URLs of the first and of the next page, if this is not it.
	Newest, Older string
}

// gallery is a page of samples, for the component "gallery".
type gallery struct {
	// ID distinguishes the galleries of one page.
	ID       string
	Tiles    []tile
	Matching int64  // the number of samples on all pages
	Next     string // the next page's parameter "after", or ""
	// Image describes the first sample's image. It is nil if the samples are shown as text.
	Image *api.PreviewImage
	// Labelled says whether the first sample has objects to draw.
	Labelled bool
}

// HasImages reports whether any tile is an image.
func (g gallery) HasImages() bool {
	return slices.ContainsFunc(g.Tiles, func(t tile) bool { return t.Image != "" })
}

// tile is a sample in a grid. It has either an Image or a Text.
type tile struct {
	// Sample is unique in the grid. Name, if set, replaces it as the image's description.
	Sample, Name, URL, Image, Text, Caption string
	Small, Current                          bool
	// Result and Note are the second line of an example's caption.
	Result badge
	Note   string
	// Answer is what the model answered, in short lines.
	Answer []string
}

// loadSamples loads a campaign's tab "Samples".
func loadSamples(r *request, f *campaignFrame) (page, error) {
	space, err := f.space()
	if err != nil {
		return page{}, err
	}

	filter := api.SampleFilter{
		Selection: api.Selection{Where: r.where()},
		Split:     r.query("split"),
		After:     r.query("after"),
		Limit:     galleryPage,
		WeakClass: r.query("weak_class"),
	}
	filter.Round, err = r.intParameter("round")
	if err != nil {
		return page{}, err
	}

	options, err := r.thumbnailOptions()
	if err != nil {
		return page{}, err
	}

	v := samplesView{campaignFrame: f}
	v.Filtered = len(filter.Where) > 0 || filter.Split != "" || filter.Round > 0 || filter.WeakClass != ""
	v.addFilters(space)
	loader := f.deferredLoader()
	v.Gallery.load(loader, func(ctx context.Context) (gallery, error) { return f.gallery(ctx, filter, options) })
	loader.wait()

	// The display controls and the link to the next page depend on the gallery, which may still be loading.
	if g := v.Gallery.Value; g != nil {
		v.Display = r.display(g.Image, g.Labelled, options)
		if g.Next != "" {
			v.Older = r.with("after", g.Next)
		}
	}

	if filter.After != "" {
		v.Newest = r.with("after", "")
	}

	return f.page("Samples", page{
		Title: "Samples",
		JSON:  r.withParameters(f.Route+"/samples", "where", "split", "round", "after", "weak_class"),
		Data:  v,
	}), nil
}

// addFilters adds the choices of levels, round (of the latest 100) and split.
func (v *samplesView) addFilters(space *loop.Space) {
	var rounds []string
	for round := v.Round; round > max(0, v.Round-100); round-- {
		rounds = append(rounds, strconv.Itoa(round))
	}
	choices := []choice{newChoice("round", "round", v.r.query("round"), rounds, option{Text: "all"})}
	if v.Evaluation != nil {
		choices = append(choices,
			newChoice("split", "split", v.r.query("split"), []string{"train", "evaluation"}, option{Text: "all"}))
	}
	v.Filters = v.r.levelFilters(space, choices...)
}

// levelFilters returns a form with a choice for each factor, and then others. Conditions that no choice offers are
// typed.
func (r *request) levelFilters(space *loop.Space, others ...choice) filters {
	var choices, folded []choice

	// typed starts with all the URL's conditions. Each choice takes out the one that it shows.
	typed := slices.Clone(r.where())
	optionsLeft := maxFilterOptions
	all := option{Text: "all"}
	for i, factor := range space.Factors {
		if len(factor.Levels) > optionsLeft {
			continue
		}

		optionsLeft -= len(factor.Levels)
		options := []option{all}
		for _, level := range factor.Levels {
			options = append(options, option{Value: factor.Name + "=" + level.Name, Text: level.Name})
		}

		current := ""
		index := slices.IndexFunc(typed, func(p string) bool { return strings.HasPrefix(p, factor.Name+"=") })
		if index >= 0 {
			current = typed[index]
			typed = slices.Delete(typed, index, index+1)
		}
		c := newChoice("where", factor.Name, current, nil, options...)
		c.ID += "-" + strconv.Itoa(i)
		if factor.Camera != "" {
			c.Label = "Camera: " + loopspace.FindCameraParameter(factor.Camera).Title
		}
		if factor.Camera != "" || len(choices) == maxUnfoldedFilters {
			folded = append(folded, c)
		} else {
			choices = append(choices, c)
		}
	}

	if len(choices)+len(folded) < len(space.Factors) {
		// Add an empty text field for the factors that have no choice.
		typed = append(typed, "")
	}

	f := r.filters("sample", append(choices, others...)...)
	f.Folded = folded
	f.Typed = typed
	f.Kept.Del("where")
	f.Kept.Del("offset")
	return f
}

// gallery loads a page of samples. If filter asks for less than a full page, it picks evenly among the newest samples,
// because the very newest are often all of one class.
func (f *campaignFrame) gallery(
	ctx context.Context, filter api.SampleFilter, options api.ThumbnailOptions,
) (gallery, error) {
	shown := filter.Limit
	if shown < galleryPage {
		filter.Limit = maxListed
	}

	list, err := f.r.API.ListSamples(ctx, f.Name, filter)
	if err != nil {
		return gallery{}, err
	}

	list.Samples = downsample(list.Samples, shown)
	space, err := f.space()
	if err != nil {
		return gallery{}, err
	}

	digests := lists.Map(list.Samples, func(s api.ListedSample) loop.Digest { return s.Digest })
	g, err := f.r.tiles(ctx, digests, options)
	g.Matching = list.Matching
	g.Next = list.Next

	for i := range g.Tiles {
		s := &list.Samples[i]
		levels := lists.Map(space.Factors, func(f loop.Factor) string { return s.Levels[f.Name] })
		g.Tiles[i].Sample = s.Sample
		g.Tiles[i].URL = f.r.withParameters(f.SampleURL(s.Sample), galleryParameters...)
		g.Tiles[i].Caption = caption(space, levels)
	}
	return g, err
}

// tiles returns the images or the texts of samples. The first sample decides which: reading large images only to
// describe them would be slow.
func (r *request) tiles(ctx context.Context, digests []loop.Digest, options api.ThumbnailOptions) (g gallery, _ error) {
	if len(digests) == 0 {
		return g, nil
	}

	firstPreview, err := r.preview(ctx, digests[0], options.Campaign)
	if err != nil && api.ProblemFrom(err).Status == http.StatusGone { // C50
		g, err = r.tiles(ctx, digests[1:], options)
		g.Tiles = slices.Insert(g.Tiles, 0, tile{Text: "This sample has expired."})
		return g, err
	}
	if err != nil {
		return g, err
	}

	g.Image = firstPreview.Image
	g.Labelled = len(firstPreview.Objects) > 0

	g.Tiles = make([]tile, len(digests))
	if firstPreview.Image != nil || firstPreview.Problem != "" { // one unreadable image does not make them texts
		options.Size = thumbnailSize
		for i, digest := range digests {
			g.Tiles[i] = tile{Image: thumbnailURL(digest, options), Small: isSmall(firstPreview.Image)}
		}
		return g, nil
	}

	// A revision without Inputs is rechecked only rarely: a sample's text never changes, but it may be erased.
	excerpts, err := cached(ctx, r, resultcache.Revision{Sequence: r.node.Sequence},
		[]any{fmt.Sprint(digests)}, func(ctx context.Context) (excerpts []string, _ error) {
			for _, digest := range digests {
				preview, err := r.API.PreviewSample(ctx, digest, options.Campaign)
				// A 4xx concerns only this sample, which may have been removed.
				if err != nil && api.ProblemFrom(err).Status >= 500 {
					return nil, err
				}
				excerpts = append(excerpts, excerpt(preview.Files))
			}
			return excerpts, nil
		})

	for i, text := range excerpts {
		g.Tiles[i].Text = text
	}
	return g, err
}

func isSmall(image *api.PreviewImage) bool {
	return image != nil && max(image.Width, image.Height) <= pixelatedSize
}

// preview returns the description of a sample's contents. With a campaign, it may be one of its rejected attempts.
func (r *request) preview(ctx context.Context, digest loop.Digest, campaign string) (api.SamplePreview, error) {
	return cached(ctx, r, resultcache.Revision{Sequence: r.node.Sequence},
		[]any{campaign, digest}, func(ctx context.Context) (api.SamplePreview, error) {
			return r.API.PreviewSample(ctx, digest, campaign)
		})
}

// excerpt returns the beginning of a sample's conversation, or else of its longest text. Files that are not JSON take
// precedence, because labels often are.
func excerpt(files []api.PreviewFile) string {
	// The kinds of file, in ascending order of preference.
	const (
		noFile = iota
		jsonFile
		plainText
		conversation
	)

	text := "This sample has neither an image nor text."
	bestKind := noFile
	for _, file := range files {
		candidate := file.Text
		kind := plainText
		if len(file.Turns) > 0 {
			kind = conversation
			for _, turn := range file.Turns {
				if turn.Role != "system" || len(file.Turns) == 1 { // samples often share the system prompt
					candidate += turn.Role + ": " + turn.Text + "\n"
				}
			}
		} else if strings.HasSuffix(file.Member, "json") {
			kind = jsonFile
		}

		isBetter := kind > bestKind || (kind == bestKind && len(candidate) > len(text))
		if candidate != "" && isBetter {
			text = candidate
			bestKind = kind
		}
	}

	if runes := []rune(text); len(runes) > excerptLength {
		return string(runes[:excerptLength]) + "…"
	}
	return strings.TrimSpace(text)
}

func thumbnailURL(digest loop.Digest, options api.ThumbnailOptions) string {
	return "/v1/samples/" + digest.String() + "/thumbnail?" + options.Values().Encode()
}

// displayParameters are the query parameters that say how images are drawn. Links between samples keep them.
var displayParameters = []string{"labels", "window", "level"}

// galleryParameters also have the filters of a list of samples. A sample's page keeps them, to lead back to that list.
var galleryParameters = append([]string{"where", "split", "round", "after", "weak_class"}, displayParameters...)

// thumbnailOptions reads the [displayParameters]. It limits the window and the level (see [display]) to 16 bits.
func (r *request) thumbnailOptions() (options api.ThumbnailOptions, err error) {
	if r.query("labels") == "off" {
		options.Labels = "off"
	}
	options.Window, err = r.intParameter("window")
	if err == nil && options.Window > 0 {
		options.Level, err = r.intParameter("level")
	}
	options.Window = min(options.Window, 1<<16)
	options.Level = min(options.Level, 1<<16-1)
	return options, err
}

// display is the controls for how images are drawn, for the component "display".
type display struct {
	// ToggleLabelsURL is empty if there are no labels.
	ToggleLabelsURL string
	NoLabels        bool
	// For a 16-bit image, Window is the width of the range of values that is shown from black to white,
	// Level is its centre, and Limit is the end of both sliders.
	Is16Bit              bool
	Window, Level, Limit int
	// AutoWindowURL removes the window from the URL. It is empty if the URL has none.
	AutoWindowURL string
	// Kept has the other query parameters, which the sliders' form must send again.
	Kept map[string][]string
	// Frames counts the frames or slices of a single sample, if it has several, and Frame is the one that is shown.
	Frame, Frames int
	KeptForFrame  map[string][]string
}

func (d *display) addFrames(r *request, frames, chosen int) {
	if frames > 1 {
		d.Frames = frames
		d.Frame = cmp.Or(chosen, frames/2+1)
		d.KeptForFrame = r.URL.Query()
		delete(d.KeptForFrame, "frame")
	}
}

func (r *request) display(image *api.PreviewImage, labelled bool, options api.ThumbnailOptions) display {
	d := display{NoLabels: options.Labels == "off", Window: options.Window, Level: options.Level, Kept: r.URL.Query()}
	delete(d.Kept, "window")
	delete(d.Kept, "level")

	if d.NoLabels {
		d.ToggleLabelsURL = r.with("labels", "")
	} else if labelled {
		d.ToggleLabelsURL = r.with("labels", "off")
	}

	d.Is16Bit = image != nil && image.Bits == 16
	if !d.Is16Bit {
		return d
	}

	// Without a window in the URL, show that of a CT, or the image's own range of values.
	if d.Window == 0 {
		d.Window = cmp.Or(image.Window, max(1, image.High-image.Low))
		d.Level = cmp.Or(image.Level, (image.High+image.Low)/2)
	} else {
		d.AutoWindowURL = r.with("window", "", "level", "")
	}

	// Sensors have a whole number of bits, so the sliders end at a power of two.
	needed := min(max(image.High, d.Window, d.Level), 1<<16-1)
	d.Limit = 255
	for d.Limit < needed {
		d.Limit = 2*d.Limit + 1
	}
	return d
}
