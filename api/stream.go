package api

import (
	"archive/tar"
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/http"
	"strconv"
	"strings"

	gojson "github.com/goccy/go-json"

	"hone/internal/lists"
	"hone/loop"
	"hone/loop/sample"
)

// Sample is a downloaded sample. Members are its files, sorted by extension, and Digest is recomputed from them. Key is
// the name that the files share in the tar, before the first dot.
type Sample struct {
	Digest  loop.Digest
	Key     string
	Members []loop.Member
}

// Member returns the bytes of the member with that extension, or nil.
func (s *Sample) Member(ext string) []byte {
	m, _ := lists.First(s.Members, func(m loop.Member) bool { return m.Ext == ext })
	return m.Bytes
}

func manifestRequest(name string, version int) request {
	return request{method: http.MethodGet, path: v1Path("datasets", name, number(version), "manifest")}
}

// OpenManifest opens the bytes of a version's manifest, whose SHA-256 is the
// version's manifest_sha256. The caller closes it.
func (c *Client) OpenManifest(ctx context.Context, name string, version int) (io.ReadCloser, error) {
	return c.openBody(ctx, manifestRequest(name, version))
}

// Manifest yields the rows of a version's manifest in order, and stops at the first error. A version never changes
// (I8), so an interrupted download resumes at the row where it stopped.
func (c *Client) Manifest(ctx context.Context, name string, version int) iter.Seq2[ManifestRow, error] {
	return func(yield func(ManifestRow, error) bool) {
		yielded := 0
		err := c.readResuming(ctx, func() (progressed bool, err error) {
			resp, err := c.tryServers(ctx, manifestRequest(name, version))
			if err != nil {
				return false, err
			}
			defer resp.Body.Close()

			// Every attempt downloads the manifest from its start, so skip the rows that were yielded already.
			row := 0
			for r, err := range DecodeManifest(resp.Body) {
				if err != nil {
					return progressed, err
				}

				row++
				if row <= yielded {
					continue
				}

				yielded++
				progressed = true
				if !yield(r, nil) {
					return true, errStopped
				}
			}

			return true, nil
		})
		if err != nil && !errors.Is(err, errStopped) {
			yield(ManifestRow{}, fmt.Errorf("manifest %s@%d: %w", name, version, err))
		}
	}
}

// truncatedError marks a truncated response, which is worth resuming, as opposed to a malformed one.
type truncatedError struct{ err error }

func (e *truncatedError) Error() string { return e.err.Error() }
func (e *truncatedError) Unwrap() error { return e.err }

func isTruncated(err error) bool {
	_, ok := errors.AsType[*truncatedError](err)
	return ok
}

// errStopped ends a download because the consumer has stopped iterating.
var errStopped = errors.New("enough")

// readResuming reads a response that may be truncated, calling readPart again after each truncation. readPart resumes
// where it stopped and reports whether it made progress. Attempts without progress are retried with backoff until the
// retry budget ends.
func (c *Client) readResuming(ctx context.Context, readPart func() (progressed bool, err error)) error {
	for {
		err := c.retry(ctx, func() error {
			progressed, err := readPart()

			// c.retry retries only a transient *Problem, so a truncation without progress is turned into one. Any other
			// truncation ends c.retry, and the outer loop calls it again with a fresh retry budget.
			if isTruncated(err) && !progressed {
				p := NewProblem(http.StatusServiceUnavailable, err.Error())
				p.Unreached = true
				return p
			}
			return err
		})
		if !isTruncated(err) || ctx.Err() != nil {
			return err
		}
	}
}

// maxLine bounds a line of a manifest, in bytes.
const maxLine = 64 << 10

// DecodeManifest yields the rows of a manifest, which is NDJSON with a header object on the first line.
func DecodeManifest(r io.Reader) iter.Seq2[ManifestRow, error] {
	return func(yield func(ManifestRow, error) bool) {
		lines := bufio.NewReaderSize(r, maxLine)
		for n := 1; ; n++ {
			line, err := lines.ReadSlice('\n')
			isHeader := n == 1
			isLast := errors.Is(err, io.EOF) // the line has no newline, and may be empty
			if err != nil && !isLast {
				// A line beyond maxLine is malformed. Any other error interrupted the download.
				if !errors.Is(err, bufio.ErrBufferFull) {
					err = &truncatedError{err} // discard the partial line
				}
				yield(ManifestRow{}, fmt.Errorf("line %d: %w", n, err))
				return
			}

			if !isHeader && len(line) == 0 {
				return
			}

			var row ManifestRow
			if decodeErr := decodeLine(n, line, &row); decodeErr != nil {
				yield(ManifestRow{}, fmt.Errorf("line %d: %w", n, decodeErr))
				return
			}

			if !isHeader && !yield(row, nil) {
				return
			}
			if isLast {
				return
			}
		}
	}
}

// decodeLine decodes line n of a manifest into row. Line 1 is the header, which is only checked to be an object.
func decodeLine(n int, line []byte, row *ManifestRow) error {
	if n > 1 {
		return gojson.Unmarshal(line, row)
	}
	var header map[string]json.RawMessage
	if err := json.Unmarshal(line, &header); err != nil {
		return fmt.Errorf("not a manifest's header: %w", err)
	}
	return nil
}

// Samples downloads the samples with the given digests, in that order, and verifies each digest. It fetches
// MaxWanted samples per request, resumes interrupted downloads, and stops at the first error.
func (c *Client) Samples(ctx context.Context, digests []loop.Digest) iter.Seq2[Sample, error] {
	return c.samples(ctx, digests, func(from, to int) Wanted { return Wanted{Digests: digests[from:to]} })
}

// CachedDescriptions serves Hone's own reports. It returns the descriptions of images that the server has cached.
func (c *Client) CachedDescriptions(
	ctx context.Context, query DescriptionQuery,
) (DescriptionList, error) {
	return postJSON[DescriptionList](ctx, c, "/v1/samples/descriptions", query)
}

// DatasetSamples is like Samples for consecutive rows of a dataset version (NAME@VERSION), starting at row. digests
// are those rows' digests. It saves the server a lookup by digest.
func (c *Client) DatasetSamples(
	ctx context.Context, dataset string, row int64, digests []loop.Digest,
) iter.Seq2[Sample, error] {
	rows := lists.Tabulate(len(digests), func(i int) int64 { return row + int64(i) })
	return c.DatasetRows(ctx, dataset, rows, digests)
}

// DatasetRows is like DatasetSamples for arbitrary rows of the manifest, in any order.
func (c *Client) DatasetRows(
	ctx context.Context, dataset string, rows []int64, digests []loop.Digest,
) iter.Seq2[Sample, error] {
	return c.samples(ctx, digests, func(from, to int) Wanted { return Wanted{Dataset: dataset, Rows: rows[from:to]} })
}

// samples yields the samples with the given digests. buildRequest builds the request for digests[from:to].
func (c *Client) samples(
	ctx context.Context, digests []loop.Digest, buildRequest func(from, to int) Wanted,
) iter.Seq2[Sample, error] {
	return func(yield func(Sample, error) bool) {
		for done := 0; done < len(digests); {
			err := c.readResuming(ctx, func() (bool, error) {
				to := min(len(digests), done+MaxWanted)
				n, err := c.fetch(ctx, buildRequest(done, to), digests[done:to], yield)
				done += n
				return n > 0, err
			})
			if err != nil {
				if !errors.Is(err, errStopped) {
					yield(Sample{}, err)
				}
				return
			}
		}
	}
}

// fetch requests one batch of samples, checks that they have the given digests, and returns how many it yielded. It
// does not retry: readResuming does.
func (c *Client) fetch(
	ctx context.Context, selection Wanted, digests []loop.Digest, yield func(Sample, error) bool,
) (n int, err error) {
	r, err := jsonRequest("/v1/samples", selection)
	if err != nil {
		return 0, err
	}

	resp, err := c.tryServers(ctx, r)
	if err != nil {
		return 0, err
	}
	defer resp.Body.Close()

	for s, err := range DecodeSamples(resp.Body) {
		switch {
		case err != nil:
			return n, err
		case n == len(digests):
			return n, fmt.Errorf("samples: the server sent more than the %d asked for", len(digests))
		case s.Digest != digests[n]:
			return n, fmt.Errorf("samples: asked for %s, but received %s", digests[n], s.Digest)
		}

		n++
		if !yield(s, nil) {
			return n, errStopped
		}
	}

	if n < len(digests) {
		return n, fmt.Errorf("samples: the server sent %d of the %d asked for", n, len(digests))
	}
	return n, nil
}

// DecodeSamples yields the samples of a tar in WebDataset layout: the members of a sample are adjacent, sorted by
// extension, and share the name before the first dot.
func DecodeSamples(r io.Reader) iter.Seq2[Sample, error] {
	return func(yield func(Sample, error) bool) {
		entries := bufio.NewReaderSize(r, 1<<16)
		var key string
		var members []loop.Member

		// flush yields the members read so far as one sample, and reports whether to continue.
		flush := func() bool {
			if len(members) == 0 {
				return true
			}

			digest, err := sample.SampleDigest(members)
			if err != nil {
				yield(Sample{}, fmt.Errorf("samples: %s: %w", key, err))
				return false
			}
			s := Sample{Digest: digest, Key: key, Members: members}
			members = nil
			return yield(s, nil)
		}

		for {
			header, err := nextHeader(entries)
			if errors.Is(err, io.EOF) {
				flush()
				return
			}

			if err != nil {
				if !errors.Is(err, tar.ErrHeader) {
					err = &truncatedError{err}
				}
				yield(Sample{}, fmt.Errorf("samples: %w", err))
				return
			}

			entryKey, ext, ok := strings.Cut(header.Name, ".")
			if !ok || header.Typeflag != tar.TypeReg || header.Size > sample.MaxSampleBytes {
				yield(Sample{}, fmt.Errorf("samples: %q is not a member of a sample", header.Name))
				return
			}

			// A new sample begins when the key changes. It also begins when the extensions stop ascending, because
			// samples from two campaigns may have the same key and be adjacent.
			beginsSample := len(members) > 0 && (entryKey != key || ext <= members[len(members)-1].Ext)
			if beginsSample && !flush() {
				return
			}

			content, err := readMember(entries, header.Size)
			if err != nil {
				yield(Sample{}, &truncatedError{fmt.Errorf("samples: %q: %w", header.Name, err)})
				return
			}

			key = entryKey
			members = append(members, loop.Member{Ext: ext, Bytes: content})
		}
	}
}

// tarBlock is the size of a tar header, and the multiple to which an entry's content is padded.
const tarBlock = 512

// nextHeader reads the header of a tar's next entry. It parses the plain USTAR headers that Hone writes, for which
// archive/tar takes ten times as long, and leaves all others to that package.
func nextHeader(r *bufio.Reader) (*tar.Header, error) {
	// The fields of a USTAR header: name 0-99, size 124-135 (octal, then NUL), checksum 148-155 (octal), type 156,
	// magic 257-262, and from 345 a prefix of long names. The checksum sums all bytes, counting its own eight as
	// spaces.
	b, err := r.Peek(tarBlock)
	isPlainFile := err == nil && b[156] == tar.TypeReg && string(b[257:263]) == "ustar\x00" && b[345] == 0
	if isPlainFile {
		size, sizeErr := strconv.ParseUint(string(b[124:135]), 8, 63)
		checksum, checksumErr := strconv.ParseUint(string(b[148:154]), 8, 63)
		sum := func(b []byte) uint64 { return lists.SumOf(b, func(c byte) uint64 { return uint64(c) }) }
		isWellFormed := sizeErr == nil && checksumErr == nil && b[135] == 0
		if isWellFormed && checksum == sum(b)-sum(b[148:156])+8*' ' {
			name, _, _ := bytes.Cut(b[:100], []byte{0})
			header := &tar.Header{Typeflag: tar.TypeReg, Name: string(name), Size: int64(size)}
			_, err = r.Discard(tarBlock)
			return header, err
		}
	}
	return tar.NewReader(r).Next()
}

// readMember reads the content of a tar entry, and skips its padding.
func readMember(r *bufio.Reader, size int64) ([]byte, error) {
	content := make([]byte, size)
	_, err := io.ReadFull(r, content)
	if err == nil {
		// The padding reaches to the next multiple of tarBlock: it is -size modulo that power of two.
		_, err = r.Discard(int(-size & (tarBlock - 1)))
	}
	if errors.Is(err, io.EOF) {
		err = io.ErrUnexpectedEOF
	}
	return content, err
}
