package export

import (
	"maps"
	"slices"
	"testing"
)

// The dataset card describes an export to people, hubs and `datasets`.
func TestCardGolden(t *testing.T) {
	s, text := newAlbum(t, 6), ""
	for _, format := range []string{"webdataset", "parquet"} {
		dir := newDir(t)
		if _, err := s.export(t, Options{Dir: dir, Format: format, ShardBytes: 1 << 20, ShardSamples: 3}); err != nil {
			t.Fatal(err)
		}
		there := files(t, dir)
		text += format + "\n" + there[cardFile] + there[croissantFile]
	}
	golden(t, "card", text)
}

// A column has an Arrow type only if that keeps every value. Otherwise the nearest list or object is JSON.
func TestFeatures(t *testing.T) {
	for _, c := range []struct{ one, other, want string }{
		{`{"class":"nut","at":null}`, `{"class":null,"at":[1,2]}`, "at list of int64, class string"},
		{`{"x":1,"y":[[1]]}`, `{"x":1.5,"y":[]}`, "x float64, y list of list of int64"},
		{`{"x":[]}`, `{"x":[]}`, "x list of null"},
		{`{"x":[null,true]}`, `{"x":[]}`, "x json"},
		{`{"x":{"a":1}}`, `{"x":{"b":1}}`, "x json"},
		{`{"x":{}}`, `{"x":{}}`, "x json"},
		{`{"x":1}`, `{"x":[true]}`, "x json"},
		{`{"x":1}`, `{"x":18446744073709551615}`, "x json"},
		{`[{"content":"17"}]`, `[{"content":[{"text":"a"}]}]`, "list of json"},
		{`{"x":[1,"a"]}`, `{"x":[]}`, "x json"},
		{`{"x":{"day":"2027-05-04"}}`, `{"x":{"day":"soon"}}`, "x json"},
		{`{"x":"2027-05-04 was a Tuesday"}`, `{"x":"17"}`, "x string"},
		{`{"arguments":{"n":3}}`, `{"arguments":{"n":3.5}}`, "arguments json"},
		{`{"x":1} 2`, `{"x":1}`, unknownType},
	} {
		for _, order := range [][]string{{c.one, c.other}, {c.other, c.one}} {
			columns := map[string]*feature{}
			for _, value := range order {
				mergeColumnType(columns, "label", featureOf("label.json", []byte(value)))
			}
			if got := columns["label"].losslessType(true, false).text(); got != c.want {
				t.Errorf("%s: %s, want %s", order, got, c.want)
			}
		}
	}
}

func TestLoneSurrogates(t *testing.T) {
	for text, want := range map[string]string{
		`"Done \ud83c"`:              `"Done \ufffd"`,
		`"\uDF89\uD83C\uD83C\uDF89"`: `"\ufffd\ufffd\uD83C\uDF89"`,
		`"\ud83c\udf89 \ud55c"`:      "",
		`"C:\\ud83c"`:                "",
	} {
		if got := withoutLoneSurrogates([]byte(text)); string(got) != want {
			t.Errorf("%s: %s, want %s", text, got, want)
		}
	}
}

func (f *feature) text() string {
	if f.Item != nil {
		return "list of " + f.Item.text()
	}

	text := f.Type
	if f.Fields != nil {
		text = ""
	}

	for _, name := range slices.Sorted(maps.Keys(f.Fields)) {
		if text != "" {
			text += ", "
		}
		text += name + " " + f.Fields[name].text()
	}
	return text
}

// The card of a mixture says of each part where it comes from.
func TestCardOfAMixture(t *testing.T) {
	d := Description{Samples: 1200, Space: "parts@3", Lineage: Lineage{Sources: []Source{
		{Dataset: "loop@2", Samples: 1000, Lineage: Lineage{Campaign: "loop", Generator: "shapes", Policy: "hone@1"}},
		{Dataset: "photos@1", Samples: 200, Lineage: Lineage{Origin: "real"}},
	}}}
	const want = "1,200 samples of several datasets, described in the words of the space parts@3:\n\n" +
		"- 1,000 of loop@2, which the generator shapes made for the campaign loop\n- 200 of photos@1, which were imported (real)"
	if got := d.summary(); got != want {
		t.Errorf("%s\nwant\n%s", got, want)
	}
	if got, want := collectionOf(&d), "mixed: 1000 samples of loop@2 (synthetic: made by the generator shapes, seed 0, policy hone@1); 200 samples of photos@1 (imported, real)"; got != want {
		t.Errorf("%s\nwant\n%s", got, want)
	}
}
