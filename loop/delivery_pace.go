package loop

import (
	"maps"
	"slices"
	"time"

	"hone/internal/invalid"
	"hone/loop/sample"
)

// Pace is a worker's recent throughput for one generator with particular settings. A worker sends its paces when it
// connects, so that a new leader need not measure them again.
type Pace struct {
	Generator string   `json:"generator"`
	Settings  Settings `json:"settings,omitempty"`
	// Millis is the time that Samples samples took.
	Samples int   `json:"samples"`
	Millis  int64 `json:"millis"`
	// Loading is the generator's load time in milliseconds; 0 if unknown.
	Loading int64 `json:"loading,omitempty"`
}

// MaxPaces is the number of paces that a worker keeps.
const MaxPaces = 64

// Upper bounds of a Pace, which Validate enforces.
const (
	maxPaceSamples = 1 << 30
	maxPaceMillis  = 1 << 40 // about 35 years
)

// Validate rejects an invalid generator name, invalid settings and implausible measurements.
func (p *Pace) Validate() error {
	if !sample.ValidName(p.Generator) {
		return invalid.NotAName("generator", p.Generator)
	}

	validSamples := p.Samples >= 1 && p.Samples <= maxPaceSamples
	validTimes := p.Millis >= 1 && p.Loading >= 0 && max(p.Millis, p.Loading) <= maxPaceMillis
	if !validSamples || !validTimes {
		return invalid.Errorf("pace", "%d samples in %d ms, and %d ms of loading", p.Samples, p.Millis, p.Loading)
	}
	return p.Settings.validate()
}

// Each returns the milliseconds per sample.
func (p *Pace) Each() float64 { return float64(p.Millis) / float64(p.Samples) }

// Paces is a worker's throughput history, oldest first.
type Paces []Pace

// paceWindow is roughly how many recent units the moving average covers, if they are of equal size. A unit is a batch
// of samples that a worker makes together.
const paceWindow = 5

// Add records a unit's duration in an exponential moving average. At MaxPaces, a new entry evicts the least recently
// updated one. loading is 0 if the load time was not measured, and the earlier one then stays.
func (p *Paces) Add(generator string, settings Settings, samples int, millis, loading int64) {
	updated := Pace{
		Generator: generator,
		Settings:  settings,
		Samples:   samples,
		Millis:    max(millis, 1),
		Loading:   loading,
	}

	i := slices.IndexFunc(*p, func(old Pace) bool {
		return old.Generator == generator && maps.Equal(old.Settings, settings)
	})
	if i >= 0 {
		old := (*p)[i]
		// Carry over all but 1/paceWindow of the old samples, rounded up, at their mean duration.
		carriedSamples := (old.Samples*(paceWindow-1) + paceWindow - 1) / paceWindow
		updated.Samples += carriedSamples
		updated.Millis += int64(old.Each() * float64(carriedSamples))
		if loading == 0 {
			updated.Loading = old.Loading
		}
		*p = slices.Delete(*p, i, i+1)
	} else if len(*p) == MaxPaces {
		*p = slices.Delete(*p, 0, 1)
	}
	*p = append(*p, updated)
}

// Latest returns a generator's most recent time per sample, or 0 if there is no record.
func (p Paces) Latest(generator string) time.Duration {
	for i := len(p) - 1; i >= 0; i-- {
		if p[i].Generator == generator {
			return time.Duration(p[i].Each() * float64(time.Millisecond))
		}
	}
	return 0
}
