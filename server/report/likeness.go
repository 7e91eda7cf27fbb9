package report

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"math"
	"slices"
	"strings"

	"hone/api"
	"hone/dataset/media/annotation"
	"hone/dataset/media/description"
	"hone/dataset/media/mediafile"
	"hone/dataset/media/quality/neighbours"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/roundnote"
	"hone/loop/sample"
	"hone/loop/statistics"
	"hone/server/report/describe"
)

// GateTilt is the section of a report for a campaign that is tilted by a gate: its later rounds draw more samples from
// the levels that the gate scores well.
//
// The gate likeness scores how much a sample resembles a reference set of real images. Some of those images are held
// out from the scoring, so they can measure whether the tilt brought the samples closer to reality: see [Gap].
type GateTilt struct {
	By string `json:"by"` // the gate's name
	// Tilted counts the tilted rounds. Notes say why there is none, which factors are protected, or why Likeness is
	// missing.
	Tilted int      `json:"tilted_rounds"`
	Notes  []string `json:"notes,omitempty"`
	// Moved are the levels whose shares changed by a point or more, the largest change first.
	Moved []MovedLevel `json:"moved"`
	// Advice comes from the latest tilted round.
	Advice *api.Advice `json:"advice,omitempty"`
	// Likeness is set if the gate likeness tilts the campaign.
	Likeness *Likeness `json:"likeness,omitempty"`
	// Objects is set if that gate has labelled photographs. Likeness is nil if only their objects steer.
	Objects *Objects `json:"objects,omitempty"`

	// modelsCompared is set if the report has a verdict.
	modelsCompared bool
}

// MovedLevel is a level's share without a tilt, as in the first round, and in the later rounds; before constraints.
type MovedLevel = api.TargetMove

// Likeness compares a campaign's samples with the real images.
type Likeness struct {
	Reference string `json:"reference"`
	// Real and Samples count the images that were compared. HeldOut counts the real images that never influence the
	// tilt.
	Real    int `json:"real_images"`
	HeldOut int `json:"held_out"`
	Samples int `json:"samples"`
	// Gap is nil if there are too few images to measure it.
	Gap *Gap `json:"gap,omitempty"`
	// Far names the real images that no compared sample is near, the farthest first.
	Far []string `json:"far"`

	framing neighbours.Framing // whether the real images were compared whole or in tiles
	strips  []sliceGallery     // rows of thumbnails, one per set of images
}

// Gap has the mean distance from a held-out real image to the nearest image in equally large sets of the first round's
// samples, of all samples, and of other real images. A perfect generator would reach Floor.
type Gap struct {
	Untilted float64 `json:"untilted"`
	Dataset  float64 `json:"dataset"`
	Floor    float64 `json:"floor"`
	// Closed is the part of the way from Untilted to Floor that Dataset covers, with its 95 % interval over the
	// held-out images. Both are omitted unless Untilted is significantly above Floor.
	Closed   *float64  `json:"closed,omitempty"`
	Interval []float64 `json:"interval,omitempty"`
}

// Limits on the comparison and on its description.
const (
	// Each compared sample must be decoded. Distances are measured to sets no larger than that of the real images, so
	// the number of samples follows theirs. Of the first round, half as many are compared as of the whole dataset.
	samplesPerReal     = 2
	minLikenessSamples = 400
	maxLikenessSamples = 2000

	likenessBytes = 512 << 20 // of each set of images
	minHeldOut    = 4         // real images, to measure a Gap
	namedLevels   = 4         // moved levels that the text names
	namedImages   = 5         // far images that the text names
)

// gateTilt builds the section for the querier's campaign, q.arm. It returns nil for a campaign without tilt_by, or
// without a round.
func (q *querier) gateTilt(ctx context.Context) (*GateTilt, error) {
	if q.arm.config.TiltBy == "" || q.arm.Round == 0 {
		return nil, nil //nolint:nilnil // the report has no such section
	}
	count, latest, err := q.tiltedRounds(ctx)
	if err != nil {
		return nil, err
	}
	round, err := q.client.Round(ctx, q.arm.Name, latest, 0)
	if err != nil {
		return nil, err
	}

	out := &GateTilt{By: q.arm.config.TiltBy, Tilted: count}
	// Of a tilted round's notes, show those on protected factors. Without a tilt, show all: they say why there is none.
	if round.Decision != nil && count > 0 {
		out.Advice = round.Decision.Advice
		protections := roundnote.Protections(round.Decision.Notes, round.Decision.CodedNotes)
		if protections != nil {
			out.Notes = append(out.Notes, strings.Join(protections, " "))
		}
	} else if round.Decision != nil {
		out.Notes = round.Decision.Notes
	}
	out.Moved, err = q.movedLevels(ctx)
	if err != nil {
		return nil, err
	}

	// Only the gate likeness has real images to compare with.
	i := slices.IndexFunc(q.arm.GateSetups, func(s api.GateSetup) bool { return s.Gate == out.By })
	if i >= 0 && out.By == loop.LikenessGate {
		reference := q.arm.GateSetups[i].References["reference"]
		if d, err := q.client.Dataset(ctx, reference.Dataset, reference.Version); err == nil && d.Erased != nil {
			out.Notes = append(out.Notes, fmt.Sprintf(
				"Images of %s were erased. They are left out here, but may have steered the campaign.", reference))
		}

		if q.arm.ExpiredRounds > 0 { // both comparisons show the change since that round
			out.Notes = append(out.Notes, "The samples are not compared with the real images: the first round has expired.")
			return out, nil
		}

		out.Objects, err = q.objects(ctx, false /* showsReal */)
		if labelled, _ := q.arm.labelledPhotographs(); err != nil || (labelled == reference && out.Objects.Steers()) {
			return out, err
		}

		out.Likeness, err = q.likeness(ctx, reference)
		// The real images may have been deleted.
		if problem, ok := errors.AsType[*api.Problem](err); ok && problem.Status < 500 {
			out.Notes = append(out.Notes, fmt.Sprintf("The samples are not compared with the real images: %v.", err))
			err = nil
		}
	}
	return out, err
}

// movedLevels averages the tilts of the rounds after the first, by their samples.
func (q *querier) movedLevels(ctx context.Context) ([]MovedLevel, error) {
	levels, err := queryRows[MovedLevel](ctx, q, queries.Text("moved_levels", q.arm.Name, q.arm.space.Describe(nil)))
	for i, level := range levels {
		levels[i].From = math.Round(level.From*1e4) / 1e4
		levels[i].To = math.Round(level.To*1e4) / 1e4
	}
	return levels, err
}

// imageSet is a list of readable images in random order, and their views.
type imageSet struct {
	images []imageRequest
	views  []*neighbours.Views
}

// newImageSet pairs images with their views, and skips those whose views are nil or missing.
func newImageSet(images []imageRequest, views []*neighbours.Views) (set imageSet) {
	for i, v := range views {
		if v != nil {
			set.images = append(set.images, images[i])
			set.views = append(set.views, v)
		}
	}
	return set
}

// Images returns a random subset of up to limit samples of a dataset, and their number. skip, unless nil, leaves out
// samples by their digests. Each iteration downloads the samples again.
func Images(
	ctx context.Context, client *api.Client, r loop.Reference, limit int, skip func([32]byte) bool,
) (description.Set, int, error) {
	rows, samples, err := referenceRows(ctx, client, r, limit, skip)
	return withinBudget(samples), len(rows), err
}

// withinBudget returns a set of samples that ends when their images have used up likenessBytes.
func withinBudget(samples iter.Seq2[api.Sample, error]) description.Set {
	return func(yield func(description.Sample, error) bool) {
		budget := likenessBytes
		for sample, err := range samples {
			m, hasImage := annotation.MainImage(sample.Members)
			if !hasImage {
				m, _ = mediafile.StandIn(sample.Members)
			}
			budget -= len(m.Bytes)
			if !yield(description.InMemory(sample.Digest, sample.Members), err) || budget <= 0 {
				return
			}
		}
	}
}

// realSet describes the images of a reference. If the framing has tiles, one tile stands for each image.
func (q *querier) realSet(
	ctx context.Context, d *description.Describer, r loop.Reference, framing neighbours.Framing,
) (imageSet, error) {
	rows, samples, err := referenceRows(ctx, q.client, r, neighbours.MaxReal, nil)
	if err != nil {
		return imageSet{}, err
	}
	parts, err := d.Parts(ctx, withinBudget(samples), framing, 1)

	images := lists.Map(rows, func(row *api.Row) imageRequest {
		return imageRequest{row.Digest.String(), cmp.Or(row.Example, row.Key)}
	})
	views := make([]*neighbours.Views, len(parts))
	for i := range parts {
		copy(views[i:], parts[i]) // none or one
	}
	return newImageSet(images, views), err
}

// sampleSet describes a random subset of the training samples that meet a condition.
func (q *querier) sampleSet(
	ctx context.Context, d *description.Describer, framing neighbours.Framing, condition string, limit int,
) (imageSet, error) {
	digests, names, err := q.chooseSamples(ctx, condition, limit)
	if err != nil {
		return imageSet{}, err
	}
	views, err := d.RemoteViews(ctx, remoteSamples(ctx, q.client), digests, framing)
	return newImageSet(names, views), err
}

// remoteSamples gives access to a server's samples, and to the descriptions that it has cached.
func remoteSamples(ctx context.Context, client *api.Client) description.Remote {
	return description.Remote{
		Read: func(digests []loop.Digest) description.Set { return withinBudget(client.Samples(ctx, digests)) },
		Exported: func(digests []loop.Digest, method string) map[loop.Digest][]byte {
			// After an error, the samples are downloaded instead.
			list, _ := client.CachedDescriptions(ctx, api.DescriptionQuery{Digests: digests, Method: method})
			exported := map[loop.Digest][]byte{}
			for _, d := range list.Descriptions {
				exported[d.Digest] = d.Data
			}
			return exported
		},
	}
}

// chooseSamples lists a random subset of the training samples that meet a condition.
func (q *querier) chooseSamples(
	ctx context.Context, condition string, limit int,
) ([]loop.Digest, []imageRequest, error) {
	query := queries.Text("random_samples", q.arm.schema, q.arm.Name, condition, limit)
	rows, err := queryRows[sampleRow](ctx, q, query)

	var digests []loop.Digest
	var names []imageRequest
	for _, row := range rows {
		digests = append(digests, row.Digest)
		names = append(names, imageRequest{row.Digest.String(), fmt.Sprint("round ", row.Round)})
	}
	return digests, names, err
}

// framing decides whether samples correspond to whole real images or to tiles, by the rule of the gate likeness.
func (q *querier) framing(ctx context.Context, d *description.Describer, r loop.Reference) (neighbours.Framing, error) {
	realImages, _, err := Images(ctx, q.client, r, neighbours.FramingImages, nil)
	if err != nil {
		return neighbours.Framing{}, err
	}
	firstRound, _, err := q.chooseSamples(ctx, "round = 1", neighbours.FramingImages)
	if err != nil {
		return neighbours.Framing{}, err
	}

	return d.Framing(ctx, withinBudget(q.client.Samples(ctx, firstRound)), realImages)
}

// likeness compares the campaign's samples with the real images of a reference.
func (q *querier) likeness(ctx context.Context, reference loop.Reference) (*Likeness, error) {
	describer := &description.Describer{Workers: 2}
	framing, err := q.framing(ctx, describer, reference)
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", reference, err)
	}
	realSet, err := q.realSet(ctx, describer, reference, framing)
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", reference, err)
	}

	// Read samples of the whole dataset, of the first round, and of the latest round, which is only displayed.
	inDataset := "true"
	if search := q.arm.config.SearchRounds; q.arm.Round > search { // the dataset omits the first SearchRounds rounds
		inDataset = fmt.Sprintf("round > %d", search)
	}

	compared := min(max(samplesPerReal*len(realSet.images), minLikenessSamples), maxLikenessSamples)
	datasetSet, err := q.sampleSet(ctx, describer, framing, inDataset, compared)
	if err != nil {
		return nil, err
	}
	firstRound, err := q.sampleSet(ctx, describer, framing, "round = 1", compared/2)
	if err != nil {
		return nil, err
	}
	_, latestRound, err := q.chooseSamples(ctx, fmt.Sprintf("round = %d", q.arm.Round), imagesPerSlice)
	if err != nil {
		return nil, err
	}

	// Split the real images into those that steered the tilt, and those that were held out.
	var steeringImages, heldOut []*neighbours.Views
	for i, views := range realSet.views {
		if digest, _ := sample.ParseDigest(realSet.images[i].digest); neighbours.HeldOut(digest) {
			heldOut = append(heldOut, views)
		} else {
			steeringImages = append(steeringImages, views)
		}
	}

	out := &Likeness{
		Reference: reference.String(),
		Real:      len(realSet.images),
		HeldOut:   len(heldOut),
		Samples:   len(datasetSet.images),
		Far:       []string{},
		framing:   framing,
	}
	if len(steeringImages) < 2 || len(firstRound.images) == 0 || len(datasetSet.images) == 0 {
		return out, nil
	}
	if len(heldOut) >= minHeldOut {
		out.Gap = measureGap(neighbours.NewReal(steeringImages),
			heldOut, firstRound.views, datasetSet.views, steeringImages)
	}

	// Find the real images that no sample is near.
	for _, i := range farImages(neighbours.NewReal(realSet.views), realSet.views, datasetSet.views) {
		out.Far = append(out.Far, realSet.images[i].title)
	}

	// Fetch a strip of thumbnails of each set. titles is in the order of the sets.
	budget := maxThumbnailBytes
	titles := []string{
		"Samples of the first round, which is not tilted",
		fmt.Sprintf("Samples of round %d", q.arm.Round),
	}

	for i, shown := range [][]imageRequest{firstRound.images, latestRound} {
		strip := sliceGallery{Name: titles[i], noLabels: true}
		if err := q.fetchThumbnails(ctx, &strip, lists.Head(shown, imagesPerSlice), &budget); err != nil {
			return nil, err
		}
		if len(shown) > 0 {
			out.strips = append(out.strips, strip)
		}
	}
	return out, nil
}

// measureGap compares three sets by their distance from the held-out images. A larger set has nearer images, so each is
// cut into parts as large as the smallest, whose distances are averaged. The sets are the first round's samples
// (untilted), all samples (dataset), and the real images that are not held out. metric measures distances.
func measureGap(metric *neighbours.Real, heldOut, untilted, dataset, steering []*neighbours.Views) *Gap {
	size := min(len(untilted), len(dataset), len(steering))
	n := float64(len(heldOut))
	gap := new(Gap)

	// distances returns each held-out image's distance to a set, and adds their mean to *mean.
	distances := func(set []*neighbours.Views, mean *float64) []float64 {
		meanDistances := make([]float64, len(heldOut))
		parts := len(set) / size
		for part := range slices.Chunk(set[:parts*size], size) {
			for i, d := range metric.Distances(heldOut, part) {
				meanDistances[i] += d / float64(parts)
				*mean += d / float64(parts) / n
			}
		}
		return meanDistances
	}
	before := distances(untilted, &gap.Untilted)
	after := distances(dataset, &gap.Dataset)
	floor := distances(steering, &gap.Floor)

	// margin returns the half-width of a mean's 95% interval, given each held-out image's deviation from that mean.
	margin := func(deviation func(i int) float64) float64 {
		var squares float64
		for i := range heldOut {
			squares += deviation(i) * deviation(i)
		}
		return statistics.StudentQuantile(n-1) * math.Sqrt(squares/(n-1)/n)
	}

	// The closed share is meaningful only if there was a gap: one that is significant, and above 1% of the floor.
	untiltedGap := gap.Untilted - gap.Floor
	untiltedMargin := margin(func(i int) float64 { return before[i] - floor[i] - untiltedGap })
	if untiltedGap > max(gap.Floor/100, untiltedMargin) {
		closed := (gap.Untilted - gap.Dataset) / untiltedGap
		// closed is a ratio of two means, whose margin comes from the delta method.
		halfWidth := margin(func(i int) float64 {
			return before[i] - after[i] - closed*(before[i]-floor[i])
		}) / untiltedGap
		gap.Closed = &closed
		gap.Interval = []float64{closed - halfWidth, closed + halfWidth}
	}
	return gap
}

// farImages returns the positions of the real images whose distance to the nearest sample would be an outlier, by
// Tukey's rule, among the real images' distances to each other. The farthest comes first.
func farImages(metric *neighbours.Real, realImages, samples []*neighbours.Views) (far []int) {
	spacings := slices.Sorted(slices.Values(metric.Spacings()))
	distances := metric.Distances(realImages, samples)
	lowerQuartile := spacings[len(spacings)/4]
	upperQuartile := spacings[len(spacings)*3/4]
	for i, d := range distances {
		if d > max(0.01, upperQuartile+1.5*(upperQuartile-lowerQuartile)) { // less is a rounding error
			far = append(far, i)
		}
	}

	lists.SortByDescending(far, func(i int) float64 { return distances[i] })
	return far
}

// Sentences describes the result, except for the advice.
func (t *GateTilt) Sentences() (out []string) {
	var movedLevels []string
	for _, m := range lists.Head(t.Moved, namedLevels) {
		if math.Abs(m.To-m.From) >= math.Abs(t.Moved[0].To-t.Moved[0].From)/4 { // much smaller moves are mostly noise
			movedLevels = append(movedLevels, fmt.Sprintf("%s=%s from %s to %s",
				m.Factor, m.Level, humanize.Percent(m.From), humanize.Percent(m.To)))
		}
	}

	switch {
	case t.Tilted == 0:
		out = append(out, "No round was tilted: the scores changed the share of no level.")
	case t.modelsCompared: // the comparison has the shares of both arms' samples
	case len(movedLevels) == 0:
		out = append(out, "No level's overall share changed by as much as a point.")
	default:
		out = append(out, "Levels that moved most after the first round: "+strings.Join(movedLevels, "; ")+
			". These are drawing probabilities, averaged over the later rounds. "+describe.DrawingProbability)
	}

	out = append(out, t.Notes...)
	out = append(out, t.Objects.Sentences()...)
	likeness := t.Likeness
	if likeness == nil && t.Objects.Steers() && !t.modelsCompared {
		out = append(out, appearanceOnly)
	}
	if likeness == nil {
		return out
	}

	// Say how the images were compared, how the distance changed, and which real images have no similar sample.
	if tile := likeness.framing.Tile; tile.X > 0 {
		out = append(out,
			fmt.Sprintf("The real images are larger than the samples, and are compared in tiles of %d × %d pixels. "+
				"If a sample stands for a whole image, scale the images to the samples' size and repeat.",
				tile.X, tile.Y))
	} else if likeness.framing.Large {
		out = append(out, "The real images are larger than the samples, and are compared whole. "+
			"If a sample stands for a part of an image, cut the images into such parts and repeat.")
	}

	if gap := likeness.Gap; gap == nil {
		out = append(out,
			fmt.Sprintf("The similarity to the real images is not measured: that needs samples, and %d real images that did not steer, which are about a quarter.",
				minHeldOut))
	} else {
		out = append(out,
			fmt.Sprintf("On %s that did not steer, the mean distance to the nearest sample went from %.2f (first round) to %.2f (the campaign's dataset); to other real images it is %.2f. %s",
				humanize.Count(likeness.HeldOut, "real image"), gap.Untilted, gap.Dataset, gap.Floor, gap.verdict()))
		if !t.modelsCompared {
			out = append(out, appearanceOnly)
		}
	}

	if len(likeness.Far) > 0 {
		out = append(out, fmt.Sprintf("The generator did not reproduce %s of %s: none of %s is near.",
			humanize.Thousands(len(likeness.Far)),
			humanize.Count(likeness.Real, "real image"),
			humanize.Count(likeness.Samples, "compared sample")))
	} else if len(likeness.strips) > 0 { // it has strips only if there were enough images to look for far ones
		out = append(out,
			fmt.Sprintf("None of the %s is unusually far from the samples in layout, colour and sharpness; finer differences are not compared.",
				humanize.Count(likeness.Real, "real image")))
	}
	return out
}

// appearanceOnly follows a measured distance unless models were compared, because a closer appearance often brings no
// gain.
const appearanceOnly = "This compares appearance only, and does not show that a model gains. To measure a gain, " +
	"train on these samples and on uniform ones, and test both models on real examples, as hone run does."

// verdict says whether the tilt has changed the distance to the real images significantly.
func (g *Gap) verdict() string {
	if g.Closed == nil {
		return "The first round was not significantly farther from them than other real images are."
	}

	low := 100 * g.Interval[0]
	high := 100 * g.Interval[1]
	switch {
	case low > 0:
		return fmt.Sprintf("The samples look more like the real images: they closed %.0f%% of the gap to other real images "+
			"(95%% interval over those images: %.0f%% to %.0f%%).", *g.Closed*100, low, high)
	case high < 0:
		return "The samples look less like the real images than those of the first round."
	}
	return "The change is not significant."
}

// Farthest names the real images that are farthest from the samples, or returns "". A report omits these names.
func (t *GateTilt) Farthest() string {
	if t.Likeness == nil {
		return ""
	}
	return humanize.Optional("The farthest real images are %s.", humanize.List(lists.Head(t.Likeness.Far, namedImages)))
}

// Strips returns the images that the page shows side by side.
func (l *Likeness) Strips() []sliceGallery { return l.strips }
