package report

import (
	"context"
	"fmt"
	"html/template"
	"strings"

	"hone/api"
	"hone/loop"
)

// shownSlice is a slice and some of its samples.
type shownSlice struct {
	Name     string
	Pictures []inlineImage
	// Missing explains why Pictures is empty, if it is.
	Missing string
	// Sentence and Examples are set for slices that appear unlearnable.
	Sentence string
	Examples []api.Failure
}

// inlineImage is a thumbnail embedded in the page.
type inlineImage struct {
	Source template.URL // a data URI encoded by this package, and therefore trusted
	Title  string
	// Small images are enlarged without smoothing.
	Small bool
}

// Limits on images. Sample contents are untrusted.
const (
	maxImageSlices    = 8
	imagesPerSlice    = 8
	thumbnailSide     = 104      // thumbnail side in pixels
	pixelatedSide     = 48       // images up to this side are enlarged without smoothing
	maxSampleBytes    = 16 << 20 // samples larger than this are not fetched
	maxThumbnailBytes = 2 << 20  // total size of the thumbnails, before base64
)

// thumbnails fetches the newest samples of each boosted slice, or of the whole campaign if there is none, and the
// failed examples of slices that appear unlearnable.
func (q *queries) thumbnails(ctx context.Context, n *Numbers) error {
	var each []string
	shown := n.Accuracy[1:]
	if len(shown) == 0 {
		shown = n.Accuracy
	}
	for i, s := range shown {
		if len(n.pictures) == maxImageSlices {
			break
		}
		n.pictures = append(n.pictures, shownSlice{Name: s.Name})
		each = append(each, fmt.Sprintf(`(SELECT %d, digest, round, worker FROM %s
WHERE campaign = %s AND split = 'train' AND length <= %d AND %s ORDER BY committed_at DESC, component DESC, "index" DESC LIMIT %d)`,
			i, q.arm.table("samples"), api.SQLText(q.arm.Name), maxSampleBytes, api.InSlice(q.arm.space, s.in), imagesPerSlice))
	}
	budget := maxThumbnailBytes
	if len(each) > 0 {
		table, err := q.query(ctx, strings.Join(each, "\nUNION ALL "))
		if err != nil {
			return err
		}
		found := make([][]imageRequest, len(each))
		for r := range rowsOf(&table) {
			i := r.integer(0)
			found[i] = append(found[i], imageRequest{r.text(1), fmt.Sprintf("round %s, made by %s", r.text(2), r.text(3))})
		}
		for i := range found {
			if err := q.fetch(ctx, &n.pictures[i], found[i], &budget); err != nil {
				return err
			}
		}
	}
	for _, s := range n.Forecast.Slices {
		if s.Outlook != loop.Unlearnable {
			continue
		}
		slice := shownSlice{Name: s.Name, Sentence: s.Sentence, Examples: s.Examples}
		var wanted []imageRequest
		for _, e := range s.Examples {
			if e.Sample != "" {
				wanted = append(wanted, imageRequest{e.Sample, "failed: " + e.EvalSet + " " + e.Example})
			}
		}
		if err := q.fetch(ctx, &slice, wanted, &budget); err != nil {
			return err
		}
		n.failures = append(n.failures, slice)
	}
	return nil
}

type imageRequest struct{ digest, title string }

// fetch adds thumbnails of samples to a slice until the byte budget is used up.
func (q *queries) fetch(ctx context.Context, slice *shownSlice, wanted []imageRequest, budget *int) error {
	slice.Missing = "no sample of it was committed yet"
	var digests []loop.Digest
	var titles []string
	for _, w := range wanted {
		if digest, err := loop.ParseDigest(w.digest); err == nil {
			digests, titles = append(digests, digest), append(titles, w.title)
		}
	}
	if len(digests) == 0 || *budget <= 0 {
		return nil
	}
	slice.Missing = "its samples hold no picture"
	i := 0
	for sample, err := range q.client.Samples(ctx, digests) {
		if err != nil {
			return err
		}
		// Skip samples without a decodable image.
		small, width, height, err := Thumbnail(sample.Members, thumbnailSide)
		if err != nil {
			slice.Missing = "its newest picture cannot be shown: " + err.Error()
		}
		if *budget -= len(small); len(small) > 0 && *budget >= 0 {
			slice.Pictures = append(slice.Pictures, inlineImage{Source: pngDataURI(small), Title: titles[i], Small: max(width, height) <= pixelatedSide})
		}
		i++
	}
	return nil
}
