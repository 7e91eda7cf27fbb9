package source

import (
	"bufio"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"strings"
	"time"

	"hone/internal/cleanup"
	"hone/internal/humanize"
	"hone/internal/retryafter"
	"hone/internal/wait"
	"hone/loop"
)

// Downloader fetches the files of items that have a URL.
type Downloader struct {
	Client *http.Client
	// Dir keeps downloads between runs, so that they resume.
	Dir string
	// MaxBytes and Timeout bound one file. Stall bounds the wait for its next bytes.
	MaxBytes       int64
	Timeout, Stall time.Duration
	// Backoff is the delay after the first failed attempt.
	Backoff time.Duration
	// Received, if set, is called with the number of bytes after each read.
	Received func(bytes int64)
}

// maxAttempts bounds the consecutive attempts at a download that make no progress.
const maxAttempts = 4

// describeURL returns a URL without the parts that may hold credentials, and the name of its file.
func describeURL(text string) (public, name string, err error) {
	u, err := url.Parse(text)
	if err != nil || (u.Scheme != "http" && u.Scheme != "https") || u.Host == "" {
		return "", "", errors.New("its URL does not begin with http:// or https://")
	}
	u.User = nil
	u.RawQuery = ""
	u.Fragment = ""
	return u.String(), path.Base(u.Path), nil
}

// temporaryError is a failure that is worth retrying. retryAfter is the delay that the server asked for, or 0.
type temporaryError struct {
	error
	retryAfter time.Duration
}

// Fetch downloads an item's file, and sets its Root, which the caller removes once the asset is imported. It continues
// an earlier download if the server or the checksum can confirm that the file is the same.
func (d *Downloader) Fetch(ctx context.Context, item *Item) error {
	if !loop.ValidAssetPath(item.Path) {
		return errors.New("its URL names no file: add a column file, with a name such as chair.glb")
	}

	// Each item has a directory with a stable name, so that a later run finds its complete or partial file.
	key := sha256.Sum256([]byte(item.URL + "\n" + item.Declared.Name + "\n" + item.Declared.Digest.String()))
	root := filepath.Join(d.Dir, fmt.Sprintf("%x", key[:16]))
	complete := filepath.Join(root, item.Path)
	partial := filepath.Join(root, ".partial")
	if _, err := os.Stat(complete); err == nil {
		item.Root = root
		return nil
	}
	if err := os.MkdirAll(root, 0o700); err != nil {
		return err
	}

	if err := d.downloadWithRetries(ctx, item, partial); err != nil {
		return err
	}
	if err := verifyFile(partial, item.Declared.Digest); err != nil {
		return errors.Join(err, os.RemoveAll(root))
	}
	item.Root = root
	return os.Rename(partial, complete)
}

// downloadWithRetries completes the file partial, and retries temporary errors with exponential backoff. An attempt
// that gets further than any before resets the count of failures. After a permanent error it removes partial's
// directory; after any other it keeps it, for a later run to continue.
func (d *Downloader) downloadWithRetries(ctx context.Context, item *Item, partial string) error {
	limited, cancel := context.WithTimeoutCause(ctx, d.Timeout,
		fmt.Errorf("the download takes more than %v (--timeout); the same command continues it", d.Timeout))
	defer cancel()

	failures := 0
	var furthest int64
	for {
		size, err := d.attempt(limited, item, partial)
		if err == nil {
			return nil
		}

		temporary, isTemporary := errors.AsType[temporaryError](err)
		failures++
		if size > furthest {
			failures = 1
			furthest = size
		}

		switch {
		case limited.Err() != nil:
			return context.Cause(limited)
		case !isTemporary:
			return errors.Join(err, os.RemoveAll(filepath.Dir(partial)))
		case failures == maxAttempts:
			return err
		}
		wait.Sleep(limited, max(temporary.retryAfter, d.Backoff<<(failures-1)))
	}
}

// verifyFile is [Verify] for the named file.
func verifyFile(name string, want loop.Digest) error {
	file, err := os.Open(name)
	if err != nil {
		return err
	}
	defer file.Close()
	return Verify(file, want)
}

// Verify compares content with a checksum, unless that is zero.
func Verify(content io.Reader, want loop.Digest) error {
	if want.IsZero() {
		return nil
	}

	sum := sha256.New()
	if _, err := io.Copy(sum, content); err != nil {
		return err
	}
	if got := loop.Digest(sum.Sum(nil)); got != want {
		return fmt.Errorf("its checksum is %s, not the table's %s", got, want)
	}
	return nil
}

// attempt sends one request, appends the rest of the download to the file partial, and returns that file's size. Its
// error is a temporaryError if another attempt may succeed.
func (d *Downloader) attempt(ctx context.Context, item *Item, partial string) (size int64, err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)

	stalled := time.AfterFunc(d.Stall, func() { cancel(fmt.Errorf("the server sent nothing for %v", d.Stall)) })
	defer stalled.Stop()

	retryable := func(err error) error {
		if request, ok := errors.AsType[*url.Error](err); ok {
			err = request.Err // without the URL, which may hold credentials
		}
		return temporaryError{error: fmt.Errorf("the download failed: %w", cmp.Or(context.Cause(ctx), err))}
	}

	request, err := http.NewRequestWithContext(ctx, http.MethodGet, item.URL, nil)
	if err != nil {
		return 0, err
	}

	request.Header.Set("Accept-Encoding", "identity") // ranges count the stored bytes
	size = requestRemainder(request, item, partial)

	response, err := d.Client.Do(request)
	if err != nil {
		return size, retryable(err)
	}
	defer response.Body.Close()

	if response.StatusCode == http.StatusRequestedRangeNotSatisfiable && size > 0 {
		return 0, temporaryError{
			error: errors.Join(errors.New("the file has changed on the server"), os.Remove(partial)),
		}
	}
	if err := checkStatus(response, size); err != nil {
		return size, err
	}

	flags := os.O_WRONLY | os.O_CREATE | os.O_APPEND
	if response.StatusCode == http.StatusOK { // the whole file, which replaces the partial one
		size = 0
		flags |= os.O_TRUNC
	}

	tooLarge := fmt.Errorf("the download has more than %s (--max-size), or never ends", humanize.Size(d.MaxBytes))
	if size+response.ContentLength > d.MaxBytes { // an unknown length is -1; the loop below then enforces the limit
		return size, tooLarge
	}

	body := bufio.NewReader(response.Body)
	if head, _ := body.Peek(512); size == 0 && isUnexpectedHTML(item.Path, response.Header.Get("Content-Type"), head) {
		return 0, errors.New("its URL answers with a web page, perhaps to sign in: give the URL of the file itself")
	}
	file, err := os.OpenFile(partial, flags, 0o600)
	if err != nil {
		return size, err
	}
	defer cleanup.Join(&err, file.Close)

	if size == 0 { // the download starts from the beginning
		if err := saveValidator(response, partial); err != nil {
			return 0, err
		}
	}

	// Copy in a loop, to restart the stall timer and enforce the size limit after each read.
	buffer := make([]byte, 64<<10)
	for {
		n, readErr := body.Read(buffer)
		stalled.Reset(d.Stall)
		size += int64(n)
		if size > d.MaxBytes {
			return size, tooLarge
		}
		if _, err := file.Write(buffer[:n]); err != nil {
			return size, err
		}
		if d.Received != nil {
			d.Received(int64(n))
		}

		if errors.Is(readErr, io.EOF) {
			return size, nil
		}
		if readErr != nil {
			return size, retryable(readErr)
		}
	}
}

// checkStatus returns an error unless the response has the whole file, or its bytes from offset on.
func checkStatus(response *http.Response, offset int64) error {
	status := response.StatusCode
	continues := status == http.StatusPartialContent &&
		strings.HasPrefix(response.Header.Get("Content-Range"), fmt.Sprintf("bytes %d-", offset))
	if status == http.StatusOK || continues {
		return nil
	}

	err := fmt.Errorf("the server answers %s", response.Status)
	if status == http.StatusTooManyRequests || status >= http.StatusInternalServerError {
		return temporaryError{err, retryafter.Delay(response.Header)}
	}
	return err
}

// requestRemainder limits a request to the bytes that the file partial lacks, and returns the number of bytes that it
// skips. It skips none unless a change of the file on the server would be noticed, by the checksum or by the validator.
func requestRemainder(request *http.Request, item *Item, partial string) int64 {
	validator, _ := os.ReadFile(partial + "-validator") // empty if there is none
	canResume := len(validator) > 0 || !item.Declared.Digest.IsZero()
	info, err := os.Stat(partial)
	if err != nil || info.Size() == 0 || !canResume {
		return 0
	}

	request.Header.Set("Range", fmt.Sprintf("bytes=%d-", info.Size()))
	if len(validator) > 0 {
		request.Header.Set("If-Range", string(validator))
	}
	return info.Size()
}

// saveValidator stores a response's validator beside the file partial, for later attempts. The validator is the ETag or
// Last-Modified header, by which the server can tell whether its file is still the same.
func saveValidator(response *http.Response, partial string) error {
	validator := response.Header.Get("ETag")
	if validator == "" || validator[0] == 'W' { // If-Range does not accept a weak ETag, W/"..."
		validator = response.Header.Get("Last-Modified")
	}
	return os.WriteFile(partial+"-validator", []byte(validator), 0o600)
}

// isUnexpectedHTML reports whether a response is a web page although the file's name is not that of an HTML file.
// Markdown may begin with a tag, so a leading tag alone does not decide.
func isUnexpectedHTML(name, contentType string, head []byte) bool {
	if ext := strings.ToLower(path.Ext(name)); ext == ".html" || ext == ".htm" {
		return false
	}
	start := strings.ToLower(strings.TrimSpace(string(head)))
	return strings.HasPrefix(start, "<!doctype html") || strings.HasPrefix(start, "<html") ||
		(strings.HasPrefix(contentType, "text/html") && strings.HasPrefix(start, "<"))
}
