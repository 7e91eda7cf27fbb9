package gate

import (
	"bytes"
	"testing"

	"hone/dataset/media/callfiles"
	"hone/loop"
	"hone/loop/sample"
)

func TestSamplesAreCopiesUnlessTheirContentDiffersC28(t *testing.T) {
	for name, c := range map[string]struct {
		same, different string
		key             string // within the file that differs
		isCopy          bool
	}{
		"a label with the seed":       {"image.png", "label.json", "seed", true},
		"a record with the seed":      {"image.png", "parameters.json", "prompt", true},
		"a text's label":              {"text.txt", "meta.json", "seed", true},
		"the files of a call":         {"image.png", callfiles.Member, "", true},
		"another image":               {"label.json", "image.png", "", false},
		"another field on one mesh":   {"mesh.npy", "flow.npy", "", false},
		"another caption":             {"image.png", "caption.txt", "", false},
		"another question":            {"image.png", "qa.json", "question", false},
		"another conversation":        {"image.png", "chat.json", "role", false},
		"another record beside a log": {"log.txt", "result.json", "drag", false},
		"only labels":                 {"boxes.json", "label.json", "class", false},
	} {
		with := func(value string) []byte {
			content := []byte(`{"` + c.key + `": "` + value + `"}`)
			return copyFingerprint([]loop.Member{{Ext: c.same, Bytes: []byte("same")}, {Ext: c.different, Bytes: content}})
		}
		if isCopy := bytes.Equal(with("a"), with("b")); isCopy != c.isCopy {
			t.Errorf("%s: a copy is %v, want %v", name, isCopy, c.isCopy)
		}
	}
}

func TestAGateMachineMustFingerprintTheSamplesOfACampaignThatRejectsCopies(t *testing.T) {
	lake := newMemoryLake()
	stage := New(Options{Lake: lake})
	definition := world(t)
	definition.Gating = &loop.Gating{RejectsCopies: true}
	delivery := deliver(t, lake, unitOf(sample.Train, 0, 0, 2), members(t))
	judged := judgeAll(t, stage, lookupOf(definition, "blank"), delivery)[0]
	if err := stage.Verify(definition, []string{"blank"}, &judged); err != nil {
		t.Fatal(err)
	}

	judged.Samples[1].Fingerprint = nil
	if stage.Verify(definition, []string{"blank"}, &judged) == nil {
		t.Error("a row without a fingerprint is accepted")
	}
}
