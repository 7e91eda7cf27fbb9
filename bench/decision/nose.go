package decision

import (
	_ "embed"
	"fmt"
	"math"
	"math/rand/v2"

	"hone/examples/shapes"
	"hone/loop"
)

// The second world is a gas sensor array (an electronic nose). Sixteen sensors are read at sixteen times, giving a row
// of gray values per sensor, and the model classifies one of six gases. The world was written before any strategy ran
// on it and shares only its input size with the shapes world: it has eleven factors instead of nine, 14 million
// scenarios, and time series instead of images.
//
// A gas is a pattern over the sensors that rises after an onset and decays when the sensors are purged. Every factor
// affects the reading. In four conjunctions, another gas's pattern appears at full strength and the true one only as a
// weak trace. Each conjunction does this differently, so learning one does not help with the others:
//
//	slice                                      deployment  uniform  where the true gas shows
//	film       wet x floor                          1.7 %    2.8 %  it desorbs late, while the nose is purged
//	undershoot arid x spent                         1.7 %    3.3 %  a dip at the onset
//	mirrored   smoke x warm x battery                .9 %    1.0 %  on the sensors in reverse order
//	pulsed     still x cabinet x gusty               .5 %    1.0 %  as a ripple from reading to reading
//	flooded    humid x flood                        2.5 %    3.3 %  nowhere: every sensor is at its rail
//
// That other gas is the decoy. Uniform sampling shows some ten to fifteen samples of mirrored or pulsed per thousand,
// over six gases, and everything else in them varies. A learner therefore sees the decoy's pattern a hundred times more
// often in samples in which it is the true gas. Flooded fails more than any other slice, and more samples do not help.
//
//go:embed nose.yaml
var noseDocument []byte

// The nose's factors, in the order of nose.yaml.
const (
	noseMount = iota
	noseHumidity
	noseTemperature
	noseFlow
	noseGas
	noseDose
	noseAge
	noseInterferent
	noseLoad
	noseSupply
	noseVent
)

const (
	noseSensors = shapes.Side
	noseTimes   = shapes.Side
	nosePurge   = 11 // the reading at which the nose is purged
	// noseTrace is the strength of the true gas's signal relative to the decoy's.
	noseTrace = .05
	noseNoise = .015
)

// trap is a planted slice: a conjunction in which the reading is misleading.
type trap int

const (
	trapNone trap = iota
	trapFlooded
	trapFilm
	trapUndershoot
	trapMirrored
	trapPulsed
)

// traps are the planted slices in order of precedence, level by factor.
var traps = [...]map[string]string{
	trapFlooded:    {"humidity": "humid", "dose": "flood"},
	trapFilm:       {"humidity": "wet", "mount": "floor"},
	trapUndershoot: {"humidity": "arid", "age": "spent"},
	trapMirrored:   {"interferent": "smoke", "temperature": "warm", "supply": "battery"},
	trapPulsed:     {"flow": "still", "mount": "cabinet", "vent": "gusty"},
}

// noseDecoy is the offset from the true gas to the decoy, per trap.
var noseDecoy = [...]int{trapFilm: 1, trapUndershoot: 2, trapMirrored: 4, trapPulsed: 5}

// nose renders readings.
type nose struct {
	traps []loop.Slice // by trap, flooded first; none in a null world
	// patterns and interferents are the sensor responses to the gases and to the interferents.
	patterns     [6][noseSensors]float64
	interferents [5][noseSensors]float64
}

// noseWorld returns the gas-sensor world. A null world has no traps: no slice is harder than the others. Otherwise
// flooded is the slice that cannot be learned, and the traps after it are those that can.
func noseWorld(null bool) (*world, error) {
	w, err := emptyWorld("nose", noseDocument, traps[trapFilm:], traps[trapFlooded])
	if err != nil {
		return nil, err
	}

	n := &nose{}
	if !null {
		n.traps = append([]loop.Slice{w.unlearnable}, w.learnable...)
	}

	// Draw fixed patterns for the gases and the interferents. The first interferent keeps a pattern of zeros.
	random := rand.New(rand.NewPCG(noseStream, 0))
	for _, table := range [][][noseSensors]float64{n.patterns[:], n.interferents[1:]} {
		for i := range table {
			for s := range table[i] {
				table[i][s] = .1 + .9*random.Float64()
			}
		}
	}

	w.classFactor = "gas"
	w.draw = n.draw
	return w, nil
}

// noseStream separates this world's random stream from other uses of a sample seed.
const noseStream = 0x6e6f73652f2f2f31 // "nose///1"

// The effect of each level.
var (
	noseStrength     = [...]float64{.28, .33, .38, .44, .50}    // by dose
	noseTimeConstant = [...]float64{4.6, 3.8, 3.0, 2.4, 1.8}    // by temperature, in readings
	noseOnset        = [...]float64{4, 3, 2, 1}                 // by flow
	noseLoads        = [...]float64{.06, .10, .15}              // by load
	noseVents        = [...]float64{1, .93, .86, 1}             // by vent
	noseWear         = [...]float64{1, .95, .90, .84, .78}      // by age, of every second sensor
	noseDamp         = [...]float64{-.06, 0, .03, .06, .1, .14} // by humidity, of every fourth sensor
)

// trapOf returns the first trap that a scenario is in.
func (n *nose) trapOf(codes []loop.Code) trap {
	for i, slice := range n.traps {
		if slice.Matches(codes) {
			return trapFlooded + trap(i)
		}
	}
	return trapNone
}

// draw renders a reading: row s is sensor s, column t time t.
func (n *nose) draw(codes []loop.Code, seed uint64) (reading shapes.Picture, gas int, err error) {
	if len(codes) != noseVent+1 || !codes[noseGas].IsLevel() {
		return reading, 0, fmt.Errorf("codes %v are not a scenario of the world nose", codes)
	}

	random := rand.New(rand.NewPCG(seed, noseStream))
	gas = int(codes[noseGas])
	activeTrap := n.trapOf(codes)
	deviation := noseNoise
	var value [noseSensors][noseTimes]float64
	if activeTrap == trapFlooded { // every sensor is near its maximum, whatever the gas
		deviation *= 1.5
		phase := 2 * math.Pi * random.Float64()
		for s := range value {
			for t := range value[s] {
				value[s][t] = .88 + .05*math.Sin(phase+float64(s+t)/5)
			}
		}
	} else {
		n.respond(&value, codes, gas, activeTrap, random)
	}

	for s := range value {
		for t, v := range value[s] {
			v += deviation * random.NormFloat64()
			reading[s*noseTimes+t] = uint8(math.Round(255 * min(max(v, 0), 1)))
		}
	}
	return reading, gas, nil
}

// respond computes the noise-free sensor response. Its constants set how strongly each factor shows in a reading, on a
// scale from 0 to 1. jitter varies a value by up to the given amount either way.
func (n *nose) respond(
	value *[noseSensors][noseTimes]float64, codes []loop.Code, gas int, activeTrap trap, random *rand.Rand,
) {
	jitter := func(half float64) float64 { return half * (2*random.Float64() - 1) }
	strength := noseStrength[codes[noseDose]] * noseVents[codes[noseVent]] * (1 + jitter(.06))
	timeConstant := noseTimeConstant[codes[noseTemperature]] * (1 + jitter(.08))
	onset := noseOnset[codes[noseFlow]] + jitter(.3)
	gust := 2 * math.Pi * random.Float64()
	tilt := float64(codes[noseMount]) * math.Pi / 3

	apparentGas := gas
	if activeTrap != trapNone {
		apparentGas = (gas + noseDecoy[activeTrap]) % len(n.patterns)
	}

	// rise is the response over time: it approaches 1 from the onset, and decays from the purge.
	var rise [noseTimes]float64
	top := 0.0
	for t := range rise {
		at := float64(t)
		switch {
		case t >= nosePurge:
			rise[t] = top * math.Exp(-(at-nosePurge+1)/timeConstant)
		case at >= onset:
			rise[t] = 1 - math.Exp(-(at-onset+1)/timeConstant)
			top = rise[t]
		}
	}

	// Each value is the sensor's baseline, plus the apparent gas at full strength, plus the true gas's trace in a trap.
	for s := range value {
		gain := 1 + jitter(.03)
		if s%2 == 1 {
			gain *= noseWear[codes[noseAge]]
		}

		// The mount shifts a wave across the baselines. Humidity, temperature and age each raise every fourth sensor.
		baseline := .16 + .05*math.Sin(2*math.Pi*float64(s)/noseSensors+tilt)
		switch s % 4 {
		case 0:
			baseline += noseDamp[codes[noseHumidity]]
		case 1:
			baseline += .03 * float64(codes[noseTemperature])
		case 2:
			baseline += .03 * float64(codes[noseAge])
		}

		if codes[noseLoad].IsLevel() {
			baseline += noseLoads[codes[noseLoad]] * n.interferents[codes[noseInterferent]][s]
		}

		for t := range value[s] {
			v := baseline + supplyInterference(int(codes[noseSupply]), t)
			v += gain * strength * n.patterns[apparentGas][s] * rise[t]
			v += gain * noseTrace * strength * n.trace(activeTrap, gas, s, t, onset, &rise)
			if codes[noseVent] == 3 { // gusty
				v *= 1 + .06*math.Sin(gust+float64(t)*1.9)
			}
			value[s][t] = v
		}
	}
}

// supplyInterference returns the power supply's interference at time t.
func supplyInterference(level, t int) float64 {
	switch level {
	case 1: // a battery droops
		return -.005 * float64(t)
	case 2: // solar power fluctuates
		return .03 * math.Sin(2*math.Pi*float64(t)/noseTimes)
	case 3: // a crank ripples
		return .02 * float64(1-2*(t%2)) // the second factor alternates between 1 and -1
	}
	return 0
}

// trace returns the weak signal of the true gas in a trap.
func (n *nose) trace(activeTrap trap, gas, s, t int, onset float64, rise *[noseTimes]float64) float64 {
	switch activeTrap {
	case trapFilm:
		if t >= nosePurge {
			return .8 * n.patterns[gas][s]
		}
	case trapUndershoot:
		if after := float64(t) - onset; after >= 0 && after < 3 {
			return -1.4 * n.patterns[gas][s]
		}
	case trapMirrored:
		return n.patterns[gas][noseSensors-1-s] * rise[t]
	case trapPulsed:
		return float64(1-2*(t%2)) * n.patterns[gas][s] * rise[t]
	default: // not a trap
	}

	return 0
}
