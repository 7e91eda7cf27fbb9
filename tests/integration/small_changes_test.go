package integration

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"hone/api"
	"hone/examples/shapes"
	"hone/loop"
	"hone/loop/sample"
	"hone/server"
	"hone/tests/await"
	"hone/tests/long"
)

// deferring is a server in this process that publishes every delta without its digest, with a worker.
type deferring struct {
	signals
	stopServer func()
	// log has the server's lines since its last start.
	log lockedText
}

type lockedText struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *lockedText) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

// take returns the text since the last call.
func (l *lockedText) take() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	defer l.text.Reset()
	return l.text.String()
}

// newDeferring runs campaign c to its end. It has the gate duplicates.
func newDeferring(t *testing.T) *deferring {
	t.Parallel()
	d := &deferring{signals: signals{newCrew(t, patient(t))}}
	d.startServer()
	t.Cleanup(func() { d.stopServer() })

	d.worker("w1", 2)
	d.start("w1")
	d.put(shapes.SpaceDocument, nil, []string{`{name: c, space: shapes, generator: shapes, seed: 7, samples: 200, rounds: 1,
max_attempts: 20, gates: [{duplicates: {near: false}}]}`})
	d.awaitCampaign("c", "the campaign's end", func(now api.Campaign) bool { return now.State == api.CampaignDone })
	return d
}

func (d *deferring) startServer() {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		_ = server.Run(ctx, server.Options{
			Dir:        d.data("server"),
			Listen:     strings.TrimPrefix(d.server, "http://"),
			Logger:     slog.New(slog.NewTextHandler(&d.log, nil)),
			DigestRows: 1,
			Ready:      func(string) {},
		})
	})
	d.stopServer = func() {
		cancel()
		running.Wait()
	}
}

// replace withdraws a sample, and waits for the revised version without asking for its digest.
func (d *deferring) replace(command string, version int) {
	d.t.Helper()
	d.expect(command, 0)
	d.await(fmt.Sprint("revision ", version), func() error {
		original, _ := d.client.Dataset(d.ctx, "c", 1)
		return await.That(original.Revised == fmt.Sprint("c.revised@", version), original)
	})
}

func (d *deferring) reject(index, version int) {
	d.t.Helper()
	name := d.query(`SELECT format('r1-t{}-i{}-a{}', component, "index", attempt) FROM shapes.samples
WHERE split = 'train' ORDER BY component, "index" LIMIT 1 OFFSET %d`, index)
	d.replace("review c "+name+" --verdict reject --reason blurred", version)
}

// objects returns the paths of the lake's objects with an extension.
func (d *deferring) objects(extension string) []string {
	paths, _ := filepath.Glob(filepath.Join(d.data("server"), "lake", "*", "*", "*", "*"+extension))
	return paths
}

// downloadedDigest returns the digest of the bytes of a manifest.
func (d *deferring) downloadedDigest(name string, version int) loop.Digest {
	d.t.Helper()
	body, err := d.client.OpenManifest(d.ctx, name, version)
	if err != nil {
		d.t.Fatal(err)
	}
	defer body.Close()
	content, err := io.ReadAll(body)
	if err != nil {
		d.t.Fatal(err)
	}
	return sha256.Sum256(content)
}

// C26: each interface is the first to ask for the digest of one version.
func TestADeferredDigestIsThatOfTheManifestWhoeverAsksFirstC26(t *testing.T) {
	long.Medium(t)
	d := newDeferring(t)
	ways := []func(version int) string{
		func(version int) string {
			shown, _ := d.client.Dataset(d.ctx, "c.revised", version)
			return shown.Manifest.String()
		},
		func(version int) string {
			listed, _ := d.client.DatasetVersions(d.ctx, "c.revised")
			return listed[version-1].Manifest.String()
		},
		func(version int) string {
			return d.query("SELECT to_json(d)->>'manifest' FROM datasets d WHERE dataset = 'c.revised' AND version = %d", version)
		},
		func(version int) string { return d.downloadedDigest("c.revised", version).String() },
	}

	for i, ask := range ways {
		version := i + 1
		d.reject(i, version)
		if got, want := ask(version), d.downloadedDigest("c.revised", version).String(); got != want {
			t.Errorf("way %d gives the digest %s, want %s", i, got, want)
		}
		d.expect(fmt.Sprint("dataset verify c.revised@", version), 0)
	}
}

// C26: publishing reads no row of the base, so only the digest finds the damage. Later versions do not depend on it.
func TestTheVersionAfterADamagedOneIsWrittenInFullC26(t *testing.T) {
	long.Medium(t)
	d := newDeferring(t)
	for _, path := range d.objects(".ndjson") {
		content, _ := os.ReadFile(path)
		content[len(content)/2] ^= 1
		if err := os.WriteFile(path, content, 0o644); err != nil {
			t.Fatal(err)
		}
	}

	d.reject(0, 1)
	d.try("", 4, "missing or damaged", "dataset", "show", "c.revised@1")
	d.expect("dataset list --output json", 0, "its manifest is missing or damaged")
	d.expect("dataset publish copy --from c.revised@1", 0)
	d.expect("dataset verify copy@1", 0)

	d.reject(1, 2)
	d.expect("dataset verify c.revised@2", 0)
}

// C28
func TestTheIndexOfDuplicatesIsRebuiltOnlyAfterDamageC28(t *testing.T) {
	long.Medium(t)
	d := newDeferring(t)
	d.expect("lake gc", 0)
	d.stopServer()
	d.startServer()

	d.reject(0, 1)
	if log := d.log.take(); !strings.Contains(log, "index_rebuilt=false") || strings.Contains(log, "index_rebuilt=true") {
		t.Errorf("after a restart, the server has logged:\n%s", log)
	}

	for _, path := range d.objects(".run") {
		if err := os.Truncate(path, 100); err != nil {
			t.Fatal(err)
		}
	}
	d.reject(1, 2)
	if log := d.log.take(); !strings.Contains(log, "index_rebuilt=true") {
		t.Errorf("after damage, the server has logged:\n%s", log)
	}
}

// C28, C38
func TestASnapshotIsRestoredWithoutItsIndexOfDuplicatesC28(t *testing.T) {
	long.Medium(t)
	d := newDeferring(t)
	d.expect("lake gc", 0)
	snapshot := filepath.Join(t.TempDir(), "cluster.snapshot")
	d.expect("cluster snapshot --to "+snapshot, 0)
	d.stopServer()
	for _, path := range d.objects(".run") {
		if err := os.Remove(path); err != nil {
			t.Fatal(err)
		}
	}

	lake := filepath.Join(d.data("server"), "lake")
	if code, _, stderr := hone(t, "", "cluster", "restore", snapshot, "--data", d.data("restored"), "--lake", lake); code != 0 {
		t.Errorf("exit code %d: %s", code, stderr)
	}
}

// C35: the index has a prefix of each sample's digest, as a little-endian number.
func TestAPurgeRemovesAnErasedSampleFromTheIndexOfDuplicatesC35(t *testing.T) {
	long.Medium(t)
	d := newDeferring(t)
	digest, _ := sample.ParseDigest(d.query("SELECT min(digest) FROM shapes.samples WHERE split = 'train'"))
	prefix := string([]byte{digest[7], digest[6], digest[5], digest[4], digest[3], digest[2], digest[1], digest[0]})
	isIndexed := func() bool {
		for _, path := range d.objects(".run") {
			if content, _ := os.ReadFile(path); strings.Contains(string(content), prefix) {
				return true
			}
		}
		return false
	}
	if !isIndexed() {
		t.Fatal("the sample is not in the index")
	}

	d.replace("sample erase "+digest.String()+" --reason asked --yes", 1)
	d.expect("lake gc", 0)

	if isIndexed() || len(d.objects(".run")) == 0 {
		t.Errorf("the sample is still in the index, or the index is gone: %q", d.objects(".run"))
	}
}
