package web

import (
	"fmt"
	"html/template"
	"math"
	"net/url"
	"reflect"
	"regexp"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"hone/analytics/verdicts"
	"hone/analytics/verdicts/promotion"
	"hone/api"
	"hone/internal/humanize"
	"hone/loop"
	"hone/loop/statistics"
	"hone/server/report/describe"
)

// functions are the functions of all templates. Those that format a number take any numeric type, or a pointer to one.
var functions = template.FuncMap{
	"count":    numeric(count),
	"compact":  numeric(compact),
	"rate":     numeric(rate),
	"percent":  numeric(percent),
	"money":    numeric(money),
	"bytes":    numeric(func(x float64) string { return humanize.Size(int64(x)) }),
	"seconds":  numeric(humanize.Seconds),
	"accuracy": numeric(humanize.Percent),
	"origin":   verdicts.OriginText,
	"failed":   humanize.FailureRate,
	"amount":   numeric(new(loop.Price).Amount),
	"examples": examplesURL,
	"failures": failuresURL,
	"duration": duration,
	"ratio":    func(part, whole any) float64 { return number(part) / number(whole) },
	"rejection": func(rejected, committed any) float64 {
		return number(rejected) / (number(rejected) + number(committed))
	},
	"units":     func(micros any) float64 { return number(micros) / 1e6 },
	"gibibytes": numeric(gibibytes),
	"fraction":  numeric(func(x float64) string { return strconv.FormatFloat(x, 'f', 2, 64) }),
	"capital":   capitalise,
	"plural":    func(n any, noun string) string { return plural(number(n), noun) },
	"message":   messageHTML,
	"when":      timeHTML,
	"bar":       func(fraction any, tone string) template.HTML { return bar(number(fraction), tone) },
	"icon":      icon,
	"sentence":  sentence,
	"segment":   url.PathEscape,
	"static":    staticURL,
	"command":   command,
	"join":      strings.Join,
	"badge":     func(text, tone string) badge { return badge{text, tone} },
	"empty":     newEmptyState,
	"shift":     shiftSVG,
	"interval":  intervalSVG,
	"tick":      numeric(func(x float64) string { return strings.TrimSuffix(rate(x), ".0") }),
	"few":       joinAbbreviated,
	"dataset":   datasetURL,
	"history":   historyURL,

	"figureValue":    func(f *api.ModelFigure) string { return promotion.Format(f.Metric, f.Value) },
	"figureInterval": formatInterval,
	"figureBasis":    describeBasis,
	"version":        func(model string) string { return model[strings.LastIndex(model, "@")+1:] },
	"points":         func(share float64) string { return fmt.Sprintf("%+.1f", 100*share) },

	"alertChange":    func(a api.Alert) string { return describe.AlertChange(&a) },
	"firstSentence":  describe.FirstSentence,
	"laterSentences": func(text string) string { return strings.TrimSpace(text[len(describe.FirstSentence(text)):]) },
}

// missing stands for a number that is unknown or undefined.
const missing = "–"

// number converts any number. A nil pointer becomes NaN.
func number(value any) float64 {
	v := reflect.Indirect(reflect.ValueOf(value))
	switch {
	case v.CanInt():
		return float64(v.Int())
	case v.CanUint():
		return float64(v.Uint())
	case v.CanFloat():
		return v.Float()
	}
	return math.NaN()
}

// numeric adapts a formatter for templates: it accepts any number, and shows NaN and infinities as [missing].
func numeric(format func(float64) string) func(any) string {
	return func(value any) string {
		if x := number(value); statistics.Finite(x) {
			return format(x)
		}
		return missing
	}
}

// count formats 12345 as 12,345.
func count(x float64) string { return humanize.Thousands(int64(math.Round(x))) }

// compact formats 12345 as 12.3k.
func compact(x float64) string {
	if math.Abs(x) < 10_000 {
		return count(x)
	}

	// Divide by 1000 until three digits remain, even after rounding. unit indexes the suffixes.
	unit := 0
	for x /= 1000; math.Abs(x) >= 999.5 && unit < 3; x /= 1000 {
		unit++
	}
	return strconv.FormatFloat(x, 'g', 3, 64) + "kMBT"[unit:unit+1]
}

// rate formats a number with no decimal from 100 on, one from 1 on, and two below that. Here and below, a limit such as
// 99.95 is the least value that rounds to the next range.
func rate(x float64) string {
	switch {
	case x == 0 || x >= 99.95:
		return count(x)
	case x >= 0.995:
		return strconv.FormatFloat(x, 'f', 1, 64)
	case x >= 0.005:
		return strconv.FormatFloat(x, 'f', 2, 64)
	}
	return "<0.01"
}

// percent formats a fraction as a percentage, with a decimal below 10% and above 99%. A value between 0 and 1 is never
// shown as 0% or 100%.
func percent(x float64) string {
	p := 100 * x
	switch {
	case p > 0 && p < 0.05:
		return "<0.1%"
	case p > 99.9 && p < 100:
		return "99.9%"
	case p > 0 && p < 9.95, p > 99 && p < 100:
		return strconv.FormatFloat(p, 'f', 1, 64) + "%"
	default:
		return count(p) + "%"
	}
}

// money formats a budget or a limit, without its currency. Costs are formatted as in commands, by [loop.Price.Amount].
func money(x float64) string {
	switch {
	case math.Abs(x) >= 999.995:
		return count(x)
	case x > 0 && x < 0.005:
		return "<0.01"
	}
	return strconv.FormatFloat(x, 'f', 2, 64)
}

// gibibytes formats mebibytes. A GPU reports an unknown amount as negative.
func gibibytes(x float64) string {
	if x < 0 {
		return missing
	}
	return strconv.FormatFloat(x/1024, 'f', 1, 64)
}

// duration formats a duration in a unit that suits its length, rounding down.
func duration(d time.Duration) string {
	seconds := int64(d / time.Second)
	switch {
	case d < time.Second:
		return fmt.Sprintf("%d ms", d.Milliseconds())
	case d < time.Minute:
		return fmt.Sprintf("%d s", seconds)
	case d < time.Hour:
		return fmt.Sprintf("%d min", seconds/60)
	case d < 48*time.Hour:
		return fmt.Sprintf("%d h %d min", seconds/3600, seconds/60%60)
	default:
		return fmt.Sprintf("%d days", seconds/86400)
	}
}

// plural formats a count with a regular noun, such as "3 workers".
func plural(n float64, noun string) string { return count(n) + " " + humanize.Plural(n, noun) }

// joinAbbreviated joins a list. Of a long one it keeps the first two entries and the last.
func joinAbbreviated(names []string) string {
	if len(names) <= 6 {
		return humanize.List(names)
	}
	return fmt.Sprintf("%s, %s, … %s (%d in all)", names[0], names[1], names[len(names)-1], len(names))
}

// timeHTML formats a time.Time or an RFC 3339 string in UTC. The script converts it to the visitor's time zone.
func timeHTML(value any) template.HTML {
	t, _ := value.(time.Time)
	if text, ok := value.(string); ok {
		t, _ = time.Parse(time.RFC3339, text) // the zero time if it is empty
	}
	if t.IsZero() {
		return missing
	}
	return template.HTML(
		`<time datetime="` + t.UTC().Format(time.RFC3339) + `">` + t.UTC().Format("2 Jan 15:04 UTC") + `</time>`)
}

// timestamp matches the times in the API's messages.
var timestamp = regexp.MustCompile(`\d{4}-\d\d-\d\d(T\d\d:\d\d:\d\d(\.\d+)?Z| \d\d:\d\d UTC)`)

// messageHTML formats a message of the API as text, with its times as in [timeHTML].
func messageHTML(text string) template.HTML {
	return template.HTML(timestamp.ReplaceAllStringFunc(template.HTMLEscapeString(text), func(found string) string {
		for _, layout := range []string{time.RFC3339, "2006-01-02 15:04 UTC"} {
			if t, err := time.Parse(layout, found); err == nil && !t.IsZero() {
				return string(timeHTML(t))
			}
		}
		return found
	}))
}

// bar draws a fraction as a horizontal bar. It is decorative: show the number next to it.
func bar(fraction float64, tone string) template.HTML {
	if math.IsNaN(fraction) {
		fraction = 0
	}
	return template.HTML(`<svg class="bar ` + template.HTMLEscapeString(tone) + `" aria-hidden="true"><rect width="` +
		strconv.FormatFloat(100*min(max(fraction, 0), 1), 'f', 1, 64) + `%" height="100%"/></svg>`)
}

// icon draws a symbol of static/icons.svg.
func icon(name string) template.HTML {
	return template.HTML(`<svg class="icon" aria-hidden="true"><use href="` + staticURL("icons.svg") +
		"#" + template.HTMLEscapeString(name) + `"/></svg>`)
}

// sentence turns an API message into a sentence.
func sentence(text string) string {
	if text == "" {
		return ""
	}
	return capitalise(strings.TrimSuffix(text, ".")) + "."
}

// capitalise capitalises the first letter.
func capitalise(text string) string {
	first, size := utf8.DecodeRuneInString(text)
	if size == 0 {
		return ""
	}
	return string(unicode.ToUpper(first)) + text[size:]
}
