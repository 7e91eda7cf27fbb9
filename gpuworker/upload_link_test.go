package gpuworker

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"hone/gpuworker/wire"
	"hone/loop"
)

func TestABundleIsLinkedOnlyIntoTheLakeThatHasItsDraftC19(t *testing.T) {
	agent := &Agent{o: AgentOptions{Name: "ann"}}
	spooled := newSpooled(loop.Delivery{Unit: loop.Unit{Campaign: "c", Round: 1, Count: 1}}, t.TempDir(), 5)
	bundle := filepath.Join(spooled.dir, loop.Bundle)
	target := &wire.Target{Dir: t.TempDir(), Draft: loop.UploadDraftPrefix + "x"}
	area := filepath.Join(target.Dir, "staging", "ann", spooled.delivery.Unit.ID())
	if err := errors.Join(os.MkdirAll(area, 0o755), os.WriteFile(bundle, []byte("bytes"), 0o640)); err != nil {
		t.Fatal(err)
	}

	if agent.linkBundle(target, spooled) {
		t.Fatal("the bundle was linked into another lake")
	}

	os.WriteFile(filepath.Join(area, target.Draft), nil, 0o644)
	isLinked := agent.linkBundle(target, spooled)
	kept, _ := os.Stat(bundle)
	staged, _ := os.Stat(filepath.Join(area, loop.Bundle))
	if !isLinked || !os.SameFile(kept, staged) {
		t.Error("the spool and the staging area do not share the bundle")
	}
}
