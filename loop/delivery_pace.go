package loop

import (
	"maps"
	"slices"
	"time"

	"hone/loop/internal/invalid"
)

// Pace is how fast a worker has made samples of late by a generator, with the same settings of it. A
// worker tells whoever leads when it joins, so that this need not be learned anew.
type Pace struct {
	Generator string   `json:"generator"`
	Settings  Settings `json:"settings,omitempty"`
	// Millis is how long it took for so many samples.
	Samples int   `json:"samples"`
	Millis  int64 `json:"millis"`
	// Loading is how many milliseconds the generator took to load; 0: nobody knows.
	Loading int64 `json:"loading,omitempty"`
}

// MaxPaces is how many paces a worker remembers.
const MaxPaces = 64

// Bounds of a pace, beyond which a number is a slip.
const (
	maxPaceSamples = 1 << 30
	maxPaceMillis  = 1 << 40 // a generation
)

// Validate refuses what nobody can have seen.
func (p *Pace) Validate() error {
	if !ValidName(p.Generator) {
		return invalid.Errorf("generator", "%q is not a name", p.Generator)
	}
	if p.Samples < 1 || p.Samples > maxPaceSamples || p.Millis < 1 || p.Millis > maxPaceMillis || p.Loading < 0 || p.Loading > maxPaceMillis {
		return invalid.Errorf("pace", "%d samples in %d ms, and %d ms of loading", p.Samples, p.Millis, p.Loading)
	}
	return p.Settings.validate()
}

// Each is how many milliseconds a sample took.
func (p *Pace) Each() float64 { return float64(p.Millis) / float64(p.Samples) }

// Paces are what a worker remembers, the newest last.
type Paces []Pace

// lately is of how many units of a size what is remembered consists, about.
const lately = 5

// Add notes how long a unit took. What is older counts less with each.
func (p *Paces) Add(generator string, settings Settings, samples int, millis, loading int64) {
	now := Pace{Generator: generator, Settings: settings, Samples: samples, Millis: max(millis, 1), Loading: loading}
	if i := slices.IndexFunc(*p, func(old Pace) bool { return old.Generator == generator && maps.Equal(old.Settings, settings) }); i >= 0 {
		old := (*p)[i]
		counts := (old.Samples*(lately-1) + lately - 1) / lately
		now.Samples += counts
		now.Millis += int64(old.Each() * float64(counts))
		if loading == 0 {
			now.Loading = old.Loading
		}
		*p = slices.Delete(*p, i, i+1)
	} else if len(*p) == MaxPaces {
		*p = slices.Delete(*p, 0, 1)
	}
	*p = append(*p, now)
}

// Latest is what a sample of a generator took of late; 0 where none is remembered.
func (p Paces) Latest(generator string) time.Duration {
	for i := len(p) - 1; i >= 0; i-- {
		if p[i].Generator == generator {
			return time.Duration(p[i].Each() * float64(time.Millisecond))
		}
	}
	return 0
}
