package neighbours

import "image"

// Measures describes how an image was taken, in the order of [MeasureWords]. The values are logarithms, or like them.
// All but the first are ratios, which a change of exposure leaves as they are.
type Measures [len(MeasureWords)]float32

// MeasureWords has the words for a lower and for a higher value of each measure.
var MeasureWords = [...]struct{ Low, High string }{
	{"darker", "brighter"},
	{"softer", "sharper"},
	{"less noisy", "noisier"},
	{"lower in contrast", "higher in contrast"},
	{"less red", "redder"},
	{"less blue", "bluer"},
}

// SideEffects lists, for a word of [MeasureWords], the others that its cause may also bring about. Noise passes for
// fine detail, blur removes either the edges or the noise first, and rounding is noise in a dark image.
var SideEffects = map[string][]string{
	"darker":   {"higher in contrast", "noisier"},
	"brighter": {"lower in contrast"},
	"softer":   {"noisier", "less noisy"},
	"noisier":  {"sharper"},
}

// Measure measures an image that is not empty, at no more than maxSide pixels square.
func Measure(img image.Image) Measures {
	size := img.Bounds().Size()
	v := WholeFraming(size, size).Describe(img)
	brightness := v[viewLevels][0]
	contrast := v[viewLevels][1]

	// The texture ends with three values for each band of the pyramid. Edges make the extreme detail. Noise raises the
	// finest band's typical detail, both against its extreme detail and against the next band.
	bands := v[viewTexture][3:]
	fineTypical := bands[0]
	fineExtreme := (bands[1] + bands[2]) / 2
	coarseTypical := bands[3]
	coarseExtreme := (bands[4] + bands[5]) / 2

	return Measures{
		brightness,
		fineExtreme - coarseExtreme,
		fineTypical - (fineExtreme+coarseTypical)/2,
		contrast - brightness,
		v[viewColour][1],
		v[viewColour][4],
	}
}
