package export

import (
	"slices"
	"strings"
	"testing"

	"hone/api"
	"hone/loop"
	"hone/loop/space"
)

func TestASoundGetsTheClassOfItsScenario(t *testing.T) {
	for _, c := range []struct {
		factor, quotaBy string
		value           any
		want            string
		warns           bool
	}{
		{"word", "word", "stop", "stop", false},
		{"digit", "digit", 7, "7", false},
		{"class", "", "stop", "stop", false},
		{"label", "light", "stop", "low", true},
	} {
		s := newFakeServer(t, 1, 1, 1)
		s.header.Factors = append(s.header.Factors, api.RowFactor{Name: c.factor, Kind: space.Categorical})
		s.rows[0].Scenario[c.factor] = c.value
		s.replace(t, &s.rows[0], []loop.Member{{Ext: "voice.wav", Bytes: []byte("v")}})
		var warnings string
		folder := Folder{Dir: newDir(t), Format: plainFiles, ClassFactor: c.quotaBy, Warn: func(w string) { warnings += w }}

		if err := folder.Update(t.Context(), api.New(s.URL), "loop@2", Progress{Note: t.Logf}); err != nil {
			t.Fatal(err)
		}

		list := tree(t, folder.Dir)["/classes.tsv"]
		if list != "voice/"+s.rows[0].Key+".wav\t"+c.want+"\n" || slices.Collect(folder.Examples())[0].Class != c.want {
			t.Errorf("factor %s: got the list %q, want the class %s", c.factor, list, c.want)
		}
		if strings.Contains(warnings, "may be the class") != c.warns {
			t.Errorf("factor %s: got the warnings %q", c.factor, warnings)
		}
	}
}
