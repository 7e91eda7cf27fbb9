package ingest

import (
	"cmp"
	"fmt"
	"math"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
	"hone/loop"
	"hone/loop/aggregate"
	"hone/loop/evidence"
	"hone/loop/space"
)

// This file handles observations: rows that say how often each scenario occurs in deployment. A row is one observed
// thing, a combination of levels with its count, or a single factor's level with its count (a marginal count).
//
// Observations reuse the types of outcomes: a row is a loop.Outcome with Observed set, and Post.Run holds the source,
// such as a camera.

// ObservationsPath is where observations are posted.
const ObservationsPath = "/v1/observations"

const (
	// defaultSource is the source of observations that name none.
	defaultSource = "deployment"
	// maxNewValue bounds the length of a value that matches no level of the space, in bytes.
	maxNewValue = 200
	// maxClockSkew is how far the client's clock may be ahead.
	maxClockSkew = 5 * time.Minute
)

// registerObservations adds POST /v1/observations.
func (in *Ingest) registerObservations(server huma.API) {
	row := rowSchema[api.ObservationRow](server, loop.ObservationColumns)
	weight := &huma.Param{
		Name:        "weight",
		In:          "query",
		Description: "The sampling weight of each observation: 10 if one frame in ten was kept",
		Example:     10,
		Schema:      &huma.Schema{Type: huma.TypeNumber},
	}
	in.addRoute(server, &huma.Operation{
		OperationID: "post-observations",
		Path:        ObservationsPath,
		Summary:     "Post observations",
		Description: "Stores observations from deployment, and responds when they are durable: a row per observed thing, or per combination with its count, or per factor and level with its count. " +
			"A value that the space has no level for is kept, as a new value. A post counts whole or not at all. " +
			"A source posts each window once: an identical post is a duplicate, and a different one is rejected unless it has its own key.",
		Tags: []string{"Observations"},
		Parameters: []*huma.Param{
			parameter("space", "The space whose factors the rows name", "shapes", true),
			parameter("source", "The source of the observations. Defaults to "+defaultSource, "camera-7", false),
			parameter("from", "The start of the observation window: a day, or a time with its zone. Defaults to until",
				"2026-12-01", false),
			parameter("until", "The end of the window; a day is inclusive. Defaults to now", "2026-12-07", false),
			weight,
			keyParameter("space and source"),
		},
		RequestBody: in.requestBody(row, `{"scenario":{"light":"low","pose":null},"count":812}`,
			"light,pose,count\nlow,,812\n"),
	}, in.handleObservations)
}

// handleObservations handles a post of observations.
func (in *Ingest) handleObservations(c huma.Context) (*api.Posted, error) {
	post, observed, problem := readObserved(c, time.Now())
	if problem != nil {
		return nil, problem
	}

	posted, err := in.processPost(c, post, func(space *loop.Space) (*builder, *api.Problem) {
		b := newBuilderOf(loop.ObservationColumns, space, nil, &validationErrors{limit: in.MaxErrors}, in.MaxRows)
		b.observationDefaults = observed
		b.hasWindow = c.Query("from") != "" || c.Query("until") != ""
		b.marginalCounts = make([]int64, len(space.Factors))
		return b, nil
	})
	if err == nil {
		return posted, nil
	}

	// The log rejects a key that is reused with another body. If ingest derived that key from the window, the client
	// never sent it, so report the conflict in terms of the window.
	rejection := api.ProblemFrom(err)
	isKeyConflict := rejection.Status == http.StatusUnprocessableEntity &&
		len(rejection.Errors) == 1 && rejection.Errors[0].Location == "Idempotency-Key"
	if isKeyConflict && strings.HasPrefix(post.Key, windowKeyPrefix) {
		return nil, api.NewProblem(http.StatusConflict,
			fmt.Sprintf("source %q has posted something else for this window; nothing was counted: "+
				"post additional observations under another source, or with an Idempotency-Key", post.Run))
	}
	return posted, err
}

// windowKeyPrefix is the prefix of the key assigned to a post that has a time window but no key.
const windowKeyPrefix = reservedKeyPrefix + "window:"

// readObserved parses the parameters shared by all rows of a post of observations. The observation that it returns has
// the defaults from which each row starts.
func readObserved(c huma.Context, now time.Time) (*loop.Post, *loop.Observation, *api.Problem) {
	errs := &validationErrors{limit: 20}
	post := &loop.Post{Space: c.Query("space"), Run: c.Query("source"), Key: c.Header("Idempotency-Key")}
	observed := &loop.Observation{Count: 1, Weight: 1}
	checkCommonParameters(post, errs, "query.source")
	post.Run = cmp.Or(post.Run, defaultSource)

	if text := c.Query("weight"); text != "" {
		w, err := strconv.ParseFloat(text, 64)
		if err != nil || !(w > 0 && w <= loop.MaxObservedWeight) {
			errs.add("query.weight", text, "%s is not a valid weight (more than 0, at most %v)",
				quote(text), float64(loop.MaxObservedWeight))
		}
		observed.Weight = w
	}

	// The time window ends now by default, and is an instant unless it has a start.
	readBound := func(name string, fallback time.Time) time.Time {
		text := c.Query(name)
		if text == "" {
			return fallback
		}
		at, ok := parseWindowBound(text, name == "until")
		if !ok {
			errs.add("query."+name, text,
				"%s is neither a day (2026-12-01) nor a time with its zone (2026-12-01T08:00:00Z)", quote(text))
		}
		return at
	}
	until := readBound("until", now)
	from := readBound("from", time.Time{})
	if from.IsZero() {
		from = until
	}

	switch {
	case len(errs.list) > 0: // the bounds may be invalid
	case from.After(now.Add(maxClockSkew)):
		errs.add("query.from", c.Query("from"), "the window lies in the future: by the server's clock it is %s%s",
			now.UTC().Format(time.RFC3339), zoneRemedy(c.Query("from")))
	case from.After(until):
		errs.add("query.from", c.Query("from"), "the window begins after it ends")
	case until.After(now.Add(24 * time.Hour)): // allows today's date in UTC, which means the end of the day
		errs.add("query.until", c.Query("until"), "the window ends in the future: by the server's clock it is %s%s",
			now.UTC().Format(time.RFC3339), zoneRemedy(c.Query("until")))
	}

	rejectUnknownParameters(c, errs, "space", "source", "from", "until", "weight")
	if p := errs.problem(); p != nil {
		return nil, nil, p
	}

	observed.From = from.UnixMicro()
	observed.Until = until.UnixMicro()

	// An explicit window serves as the idempotency key, so that a source's report for that window counts once.
	if post.Key == "" && (c.Query("from") != "" || c.Query("until") != "") {
		post.Key = windowKeyPrefix + c.Query("from") + "/" + c.Query("until")
	}
	return post, observed, nil
}

// zoneSuffix matches a time of day that ends with its zone.
var zoneSuffix = regexp.MustCompile(`:[\d.,]+(Z|[+-][\d:]+)$`)

// zoneRemedy continues the message about a day or a time that lies in the future. It is "" if the text has a zone.
func zoneRemedy(text string) string {
	if zoneSuffix.MatchString(text) {
		return ""
	}
	return " (a day or a time without a zone is read as UTC: " +
		"if it is local, write the time with its offset, as in 2026-12-01T08:00:00+09:00)"
}

// parseWindowBound parses a timestamp or a UTC date. If isEnd is set, a date means the end of that day.
func parseWindowBound(text string, isEnd bool) (time.Time, bool) {
	if day, err := time.Parse(time.DateOnly, text); err == nil {
		if isEnd {
			day = day.AddDate(0, 0, 1)
		}
		return day, true
	}
	at, err := time.Parse(time.RFC3339, text)
	return at, err == nil && at.Year() >= 1970
}

// setObservedAt gives the draft its own time window: an instant or a day.
func (b *builder) setObservedAt(text string) {
	at, isDate, ok := parseRowTime(text)
	switch {
	case !ok:
		b.addError(observedAtColumn, text, "%s is neither a day (2026-12-01) nor a time (2026-12-01T08:00:00Z)",
			quote(text))
	case at.After(time.Now().Add(maxClockSkew)):
		b.addError(observedAtColumn, text, "%s lies in the future%s", quote(text), zoneRemedy(text))
	default:
		// The column's setter takes microseconds, and sets both Observed.From and Observed.Until.
		b.columns[observedAtIndex].Set(&b.draft.out, loop.OutcomeValue{Number: float64(at.UnixMicro()), Known: true})
		if isDate {
			b.draft.out.Observed.Until = at.AddDate(0, 0, 1).UnixMicro()
		}
	}
}

// yearFirstDate matches a date with other separators than ISO 8601 has, as in 2026/12/1 and EXIF's 2026:12:01.
var yearFirstDate = regexp.MustCompile(`^(\d{4})[/.:](\d\d?)[/.:](\d\d?)`)

// timeLayouts are the forms of a row's time, with a space in place of the T of ISO 8601.
var timeLayouts = []string{
	"2006-1-2",
	"2006-1-2 15:04:05Z07:00",
	"2006-1-2 15:04:05",
	"2006-1-2 15:04:05Z07",
	"2006-1-2 15:04:05Z0700",
	"2006-1-2 15:04:05 Z0700",
	"2006-1-2 15:04:05 Z07:00",
	"2006-1-2 15:04",
	"2006-1-2 15:04Z07:00",
	"20060102",
	"20060102 150405",
	"20060102 150405Z0700",
}

// parseRowTime parses a row's time in the formats that tables use; isDate reports that it has no time of day.
func parseRowTime(text string) (at time.Time, isDate, ok bool) {
	text = strings.TrimSuffix(strings.TrimSpace(text), " UTC")
	text = strings.Replace(text, "T", " ", 1)
	if yearFirstDate.MatchString(text) {
		text = yearFirstDate.ReplaceAllString(text, "$1-$2-$3")
	}

	for _, layout := range timeLayouts {
		if at, err := time.Parse(layout, text); err == nil && at.Year() >= 1970 {
			return at, !strings.Contains(layout, " "), true
		}
	}
	return time.Time{}, false, false
}

// examplesAsObservations converts the outcomes on real examples into observations. An example of an evaluation set
// counts once, however many models are evaluated on it.
func (b *builder) examplesAsObservations(evalSet string, now time.Time) (observations []loop.Outcome) {
	if b.observedBy == "" { // the post does not say that its examples represent deployment
		return nil
	}

	for i := range b.outcomes {
		if o := &b.outcomes[i]; isRealExample(o) {
			from, until := observedWindow(o, now)
			observations = append(observations, loop.Outcome{
				Example:  o.Example,
				Group:    observedGroup(evalSet, o),
				Scenario: o.Scenario,
				Values:   o.Values,
				Observed: &loop.Observation{
					Count:     1,
					Weight:    1,
					From:      from,
					Until:     until,
					NewValues: o.NewValues,
				},
			})
		}
	}
	return observations
}

// observedWindow returns the window of an outcome's observation. That of a dated outcome lasts one microsecond, by
// which the view _observations recognises it.
func observedWindow(o *loop.Outcome, now time.Time) (from, until int64) {
	if o.CapturedAt == 0 {
		return now.UnixMicro(), now.UnixMicro()
	}
	from = min(o.CapturedAt, now.UnixMicro()) // a local date may be ahead of UTC
	return from, from + 1
}

func isRealExample(o *loop.Outcome) bool {
	return o.Origin == evidence.Real && !aggregate.IsTotal(o.Example)
}

// observedGroup returns the group of an outcome's observation. Names are unique only within an evaluation set, a day
// and a source: "field 2026-12-01 camera-7/clip3". Erasures derive the same text in SQL.
func observedGroup(evalSet string, o *loop.Outcome) string {
	scope := evalSet
	if o.CapturedAt != 0 {
		scope += " " + time.UnixMicro(o.CapturedAt).UTC().Format(time.DateOnly)
	}
	if o.CapturedBy != "" {
		scope += " " + strings.ReplaceAll(o.CapturedBy, "/", " ")
	}

	if scope == "" {
		return o.Group
	}
	return scope + "/" + o.Group
}

// endObservation validates the draft and, if it is valid, keeps it as an observation.
func (b *builder) endObservation() {
	d := &b.draft
	observation := *b.observationDefaults
	d.out.Observed = &observation
	b.copyNonNumeric()
	b.checkTexts()
	d.out.Group = cmp.Or(d.out.Group, d.out.Example) // the rows of a group, or else of an example, are one thing

	if count := d.raw[countIndex]; count.Known {
		if !(count.Number >= 0 && count.Number <= loop.MaxCount && count.Number == math.Trunc(count.Number)) {
			b.addError(countColumn, jsonSafe(count.Number), "%v is not a count (a whole number from 0 to %d)",
				count.Number, int64(loop.MaxCount))
			return
		}
		b.columns[countIndex].Set(&d.out, count)
		b.hasCount = true
	} else if b.firstUncounted == 0 { // lines count from 1
		b.firstUncounted = d.line
	}

	if at := d.raw[observedAtIndex].Text; at != "" {
		b.setObservedAt(at)
	} else {
		b.undated++
		b.firstUndated = cmp.Or(b.firstUndated, d.line)
	}

	b.setMarginalLevel()

	if d.out.Observed.Count == 0 { // tools list levels that never occurred; ignore the row's levels
		for f := range d.codes {
			d.codes[f] = space.Unknown
		}
		copy(d.values, b.noValues)
		d.hasValues = false
		d.newValues = nil
	}

	b.inferAbsent()
	d.out.Observed.NewValues = b.encodeNewValues()

	b.uncharged += observationBytes
	b.appendRow()
}

// undatedWarning returns a warning if some observations have a time, and the others get that of the post by default.
// Such a row may be no observation, but a line of units or a total.
func (b *builder) undatedWarning() string {
	if b.hasWindow || b.undated == 0 || b.undated == len(b.outcomes) {
		return ""
	}
	return fmt.Sprintf("%d of %d rows have no %s, and count as observed now; the first is row %d. "+
		"Give such rows a time, or remove them if they are no observations.",
		b.undated, len(b.outcomes), observedAtColumn, b.firstUndated)
}

// setMarginalLevel handles a draft that gives one factor in the columns factor and level. Its count is then a marginal
// count of that factor.
func (b *builder) setMarginalLevel() {
	d := &b.draft
	factor := d.raw[factorIndex]
	level := d.raw[levelIndex]
	f, isFactor := b.factors[factor.Text]
	switch {
	case !factor.Known && level.Known:
		b.addError(levelColumn, level.Text, "a level without its factor")
	case !factor.Known: // an ordinary row
	case !isFactor:
		if b.invalidateAndCanList() { // build the suggestion only if the error will be listed
			b.addError(factorColumn, factor.Text, "%s is not a factor of space %q%s",
				quote(factor.Text), b.space.Name, suggest(factor.Text, b.factorNames))
		}
	case d.codes[f] != space.Unknown || d.newValues != nil:
		b.addError(factorColumn, factor.Text, "the row sets %s twice", factor.Text)
	default:
		if level.Known {
			b.setLevel(f, level.Text)
		}
		b.marginalCounts[f] += d.out.Observed.Count
	}
}

// checkCounts rejects a post in which only some rows have a count, because the weight of the others is unknown. It also
// rejects inconsistent marginal counts: every factor's counts must have the same sum, or for a conditional factor at
// most that sum.
func (b *builder) checkCounts() {
	if len(b.errs.list) > 0 {
		return // an invalid count may be the cause
	}

	if b.hasCount && b.firstUncounted > 0 {
		b.errs.add(location(b.firstUncounted, countColumn), nil,
			"missing, but other rows have a count (give a count, or omit the row)")
		return
	}

	// Compare each factor's sum with that of the first unconditional factor that has marginal counts.
	first := -1
	for f, n := range b.marginalCounts {
		if n > 0 && b.space.Factors[f].When == nil {
			first = f
			break
		}
	}
	if first < 0 {
		return
	}

	total := b.marginalCounts[first]

	for f, n := range b.marginalCounts {
		isConditional := b.space.Factors[f].When != nil
		if n == 0 || n == total || (isConditional && n < total) {
			continue
		}
		b.errs.add("column "+countColumn, nil,
			"the counts of %s sum to %d, and those of %s to %d (both must count the same things: add a row with the level unknown for the rest)",
			b.factorNames[first], total, b.factorNames[f], n)
	}
}
