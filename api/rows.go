package api

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/http"
	"net/url"
	"strconv"

	gojson "github.com/goccy/go-json"
)

// Rows streams the rows of a dataset version in order, starting at row from (counted from 0). The sequence ends at
// the first error. Rows never change, so an interrupted download resumes where it stopped. The caller must iterate
// over the sequence exactly once: a connection stays open until then.
func (c *Client) Rows(ctx context.Context, name string, version int, from int64) (RowsHeader, iter.Seq2[Row, error], error) {
	fail := func(err error) error { return fmt.Errorf("rows of %s@%d: %w", name, version, err) }
	var body *rowStream
	var header RowsHeader
	err := c.readResuming(ctx, func() (_ bool, err error) {
		body, header, err = c.openRows(ctx, name, version, from)
		return false, err
	})
	if err != nil {
		return RowsHeader{}, nil, fail(err)
	}
	return header, func(yield func(Row, error) bool) {
		next := from
		err := c.readResuming(ctx, func() (progressed bool, err error) {
			if body == nil {
				var again RowsHeader
				if body, again, err = c.openRows(ctx, name, version, next); err != nil {
					return false, err
				}
				if again.Space != header.Space {
					err = fmt.Errorf("the space is now %s, but was %s when the download started: restart the download", again.Space, header.Space)
				}
			}
			defer func() {
				_ = body.close()
				body = nil
			}()
			for err == nil && next < header.Samples {
				var row Row
				if row, err = body.next(); err != nil {
					break
				}
				next, progressed = next+1, true
				if !yield(row, nil) {
					err = errStopped
				}
			}
			return progressed, err
		})
		if err != nil && !errors.Is(err, errStopped) {
			yield(Row{}, fail(err))
		}
	}, nil
}

// rowStream is one download of rows.
type rowStream struct {
	lines *bufio.Reader
	close func() error
}

func (c *Client) openRows(ctx context.Context, name string, version int, from int64) (*rowStream, RowsHeader, error) {
	var header RowsHeader
	wanted := request{method: http.MethodGet, path: segments("v1", "datasets", name, number(version), "rows"), query: url.Values{"from": {strconv.FormatInt(from, 10)}}}
	answer, err := c.tryServers(ctx, wanted) //nolint:bodyclose // the stream closes it
	if err != nil {
		return nil, header, err
	}
	s := &rowStream{bufio.NewReaderSize(answer.Body, maxRow), answer.Body.Close}
	if err := s.decode(&header); err != nil {
		_ = s.close()
		return nil, header, err
	}
	if header.Hone != RowsFormat {
		_ = s.close()
		return nil, header, fmt.Errorf("the response format is %q, not %q", header.Hone, RowsFormat)
	}
	return s, header, nil
}

// maxRow bounds a row, in bytes: a space may have 256 factors.
const maxRow = 1 << 20

func (s *rowStream) next() (row Row, err error) { return row, s.decode(&row) }

func (s *rowStream) decode(to any) error {
	line, err := s.lines.ReadSlice('\n')
	if errors.Is(err, bufio.ErrBufferFull) {
		return fmt.Errorf("a line has more than %d bytes", maxRow)
	}
	if errors.Is(err, io.EOF) {
		err = io.ErrUnexpectedEOF
	}
	if err != nil {
		return &truncatedError{err} // discard the partial line
	}
	return gojson.Unmarshal(line, to)
}
