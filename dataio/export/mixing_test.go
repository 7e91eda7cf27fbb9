package export

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hone/dataio/labelled"
	"hone/dataio/realdata"
	"hone/dataio/records"
)

func TestARealRowWithAnUnknownClassGetsAWarning(t *testing.T) {
	path := filepath.Join(t.TempDir(), "labels.csv")
	if err := os.WriteFile(path, []byte("text,label\na,fee\nb,Lost Card\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	set, err := labelled.Read(path, realdata.Options{Format: "jsonl"})
	if err != nil {
		t.Fatal(err)
	}
	warning := ""
	f := &Folder{Format: "jsonl", Levels: []string{"fee", "lost_card"}, Mixing: &Mixing{Set: set}}
	f.Warn = func(text string) { warning = text }
	m := mixer{Folder: f, sample: records.Record{"label": []byte(`"fee"`)}}

	if err := m.matchClasses(); err != nil || !strings.Contains(warning, `have "Lost Card". `) {
		t.Errorf("got the warning %q, and %v", warning, err)
	}
}
