package integration

import (
	"bytes"
	"encoding/json"
	"fmt"
	"image"
	"image/png"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hone/api"
	"hone/loop"
	"hone/server/report"
	"hone/tests/long"
)

// importImages imports the images of some rows of a dataset version under a name, after alter has changed them.
func (s signals) importImages(from string, first, end int, name, flags string, alter func(*image.Gray)) {
	s.t.Helper()
	dir := s.t.TempDir()
	_, rows, err := s.client.Rows(s.ctx, from, 1, 0)
	noError(s.t, err)
	var digests []loop.Digest
	for row, err := range rows {
		noError(s.t, err)
		digests = append(digests, row.Digest)
	}

	for sample, err := range s.client.Samples(s.ctx, digests[first:end]) {
		noError(s.t, err)
		picture, err := png.Decode(bytes.NewReader(sample.Members[0].Bytes))
		noError(s.t, err)
		if alter != nil {
			alter(picture.(*image.Gray))
		}
		var b bytes.Buffer
		noError(s.t, png.Encode(&b, picture))
		noError(s.t, os.WriteFile(filepath.Join(dir, fmt.Sprintf("%s-%d.png", name, first)), b.Bytes(), 0o600))
		first++
	}
	s.expect(strings.TrimSpace("import "+dir+" --space shapes --as png=image.png --name "+name+" "+flags), 0)
}

// create creates a campaign of one round, and returns the exit code and all output.
func (s signals) create(name, keys string) (int, string) {
	document := fmt.Sprintf("{name: %s, space: shapes, generator: shapes, seed: 8, rounds: 1, max_attempts: 3, %s}", name, keys)
	code, stdout, stderr := hone(s.t, document, "campaign", "create", "-", "--server", s.server)
	return code, stdout + stderr
}

// C31: protected records stay out of SQL, versions are audited, and one above the bound is not published.
func TestPrivacyC31(t *testing.T) {
	long.Medium(t)
	s := newSignals(t, "", "samples: 600, rounds: 1, gates: [{media: {may_be_blank: [image.png]}}]")
	s.published(1)
	s.importImages("c", 0, 300, "patients", "--protected", nil)
	s.importImages("c", 300, 600, "others", "", nil)
	s.expect("dataset show patients@1", 0, "real, protected")
	if got := s.query("SELECT DISTINCT campaign FROM shapes.samples ORDER BY ALL"); got != "c\nothers" {
		t.Errorf("SQL has samples of %q", got)
	}
	s.holds("sum(rows) = 900 FROM parts WHERE kind = 'samples'")
	s.expect("dataset export patients@1 --to "+t.TempDir(), 0)
	for _, refused := range [][]string{
		{"dataset", "publish", "mixed", "--from", "patients@1", "--from", "others@1"},
		{"outcomes", "push", "-", "--format", "csv", "--space", "shapes", "--model", "net@1", "--eval-set", "patients@1"},
	} {
		if code, stdout, stderr := hone(t, "example,correct\npatients-1,true\n", append(refused, "--server", s.server)...); code == 0 || !strings.Contains(stdout+stderr, "is protected") {
			t.Errorf("%v: %s%s", refused, stdout, stderr)
		}
	}

	if code, out := s.create("d", "policy: p, samples: 300, gates: [{privacy: {protected: others, holdout: patients}}]"); code == 0 || !strings.Contains(out, "hone import --protected") {
		t.Errorf("a dataset without the flag: %s", out)
	}
	// This filter is so wide that the gaps around the protected records give them away.
	const gate = "{privacy: {protected: patients, holdout: others, thresholds: {copy: 0}, max_tpr: %v}}"
	if code, out := s.hone("gate", "test", "patients", "--gates", fmt.Sprintf(gate, 0.5)); code != 0 || !strings.Contains(out, "299 of 300") { // one image is flat
		t.Errorf("hone gate test on the records themselves: %s", out)
	}
	if code, out := s.create("d", "policy: p, samples: 600, gates: ["+fmt.Sprintf(gate, 0.12)+"]"); code != 0 {
		t.Fatal(out)
	}
	s.awaitCampaign("d", "the pause", func(now api.Campaign) bool { return now.State == api.CampaignPaused })
	s.expect("campaign show d", 0, "d@1 is not published", "attack hole", "hone campaign resume d")
	s.expect("dataset show d@1", 3)
	if got := s.query("SELECT DISTINCT reason, scores IS NULL FROM shapes.verdicts WHERE campaign = 'd' AND gate = 'privacy'"); got != "the image is too similar to a protected record,true" {
		t.Errorf("verdicts: %s", got)
	}
	s.holds("count(scores) = 0 FROM shapes.samples")

	if code, out := s.hone("campaign", "gates", "d", "--gates", fmt.Sprintf(gate, 0.99)); code != 0 {
		t.Fatal(out)
	}
	s.expect("campaign resume d", 0)
	s.awaitDataset("d", 1)
	const audit = "true positives at 1% false positives"
	s.expect("dataset show d@1", 0, audit, "max_tpr 99%", "records of patients@1")
	dir := t.TempDir()
	s.expect("dataset export d@1 --to "+dir, 0)
	if card, err := os.ReadFile(filepath.Join(dir, "README.md")); err != nil || !bytes.Contains(card, []byte(audit)) {
		t.Errorf("%v: %s", err, card)
	}
}

// The report tells a boosted round, which is valid, from one that looks different.
func TestAlignmentReport(t *testing.T) {
	long.Large(t)
	s := newSignals(t, "", "samples: 10, rounds: 1, evaluation: {target: 400}")
	s.published(1)
	s.importImages("c.eval", 0, 400, "real", "", nil)
	s.importImages("c.eval", 0, 400, "darker", "", func(img *image.Gray) {
		for i, v := range img.Pix {
			img.Pix[i] = v - v/3
		}
	})

	s.expect("policy pin p --where light=low --share 50% --reason night", 0)
	for reference, differs := range map[string]bool{"real": false, "darker": true} {
		name := "like-" + reference
		if code, out := s.create(name, "policy: p, samples: 300, gates: [{alignment: {reference: "+reference+"}}]"); code != 0 {
			t.Fatal(out)
		}

		s.awaitDataset(name, 1)
		s.holds("avg((light = 'low')::INT) > 0.5 FROM shapes.samples WHERE campaign = '%s'", name)
		var numbers report.Numbers
		_, out := s.hone("report", name, "--output", "json")
		noError(t, json.Unmarshal([]byte(out), &numbers))
		if a := numbers.Alignment; a == nil || a.References != 400 || len(a.Rounds) != 1 || a.Rounds[0].Differs != differs || a.Rounds[0].Effective > 250 {
			t.Errorf("compared with %s: %+v", reference, a)
		}
	}
}

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
