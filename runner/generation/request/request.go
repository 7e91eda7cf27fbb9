package request

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"

	"hone/api/spec"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
	spaces "hone/loop/space"
)

// This file turns a request for samples into a campaign document. A plain request lists its slices and counts under
// the key "make", and takes one round. A tilted request has one slice, and takes several rounds: the scores of each
// round's samples shift (tilt) the distribution of the next round towards the levels that score well.
//
// The scores come from a gate (TiltBy), such as likeness, which compares samples with real images, or from an encoder.
// A search is extra samples that come first, and serve only to find the tilt.

// Request is a campaign that generates the requested samples without a training job: in one round, or in several that a
// gate's scores tilt.
type Request struct {
	Space    *loop.Space
	Campaign loop.Campaign
	// Document is the campaign document to submit; see [Request.Is].
	Document []byte
	// From is the dataset whose distribution the first round repeats, or "".
	From string
}

// Options are a request's settings other than the scenarios. Only Generator is required; the server has defaults for
// the rest.
type Options struct {
	// Name is the campaign's name. If empty, it is derived from the request's content, so that repeating a request
	// finds the same campaign.
	Name      string
	Generator string
	// Settings are the generator's settings.
	Settings loop.Settings
	Seed     *uint64
	Gates    []string
	// GateSetups holds the gates' parameters.
	GateSetups loop.GateSetups
	// FalseRejections, QuotaBy and UnitSize become the document's keys false_rejections, quota_by and unit_size.
	FalseRejections float64
	QuotaBy         string
	UnitSize        int
	// Block is as in a campaign document.
	Block string
	// TiltBy is as in a campaign document. It needs a single entry of samples, whose slice becomes the key "hold".
	TiltBy string
	// Encoder names a pretrained model whose sample scores the caller posts, under the campaign's only model line.
	Encoder string
	// Search is the number of samples that only find the tilt, before the requested ones. It needs TiltBy.
	Search uint64
	// Variant goes only into the derived name. It tells apart requests that have the same document.
	Variant string
	// Priority and Deadline are as in a campaign document. They do not affect the derived name.
	Priority, Deadline string
	// Origin, if set, gives the first round its distribution. It needs a single entry of samples, without a slice.
	Origin *Origin
}

// document is a campaign's document, in JSON.
type document struct {
	Name            string        `json:"name"`
	Space           string        `json:"space"`
	Generator       string        `json:"generator"`
	Settings        loop.Settings `json:"settings,omitempty"`
	Seed            *uint64       `json:"seed,omitempty"`
	Make            []makeEntry   `json:"make,omitempty"`
	Gates           []any         `json:"gates,omitempty"`
	FalseRejections float64       `json:"false_rejections,omitempty"`
	QuotaBy         string        `json:"quota_by,omitempty"`
	UnitSize        int           `json:"unit_size,omitempty"`
	Block           string        `json:"block,omitempty"`
	Priority        string        `json:"priority,omitempty"`
	Deadline        string        `json:"deadline,omitempty"`

	TiltBy       string            `json:"tilt_by,omitempty"`
	Hold         map[string]string `json:"hold,omitempty"`
	Samples      uint64            `json:"samples,omitempty"`
	Rounds       int               `json:"rounds,omitempty"`
	FirstSamples uint64            `json:"first_samples,omitempty"`

	LearnFrom []map[string]string `json:"learn_from,omitempty"`
	Search    search              `json:"search,omitzero"`
	inherited
}

type search struct {
	Samples uint64 `json:"samples"`
}

type makeEntry struct {
	Where map[string]string `json:"where,omitempty"`
	Count uint64            `json:"count"`
}

// A tilted request has growing rounds, because the first is not tilted, and early scores improve all later rounds. The
// first has a twentieth of the samples, but at least minFirstSamples. There are only as many rounds as can each be as
// large as the first:
//
//	samples   first round, rounds   the same for likeness
//	    200   100, 2                 40, 5
//	    600   100, 6                 60, 8
//	 10,000   500, 8                500, 8
const (
	// tiltedRounds is the most rounds of a tilted request.
	tiltedRounds = 8
	// minFirstSamples is the size of first round that the statistical test of the scores needs.
	minFirstSamples = 100
	// minLikenessSamples is the minimum in a small request for likeness, which has several scores per sample.
	minLikenessSamples = 40
	// MinTilted is the fewest samples of a tilted request.
	MinTilted = 2 * minFirstSamples
	// MinSearch is the fewest samples of a search.
	MinSearch = minFirstSamples
	// roundsAfterSearch is the most rounds that follow a search. The tilt changes little after one, so few suffice.
	roundsAfterSearch = 2
)

// New builds a request for the given number of samples in each slice. It returns a *loop.Error for anything that the
// server would reject.
//
// With TiltBy, the caller must pass exactly one entry, which has at least MinTilted samples unless there is a search.
func New(space *loop.Space, samples []spaces.Request, o Options) (*Request, error) {
	if len(samples) > spaces.MaxRequests {
		return nil, invalid.TooMany("--scenarios", len(samples), "different scenarios", spaces.MaxRequests).
			WithRemedy("split the list")
	}

	doc := document{
		Name:            o.Name,
		Space:           space.Name,
		Generator:       o.Generator,
		Settings:        o.Settings,
		Seed:            o.Seed,
		FalseRejections: o.FalseRejections,
		QuotaBy:         o.QuotaBy,
		UnitSize:        o.UnitSize,
		Block:           o.Block,
	}

	for _, name := range o.Gates {
		if setup, ok := o.GateSetups[name]; ok {
			doc.Gates = append(doc.Gates, map[string]json.RawMessage{name: setup.Parameters})
		} else {
			doc.Gates = append(doc.Gates, name)
		}
	}

	doc.Make = lists.Map(samples, func(s spaces.Request) makeEntry {
		return makeEntry{spaces.NamesWithValues(space, s.Slice, s.Values), s.Count}
	})

	// A tilted request holds its one slice fixed, instead of listing it.
	if o.TiltBy != "" {
		doc.TiltBy = o.TiltBy
		doc.Hold = doc.Make[0].Where
		doc.Samples = doc.Make[0].Count
		doc.Make = nil
		doc.planRounds(max(minFirstSamples, doc.Samples/20))
	}

	r := &Request{Space: space}
	if o.Origin != nil {
		doc.repeat(o.Origin, samples[0].Count)
		r.From = o.Origin.Dataset
		o.Variant += r.From
	}

	// A search takes the place of the small first round.
	if o.Search > 0 {
		doc.Search.Samples = o.Search
		doc.FirstSamples = 0
		doc.Rounds = max(1, min(doc.Rounds, roundsAfterSearch))
	}

	if o.Encoder != "" {
		if err := doc.learnFromEncoder(o.Encoder, space, o.Variant); err != nil {
			return nil, err
		}
	}

	var err error
	if doc.Name == "" {
		doc.Name, err = deriveName(&doc, space, o.Variant)
		if err != nil {
			return nil, err
		}
	}

	// Shrink the first round of a small request for likeness. This comes after the name is derived, so that a request
	// that an earlier release began keeps its name. The round gets a tenth of the samples, within the two limits.
	isSmall := doc.FirstSamples == minFirstSamples // up to about 2,000 samples, and no search
	if isSmall && doc.TiltBy == loop.LikenessGate {
		doc.planRounds(min(minFirstSamples, max(minLikenessSamples, doc.Samples/10)))
	}

	// These too are set after the name is derived, so that changing them finds the same campaign.
	doc.Priority = o.Priority
	doc.Deadline = o.Deadline
	r.Document, err = json.Marshal(&doc)
	if err != nil {
		return nil, err
	}

	r.Campaign, err = spec.ParseCampaign(r.Document, func(string) (*loop.Space, error) { return space, nil })

	// The document is generated, so omit its line and column from the error.
	if fieldErr, ok := invalid.As(err); ok {
		return nil, fieldErr
	}
	return r, err
}

// BlockText returns [loop.Campaign.Block] as a document writes it, or "" without blocks.
func BlockText(size int) string {
	if size == spaces.BlockAuto {
		return "auto"
	}
	return humanize.Optional("%d", size)
}

// planRounds sets the size of the first round, and the number of rounds that follows from it.
func (d *document) planRounds(firstSamples uint64) {
	d.FirstSamples = firstSamples
	d.Rounds = int(min(tiltedRounds, d.Samples/firstSamples))
}

// Is reports whether a campaign document is the request's. It ignores the keys that New may set after deriving the
// name, in which two requests for the same campaign can therefore differ.
func (r *Request) Is(text string) bool {
	var requested, existing map[string]json.RawMessage
	if json.Unmarshal(r.Document, &requested) != nil || json.Unmarshal([]byte(text), &existing) != nil {
		return false
	}
	for _, key := range []string{"priority", "deadline", "rounds", "first_samples"} {
		delete(requested, key)
		delete(existing, key)
	}
	return maps.EqualFunc(requested, existing, func(a, b json.RawMessage) bool { return string(a) == string(b) })
}

// deriveName derives a campaign name from a hash of the document, the space's version and [Options.Variant].
func deriveName(d *document, space *loop.Space, variant string) (string, error) {
	content, err := json.Marshal(d)
	if err != nil {
		return "", err
	}
	sum := sha256.Sum256(fmt.Appendf(content, "%d%s", space.Version, variant))
	return fmt.Sprintf("make-%.40s-%s", space.Name, hex.EncodeToString(sum[:5])), nil
}

// encoderLinePrefix starts the name of the model line that has an encoder's scores.
const encoderLinePrefix = "encoder-"

// learnFromEncoder makes the campaign learn from an encoder's scores. They are posted under a model line, whose name
// is a hash of the campaign's name and the encoder, so that no other campaign or encoder shares it.
func (d *document) learnFromEncoder(encoder string, space *loop.Space, variant string) error {
	name, err := deriveName(d, space, variant)
	if err != nil {
		return err
	}

	sum := sha256.Sum256([]byte(cmp.Or(d.Name, name) + " " + encoder))
	d.LearnFrom = []map[string]string{{"model_line": encoderLinePrefix + hex.EncodeToString(sum[:5])}}
	return nil
}

// Describe summarises the request for the user.
func (r *Request) Describe() string {
	var subject string
	switch c := &r.Campaign; len(c.Make) {
	case 0: // a tilted request
		subject = fmt.Sprintf("%s, in %d rounds, favouring what scores high in %s", r.Space.Describe(c.Hold), c.Rounds, c.TiltBy)
		if c.SearchRounds > 0 {
			subject = fmt.Sprintf("%s, favouring what scores high in %s, after a search with %s more",
				r.Space.Describe(c.Hold), c.TiltBy, humanize.Thousands(c.SearchSamples))
		}
	case 1:
		subject = spaces.DescribeWithValues(r.Space, c.Make[0].Slice, c.Make[0].Values)
	default:
		subject = humanize.Thousands(len(c.Make)) + " scenarios"
	}

	if r.From != "" {
		subject = "the distribution of " + r.From + humanize.Optional(", further favouring what scores high in %s", r.Campaign.TiltBy)
	}

	generator := r.Campaign.PinnedGenerator()
	if len(r.Campaign.Settings) > 0 {
		generator += " with " + r.Campaign.Settings.String()
	}
	samples := r.Campaign.Samples - r.Campaign.SearchSamples
	return fmt.Sprintf("%s of %s, from space %s, by generator %s, gates: %s",
		humanize.Count(samples, "sample"), subject,
		r.Space.Name, generator, cmp.Or(humanize.List(r.Campaign.Gates), "none"))
}
