package web

import (
	"context"
	"slices"
	"strings"

	"hone/api"
	"hone/internal/lists"
	"hone/loop"
)

// reviewPage is the number of queued samples that the page shows next to the current one.
const reviewPage = 12

// reviewView is a campaign's review queue, open at one sample.
type reviewView struct {
	*campaignFrame
	Queue  api.ReviewQueue
	Queues []link
	// Sample is nil if the queue is empty.
	Sample *shownSample
	// QueueGallery has the thumbnails of the queue's page.
	QueueGallery deferred[gallery]
	// Previous and Next are the URLs of its neighbours, and Last that of the sample whose verdict led here.
	Previous, Next, Last string
	// Accept is posted without a dialog. Verdicts are the others.
	Accept   *form
	Verdicts []form
}

// queueNames are the queues of a review, in the order in which they are opened. Rejected samples come last: they are
// not in the dataset, and many are blank or broken.
var queueNames = []queueName{
	{"New slices", api.QueueSlice},
	{"Tilted rounds", api.QueueTilt},
	{"Uncalibrated", api.QueueUncalibrated},
	{"Suspected labels", api.QueueSuspectedLabel},
	{"Rejected", api.QueueRejected},
}

type queueName struct{ title, inAPI string }

// pendingReviews returns the number of samples without a verdict in all queues. q.Pending omits the tilt queue.
func pendingReviews(q *api.ReviewQueue) int { return q.Pending + q.Queues[api.QueueTilt] }

// loadReview loads the review page. Its URL has four parameters: queue names the queue, after the sample that the page
// of the queue follows, sample the one that is open, and last the one that has just received a verdict. r.with returns
// the URL with pairs of parameter and value replaced; an empty value removes the parameter.
func loadReview(r *request, f *campaignFrame) (_ page, err error) {
	v := reviewView{campaignFrame: f}
	filter := api.ReviewFilter{Queue: r.query("queue"), After: r.query("after"), Limit: reviewPage}
	v.Queue, err = f.queue(filter)

	// If the URL names no queue, open the first that is not empty.
	index := slices.IndexFunc(queueNames, func(q queueName) bool { return v.Queue.Queues[q.inAPI] > 0 })
	if filter.Queue == "" && index >= 0 {
		filter.Queue = queueNames[index].inAPI
		// The unfiltered page mixes all queues, and omits the tilt queue. It can stay if no other queue has samples.
		othersHaveSamples := v.Queue.Queues[filter.Queue] < v.Queue.Pending
		if othersHaveSamples || filter.Queue == api.QueueTilt {
			v.Queue, err = f.queue(filter)
		}
	}

	if err == nil && len(v.Queue.Items) == 0 && filter.After != "" {
		filter.After = "" // start again with those that were skipped
		v.Queue, err = f.queue(filter)
	}
	if err != nil {
		return page{}, err
	}

	f.Queued.Value = new(pendingReviews(&v.Queue)) // the frame shows this count

	// Link to the queues that have samples.
	for _, name := range queueNames {
		queue := link{Text: name.title, Count: v.Queue.Queues[name.inAPI], Current: name.inAPI == filter.Queue}
		if queue.Count > 0 || queue.Current {
			queue.URL = r.with("queue", name.inAPI, "after", "", "sample", "", "last", "")
			v.Queues = append(v.Queues, queue)
		}
	}

	if last := r.query("last"); last != "" {
		v.Last = v.sampleURL(filter.After, last)
	}
	if err := v.open(filter.After); err != nil {
		return page{}, err
	}

	arguments := []string{"review", f.Name}
	if filter.Queue != "" {
		arguments = append(arguments, "--queue", filter.Queue)
	}

	return f.page("Review", page{
		Title:   "Review",
		JSON:    r.withParameters(f.Route+"/review", "queue", "after"),
		Command: command(arguments...),
		Data:    v,
	}), nil
}

// queue returns a page of the campaign's review queue.
func (f *campaignFrame) queue(filter api.ReviewFilter) (api.ReviewQueue, error) {
	return cachedAtLeast(f.r.Context(), f.r, f.Sequence, f.reviewKey(filter),
		func(ctx context.Context) (api.ReviewQueue, error) {
			return f.r.API.ReviewQueue(ctx, f.Name, filter)
		})
}

// SignOffs returns the latest slices that need a sign-off.
func (v reviewView) SignOffs() []api.SliceReview {
	needed := lists.Filter(v.Queue.Slices, func(s api.SliceReview) bool { return s.SignOff != "not_required" })
	slices.Reverse(needed)
	return lists.Head(needed, maxParts)
}

// sampleURL returns the URL of a sample on the page of the queue that follows after. Without a sample, the URL opens
// the page's first.
func (v *reviewView) sampleURL(after, sample string) string {
	return v.r.with("after", after, "sample", sample, "last", "")
}

// open shows the sample that the URL names, which may have left the queue, or else the first of the page.
func (v *reviewView) open(after string) error {
	items := v.Queue.Items
	requested := v.r.query("sample")
	index := slices.IndexFunc(items, func(item api.ReviewItem) bool {
		return requested == "" || item.Sample == requested
	})
	if index < 0 && requested == "" { // the page is empty
		return nil
	}

	var item api.ReviewItem
	var err error
	if index >= 0 {
		item = items[index]
	} else {
		item, err = v.item(requested)
	}
	if err != nil {
		return err
	}

	if index > 0 {
		v.Previous = v.sampleURL(after, items[index-1].Sample)
	} else if after != "" {
		v.Previous = v.sampleURL("", "") // pages link only forwards, so return to the start of the queue
	}

	// The next sample is on this page, or else is the first of the page that starts after this sample. If this
	// sample has left the queue, index is -1, and so the next is the page's first.
	nextAfter := item.Sample
	nextSample := ""
	if index+1 < len(items) {
		nextAfter = after
		nextSample = items[index+1].Sample
	}
	if index+1 < len(items) || v.Queue.Next != "" {
		v.Next = v.sampleURL(nextAfter, nextSample)
	}

	loader := v.r.deferredLoader()
	v.QueueGallery.load(loader, func(ctx context.Context) (gallery, error) {
		return v.queueGallery(ctx, after, item.Sample)
	})
	v.Sample, err = v.prepareSample(&item, loader)
	if err != nil {
		return err
	}
	if v.Sample.Display.Kept != nil {
		v.Sample.Display.Kept["sample"] = []string{item.Sample} // moving a slider must not open another sample
	}

	if v.CanReview {
		// A verdict leads to the next sample, and names this one as last.
		_, query, _ := strings.Cut(v.r.with("after", nextAfter, "sample", nextSample, "last", item.Sample), "?")
		v.addVerdicts(&item, v.URL+"/review?"+query)
	}
	return nil
}

// queueGallery returns the page of the queue as tiles.
func (v *reviewView) queueGallery(ctx context.Context, after, current string) (gallery, error) {
	digests := lists.Map(v.Queue.Items, func(item api.ReviewItem) loop.Digest { return item.Digest })
	options, _ := v.r.thumbnailOptions() // prepareSample reports the error
	options.Campaign = v.Name

	g, err := v.r.tiles(ctx, digests, options)
	for i := range g.Tiles {
		key := v.Queue.Items[i].Sample
		g.Tiles[i].Sample = key
		g.Tiles[i].Caption = key
		g.Tiles[i].URL = v.sampleURL(after, key)
		g.Tiles[i].Current = key == current
	}
	return g, err
}

// addVerdicts offers the verdicts that a sample can still get. The forms are posted to the page that follows them.
func (v *reviewView) addVerdicts(item *api.ReviewItem, target string) {
	// An acceptance can be overruled. Any other verdict is final.
	accepted := item.Review != nil && item.Review.Verdict == "accept"
	if !accepted && (item.Review != nil || item.Withdrawn) {
		return
	}

	verdict := func(name, label, key, text string) form {
		f := form{
			ID:      name + "-" + item.Sample,
			Label:   label,
			Key:     key,
			Title:   label + ": " + item.Sample,
			Text:    text,
			URL:     target,
			Hidden:  map[string]string{"sample": item.Sample, "verdict": name},
			Command: command("review", v.Name, item.Sample, "--verdict", name),
		}

		if accepted {
			f.Hidden["overrule"] = "true"
			f.Command += " --overrule"
		}
		return f
	}
	if !accepted {
		v.Accept = new(verdict("accept", "Accept", "a", ""))
	}

	if item.RejectedBy != "" { // the gate is usually right, so agreeing with it is the main action
		v.Verdicts = []form{
			verdict("reject", "Confirm rejection", "r", "This confirms the gate's rejection, and is final."),
		}
		v.Verdicts[0].Tone = "primary"
		v.Verdicts[0].Fields = []field{{
			Name:  "reason",
			Label: "Reason",
			Value: "the gate " + item.RejectedBy + " is right",
		}}
		return
	}

	effect := "The sample is withdrawn, which is final. " + replacementOf(item)
	v.Verdicts = []form{verdict("reject", "Reject", "r", effect), verdict("wrong_label", "Wrong label", "l", effect)}
	for i := range v.Verdicts {
		v.Verdicts[i].Tone = "danger"
		v.Verdicts[i].Fields = []field{requiredReason}
	}
}

func recordVerdict(r *request) (result, error) {
	steer := r.steer()
	campaign := r.PathValue("name")
	_, err := r.API.RecordVerdicts(r.Context(), campaign, api.Verdicts{
		Samples:  []string{r.PostFormValue("sample")},
		Verdict:  loop.ReviewVerdict(r.PostFormValue("verdict")),
		Author:   steer.Author,
		Reason:   steer.Reason,
		Overrule: r.PostFormValue("overrule") != "",
	})
	return result{Next: campaignURL(campaign) + "/review?" + r.URL.Query().Encode(), Leave: true}, err
}
