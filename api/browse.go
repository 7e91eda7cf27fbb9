package api

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"time"

	"hone/internal/lists"
	"hone/loop"
)

// This file has the read-only routes for browsing a campaign: its summaries (throughput, pass rates, coverage and
// accuracy), and its samples with their previews and thumbnails. The doc tags describe the fields.

// Selection is the part of a request that all summaries of a campaign share. The server caches a summary, and computes
// it again at most every 10 seconds; if that takes over a second, less often, down to every 40 seconds. Meanwhile it
// serves the previous result, unless AtLeast requires a newer one.
type Selection struct {
	Where   []string `query:"where,explode" maxItems:"64" example:"light=low" doc:"Only this slice: FACTOR=LEVEL, once per factor. A level may be a range, FIRST..LAST"`
	AtLeast uint64   `query:"at_least" hidden:"true"`
}

// Age is part of a summary that may come from the cache.
type Age struct {
	AgeSeconds int `json:"age_seconds,omitempty" doc:"How long ago the summary was computed, if it lacks later changes. Omitted if it is current"`
}

// SetAge records that the summary is outdated, and was computed that long ago.
func (a *Age) SetAge(age time.Duration) { a.AgeSeconds = max(1, int(age.Seconds())) }

// Where converts a slice, given as the level of each factor, to the form of [Selection].Where.
func Where(slice map[string]string) (where []string) {
	for _, factor := range lists.SortedKeys(slice) {
		where = append(where, factor+"="+slice[factor])
	}
	return where
}

// query encodes the selection and further parameters, which are given as for withOptional.
func (s Selection) query(pairs ...any) url.Values {
	query := url.Values{}
	for _, predicate := range s.Where {
		query.Add("where", predicate)
	}
	return withOptional(query, append(pairs, "at_least", s.AtLeast)...)
}

// withOptional adds parameters to query, and returns it. In pairs, names and values alternate. A string, int or uint64
// that is zero is left out, so that the server applies its default.
func withOptional(query url.Values, pairs ...any) url.Values {
	for pair := range slices.Chunk(pairs, 2) {
		value := pair[1]
		isZero := value == "" || value == 0 || value == uint64(0) // an interface equals only a value of its own type
		if !isZero {
			query.Set(fmt.Sprint(pair[0]), fmt.Sprint(value))
		}
	}
	return query
}

// RatesOptions selects a campaign's throughput.
type RatesOptions struct {
	Selection
	By     string `query:"by" example:"class" doc:"The factor to split by. Default: the campaign's quota_by, the factor named class or label, or the first categorical one"`
	Window string `query:"window" example:"1h" doc:"How far to look back from the latest sample, from 1m to 8760h. Default: 15m"`
}

// Rates is a campaign's throughput over time: its committed samples and rejected attempts, counted in equal steps.
// Evaluation samples are included. The last step has the latest sample, and may be incomplete.
type Rates struct {
	By       string       `json:"by" doc:"The factor whose levels name the series"`
	Start    string       `json:"start,omitempty" format:"date-time" doc:"The start of the first step. Omitted if there are no samples"`
	Step     int64        `json:"step_seconds"`
	Series   []RateSeries `json:"series" doc:"The committed samples by level, in the space's order. Beyond ten levels, the rarest are summed as (other)"`
	Rejected []int64      `json:"rejected" doc:"The rejected attempts in each step"`
	Sequence uint64       `json:"sequence"`
	Age
}

// RateSeries counts the samples of one level.
type RateSeries struct {
	Level   string  `json:"level"`
	Samples []int64 `json:"samples" doc:"The number in each step"`
}

// Rates returns a campaign's throughput over time, by the levels of a factor.
func (c *Client) Rates(ctx context.Context, campaign string, o RatesOptions) (Rates, error) {
	return get[Rates](ctx, c, campaignPath(campaign, "rates"), o.query("by", o.By, "window", o.Window))
}

// PassRate is the fraction of attempts that passed a gate, or all gates.
type PassRate struct {
	Name     string  `json:"name"`
	Attempts int64   `json:"attempts"`
	Rejected int64   `json:"rejected"`
	Rate     float64 `json:"pass_rate" doc:"From 0 to 1"`
	Reason   string  `json:"latest_reason,omitempty" doc:"The reason for a gate's latest rejection"`
}

// PassRates is the response to GET /v1/campaigns/NAME/pass-rates.
type PassRates struct {
	Gates    []PassRate `json:"gates" doc:"By descending rejections. An attempt counts against the first gate that rejects it"`
	Sequence uint64     `json:"sequence"`
	Age
}

// PassRates returns the pass rate of each of a campaign's gates.
func (c *Client) PassRates(ctx context.Context, campaign string, s Selection) (PassRates, error) {
	return get[PassRates](ctx, c, campaignPath(campaign, "pass-rates"), s.query())
}

// CoverageOptions selects a coverage map.
type CoverageOptions struct {
	Rows    string `query:"rows" example:"light" doc:"The factor of the rows. Default: a factor of the most boosted slice"`
	Columns string `query:"columns" example:"background" doc:"The factor of the columns"`
	AtLeast uint64 `query:"at_least" hidden:"true"`
	Find    string `query:"find" maxLength:"200" doc:"Of a factor with more than twelve levels, list only those whose names contain this text, ignoring case. It is ignored for a factor without such a level"`
	Page    int    `query:"page" minimum:"0" doc:"The page of levels, from 0. A factor with fewer pages stays at its last"`
}

// Coverage compares a campaign's training samples with its target, for each pair of levels of two factors.
type Coverage struct {
	Rows         string      `json:"rows" doc:"The factor of the rows"`
	Columns      string      `json:"columns" doc:"The factor of the columns; that of the rows if the space has only one"`
	RowLevels    []string    `json:"row_levels" doc:"Beyond twelve levels, a page has eleven, and the rest are summed as (other). The first pages have those that are short, then the boosted ones, then those that the latest round shifts most, then the most frequent"`
	ColumnLevels []string    `json:"column_levels"`
	Cells        [][]Covered `json:"cells" doc:"By row, then by column"`
	Basis        string      `json:"basis" enum:"space,request" doc:"What the target is: the space's target distribution, or the scenarios that the campaign lists"`
	Sequence     uint64      `json:"sequence"`
	OtherRows    int         `json:"other_rows,omitempty" doc:"The number of levels in the row (other)"`
	OtherColumns int         `json:"other_columns,omitempty" doc:"The number of levels in the column (other)"`
	Pages        int         `json:"pages" doc:"The number of pages of levels"`
	Age
}

// Covered is a cell of a coverage map. It counts the samples of one pair of levels.
//
// Suppose that a pair's Target is 100, but the rounds have asked for only 80, because they boost other slices. If 60 of
// those are Made, 15 Pending and 5 abandoned (Short), then Remaining is 100 - 60 = 40.
type Covered struct {
	Target    int64   `json:"target" doc:"The pair's part of all requested training samples if no slice were boosted, estimated from 20,000 scenarios"`
	Made      int64   `json:"made" doc:"The committed training samples"`
	Remaining int64   `json:"remaining" doc:"target - made, or 0. Boosts and tilts leave a remainder on purpose; see short"`
	Ratio     float64 `json:"ratio" doc:"The pair's share of the samples so far, divided by its share of the target; 0 if the target has none"`
	Pending   int64   `json:"pending" doc:"The training samples that the rounds so far have asked for, and that are still to be generated. An estimate if the campaign has more than 20,000"`
	Short     int64   `json:"short" doc:"The training samples that the rounds have asked for, and that were abandoned. An estimate if the campaign has more than 20,000"`
}

// Coverage returns a campaign's coverage map.
func (c *Client) Coverage(ctx context.Context, campaign string, o CoverageOptions) (Coverage, error) {
	return get[Coverage](ctx, c, campaignPath(campaign, "coverage"),
		withOptional(url.Values{},
			"rows", o.Rows, "columns", o.Columns, "find", o.Find, "page", o.Page, "at_least", o.AtLeast))
}

// None is the value of [AccuracyOptions].Control or Exam that turns the default off.
const None = "-"

// AccuracyOptions selects accuracy curves.
type AccuracyOptions struct {
	Selection
	Control string `query:"control" example:"uniform" doc:"A campaign of the same space to compare with, or - for none. Default: the experiment's control, or else the space's only campaign with the strategy uniform"`
	Exam    string `query:"exam" example:"exam.eval" doc:"The evaluation set, or - for the outcomes that each campaign learns from. Default: a set on which both campaigns' newest models were evaluated, held out if possible"`

	PreferReal bool `query:"prefer_real" doc:"Chart only real examples, if the newest model, or one since the campaign's first round, has results on any. The verdict is not affected"`
	Latest     bool `query:"latest" doc:"Only the newest point of the whole space, and the control's counterpart. That is much cheaper for a long history"`
}

// Accuracy has the accuracy of a campaign's model versions, overall and by slice. The exam is the evaluation set on
// which they are measured, and the control is the campaign that they are compared with.
type Accuracy struct {
	// What is compared.
	Control string `json:"control,omitempty"`
	Exam    string `json:"exam,omitempty"`

	// The result of the comparison.
	Verdict    string      `json:"verdict,omitempty" doc:"The paired comparison of the newest sealed model versions over the whole space, as a sentence"`
	Conclusion string      `json:"conclusion,omitempty" enum:"better,worse,undecided" doc:"What the verdict shows about the campaign"`
	Metric     string      `json:"metric,omitempty" doc:"The figure that the verdict compares" example:"mean dice"`
	Runs       []PairedRun `json:"runs,omitempty" doc:"The verdict's figures for each training seed"`
	Compared   []string    `json:"compared,omitempty" doc:"The model versions that the verdict compares, as LINE@VERSION: the campaign's, then the control's"`
	ComparedOn string      `json:"compared_on,omitempty" doc:"The verdict's evaluation set; - for outcomes without a set"`
	Notes      []string    `json:"notes,omitempty" doc:"The evaluation set, what the verdict's interval covers, and caveats"`

	// The other choices for Control and Exam.
	Controls []string `json:"controls" doc:"Campaigns that can be the control; at most 50"`
	Exams    []string `json:"exams" doc:"Evaluation sets that can be the exam; at most 50"`

	// The curves. Model is the version that [SliceCurves].Real and Synthetic describe.
	Slices   []SliceCurves `json:"slices" doc:"Overall first; then the requested slice, or else up to twelve that the exam pins or the campaign has boosted"`
	Model    string        `json:"model,omitempty" doc:"The newest model version with outcomes on real examples, which real and synthetic refer to"`
	Sequence uint64        `json:"sequence"`
	Age
}

// PairedRun compares a campaign's model with its control's, for one training seed.
type PairedRun struct {
	Campaign string  `json:"campaign"`
	Value    float64 `json:"value"`
	Control  float64 `json:"control_value"`
	Gain     float64 `json:"gain" doc:"Positive if the campaign's model is the better one"`

	ControlCampaign string `json:"control_campaign,omitempty"`
	Model           string `json:"model,omitempty" doc:"LINE@VERSION"`
	ControlModel    string `json:"control_model,omitempty"`
}

// SliceCurves has the accuracy in one slice.
type SliceCurves struct {
	Name      string            `json:"name" example:"light=low ∧ glove=yes"`
	Slice     map[string]string `json:"slice"`
	Pinned    bool              `json:"pinned,omitempty" doc:"Whether the exam has samples drawn from this slice in particular"`
	Campaign  []AccuracyPoint   `json:"campaign" doc:"One point per model version, in the order of their training data"`
	Control   []AccuracyPoint   `json:"control,omitempty"`
	Real      *FailureRate      `json:"real,omitempty" doc:"The failures on real examples, of all evaluation sets"`
	Synthetic *FailureRate      `json:"synthetic,omitempty" doc:"The same model's failures on synthetic examples"`
}

// AccuracyPoint is the accuracy of one model version in one slice.
type AccuracyPoint struct {
	ModelLine    string  `json:"model_line,omitempty"`
	ModelVersion string  `json:"model_version"`
	EvalSet      string  `json:"eval_set,omitempty" doc:"The evaluation set. Omitted if the point counts all sets that the campaign learns from"`
	Origin       string  `json:"origin,omitempty" enum:"real,synthetic,mixed" doc:"The origin of the counted examples"`
	Round        int     `json:"round" doc:"The campaign's round when the version's first outcome was posted"`
	Samples      int64   `json:"samples" doc:"The training samples by then, an upper bound on its training data"`
	Rows         int64   `json:"rows" doc:"The number of outcomes"`
	Groups       int64   `json:"groups" doc:"Their groups. Outcomes within a group are not independent"`
	Examples     string  `json:"examples_hash,omitempty" doc:"Identifies the examples that the version was evaluated on. Only points with equal hashes show a trend"`
	Accuracy     float64 `json:"accuracy" doc:"From 0 to 1"`
	Lower        float64 `json:"lower" doc:"The lower end of the 95% confidence interval"`
	Upper        float64 `json:"upper"`
}

// FailureRate is the fraction of outcomes that failed, with its 95% confidence interval.
type FailureRate struct {
	Rows  int64   `json:"rows"`
	Rate  float64 `json:"rate"`
	Lower float64 `json:"lower"`
	Upper float64 `json:"upper"`
}

// Accuracy returns the accuracy of a campaign's models by version and slice, beside a control.
func (c *Client) Accuracy(ctx context.Context, campaign string, o AccuracyOptions) (Accuracy, error) {
	query := o.query("control", o.Control, "exam", o.Exam)
	if o.PreferReal {
		query.Set("prefer_real", "true")
	}
	if o.Latest {
		query.Set("latest", "true")
	}
	return get[Accuracy](ctx, c, campaignPath(campaign, "accuracy"), query)
}

// SampleFilter selects a page of a campaign's committed samples.
type SampleFilter struct {
	Selection
	Split string `query:"split" enum:"train,evaluation" doc:"Default: both"`
	Round int    `query:"round" minimum:"0" maximum:"1000000000" doc:"Default: all rounds"`
	After string `query:"after" maxLength:"128" doc:"The previous page's next"`
	Limit int    `query:"limit" minimum:"1" maximum:"200" default:"48"`

	WeakClass string `query:"weak_class" maxLength:"256" doc:"Only the extra samples that were made because a model was weak on this class"`
}

// SampleList is a page of samples, newest first. Samples that are committed meanwhile do not shift later pages.
type SampleList struct {
	Samples  []ListedSample `json:"samples"`
	Matching int64          `json:"matching" doc:"The number of samples that match the filter, on all pages"`
	Next     string         `json:"next,omitempty" doc:"The value of after for the next page; omitted on the last"`
	Sequence uint64         `json:"sequence"`
}

// ListedSample is a committed sample.
type ListedSample struct {
	Sample    string            `json:"sample" example:"r3-t2-i17-a0"`
	Digest    loop.Digest       `json:"digest"`
	Round     int               `json:"round"`
	Split     string            `json:"split" enum:"train,evaluation"`
	Levels    map[string]string `json:"levels" doc:"The level or bin of each factor"`
	Worker    string            `json:"worker"`
	Committed string            `json:"committed_at" format:"date-time"`
}

// ListSamples returns a page of a campaign's committed samples.
func (c *Client) ListSamples(ctx context.Context, campaign string, f SampleFilter) (SampleList, error) {
	return get[SampleList](ctx, c, campaignPath(campaign, "samples"),
		f.query("split", f.Split, "round", f.Round, "after", f.After, "limit", f.Limit, "weak_class", f.WeakClass))
}

// SamplePreview describes a sample's contents for display.
type SamplePreview struct {
	Image   *PreviewImage `json:"image,omitempty" doc:"The image that the thumbnail shows. Omitted if there is none"`
	Class   string        `json:"class,omitempty" doc:"The class in the sample's class file"`
	Objects []ObjectCount `json:"objects,omitempty" doc:"The annotated objects, by class; at most 50 classes"`
	Files   []PreviewFile `json:"files"`
	Problem string        `json:"problem,omitempty" doc:"Why the image or its labels cannot be shown"`
}

// PreviewImage describes an image.
type PreviewImage struct {
	Member string `json:"member" example:"image.png"`
	Width  int    `json:"width"`
	Height int    `json:"height"`
	Bits   int    `json:"bits" enum:"8,16" doc:"Bits per channel"`
	Low    int    `json:"low,omitempty" doc:"The lowest value of a 16-bit image"`
	High   int    `json:"high,omitempty" doc:"Its highest value"`
	Frames int    `json:"frames,omitempty" doc:"The number of frames or slices, if the member is a clip or a volume"`
	Window int    `json:"window,omitempty" doc:"The default window of a CT, whose values are Hounsfield units plus 1024"`
	Level  int    `json:"level,omitempty" doc:"The centre of that window"`
}

// ObjectCount counts the objects of one class in an image.
type ObjectCount struct {
	Class  string `json:"class"`
	Count  int    `json:"count"`
	Colour string `json:"colour" example:"#ff8037" doc:"The colour of the class in thumbnails"`
}

// PreviewFile is a member of a sample.
type PreviewFile struct {
	Member    string        `json:"member" example:"text.txt"`
	Bytes     int           `json:"bytes"`
	Text      string        `json:"text,omitempty" doc:"The contents, if they are text. The files of a sample share 16 KiB"`
	Turns     []PreviewTurn `json:"turns,omitempty" doc:"The messages, in place of text, if the file is a conversation"`
	Truncated bool          `json:"truncated,omitempty" doc:"Whether text or turns are only the beginning"`
	Clip      bool          `json:"clip,omitempty" doc:"Whether the file is a clip, which GET /v1/samples/{digest}/clip serves"`
}

// PreviewTurn is one message of a conversation.
type PreviewTurn struct {
	Role string `json:"role" example:"user"`
	Text string `json:"text"`
}

// PreviewSample describes a committed sample's image and text. If campaign is set, the sample may also be a rejected
// attempt that this campaign kept for review.
func (c *Client) PreviewSample(ctx context.Context, digest loop.Digest, campaign string) (SamplePreview, error) {
	return get[SamplePreview](ctx, c, v1Path("samples", digest.String(), "preview"),
		withOptional(url.Values{}, "campaign", campaign))
}

// FullSize is the [ThumbnailOptions] Size at which an image keeps all its pixels.
const FullSize = 65536

// ThumbnailOptions says how to draw a thumbnail.
type ThumbnailOptions struct {
	Campaign string `query:"campaign" doc:"Also look among the rejected attempts that this campaign kept for review"`
	Size     int    `query:"size" minimum:"16" maximum:"65536" default:"256" doc:"The longer side, in pixels. Smaller images keep their size"`
	Labels   string `query:"labels" enum:"on,off" default:"on" doc:"Whether boxes, keypoints and masks are drawn"`
	Window   int    `query:"window" minimum:"0" maximum:"65536" doc:"For a 16-bit image: the width of the range of values that is shown from black to white. Default: the image's own range"`
	Level    int    `query:"level" minimum:"0" maximum:"65535" doc:"The centre of that range"`
	Missed   string `query:"missed" maxLength:"4096" example:"bolt:0,nut:3" doc:"Objects to draw in red, as CLASS:N, where N is the position among the sample's objects. The others are drawn in white. Ignored unless the sample has all of them"`
	Frame    int    `query:"frame" minimum:"0" maximum:"1000000" doc:"For a sample without an image: the frame of its clip or the slice of its volume, from 1. Default: the middle one"`
}

// Values encodes the options as the route's query.
func (o ThumbnailOptions) Values() url.Values {
	return withOptional(url.Values{}, "campaign", o.Campaign, "size", o.Size, "labels", o.Labels, "window", o.Window,
		"level", o.Level, "missed", o.Missed, "frame", o.Frame)
}
