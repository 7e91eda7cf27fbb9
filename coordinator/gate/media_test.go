package gate

import (
	"encoding/binary"
	"image/jpeg"
	"math"
	"strings"
	"testing"

	"hone/dataset/media/mediafile"
)

// sound returns a WAV file with one channel of 32-bit fractions.
func sound(values ...float32) string {
	file := []byte("RIFF\x00\x00\x00\x00WAVEfmt \x10\x00\x00\x00\x03\x00\x01\x00\x40\x1f\x00\x00\x00\x7d\x00\x00\x04\x00\x20\x00data")
	file = binary.LittleEndian.AppendUint32(file, uint32(4*len(values)))
	for _, value := range values {
		file = binary.LittleEndian.AppendUint32(file, math.Float32bits(value))
	}
	return string(file)
}

func TestMediaRejectsBrokenFilesOfEveryKnownFormat(t *testing.T) {
	ramp := string(encode(t, gray(16, func(x, _ int) float64 { return float64(x) / 16 })))
	black := string(encode(t, gray(16, flat(0))))
	dithered := string(encode(t, gray(16, func(x, _ int) float64 { return float64(x%2) / 255 })))
	dot := string(encode(t, gray(16, func(x, y int) float64 { return float64(1 - min(1, x+y)) })))
	tone := sound(0, 1, 0, -1)
	asJPEG := func(brightness func(x, y int) float64) string {
		var file strings.Builder
		jpeg.Encode(&file, gray(64, brightness), nil)
		return file.String()
	}
	rampJPEG := asJPEG(func(x, _ int) float64 { return float64(x) / 64 })

	for name, c := range map[string]struct {
		gate  mediaGate
		files []string
		// reason is "" for a valid sample.
		reason string
	}{
		"a black image":               {files: []string{"image.png", black}, reason: `{media: {may_be_blank: ["image.png"]}}`},
		"a dithered black image":      {files: []string{"image.png", dithered}, reason: "image.png is blank"},
		"a JPEG":                      {files: []string{"image.jpg", rampJPEG}},
		"a JPEG with fine stripes":    {files: []string{"image.jpg", asJPEG(func(x, _ int) float64 { return float64(x % 2) })}},
		"a black JPEG":                {files: []string{"image.jpg", asJPEG(flat(0))}, reason: "image.jpg is blank"},
		"a JPEG without its end":      {files: []string{"image.jpg", rampJPEG[:len(rampJPEG)-40]}, reason: "image.jpg is truncated"},
		"one bright pixel":            {files: []string{"image.png", dot}},
		"an allowed background":       {gate: mediaGate{MayBeBlank: []string{"image.*"}}, files: []string{"image.png", black, "mask.png", black}},
		"an empty mask":               {files: []string{"image.png", ramp, "mask.png", black}},
		"an empty ground truth":       {files: []string{"gt.png", black, "image.png", ramp}},
		"a black image of a flower":   {files: []string{"flower.png", black}, reason: "is blank"},
		"a black depth map":           {files: []string{"depth.png", black, "image.png", ramp}, reason: "depth.png is blank"},
		"numbers of objects":          {files: []string{"ids.png", dithered, "image.png", ramp}},
		"half an image":               {files: []string{"image.png", ramp[:len(ramp)/2]}, reason: "image.png is truncated"},
		"half a PGM":                  {files: []string{"scan.pgm", "P5 4 4 255 abc"}, reason: "scan.pgm is truncated"},
		"half a label":                {files: []string{"image.png", ramp, "label.json", `{"class":`}, reason: "label.json is cut short"},
		"half an XML file":            {files: []string{"objects.xml", "<annotation><object>"}, reason: "objects.xml is truncated"},
		"NaN in a row":                {files: []string{"rows.jsonl", "{\"x\": 1}\n{\"x\": NaN}"}, reason: "has NaN values"},
		"NaN in a text":               {files: []string{"rows.jsonl", "\"NaN\"\n\"Infinity\""}},
		"an infinite distance":        {files: []string{"pose.json", "[-Infinity]"}, reason: "may_be_infinite"},
		"an allowed one":              {gate: mediaGate{MayBeInfinite: []string{"pose.json"}}, files: []string{"pose.json", "[-Infinity]"}},
		"a tone":                      {files: []string{"sound.wav", tone}},
		"silence":                     {files: []string{"sound.wav", sound(0, 0, 0)}, reason: "is silent"},
		"half a sound":                {files: []string{"sound.wav", tone[:len(tone)-4]}, reason: "is cut short"},
		"NaN in a sound":              {files: []string{"sound.wav", sound(0, float32(math.NaN()))}, reason: "has NaN values"},
		"a sound in RF64":             {files: []string{"sound.wav", "RF64" + sound(0, 0, 0)[4:]}, reason: "is silent"},
		"MP3 in the name of a WAV":    {files: []string{"sound.wav", "ID3" + tone}, reason: mediafile.CannotRead},
		"EXR in the name of a PNG":    {files: []string{"depth.png", "v/1\x01" + ramp}, reason: "is not a readable image"},
		"a format of the user":        {files: []string{"scene.bin", "\x00\x01", "warnings.txt", ""}},
		"an image without objects":    {files: []string{"image.png", ramp, "objects.txt", ""}},
		"an empty text with a label":  {files: []string{"label.json", "{}", "text.txt", "\n"}, reason: "text.txt is empty"},
		"a file that is not examined": {gate: mediaGate{Ignore: []string{"*"}}, files: []string{"image.png", "x"}},
	} {
		if ok, reason, _ := judge(t, c.gate, withFiles(c.files...)); ok != (c.reason == "") || !strings.Contains(reason, c.reason) {
			t.Errorf("%s: the reason is %q, want %q", name, reason, c.reason)
		}
	}
}

func FuzzNativeReaders(f *testing.F) {
	f.Add([]byte(sound(0, 1)))
	f.Add([]byte(`{"x": NaN}`))
	f.Fuzz(func(_ *testing.T, content []byte) {
		readWAV(content)
		readJSON(content, false /* mayBeEmpty */)
	})
}
