package lake

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"hone/lake/laketest"
	"hone/loop"
)

// putTo uploads without credentials, and returns the status.
func putTo(t *testing.T, presigned string, body []byte) int {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), http.MethodPut, presigned, bytes.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}

	response, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	return response.StatusCode
}

func readBundle(t *testing.T, l *Lake, worker string, u loop.Unit) ([]byte, error) {
	t.Helper()
	in, size, err := l.OpenStaged(t.Context(), worker, u.ID(), loop.Bundle)
	if err != nil {
		return nil, err
	}
	defer in.Close()

	b, err := io.ReadAll(in)
	if int64(len(b)) != size {
		t.Errorf("read %d bytes of a bundle of %d", len(b), size)
	}
	return b, err
}

// A presigned URL admits one key and one size, and every machine with the bucket reads and sweeps the upload.
func TestPresignedUploadC19(t *testing.T) {
	bucket, _ := laketest.Bucket(t)
	ctx, u, body := t.Context(), loop.Unit{Campaign: "c", Round: 1, Count: 4}, bytes.Repeat([]byte("0123456789"), 100_000)
	leader, other := opened(t, bucket+"/some/lake", t.TempDir(), 0), opened(t, bucket+"/some/lake", t.TempDir(), 0)
	small, err := leader.UploadTarget(ctx, "w1", u.ID(), 10)
	if err != nil {
		t.Fatal(err)
	}
	if parsed, err := url.Parse(small.URL); err != nil || parsed.Query().Get("X-Amz-Expires") != "300" || strings.Contains(small.URL, os.Getenv("AWS_SECRET_ACCESS_KEY")) {
		t.Errorf("the URL is %s, %v", small.URL, err)
	}
	for what, status := range map[string]int{
		"more bytes":     putTo(t, small.URL, body[:11]),
		"fewer bytes":    putTo(t, small.URL, body[:9]),
		"another worker": putTo(t, strings.Replace(small.URL, "/w1/", "/w2/", 1), body[:10]),
	} {
		if status != http.StatusForbidden {
			t.Errorf("%s: status %d", what, status)
		}
	}
	if _, err := readBundle(t, other, "w1", u); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("before the upload: %v", err)
	}
	target, err := leader.UploadTarget(ctx, "w1", u.ID(), int64(len(body)))
	if err != nil {
		t.Fatal(err)
	}
	// The second upload arrives after the sweep.
	for range 2 {
		if status := putTo(t, target.URL, body); status != http.StatusOK {
			t.Fatalf("status %d", status)
		}
		if got, err := readBundle(t, other, "w1", u); err != nil || !bytes.Equal(got, body) {
			t.Errorf("another machine reads %d bytes, %v", len(got), err)
		}
		if got, err := other.Uploaded(ctx); err != nil || !reflect.DeepEqual(got, map[string][]loop.Unit{"w1": {u}}) {
			t.Errorf("listed %v, %v", got, err)
		}
		if err := leader.Claim(ctx, "one"); err != nil {
			t.Errorf("an upload counts as an object: %v", err)
		}

		if err := errors.Join(leader.SweepUploaded(ctx, "w1", u.ID()), leader.SweepUploaded(ctx, "w1", u.ID())); err != nil {
			t.Error(err)
		}
		if got, err := other.Uploaded(ctx); err != nil || len(got) > 0 {
			t.Errorf("listed %v after the sweep, %v", got, err)
		}
	}

	t.Run("a download seeks", func(t *testing.T) {
		putTo(t, target.URL, body)
		in, _, err := other.OpenStaged(ctx, "w1", u.ID(), loop.Bundle)
		if err != nil {
			t.Fatal(err)
		}
		defer in.Close()

		if _, err := in.(io.Seeker).Seek(999_993, io.SeekStart); err != nil {
			t.Fatal(err)
		}
		if rest, err := io.ReadAll(in); err != nil || string(rest) != "3456789" {
			t.Errorf("%d bytes, %v", len(rest), err)
		}
	})

	t.Run("a broken download resumes", func(t *testing.T) {
		putTo(t, target.URL, body)
		in, _, err := other.OpenStaged(ctx, "w1", u.ID(), loop.Bundle)
		if err != nil {
			t.Fatal(err)
		}
		defer in.Close()

		var got bytes.Buffer
		for range 5 {
			if _, err := io.CopyN(&got, in, 100_001); err != nil {
				t.Fatal(err)
			}
			_ = in.(*download).body.Close()
		}

		if _, err := io.Copy(&got, in); err != nil || !bytes.Equal(got.Bytes(), body) {
			t.Errorf("read %d bytes, %v", got.Len(), err)
		}
		if _, err := in.(io.Seeker).Seek(int64(len(body)-3), io.SeekStart); err != nil {
			t.Fatal(err)
		}
		if end, err := io.ReadAll(in); err != nil || string(end) != "789" {
			t.Errorf("after a seek: %q, %v", end, err)
		}
	})
	t.Run("a bundle that came through the leader wins", func(t *testing.T) {
		if _, err := leader.Stage(ctx, "w1", u.ID(), loop.Bundle, strings.NewReader("second")); err != nil {
			t.Fatal(err)
		}
		if got, err := readBundle(t, leader, "w1", u); err != nil || string(got) != "second" {
			t.Errorf("read %d bytes, %v", len(got), err)
		}
	})
}

// In a directory, the target is an empty file that no reader sees, and that is swept with its unit.
func TestUploadTargetInADirectory(t *testing.T) {
	l, ctx, u := openLake(t), t.Context(), loop.Unit{Campaign: "c", Round: 1, Count: 4}
	for _, size := range []int64{-1, 0, DefaultStageLimit + 1} {
		if _, err := l.UploadTarget(ctx, "w1", u.ID(), size); !errors.As(err, new(*loop.Error)) {
			t.Errorf("%d bytes: %v", size, err)
		}
	}

	first, err1 := l.UploadTarget(ctx, "w1", u.ID(), 10)
	second, err2 := l.UploadTarget(ctx, "w1", u.ID(), 10)
	if err := errors.Join(err1, err2); err != nil || first.Draft == second.Draft || first.URL != "" {
		t.Fatalf("%+v and %+v, %v", first, second, err)
	}

	draft := filepath.Join(first.Dir, "staging", "w1", u.ID(), first.Draft)
	if info, err := os.Stat(draft); err != nil || info.Size() != 0 {
		t.Fatalf("the draft: %v", err)
	}
	if _, err := readBundle(t, l, "w1", u); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("before the upload: %v", err)
	}
	if units, err := l.StagedUnits(ctx, "w1"); err != nil || len(units) != 1 {
		t.Errorf("listed %v, %v", units, err)
	}
	if err := l.Sweep(ctx, "w1", u.ID()); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(draft); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("after the sweep: %v", err)
	}
}
