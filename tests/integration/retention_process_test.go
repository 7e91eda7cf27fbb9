package integration

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/dataset/lake/laketest"
	"hone/examples/shapes"
	"hone/loop"
	"hone/tests/await"
	"hone/tests/long"
)

// person occurs in every name, row and file of the person whose data is erased.
const person = "subject-4711"

// filesWith returns the files below some directories that hold a text, in their bytes or in a decoded Parquet column.
func filesWith(t *testing.T, text string, dirs ...string) (found []string) {
	t.Helper()
	for _, dir := range dirs {
		noError(t, filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
			b, unreadable := os.ReadFile(path)
			if err != nil || entry.IsDir() || unreadable != nil {
				return nil //nolint:nilerr // a running server deletes files
			}
			if strings.HasSuffix(path, ".parquet") {
				b = fmt.Append(b, (&checker{t: t}).readPart(path, b))
			}
			if bytes.Contains(unpacked(path, b), []byte(text)) {
				found = append(found, path)
			}
			return nil
		}))
	}

	return found
}

// try runs a command, and checks its exit code and everything that it prints.
func (s signals) try(stdin string, code int, want string, args ...string) string {
	s.t.Helper()
	got, stdout, stderr := hone(s.t, stdin, append(args, "--server", s.server)...)
	if text := strings.Join(strings.Fields(stdout+stderr), " "); got != code || !strings.Contains(text, want) {
		s.t.Fatalf("hone %s: exit code %d, want %d and %q:\n%s%s", strings.Join(args, " "), got, code, want, stdout, stderr)
	}
	return stdout
}

// importTexts imports one text file per name, whose content depends only on the name.
func (s signals) importTexts(dataset, flags string, names ...string) {
	s.t.Helper()
	dir := s.t.TempDir()
	for _, name := range names {
		noError(s.t, os.WriteFile(filepath.Join(dir, name+".txt"), []byte("the record of "+name), 0o600))
	}
	s.try("", 0, "", append([]string{"import", dir, "--space", "shapes", "--name", dataset}, strings.Fields(flags)...)...)
}

// C35: after an erasure and a garbage collection, no file of the lake or of any node holds a person's data, although
// the leader is killed while it purges. Everything else stays readable.
func TestErasedPersonIsInNoFileC35(t *testing.T) {
	long.OnlyExhaustive(t)

	t.Run("one node and a directory", func(t *testing.T) {
		t.Parallel()
		c := newCrew(t, patient(t))
		c.start("server")
		erasePerson(signals{c}, filepath.Join(c.data("server"), "lake"), map[string]string{"server": c.server})
	})

	t.Run("three nodes and a bucket", func(t *testing.T) {
		bucket, files := laketest.Bucket(t)
		c, addresses := threeServers(t, patient(t), bucket)
		erasePerson(signals{c}, files, map[string]string{"n1": addresses[0], "n2": addresses[1], "n3": addresses[2]})
	})
}

func erasePerson(s signals, lake string, nodes map[string]string) {
	t, names := s.t, slices.Sorted(maps.Keys(nodes))
	s.worker("w1", 1)
	s.start("w1")
	s.put(shapes.SpaceDocument, []string{"{name: p}"}, []string{"{name: c, space: shapes, policy: p, generator: shapes, samples: 8, rounds: 2, learn_from: [{model_line: net}]}"})
	s.importTexts("field", "", "a", person, "z")
	s.importTexts("field", "", "a", "b", person, "z")
	s.importTexts("real", "--split train", "t", person)
	s.importTexts("secret", "--protected", person, "s")
	s.published(1)
	s.expect("dataset publish both --from c@1 --from real@1", 0)
	push := func(table, flags string) {
		s.try(table, 0, "", append([]string{"outcomes", "push", "-", "--format", "csv", "--space", "shapes", "--model", "net@1"}, strings.Fields(flags)...)...)
	}
	for range 2 { // the seal voids the first post, which no query shows afterwards
		push("example,correct\na,true\n"+person+",false\n", "--eval-set field@1")
	}
	for i := range 14 { // enough parts to be compacted
		push(fmt.Sprintf("example,group,correct\nframe-%d,%s,true\n", i, []string{person, "another"}[i%2]), "")
	}
	s.await("compaction", func() error {
		got := s.query("SELECT count(*) FROM parts WHERE kind = 'outcomes'")
		return await.That(got == "1", got)
	})
	digest := s.query("SELECT digest FROM shapes.samples WHERE campaign = 'real' AND example LIKE '%s%%'", person)
	push("sample,worth\n"+digest+",1\n", "--score worth")
	s.try("group,light\n"+person+",low\nanother,day\n", 0, "", "observations", "push", "-", "--format", "csv", "--space", "shapes")
	s.seal(1, 16)
	s.published(2)
	s.kill("w1")
	before := s.try("", 0, "", "dataset", "show", "field@2", "--output", "json")
	everywhere := []string{lake}
	for name, address := range nodes {
		local := api.New(address)
		local.Stale = true
		_, err := local.SQL(s.ctx, "SELECT count(*) FROM shapes.outcomes", 0) // builds a copy of the view
		noError(t, err)
		everywhere = append(everywhere, s.data(name), s.data(name)+".log")
	}
	found := strings.Join(filesWith(t, person, everywhere...), "\n")
	for _, kind := range []string{".tar", ".parquet", ".duckdb"} {
		if !strings.Contains(found, kind) {
			t.Fatalf("the search finds no %s before the erasure, only:\n%s", kind, found)
		}
	}

	byName, byGroup := "example LIKE '"+person+"%'", `"group" = '`+person+`'`
	s.try("", 0, "erased from both@1, field@1, field@2, real@1, secret@1 samples 1", "sample", "erase", "--space", "shapes", "--where", byName, "--dry-run")
	s.try("", 0, "only for identical samples: secret;", "sample", "erase", "--space", "shapes", "--where", byName, "--dry-run")
	s.try("", cmdutil.ExitUsage, "pass --yes", "sample", "erase", digest, "--reason", "request 7")
	s.try("", 0, "rows 2 of models net@1 evidence 1 object", "sample", "erase", digest, "--reason", "request 7", "--yes")
	// Seven outcomes and one observation.
	s.try("", 0, "rows 8", "outcomes", "delete", "--space", "shapes", "--where", byGroup, "--reason", "request 7", "--yes")
	s.try("", cmdutil.ExitConflict, "already erased", "sample", "erase", digest, "--reason", "again", "--yes")

	// The leader dies after it has rewritten the second object, and before it proposes that.
	leader, serve := names[0], s.commands[names[0]]
	s.kill(leader)
	s.commands[leader] = func() *exec.Cmd {
		cmd := serve()
		cmd.Env = append(os.Environ(), "HONE_FAULT=object-named=kill@2")
		return cmd
	}
	s.start(leader)
	s.mu.Lock()
	s.mourned[leader], s.commands[leader] = true, serve
	s.mu.Unlock()
	s.await("the leader", func() error {
		_, err := s.client.Transfer(s.ctx, map[bool]string{true: "n1", false: leader}[len(nodes) == 1])
		return err
	})
	interrupted, cancel := context.WithCancel(s.ctx)
	go func(dying *process) { <-dying.done; cancel() }(s.up[leader])
	if _, err := s.client.CollectLake(interrupted, api.Collect{}); err == nil {
		t.Fatal("the leader survived the collection")
	}
	if len(nodes) == 1 {
		s.start(leader)
	}
	s.await("a new leader", func() error { _, err := s.client.CollectLake(s.ctx, api.Collect{}); return err })
	if len(nodes) > 1 {
		s.start(leader) // it has missed the purge
	}
	s.awaitNoFilesWith(person, everywhere...)
	if evidence, _ := filepath.Glob(filepath.Join(lake, "evidence/*/*/*.bin")); len(evidence) > 0 {
		t.Errorf("the evidence that counted the rows is still there: %q", evidence)
	}

	s.holds("(SELECT count(*) FROM shapes.outcomes) = 8 AND (SELECT count(*) FROM shapes.observations) = 1 AND (SELECT count(*) FROM shapes.scores) = 0 AND (SELECT outcomes FROM models) = 8")
	for pack := range strings.Lines(s.query("SELECT DISTINCT pack FROM shapes.samples")) {
		b, err := os.ReadFile(filepath.Join(lake, strings.TrimSpace(pack)))
		noError(t, err)
		_, err = untar(unpacked(strings.TrimSpace(pack), b))
		noError(t, err)
	}
	var was, now api.Dataset
	noError(t, json.Unmarshal([]byte(before), &was))
	noError(t, json.Unmarshal([]byte(s.try("", 0, "1 of its samples was erased: request 7", "dataset", "show", "field@2", "--output", "json")), &now))
	if now.Manifest != was.Manifest || now.Samples != 4 || !maps.Equal(now.Erased.Rows(), map[int64]bool{2: true}) {
		t.Errorf("field@2 was %+v, and is %+v", was, now)
	}
	for _, version := range []string{"field@1", "field@2", "secret@1", "both@1"} {
		s.expect("dataset verify "+version, 0, "erased 1 sample", "verdict good")
	}
	s.expect("dataset export field@2 --to "+filepath.Join(t.TempDir(), "export"), 0, "samples 3", "erased: request 7")
	s.expect("dataset diff field@1 field@2", 0)
	s.try("", cmdutil.ExitFailure, "Round 2: its evidence was deleted", "round", "replay", "c")
	for _, err := range s.client.DatasetSamples(s.ctx, "field@2", 2, make([]loop.Digest, 1)) {
		if err == nil || !strings.Contains(err.Error(), "was erased: request 7") {
			t.Errorf("reading the erased row: %v", err)
		}
	}
	s.expect("lake deletions", 0, "samples 1 2 yes")
	s.expect("cluster verify", 0)
}

// C35: deleting datasets and campaigns respects their users, frees their bytes, and leaves the rest whole.
func TestDeleteDatasetsAndCampaignsC35(t *testing.T) {
	long.Large(t)
	s := newSignals(t, "", "samples: 30, rounds: 3")
	remove := func(code int, want string, args ...string) {
		t.Helper()
		s.try("", code, want, append(args, "--reason", "not needed", "--yes")...)
	}
	s.published(1)
	s.importTexts("real", "--split train", "a", "b")
	s.expect("dataset publish both --from c@1 --from real@1", 0)
	s.expect("cluster snapshot --to "+s.data("monday.snapshot"), 0)
	remove(cmdutil.ExitConflict, "real@1 is used by the mixture both@1", "dataset", "delete", "real")
	remove(cmdutil.ExitConflict, "c@1 is used by the running campaign c (it publishes the dataset); c@1 is used by the mixture both@1", "dataset", "delete", "c@1")
	remove(cmdutil.ExitConflict, "close it first", "campaign", "delete", "c")
	remove(0, "both@1", "dataset", "delete", "both@1")
	s.try("", cmdutil.ExitNotFound, "dataset both@1 was deleted by ", "dataset", "show", "both@1")
	s.expect("dataset publish both --from c@1 --from real@1", 0, "both@2")
	remove(0, "both@2", "dataset", "delete", "both")
	remove(0, "samples 2", "dataset", "delete", "real")
	s.importTexts("real", "--split train", "a", "b")
	s.expect("dataset verify real@2", 0, "2 of 2")
	remove(0, "real@2", "dataset", "delete", "real@2")

	// No campaign learns from the line spare, and c has learned from net@1.
	s.expect("model seal spare@1 --rows 0", 0)
	s.expect("model unseal spare@1 --reason early", 0, "no longer sealed")
	s.seal(1, s.push(1, "example,correct", "a,true", "--run r", 0))
	s.published(2)
	s.try("", cmdutil.ExitConflict, "round 2 of campaign \"c\" was decided from net@1", "model", "unseal", "net@1", "--reason", "late")
	s.seal(2, s.push(2, "example,correct", "a,true", "--run r", 0))
	s.published(3)

	// A version is a delta of the one before, and outlives it.
	remove(cmdutil.ExitConflict, "hone campaign delete c", "dataset", "delete", "c@3")
	remove(0, "they belong to a campaign", "dataset", "delete", "c@1")
	remove(0, "c@2", "dataset", "delete", "c@2")
	s.expect("lake gc", 0, "7 deletions purged")
	s.expect("lake deletions", 0, "real 2 0 except from snapshots")
	s.expect("dataset verify c@3", 0, "30 of 30")

	// An erased sample is generated again.
	remove(0, "erased from c@3", "sample", "erase", s.query("SELECT min(digest) FROM shapes.samples"))
	s.awaitDataset("c.revised", 1)
	s.expect("lake gc", 0)
	s.expect("lake deletions", 0, "real 2 0 yes")
	s.expect("dataset verify c@3", 0, "29 of 30")
	s.expect("dataset verify c.revised@1", 0, "30 of 30")

	remove(0, "dataset versions c@3, c.revised@1 samples 30", "campaign", "delete", "c")
	s.holds("(SELECT count(*) FROM shapes.samples) + (SELECT count(*) FROM rounds) + (SELECT count(*) FROM campaigns) = 0")
	s.expect("lake gc", 0)
	s.expect("lake deletions", 0, "campaign c 30 0 yes")
	for _, folder := range []string{"packs", "manifests", "evidence"} {
		if left, _ := filepath.Glob(filepath.Join(s.data("server"), "lake", folder, "*/*/*")); len(left) > 0 {
			t.Errorf("garbage collection left %q", left)
		}
	}
	s.kill("server")
	s.start("server")
	s.try("", cmdutil.ExitNotFound, "was deleted by ", "campaign", "show", "c")
	if code, out := s.create("c", "policy: p, samples: 1"); code == 0 || !strings.Contains(out, "was deleted") {
		t.Errorf("the name of a deleted campaign is used again: %s", out)
	}
	s.holds("count(*) = 2 FROM shapes.outcomes")
	s.expect("status", 0)
}

// C35: an erasure by condition rewrites the sample's pack, and the collection reports the new pack as kept.
func TestCollectionCountsARewrittenPack(t *testing.T) {
	long.Medium(t)

	t.Parallel()
	s := signals{newCrew(t, patient(t))}
	s.start("server")
	s.put(shapes.SpaceDocument, nil, nil)
	s.importTexts("real", "--split train", "a", person)
	s.try("", 0, "samples 1", "sample", "erase", "--space", "shapes", "--where", "example LIKE '"+person+"%'", "--reason", "request 7", "--yes")
	var collected api.Collected
	noError(t, json.Unmarshal([]byte(s.try("", 0, "", "lake", "gc", "--output", "json")), &collected))
	if !slices.ContainsFunc(collected.Kinds, func(k api.CollectedKind) bool { return k.Kind == "packs" && k.Objects == 1 && k.Kept == 1 }) {
		t.Errorf("want one pack deleted and one kept: %+v", collected.Kinds)
	}
}
