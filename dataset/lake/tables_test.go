package lake

import (
	"io"
	"slices"
	"strings"
	"testing"

	"hone/dataset/lake/laketest"
)

func TestTheScriptKeepsOnlyTheFilesThatItReads(t *testing.T) {
	for prefix, open := range map[string]func(*testing.T) *Lake{
		"tables/": func(t *testing.T) *Lake { return openLake(t) },
		"s3://": func(t *testing.T) *Lake {
			url, _ := laketest.Bucket(t)
			return openNode(t, url)
		},
	} {
		t.Run(prefix, func(t *testing.T) {
			l := open(t)
			stored := func() (names []string) {
				for _, name := range []string{"tables.sql", "tables/audit.json", "tables/labels.json"} {
					f, err := l.openNamed(t.Context(), name)
					if err != nil {
						continue
					}
					if _, err := io.ReadAll(f); f.Close() == nil && err == nil {
						names = append(names, name)
					}
				}
				return names
			}

			for _, name := range []string{"audit.json", "labels.json"} {
				location, err := l.PutTable(t.Context(), name, strings.NewReader("[]"))
				if err != nil || !strings.HasPrefix(location, prefix) || !strings.HasSuffix(location, "tables/"+name) {
					t.Fatalf("%s is at %q: %v", name, location, err)
				}
			}
			err := l.PutTablesScript(t.Context(), "SELECT 1;", []string{"audit.json"})
			if got := stored(); err != nil || !slices.Equal(got, []string{"tables.sql", "tables/audit.json"}) {
				t.Errorf("the lake has %q: %v", got, err)
			}
			if err := l.RemoveTables(t.Context()); err != nil || len(stored()) > 0 {
				t.Errorf("after the removal, the lake has %q: %v", stored(), err)
			}
		})
	}
}
