package integration

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"hone/loop"
	"hone/loop/sample"
	"hone/tests/long"
)

func TestAPackIsAPlainTarWithItsOwnDigestUnlessTheOperatorChoosesOtherwise(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	lake := t.TempDir()
	s := startedOn(t, lake)
	s.importTexts("one", "", "first")

	s.kill("server")
	plainServer := s.commands["server"]
	s.commands["server"] = func() *exec.Cmd {
		command := plainServer()
		command.Args = append(command.Args, "--compact-packs")
		return command
	}
	s.start("server")
	s.importTexts("two", "", "second")

	plain := packsWith(t, lake, "first")[0]
	content, err := os.ReadFile(plain)
	noError(t, err)
	if want := fmt.Sprintf("%x.tar", sha256.Sum256(content)); filepath.Base(plain) != want {
		t.Errorf("by default, the pack is %s, want %s", plain, want)
	}
	if compact := packsWith(t, lake, "second")[0]; !strings.HasSuffix(compact, ".tar.zst") {
		t.Errorf("with the flag, the pack is %s", compact)
	}
	s.try("", 0, "", "dataset", "verify", "one")
}

func TestADamagedSampleIsNotServedUnderItsDigest(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	lake := t.TempDir()
	s := startedOn(t, lake)
	s.importTexts("one", "", "first")
	pack := packsWith(t, lake, "first")[0]
	content, err := os.ReadFile(pack)
	noError(t, err)
	digest, err := sample.SampleDigest([]loop.Member{{Ext: "txt", Bytes: []byte("the record of first")}})
	noError(t, err)

	noError(t, os.Remove(pack))
	noError(t, os.WriteFile(pack, bytes.Replace(content, []byte("the record"), []byte("the damage"), 1), 0o600))
	response, err := http.Get(s.server + "/v1/samples/" + digest.String())

	noError(t, err)
	defer response.Body.Close()
	if response.StatusCode != http.StatusInternalServerError {
		t.Errorf("got %s", response.Status)
	}
}
