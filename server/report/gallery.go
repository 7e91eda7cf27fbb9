package report

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"net/url"
	"strconv"
	"strings"

	"hone/api"
	"hone/api/spec/usage"
	"hone/internal/lists"
	"hone/loop"
	loopsample "hone/loop/sample"
	"hone/loop/space"
)

// gallerySize is the number of a gallery's images, and their most pixels per side.
type gallerySize struct{ images, side int }

var (
	mainGallery    = gallerySize{images: 8, side: 1280}
	exampleGallery = gallerySize{images: 2, side: 640}
)

// gallery is a grid of samples on an experiment's page.
type gallery struct {
	Title string
	Items []*galleryItem
}

// galleryItem is a sample that a click enlarges. It has an Image or a Text.
type galleryItem struct {
	// ID is unique within the page. URL is the sample's page in the web UI, if the page may link to it.
	ID, Title, URL string
	Image          *labelledImage
	Text           []api.PreviewTurn
	// Caption is the image's transcription or class.
	Caption         string
	Factors, Camera []namedValue
	// Render is the image before the camera, if it was kept.
	Render *labelledImage
}

type namedValue struct{ Name, Value string }

// Position says which of the gallery's items an index is.
func (g gallery) Position(index int) string { return fmt.Sprintf("%d of %d", index+1, len(g.Items)) }

// Shape names the CSS classes whose cells suit the gallery's first sample.
func (g gallery) Shape() string {
	first := g.Items[0].Image
	switch {
	case first == nil:
		return "of-texts"
	case first.Size.X > 6*first.Size.Y:
		return "of-lines long"
	case first.Size.X > 2*first.Size.Y:
		return "of-lines"
	case first.IsSmall() && first.Overlay == nil:
		return "of-crops"
	case first.Size.X > first.Size.Y:
		return "of-landscapes"
	}
	return "of-squares"
}

// galleryLoader loads the galleries of one page.
type galleryLoader struct {
	client *api.Client
	ExperimentOptions
	rounds map[roundKey]*drawnRound
	items  int
}

func newGalleryLoader(client *api.Client, o ExperimentOptions) *galleryLoader {
	return &galleryLoader{client: client, ExperimentOptions: o, rounds: map[roundKey]*drawnRound{}}
}

func (l *galleryLoader) nextID() string {
	l.items++
	return fmt.Sprint("sample-", l.items)
}

type roundKey struct {
	campaign string
	round    int
}

// drawnRound recomputes a round's scenarios. The tables lack the factors that only an earlier version of the space has,
// such as those of a project's camera.
type drawnRound struct {
	space   *loop.Space
	sampler *space.Sampler
}

// sampleOrigin is what a sample was generated from.
type sampleOrigin struct {
	space    *loop.Space
	scenario loop.Scenario
	seed     uint64
}

// generatedRow is a row of the query gallery_samples.
type generatedRow struct {
	Digest                    loop.Digest
	Round, Component, Attempt int
	Index                     uint64
	Seed                      string
}

// real returns some of a campaign's real examples.
func (l *galleryLoader) real(ctx context.Context, q *querier) (gallery, error) {
	rows, err := q.photographs(ctx)
	if err != nil || len(rows) == 0 {
		return gallery{}, ignoreRefusal(err)
	}

	items, err := l.imported(ctx, q, rows)
	if len(items) > 0 && items[0].Image == nil {
		return gallery{Title: "Real examples", Items: items}, err
	}
	return gallery{Title: "Real images", Items: items}, err
}

// before returns the first samples of the arm before, which are in a random order. dataset is NAME@VERSION.
func (l *galleryLoader) before(ctx context.Context, q *querier, dataset string) (gallery, error) {
	name, version, _ := usage.ParseVersioned(dataset) // the server refuses that of a deleted dataset
	_, stream, err := l.client.Rows(ctx, name, version, 0)
	if err != nil {
		return gallery{}, ignoreRefusal(err)
	}

	var rows []*api.Row
	for row, err := range stream {
		if err != nil || len(rows) == mainGallery.images {
			break
		}
		if !row.Erased {
			rows = append(rows, &row)
		}
	}
	items, err := l.imported(ctx, q, rows)
	return gallery{Title: "Samples that you had before", Items: items}, err
}

func (l *galleryLoader) imported(ctx context.Context, q *querier, rows []*api.Row) ([]*galleryItem, error) {
	digests := lists.Map(rows, func(row *api.Row) loop.Digest { return row.Digest })
	return l.load(l.client.Samples(ctx, digests), mainGallery, func(i int, _ *api.Sample, item *galleryItem) error {
		item.Title = cmp.Or(rows[i].Example, rows[i].Key)
		item.describe(q.arm.space, rows[i].Described, q.arm.config.QuotaBy)
		return nil
	})
}

// generated returns a random subset of the training samples that meet an SQL condition.
func (l *galleryLoader) generated(
	ctx context.Context, q *querier, title, condition string, size gallerySize,
) (gallery, error) {
	a := q.arm
	query := queries.Text("gallery_samples", a.schema, a.Name,
		condition, title+condition, maxSampleBytes, size.images, a.ExpiredRounds)
	rows, err := queryRows[generatedRow](ctx, q, query)
	if err != nil || len(rows) == 0 {
		return gallery{}, ignoreRefusal(err)
	}

	digests := lists.Map(rows, func(row generatedRow) loop.Digest { return row.Digest })
	items, err := l.load(l.client.Samples(ctx, digests), size, func(i int, sample *api.Sample, item *galleryItem) error {
		row := &rows[i]
		origin, err := l.originOf(ctx, a, row)
		if err != nil {
			return err
		}

		name := loop.Name{Domain: loopsample.Train, Round: row.Round, Component: row.Component, Index: row.Index, Attempt: row.Attempt}
		item.Title = fmt.Sprintf("Sample %s of %s", name.Key(), a.Name)
		if l.Linked {
			item.URL = "/campaigns/" + url.PathEscape(a.Name) + "/samples/" + name.Key()
		}
		item.describe(origin.space, api.Describe(origin.space, origin.scenario), a.config.QuotaBy)
		if space.HasCamera(origin.space) {
			item.Render = l.Images.render(sample, size.side, origin)
		}
		return nil
	})
	return gallery{Title: title, Items: items}, err
}

// load makes an item of each sample that has an image or a text. complete gets the sample's position.
func (l *galleryLoader) load(
	samples iter.Seq2[api.Sample, error], size gallerySize, complete func(int, *api.Sample, *galleryItem) error,
) (items []*galleryItem, _ error) {
	position := -1
	for sample, err := range samples {
		if err != nil {
			return items, ignoreRefusal(err)
		}
		position++

		item := &galleryItem{ID: l.nextID(), Image: l.Images.image(&sample, size.side)}
		if item.Image == nil {
			item.Text = Excerpt(sample.Members, previewBytes/4)
		}
		if item.Image == nil && item.Text == nil {
			continue
		}

		if err := complete(position, &sample, item); err != nil {
			return items, ignoreRefusal(err)
		}
		items = append(items, item)
	}
	return items, nil
}

// ignoreRefusal drops an error that only costs the page some images, such as that for a deleted sample.
func ignoreRefusal(err error) error {
	if failsReport(err) {
		return err
	}
	return nil
}

func (l *galleryLoader) originOf(ctx context.Context, a *arm, row *generatedRow) (*sampleOrigin, error) {
	round, err := l.round(ctx, a, row.Round)
	if err != nil {
		return nil, err
	}
	scenario, err := round.sampler.Scenario(loopsample.Train, row.Component, row.Index)
	if err != nil {
		return nil, err
	}
	seed, err := strconv.ParseUint(row.Seed, 10, 64)
	return &sampleOrigin{space: round.space, scenario: scenario, seed: seed}, err
}

func (l *galleryLoader) round(ctx context.Context, a *arm, number int) (*drawnRound, error) {
	key := roundKey{a.Name, number}
	if known := l.rounds[key]; known != nil {
		return known, nil
	}

	decided, err := fetchRound(ctx, l.client, a.Name, number)
	if err != nil {
		return nil, err
	}
	round := &drawnRound{space: a.space}
	if decided.SpaceVersion != a.space.Version {
		round.space, err = fetchSpace(ctx, l.client, a.space.Name, decided.SpaceVersion)
		if err != nil {
			return nil, err
		}
	}

	round.sampler, err = space.NewSampler(round.space, decided)
	if err != nil {
		return nil, err
	}
	l.rounds[key] = round
	return round, nil
}

// describe sets the item's factors and its caption.
func (item *galleryItem) describe(s *loop.Space, described api.Described, quotaBy string) {
	for i := range s.Factors {
		factor := &s.Factors[i]
		value := described.Scenario[factor.Name]
		switch {
		case value == nil:
		case factor.Camera != "":
			parameter := space.FindCameraParameter(factor.Camera)
			item.Camera = append(item.Camera, namedValue{parameter.Title, cameraValues(factor, value)})
		default:
			item.Factors = append(item.Factors, namedValue{factor.Name, factorValue(factor, value, 1)})
		}
	}
	for _, label := range lists.SortedKeys(described.Labels) {
		item.Factors = append(item.Factors, namedValue{label, described.Labels[label]})
	}

	classFactor := space.TrainingClass(s, quotaBy)
	class, _ := lists.First(item.Factors, func(f namedValue) bool { return f.Name == classFactor })
	item.Caption = class.Value
	if item.Image != nil {
		item.Caption = cmp.Or(item.Image.Caption, class.Value)
	}
}

// cameraValues writes a value of a camera's factor, or the two ends of a range, with the unit.
func cameraValues(factor *loop.Factor, values ...any) string {
	unit := space.FindCameraParameter(factor.Camera).Unit
	scale := 1.0
	if strings.HasPrefix(unit, "%") {
		scale = 100
	}
	texts := lists.Map(values, func(value any) string { return factorValue(factor, value, scale) })
	return strings.TrimSpace(strings.Join(texts, " to ") + " " + unit)
}
