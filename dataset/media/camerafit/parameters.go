package camerafit

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"

	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/loop/space"
)

// factorPrefix precedes a parameter's name in that of its factor.
const factorPrefix = "camera_"

// framingOption switches the shifts, zoom, aspect and rotation together. An option for one of them takes precedence.
const framingOption = "framing"

// interval is a range of numbers.
type interval struct{ low, high float64 }

func (r interval) centre() float64 { return (r.low + r.high) / 2 }
func (r interval) width() float64  { return r.high - r.low }

// start describes where the fit of a parameter starts, and how far it may go.
type start struct {
	// first is the starting range, and bounds contains every later one.
	first, bounds interval
	// minWidth is the width below which the range does not shrink: a difference or, on a log scale, a log ratio.
	minWidth float64
	log      bool
	// colour marks a parameter without an effect on grey images, and fine one that acts on single pixels.
	colour, fine bool
}

// starts has the parameters that are fitted by default. The starting ranges are those of a moderate augmentation.
var starts = map[string]start{
	"shift_x":     {first: interval{-0.12, 0.12}, bounds: interval{-0.5, 0.5}, minWidth: 0.06},
	"shift_y":     {first: interval{-0.12, 0.12}, bounds: interval{-0.5, 0.5}, minWidth: 0.06},
	"zoom":        {first: interval{0.67, 1.5}, bounds: interval{0.25, 4}, minWidth: 0.12, log: true},
	"aspect":      {first: interval{0.75, 1.33}, bounds: interval{0.25, 4}, minWidth: 0.1, log: true},
	"rotation":    {first: interval{-10, 10}, bounds: interval{-45, 45}, minWidth: 6},
	"bloom":       {first: interval{-0.4, 0.4}, bounds: interval{-1, 1}, minWidth: 0.3, fine: true},
	"blur":        {first: interval{0.2, 1.4}, bounds: interval{0.1, 12}, minWidth: 0.6, log: true, fine: true},
	"saturation":  {first: interval{0.5, 1.6}, bounds: interval{0.02, 4}, minWidth: 0.2, log: true, colour: true},
	"contrast":    {first: interval{0.45, 1.5}, bounds: interval{0.05, 8}, minWidth: 0.2, log: true},
	"midtones":    {first: interval{0.6, 1.6}, bounds: interval{0.1, 10}, minWidth: 0.2, log: true},
	"exposure":    {first: interval{0.45, 1.6}, bounds: interval{0.02, 12}, minWidth: 0.16, log: true},
	"warmth":      {first: interval{-0.2, 0.2}, bounds: interval{-1, 1}, minWidth: 0.04, colour: true},
	"tint":        {first: interval{-0.12, 0.12}, bounds: interval{-1, 1}, minWidth: 0.02, colour: true},
	"shadow_cast": {first: interval{0.005, 0.1}, bounds: interval{0.001, 0.5}, minWidth: 1, log: true, colour: true},
	"shading":     {first: interval{0.04, 0.4}, bounds: interval{0.002, 1}, minWidth: 1, log: true},
	"noise":       {first: interval{0.002, 0.04}, bounds: interval{0.0005, 0.4}, minWidth: 0.6, log: true, fine: true},
	"compression": {first: interval{0, 40}, bounds: interval{0, 90}, minWidth: 10, fine: true},
}

// Option is a user's choice for one parameter.
type Option struct {
	// On is false if the parameter is dropped.
	On bool
	// Limits holds the lowest and the highest value, or is nil.
	Limits []float64
}

// ParseOptions reads the values of a flag, such as blur=off, invert=on or zoom=0.9..1.2.
func ParseOptions(flag string, values []string) (map[string]Option, error) {
	options := map[string]Option{}
	for _, text := range values {
		name, value, _ := strings.Cut(text, "=")
		name = strings.TrimPrefix(name, factorPrefix) // advice names the factor
		p := space.FindCameraParameter(name)
		if name == framingOption {
			p = &space.CameraParameter{Switch: true}
		}
		if p == nil {
			return nil, space.NoCameraParameter(flag, name)
		}

		lowText, highText, _ := strings.Cut(value, "..")
		low, lowErr := strconv.ParseFloat(lowText, 64)
		high, highErr := strconv.ParseFloat(highText, 64)
		isRange := lowErr == nil && highErr == nil && p.Min <= low && low < high && high <= p.Max
		switch {
		case value == "on" || value == "off":
			options[name] = Option{On: value == "on"}
		case p.Switch:
			return nil, invalid.Errorf(flag, "%s is a switch", name).WithRemedy("write %[1]s=on or %[1]s=off", name)
		case !isRange:
			return nil, invalid.Errorf(flag, "%q is not a range of %s", value, name).
				WithRemedy("write %s=LOW..HIGH, with %g ≤ LOW < HIGH ≤ %g, or %[1]s=off", name, p.Min, p.Max)
		default:
			options[name] = Option{On: true, Limits: []float64{low, high}}
		}
	}
	return options, nil
}

// parameter is the state of one parameter's fit. Its intervals are on its scale: logarithms, if that is a log scale.
type parameter struct {
	*space.CameraParameter
	start
	limits []float64
	// current is the range from which values are drawn. For a switch, share is the share of images with it on.
	current interval
	share   float64
	// fixed is set if the range no longer follows the photographs.
	fixed bool
}

func newParameter(p *space.CameraParameter, limits []float64) *parameter {
	out := &parameter{CameraParameter: p, start: starts[p.Name], limits: limits, share: 0.5}
	if limits != nil {
		// A log scale cannot start at 0. Below the usual bound, such a parameter has no visible effect.
		lowest := limits[0]
		if out.log && lowest == 0 {
			lowest = min(out.bounds.low, limits[1]/10)
		}
		out.bounds = interval{lowest, limits[1]}
	}
	if out.log {
		out.first = interval{math.Log(out.first.low), math.Log(out.first.high)}
		out.bounds = interval{math.Log(out.bounds.low), math.Log(out.bounds.high)}
	}

	// Where the user's limits exceed the usual bounds, as for any rotation, the fit starts from all that they allow.
	usual := starts[p.Name].bounds
	if limits != nil && !out.log && (limits[0] < usual.low || limits[1] > usual.high) {
		out.first = out.bounds
	}
	out.place(out.first.centre(), out.first.width())
	return out
}

// place sets the range, and cuts it at the bounds. It keeps minWidth, if the bounds have room for that.
func (p *parameter) place(centre, width float64) {
	minWidth := min(p.minWidth, p.bounds.width())
	width = max(width, minWidth)
	p.current.low = min(max(centre-width/2, p.bounds.low), p.bounds.high-minWidth)
	p.current.high = max(min(centre+width/2, p.bounds.high), p.bounds.low+minWidth)
}

// fixMildly ends the fit of a parameter, with the user's limits or else a small range around the neutral value.
func (p *parameter) fixMildly() {
	p.fixed = true
	p.share = 0.5
	p.place(p.position(p.Neutral), 2*p.minWidth)
	if p.limits != nil {
		p.current = p.bounds
	}
}

// widen adds variety to the fitted range: a range that is too narrow harms a model more than one that is too wide, and
// the campaign's tilt can only narrow it. Around the neutral value, a small offset is more likely an error of the fit
// than a property of the photographs, so a narrow range there is extended to both sides.
func (p *parameter) widen() {
	const margin = 1.15
	isNarrow := p.current.width() < 1.5*p.minWidth
	p.place(p.current.centre(), margin*p.current.width())

	neutral := p.position(p.Neutral) // -Inf for an amount that starts at 0
	isNear := math.Abs(p.current.centre()-neutral) < p.current.width()/2+p.minWidth/4
	if isNarrow && isNear && p.Neutral > p.Min {
		both := interval{min(p.current.low, neutral-p.minWidth), max(p.current.high, neutral+p.minWidth)}
		p.place(both.centre(), both.width())
	}
}

// draw returns a random position on the parameter's scale.
func (p *parameter) draw(random *rand.Rand) float64 {
	u := random.Float64()
	switch {
	case !p.Switch:
		return p.current.low + u*p.current.width()
	case u < p.share:
		return 1
	}
	return 0
}

// position converts a value to the parameter's scale.
func (p *parameter) position(value float64) float64 {
	if p.log {
		return math.Log(value)
	}
	return value
}

// value converts a position on the parameter's scale.
func (p *parameter) value(position float64) float64 {
	if p.log {
		return math.Exp(position)
	}
	return position
}

// Factor is the fitted distribution of a parameter.
type Factor struct {
	Parameter string
	// Low and High are the range of a number. Limits is [Option.Limits].
	Low, High float64
	Log       bool
	Limits    []float64
	// Share is the share of images in which a switch is on, and 0 for a number.
	Share float64
}

// factor rounds the result to about a hundredth of its width.
func (p *parameter) factor() Factor {
	if p.Switch {
		return Factor{Parameter: p.Name, Share: math.Round(100*p.share) / 100}
	}

	f := Factor{Parameter: p.Name, Low: p.value(p.current.low), High: p.value(p.current.high), Log: p.log, Limits: p.limits}
	precision := f.High - f.Low
	if p.log {
		precision = min(precision, f.Low)
	}
	scale := math.Pow10(1 - int(math.Floor(math.Log10(precision))))
	f.Low = math.Round(f.Low*scale) / scale
	f.High = math.Round(f.High*scale) / scale
	if p.limits != nil {
		f.Low = max(f.Low, p.limits[0])
		f.High = min(f.High, p.limits[1])
	}
	return f
}

// String describes the distribution, as in "zoom 0.7 to 0.9".
func (f Factor) String() string {
	if f.Share > 0 {
		return fmt.Sprintf("%s in %.0f %%", f.Parameter, 100*f.Share)
	}
	return fmt.Sprintf("%s %s to %s", f.Parameter, humanize.Edge(f.Low), humanize.Edge(f.High))
}

// Entry returns the factor as an entry of a space's document, in YAML's flow style or in JSON. Its name is not among
// those that are taken.
func (f Factor) Entry(taken []string, asJSON bool) string {
	name := factorPrefix + f.Parameter
	for slices.ContainsFunc(taken, func(other string) bool { return strings.EqualFold(other, name) }) {
		name += "_2"
	}

	entry := fmt.Sprintf(`"name": %q, "camera": %q`, name, f.Parameter)
	if f.Share > 0 {
		entry += fmt.Sprintf(`, "levels": {%q: %.2f, %q: %.2f}`, space.CameraOff, 1-f.Share, space.CameraOn, f.Share)
	} else {
		entry += fmt.Sprintf(`, "range": [%s, %s]`, humanize.Edge(f.Low), humanize.Edge(f.High))
	}
	if f.Log {
		entry += `, "scale": "log"`
	}
	if f.Limits != nil {
		entry += fmt.Sprintf(`, "limits": [%s, %s]`, humanize.Edge(f.Limits[0]), humanize.Edge(f.Limits[1]))
	}

	if !asJSON {
		entry = strings.ReplaceAll(entry, `"`, "") // none of these words needs quotes in YAML
	}
	return "{" + entry + "}"
}
