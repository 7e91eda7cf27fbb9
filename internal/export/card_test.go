package export

import (
	"maps"
	"slices"
	"testing"
)

// What people, hubs and `datasets` are told of an export.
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

// The type of a column is the one that all samples have; where there is none, readers are
// left to find out by themselves.
func TestFeatures(t *testing.T) {
	for _, c := range []struct{ one, other, want string }{
		{`{"class":"nut"}`, `{"class":null,"at":[1,2]}`, "at list of int64, class string"},
		{`{"x":1,"y":[[1]]}`, `{"x":1.5,"y":[]}`, "x float64, y list of list of int64"},
		{`{"x":[1,2.5]}`, `{"x":[]}`, "x list of float64"},
		{`{"x":1}`, `{"x":"1"}`, mixed},
		{`{"x":[1,"a"]}`, `{}`, mixed},
		{`{"x":[]}`, `{"x":[]}`, "x list of null"},
		{`{"x":{}}`, `{"x":{}}`, "empty"},
		{`{"x":1} 2`, `{"x":1}`, mixed},
	} {
		got := mixed
		if f := featureOf("label.json", []byte(c.one)).merge(featureOf("label.json", []byte(c.other))); f != nil && f.empty() {
			got = "empty"
		} else if f != nil {
			got = f.text()
		}
		if got != c.want {
			t.Errorf("%s and %s: %s, want %s", c.one, c.other, got, c.want)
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
	if got := d.sentence(); got != want {
		t.Errorf("%s\nwant\n%s", got, want)
	}
	if got, want := collectionOf(&d), "mixed: 1000 samples of loop@2 (synthetic: made by the generator shapes, seed 0, policy hone@1); 200 samples of photos@1 (imported, real)"; got != want {
		t.Errorf("%s\nwant\n%s", got, want)
	}
}
