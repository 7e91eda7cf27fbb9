package integration

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"hone/api"
	"hone/api/testset"
	"hone/cmd/cli/cmdutil"
	"hone/dataset/lake/laketest"
	"hone/dataset/media/callfiles"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/sample"
	"hone/tests/await"
	"hone/tests/long"
)

// A detector's loop with Label Studio derives most from a real image. The person is on a test image, and on a labelled, an
// unanswered and a withdrawn photograph. Nothing that is stored may have a trace of them after the erasure and one night.
func TestNoCopyOrDerivativeOutlastsAnErasureC35(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	studio, standIn := newStandInProject(t)
	n := newStudioNights(t, studio, legacyToken, true /* isDetector */)
	data := t.TempDir()
	n.server = "http://" + strings.TrimPrefix(startServerOn(t, data), "http://")
	n.client = api.New(n.server)

	// The detector misses the boxes of two test images, of which one is the person's. Their widths are 0.8125 and 0.6875 pixels.
	const testImage = "test/images/" + marker + "test.png"
	noError(t, os.Rename(filepath.Join(n.dir, "test/images/0.png"), filepath.Join(n.dir, testImage)))
	noError(t, os.Remove(filepath.Join(n.dir, "test/labels/0.txt")))
	writeProjectFile(t, n.dir, "test/labels/"+marker+"test.txt", "0 0.5 0.5 0.05078125 0.5\n")
	writeProjectFile(t, n.dir, "test/labels/2.txt", "0 0.5 0.5 0.04296875 0.5\n")
	n.night(1)

	tasks := studio.tasks()[:3]
	box := drawnBox("a", "")
	box["value"].(map[string]any)["width"] = 45.3125 // 7.25 pixels
	studio.submit(tasks[0], nil, box)
	withdrawn := studio.submit(tasks[1], nil, box)
	n.night(2)
	studio.deleteAnnotation(withdrawn)

	originals := []string{testImage}
	traces := map[string]string{"the true box": ",0.8125,", "the answer's box": "[0,0,7.25,", "the test image's key": testset.Key(testImage)}
	for _, task := range tasks {
		name, _, _ := strings.Cut(task.Data["example"], "@")
		originals = append(originals, "camera/"+name)
	}
	for _, path := range originals {
		content, err := os.ReadFile(filepath.Join(n.dir, path))
		noError(t, err)
		traces["the name "+path] = strings.TrimPrefix(path, "camera/")
		traces["the image "+path] = string(content)
		if path != testImage {
			traces["the task's image "+path] = base64.StdEncoding.EncodeToString(content)
		}
	}
	search := func(trace string) []string {
		found := filesWith(t, trace, data, filepath.Join(n.dir, ".hone"), filepath.Join(n.dir, "hone-results"))
		standIn.Lock()
		defer standIn.Unlock()
		if stored, _ := json.Marshal(standIn.tasks); bytes.Contains(stored, []byte(trace)) {
			found = append(found, "Label Studio")
		}
		return found
	}
	for what, trace := range traces {
		if search(trace) == nil {
			t.Errorf("the search cannot find %s", what)
		}
	}

	names := lists.Map(originals, func(path string) string { return api.SQLText(strings.TrimPrefix(path, "camera/")) })
	n.hone(cmdutil.ExitOK, "sample", "erase", "--space", "c-nightly", "--where", "example IN ("+strings.Join(names, ", ")+")",
		"--reason", "asked", "--yes")
	for _, path := range append(originals, "test/labels/"+marker+"test.txt") {
		noError(t, os.Remove(filepath.Join(n.dir, path)))
	}
	n.hone(cmdutil.ExitOK, "lake", "gc")

	// The errors on the other image stay.
	for _, model := range []string{"c-nightly@2025-03-01", "c-nightly@2025-03-02"} {
		n.requireOwnImages("/models/"+model, 1)
		requireOutput(t, n.webPage("/models/"+model), `class="missed"`)
	}

	n.night(3)
	deadline := time.Now().Add(30 * time.Second) // the server compacts its log after the purge
	for what, trace := range traces {
		await.For(t, "the purge", func() error { return await.That(search(trace) == nil || time.Now().After(deadline), what) })
		if found := search(trace); found != nil {
			t.Errorf("%s is still in %q", what, found)
		}
	}
}

func TestAnErasureTakesTheFilesOfASamplesCallC35(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	e := newErasing(t)
	e.load("reference")

	// The second sample is committed, rejected or withdrawn, and is either erased itself or of the erased sample's call.
	const rejecting = "gates: [{names: {reference: reference}}]"
	for name, c := range map[string]struct {
		keys        string
		isWithdrawn bool
		erased      int
	}{
		"calls-committed":        {erased: 1},
		"calls-rejected":         {keys: rejecting, erased: 1},
		"calls-beside-rejected":  {keys: rejecting, erased: 2},
		"calls-withdrawn":        {isWithdrawn: true, erased: 1},
		"calls-beside-withdrawn": {isWithdrawn: true, erased: 2},
	} {
		e.generate(name, c.keys)
		e.generate(name+"-other", "")
		firstAttempt := func(index int) string {
			return fmt.Sprintf(`campaign = '%s' AND attempt = 0 AND "index" = %d`, name, index)
		}
		if c.isWithdrawn {
			e.try("", 0, "", "sample", "withdraw", e.query("SELECT digest FROM people.samples WHERE %s", firstAttempt(1)))
		}
		isStored := func(campaign string) bool {
			archive, err := callfiles.Open(callFilesOf(loop.Unit{Campaign: campaign, Round: 1, Domain: sample.Train, Count: 4}, 0).Bytes)
			noError(t, err)
			return filesWith(t, archive.CallID, e.data("server")) != nil
		}
		if !isStored(name) {
			t.Fatalf("%s: the search cannot find the call", name)
		}

		// A purge would drop the bytes of unused samples anyway, so the count is checked too.
		request := api.Erase{Space: "people", Where: firstAttempt(c.erased), Delete: api.Delete{Steer: api.Steer{Reason: name}}}
		deletion, err := e.client.Erase(e.ctx, request)
		e.expect("lake gc", 0)

		if err != nil || deletion.Samples != 4 || isStored(name) || !isStored(name+"-other") {
			t.Errorf("%s: %d samples are erased (%v); the call is stored: %v", name, deletion.Samples, err, isStored(name))
		}
	}
}

func TestAPurgeSaysWhatTheBucketMayKeepC35(t *testing.T) {
	long.Medium(t)
	bucket, _ := laketest.Bucket(t)
	store, err := url.Parse(os.Getenv("AWS_ENDPOINT_URL"))
	noError(t, err)
	var behaviour atomic.Value
	behaviour.Store("plain")
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch isAsked := r.URL.Query().Has("versioning"); {
		case isAsked && behaviour.Load() == "suspended":
			fmt.Fprint(w, "<VersioningConfiguration><Status>Suspended</Status></VersioningConfiguration>")
			return
		case behaviour.Load() == "Google":
			w.Header().Set("X-GUploader-UploadID", "1")
		}
		httputil.NewSingleHostReverseProxy(store).ServeHTTP(w, r)
	}))
	t.Cleanup(proxy.Close)
	t.Setenv("AWS_ENDPOINT_URL", proxy.URL)
	e := newErasing(t, "--lake", bucket)
	e.load("field")
	e.try("", 0, "", "sample", "erase", digestOfMarker("field"), "--reason", "asked", "--yes")

	for _, c := range []struct{ behaviour, collected, listed string }{
		{"plain", "1 deletion purged", " yes "},
		{"suspended", "Hone cannot tell how long it keeps deleted objects", " cannot tell "},
		{"Google", "may keep deleted objects for up to 90 days", " in the bucket until "},
	} {
		behaviour.Store(c.behaviour)
		e.try("", 0, c.collected, "lake", "gc")
		e.try("", 0, c.listed, "lake", "deletions")
	}
}
