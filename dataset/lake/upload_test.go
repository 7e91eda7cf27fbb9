package lake

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"hone/dataset/lake/laketest"
	"hone/loop"
)

// uploadedUnit is the unit that the worker w1 uploads in these tests.
var uploadedUnit = loop.Unit{Campaign: "c", Round: 1, Count: 4}

func uploadTarget(t *testing.T, l *Lake, size int) loop.UploadTarget {
	t.Helper()
	target, err := l.UploadTarget(t.Context(), "w1", uploadedUnit.ID(), int64(size))
	must(t, err)
	return target
}

// checkUpload sends a PUT without credentials, as a worker does, and checks the status of the response.
func checkUpload(t *testing.T, presignedURL, content string, wantStatus int) {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), http.MethodPut, presignedURL, strings.NewReader(content))
	must(t, err)
	response, err := http.DefaultClient.Do(request)
	must(t, err)
	defer response.Body.Close()

	if response.StatusCode != wantStatus {
		t.Errorf("upload %d bytes to %s: got the status %d, want %d",
			len(content), request.URL.Path, response.StatusCode, wantStatus)
	}
}

// checkUploaded checks the units that are listed in the bucket. Only w1 may have any.
func checkUploaded(t *testing.T, l *Lake, units ...loop.Unit) {
	t.Helper()
	want := map[string][]loop.Unit{}
	if len(units) > 0 {
		want["w1"] = units
	}

	got, err := l.Uploaded(t.Context())
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got the uploads %v (%v), want %v", got, err, want)
	}
}

// C19
func TestAPresignedURLAdmitsOneKeyAndSizeForFiveMinutes(t *testing.T) {
	bucketURL, _ := laketest.Bucket(t)
	l := openNode(t, bucketURL+"/some/lake")

	presigned := uploadTarget(t, l, len(digits)).URL

	parsed, err := url.Parse(presigned)
	must(t, err)
	if got := parsed.Query().Get("X-Amz-Expires"); got != "300" {
		t.Errorf("got an expiry of %s seconds, want 300", got)
	}
	if strings.Contains(presigned, os.Getenv("AWS_SECRET_ACCESS_KEY")) {
		t.Errorf("%s contains the secret key", presigned)
	}

	checkUpload(t, presigned, digits+"0", http.StatusForbidden)
	checkUpload(t, presigned, digits[:9], http.StatusForbidden)
	checkUpload(t, strings.Replace(presigned, "/w1/", "/w2/", 1), digits, http.StatusForbidden)
	checkNotStaged(t, l, "w1", uploadedUnit.ID())
}

// bucketUpload is a bundle that a worker has uploaded to a lake of two nodes, with a URL from the leader.
type bucketUpload struct {
	leader, other *Lake
	url           string
	content       string
}

// uploadToNewLake uploads a bundle under a new prefix of the bucket.
func uploadToNewLake(t *testing.T, bucketURL string) bucketUpload {
	t.Helper()
	lakeURL := bucketURL + "/some/" + rand.Text()
	u := bucketUpload{
		leader:  openNode(t, lakeURL),
		other:   openNode(t, lakeURL),
		content: strings.Repeat(digits, 100_000),
	}
	u.url = uploadTarget(t, u.leader, len(u.content)).URL
	checkUpload(t, u.url, u.content, http.StatusOK)
	return u
}

func (u bucketUpload) sweep(t *testing.T) {
	t.Helper()
	must(t, u.leader.SweepUploaded(t.Context(), "w1", uploadedUnit.ID()))
}

// startDownload opens the bundle on the node that is not the leader, until the test ends.
func (u bucketUpload) startDownload(t *testing.T) *download {
	t.Helper()
	reader, _, err := u.other.OpenStaged(t.Context(), "w1", uploadedUnit.ID(), loop.Bundle)
	must(t, err)
	t.Cleanup(func() { must(t, reader.Close()) })
	return reader.(*download)
}

func checkReadFrom(t *testing.T, reader io.ReadSeeker, offset int, want string) {
	t.Helper()
	must(t, errorOf(reader.Seek(int64(offset), io.SeekStart)))
	got, err := io.ReadAll(reader)
	if err != nil || string(got) != want {
		t.Errorf("from offset %d: got %.50q (%v), want %q", offset, got, err, want)
	}
}

// C19
func TestAnUploadToABucketIsStagedForEveryNode(t *testing.T) {
	bucketURL, _ := laketest.Bucket(t)

	t.Run("another node lists and reads it", func(t *testing.T) {
		u := uploadToNewLake(t, bucketURL)

		checkUploaded(t, u.other, uploadedUnit)
		checkStaged(t, u.other, "w1", uploadedUnit.ID(), u.content)
	})

	t.Run("it does not count as an object when the lake is claimed", func(t *testing.T) {
		u := uploadToNewLake(t, bucketURL)

		checkErrorIs(t, "claim", u.leader.Claim(t.Context(), "one"), nil)
	})

	t.Run("a sweep removes it and may be repeated", func(t *testing.T) {
		u := uploadToNewLake(t, bucketURL)

		u.sweep(t)
		u.sweep(t)

		checkUploaded(t, u.other)
	})

	t.Run("a late upload after the sweep is found and swept again", func(t *testing.T) {
		u := uploadToNewLake(t, bucketURL)
		u.sweep(t)

		checkUpload(t, u.url, u.content, http.StatusOK)

		checkUploaded(t, u.other, uploadedUnit)
		checkStaged(t, u.other, "w1", uploadedUnit.ID(), u.content)
		u.sweep(t)
		checkUploaded(t, u.other)
	})

	t.Run("a download can seek", func(t *testing.T) {
		u := uploadToNewLake(t, bucketURL)

		checkReadFrom(t, u.startDownload(t), 999_993, "3456789")
	})

	t.Run("a download resumes after broken connections", func(t *testing.T) {
		u := uploadToNewLake(t, bucketURL)
		reader := u.startDownload(t)

		var got bytes.Buffer
		for range 5 {
			must(t, errorOf(io.CopyN(&got, reader, 100_001)))
			must(t, reader.body.Close())
		}
		must(t, errorOf(io.Copy(&got, reader)))

		if got.String() != u.content {
			t.Errorf("got %d bytes that differ from the %d that were uploaded", got.Len(), len(u.content))
		}
		checkReadFrom(t, reader, len(u.content)-3, "789")
	})

	t.Run("a bundle that is staged through the leader takes precedence", func(t *testing.T) {
		u := uploadToNewLake(t, bucketURL)

		stage(t, u.leader, "w1", uploadedUnit.ID(), "second")

		checkStaged(t, u.leader, "w1", uploadedUnit.ID(), "second")
	})
}

func TestAnUploadOfAnInvalidSizeGetsNoTarget(t *testing.T) {
	l := openLake(t)

	for _, size := range []int64{-1, 0, DefaultStageLimit + 1} {
		_, err := l.UploadTarget(t.Context(), "w1", uploadedUnit.ID(), size)

		checkRejected(t, fmt.Sprintf("upload %d bytes", size), err)
	}
}

func draftOf(target loop.UploadTarget) string {
	return filepath.Join(target.Dir, "staging", "w1", uploadedUnit.ID(), target.Draft)
}

func TestEachUploadToADirectoryGetsItsOwnEmptyDraft(t *testing.T) {
	l := openLake(t)

	first := uploadTarget(t, l, 10)
	second := uploadTarget(t, l, 10)

	if first.Draft == second.Draft || first.URL != "" {
		t.Errorf("got %+v and %+v, want two drafts and no URL", first, second)
	}
	if got := readFile(t, draftOf(first)); len(got) != 0 {
		t.Errorf("got %q in the draft, want it empty", got)
	}
}

func TestAnUploadsDraftIsNotReadAsItsBundle(t *testing.T) {
	l := openLake(t)

	uploadTarget(t, l, 10)

	checkNotStaged(t, l, "w1", uploadedUnit.ID())
}

func TestAnUploadsDraftIsListedAndSweptWithItsUnit(t *testing.T) {
	l := openLake(t)
	target := uploadTarget(t, l, 10)
	checkStagedUnits(t, l, "w1", uploadedUnit.ID())

	must(t, l.Sweep(t.Context(), "w1", uploadedUnit.ID()))

	checkErrorIs(t, "find the draft", errorOf(os.Stat(draftOf(target))), fs.ErrNotExist)
}
