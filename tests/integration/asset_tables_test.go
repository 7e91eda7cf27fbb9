package integration

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hone/cmd/cli/assetcmd"
)

func TestAssetTablesKeepTheirValues(t *testing.T) {
	for _, x := range []struct{ name, content, want string }{
		{"a.tsv", "path\tname\tlicence\tcountry\tcode\tsha256\turl\nsub\\a.txt\tNone\t-\tNA\t007\tNA\tNA\nb.txt\t\t\t\t#N/A\t\t\n",
			`sub/a.txt None "-" map[code:007 country:NA] <nil>; b.txt b "" map[code:#N/A] <nil>; `},
		{"a.jsonl", `{"path":"a.txt","license":"n/a","finish":"null"}` + "\n" + `{"path":"b.txt","license":null,"finish":null}`,
			`a.txt a "n/a" map[finish:null] <nil>; b.txt b "" map[] <nil>; `},
		{"a.csv", "path,license,License\na.txt,,CC-BY-NC-4.0\n", `a.txt a "CC-BY-NC-4.0" map[License_1:CC-BY-NC-4.0] <nil>; `},
		{"a.csv", "path,spdx\na.txt,CC-BY-NC-4.0\n", `a.txt a "CC-BY-NC-4.0" map[spdx:CC-BY-NC-4.0] <nil>; `},
		{"a.json", `[{"path":"a.txt","license":{"name":"CC BY-NC 4.0"},"license_plate":"NA"}]`, `a.txt a "CC BY-NC 4.0" map[license.name:CC BY-NC 4.0 license_plate:NA] <nil>; `},
		{"empty.tsv", "url\tlicense\n", "no rows"},
	} {
		table := filepath.Join(t.TempDir(), x.name)
		if err := os.WriteFile(table, []byte(x.content), 0o600); err != nil {
			t.Fatal(err)
		}

		items, err := assetcmd.ReadTable(t.Context(), table, t.TempDir())
		var got strings.Builder
		for _, item := range items {
			fmt.Fprintf(&got, "%s %s %q %v %v; ", item.Path, item.Declared.Name, item.Declared.License, item.Declared.Attributes, item.Err)
		}
		if !strings.Contains(fmt.Sprint(got.String(), err), x.want) {
			t.Errorf("%s: %s%v, want %s", x.name, &got, err, x.want)
		}
	}
}

func TestAssetTableMayHoldTheTextsThemselves(t *testing.T) {
	table := filepath.Join(t.TempDir(), "seeds.jsonl")
	if err := os.WriteFile(table, []byte(`{"Text": "Grüße,\nWelt", "topic": "letters"}`), 0o600); err != nil {
		t.Fatal(err)
	}

	items, err := assetcmd.ReadTable(t.Context(), table, t.TempDir())
	if err != nil || len(items) != 1 {
		t.Fatal(items, err)
	}

	text, err := os.ReadFile(filepath.Join(items[0].Root, items[0].Path))
	if string(text) != "Grüße,\nWelt" || fmt.Sprint(items[0].Declared.Attributes) != "map[topic:letters]" {
		t.Errorf("got %q, %v, %v", text, items[0].Declared.Attributes, err)
	}
}
