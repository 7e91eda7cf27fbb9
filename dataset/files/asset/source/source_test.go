package source

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/fstest"
	"time"
)

func TestFolder(t *testing.T) {
	files := fstest.MapFS{}
	for _, name := range []string{"a/b/chair.glb", "a/b/chair.png", "sky.hdr", "README.md", ".git/x.png", "notes.xyz"} {
		files[name] = &fstest.MapFile{}
	}

	items, unknown, err := Folder("root", files, false)
	var got []string
	for _, item := range items {
		got = append(got, fmt.Sprint(item.Declared.Name, item.Declared.Tags))
	}
	if want := []string{"a/b/chair[a b]", "a/b/chair.png[a b]", "sky[]"}; err != nil || !slices.Equal(got, want) || !slices.Equal(unknown, []string{"notes.xyz"}) {
		t.Errorf("%v and %v, %v; want %v", got, unknown, err, want)
	}
}

func TestRow(t *testing.T) {
	item := Row("dir", 1, map[string]string{"URL": "https://ann:secret@assets.example/x/chair.glb?key=secret", "Licence": "MIT", "tags": `["a","b c"]`, "material": "oak", "empty": ""})
	if got, want := fmt.Sprint(item.Declared.Name, item.Declared.Tags, item.Declared.License, item.Declared.Attributes, item.Declared.Source, item.Err), "chair[a b c]MITmap[material:oak]https://assets.example/x/chair.glb<nil>"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
	for _, row := range []map[string]string{{"path": "../a.png"}, {"path": "/a.png"}, {"url": "file:///a.png"}, {"name": "a"}, {"path": "a.png", "sha256": "12"}} {
		if Row("dir", 1, row).Err == nil {
			t.Errorf("%v is accepted", row)
		}
	}
}

func TestUnpack(t *testing.T) {
	tarOf := func(h tar.Header) []byte {
		var b bytes.Buffer
		_ = tar.NewWriter(&b).WriteHeader(&h)
		return b.Bytes()
	}

	zipOf := func(name string, size uint64) []byte {
		var b bytes.Buffer
		out := zip.NewWriter(&b)
		_, _ = out.CreateRaw(&zip.FileHeader{Name: name, UncompressedSize64: size})
		_ = out.Close()
		return b.Bytes()
	}

	for _, x := range []struct {
		name    string
		content []byte
		want    string
	}{
		{"a.tar", tarOf(tar.Header{Name: "./x/a.png"}), ""},
		{"a.zip", zipOf(`x\a.png`, 0), ""},
		{"a.tar", tarOf(tar.Header{Name: "x/../../a.png"}), "outside the archive"},
		{"a.zip", zipOf(`..\a.png`, 0), "outside the archive"},
		{"a.zip", zipOf("/a.png", 0), "outside the archive"},
		{"a.tar", tarOf(tar.Header{Name: "x", Typeflag: tar.TypeSymlink, Linkname: ".."}), "is a link"},
		{"a.tar", tarOf(tar.Header{Name: "a.png", Size: 1 << 32}), "unpacks to more than"},
		{"a.zip", zipOf("a.png", 1<<40), "unpacks to more than"},
	} {
		dir := t.TempDir()
		into := filepath.Join(dir, "into")
		if err := errors.Join(os.WriteFile(filepath.Join(dir, x.name), x.content, 0o600), os.Mkdir(into, 0o750)); err != nil {
			t.Fatal(err)
		}
		err := Unpack(t.Context(), filepath.Join(dir, x.name), into)
		_, missing := os.Stat(filepath.Join(into, "x", "a.png"))
		if beside, _ := os.ReadDir(dir); len(beside) != 2 || x.want == "" && errors.Join(err, missing) != nil || x.want != "" && (err == nil || !strings.Contains(err.Error(), x.want)) {
			t.Errorf("%s: %v, want %q; the directory has %v", x.name, err, x.want, beside)
		}
	}
}

func download(t *testing.T, stall time.Duration, checksum string, handler http.HandlerFunc) (content []byte, err error) {
	server := httptest.NewServer(handler)
	defer server.Close()
	d := &Downloader{Client: server.Client(), Dir: t.TempDir(), MaxBytes: 1 << 20, Timeout: time.Minute, Stall: stall}
	item := Row("", 1, map[string]string{"url": server.URL + "/a.glb", "sha256": checksum})
	if err := d.Fetch(t.Context(), &item); err != nil {
		return nil, err
	}
	return os.ReadFile(filepath.Join(item.Root, item.Path))
}

func TestDownloadResumes(t *testing.T) {
	whole := bytes.Repeat([]byte("0123456789"), 1000)
	var sent atomic.Int64
	got, err := download(t, time.Minute, fmt.Sprintf("%X", sha256.Sum256(whole)), func(w http.ResponseWriter, r *http.Request) {
		recorded := httptest.NewRecorder()
		http.ServeContent(recorded, r, "a.glb", time.Unix(1e9, 0), bytes.NewReader(whole))
		for name, values := range recorded.Header() {
			w.Header()[name] = values
		}
		w.WriteHeader(recorded.Code)
		n, _ := io.CopyN(w, recorded.Body, 1500) // then the connection breaks
		sent.Add(n)
	})
	if err != nil || !bytes.Equal(got, whole) || sent.Load() != int64(len(whole)) {
		t.Errorf("%d bytes after %d were sent: %v", len(got), sent.Load(), err)
	}
}

func TestBadDownloads(t *testing.T) {
	for want, handler := range map[string]http.HandlerFunc{
		"web page": func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "\n<!DOCTYPE html><title>Sign in</title>") },
		"404":      http.NotFound,
		"503":      func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) },
		"checksum": func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "other bytes") },
		"never ends": func(w http.ResponseWriter, _ *http.Request) {
			for err := error(nil); err == nil; {
				_, err = w.Write(make([]byte, 4096))
			}
		},
		"sent nothing": func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() },
	} {
		stall := time.Minute
		if want == "sent nothing" {
			stall = 10 * time.Millisecond
		}
		if _, err := download(t, stall, strings.Repeat("1", 64), handler); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}
