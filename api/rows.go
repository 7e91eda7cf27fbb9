package api

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"math"
	"net/http"
	"net/url"
	"strconv"

	gojson "github.com/goccy/go-json"

	"hone/loop"
	loopspace "hone/loop/space"
)

// RowsFormat is the format identifier in a [RowsHeader].
const RowsFormat = "rows/1"

// RowsHeader is the first line of GET /v1/datasets/NAME/VERSION/rows. It describes the rows that follow.
type RowsHeader struct {
	Hone     string      `json:"hone" example:"rows/1"`
	Dataset  string      `json:"dataset" example:"loop@3"`
	Manifest loop.Digest `json:"manifest_sha256"`
	Samples  int64       `json:"samples" doc:"Total samples in the version, even if the rows start at an offset"`
	Campaign string      `json:"campaign"`
	Space    string      `json:"space" example:"shapes@1"`
	Factors  []RowFactor `json:"factors" doc:"The factors of the scenarios, in the space's order"`
	Labels   []string    `json:"labels,omitempty" doc:"The space's derived labels"`

	Levels     map[string][]string `json:"levels,omitempty" doc:"The levels of each factor and derived label, in the space's order. The levels of a numeric factor are its bins"`
	Provenance bool                `json:"provenance,omitempty" doc:"Whether rows of generated samples include generator, settings and gates"`
	Assets     bool                `json:"assets,omitempty" doc:"Whether samples may contain assets"`
	Blocks     bool                `json:"blocks,omitempty" doc:"Whether rows may have block_id and block_position"`
	QuotaBy    string              `json:"quota_by,omitempty" doc:"The campaign's quota_by, if its space has changed"`

	Renamed map[string]map[string]string `json:"renamed,omitempty" doc:"By factor, the name in the latest space for each former name of a level. The samples' files keep their former names"`
}

// RowFactor is one factor of the rows' space.
type RowFactor struct {
	Name string         `json:"name"`
	Kind loopspace.Kind `json:"kind" enum:"categorical,ordinal,numeric"`
}

// Row is one sample of a dataset version: its manifest line and its scenario.
type Row struct {
	ManifestRow
	Key     string            `json:"key" example:"r3-t2-i17-a0" doc:"The sample's WebDataset key"`
	Seed    uint64            `json:"seed"`
	Example string            `json:"example,omitempty" doc:"The example name of an imported sample"`
	From    string            `json:"from,omitempty" example:"loop@12/r3-t2-i17-a0" doc:"In a mixed version: the source version and the sample's name in it"`
	Erased  bool              `json:"erased,omitempty" doc:"Whether the sample was erased: it has no bytes and no scenario"`
	Assets  map[string]string `json:"assets,omitempty" doc:"The name of the asset that each factor drew"`
	MadeBy
	InBlock
	Described
}

// InBlock places a sample among those of one call, such as the frames of a clip. It is zero for a sample that had a call
// of its own, as the replacement of a rejected one does.
type InBlock struct {
	BlockID       string `json:"block_id,omitempty" example:"roads/train/r1/c0/b3" doc:"The block that the sample was made in"`
	BlockPosition int    `json:"block_position,omitempty" doc:"The sample's position in its block, from 1"`
}

// Described is a scenario with factor and level names, as generators receive it. Absent factors are omitted.
type Described struct {
	Scenario map[string]any    `json:"scenario" doc:"The level of each factor, or the value of a numeric factor; null if unknown in an imported sample"`
	Levels   map[string]string `json:"levels,omitempty" doc:"The bin of each numeric factor"`
	Labels   map[string]string `json:"labels,omitempty" doc:"The derived labels"`
}

// DescribeImported is like Describe for an imported sample. It uses the sample's own values, and null for unknown
// factors. In s.Values, NaN means that the sample has no value of its own. An absent factor stays omitted.
func DescribeImported(space *loop.Space, s *loop.ImportedSample) Described {
	d := Describe(space, s.Scenario)
	for f, code := range s.Scenario.Codes {
		name := space.Factors[f].Name
		_, isPresent := d.Scenario[name]
		hasOwnValue := f < len(s.Values) && !math.IsNaN(s.Values[f])
		if code == loopspace.Unknown {
			d.Scenario[name] = nil
		} else if isPresent && hasOwnValue {
			d.Scenario[name] = s.Values[f]
		}
	}
	return d
}

// Describe converts a scenario's codes to the names in its space. A scenario has one code per factor: the index of a
// level, or a mark that the factor is absent or unknown.
func Describe(space *loop.Space, scenario loop.Scenario) Described {
	d := Described{Scenario: make(map[string]any, len(space.Factors))}
	for f, code := range scenario.Codes {
		if !code.IsLevel() {
			continue
		}

		name := space.Factors[f].Name
		level := space.Text(f, code)
		value, numeric := space.Value(f, scenario)
		if !numeric {
			d.Scenario[name] = level
			continue
		}

		d.Scenario[name] = value
		if d.Levels == nil {
			d.Levels = make(map[string]string)
		}
		d.Levels[name] = level
	}

	for i, level := range space.Derive(scenario.Codes) {
		if !level.IsLevel() {
			continue
		}
		if d.Labels == nil {
			d.Labels = make(map[string]string)
		}
		d.Labels[space.Derived[i].Name] = space.Derived[i].Levels[level]
	}
	return d
}

// RowsHeader returns the header of a dataset version that has a number of samples, without its rows.
func (c *Client) RowsHeader(ctx context.Context, name string, version int, samples int64) (RowsHeader, error) {
	header, rows, err := c.Rows(ctx, name, version, samples) // start after the last row
	if err != nil {
		return header, err
	}
	for range rows { //nolint:errcheck // there are none; this closes the connection
	}
	return header, nil
}

// Rows streams the rows of a dataset version in order, starting at row from (counted from 0). The sequence ends at
// the first error. Rows never change, so an interrupted download resumes where it stopped. The caller must iterate
// over the sequence exactly once: a connection stays open until then.
func (c *Client) Rows(
	ctx context.Context, name string, version int, from int64,
) (RowsHeader, iter.Seq2[Row, error], error) {
	fail := func(err error) error { return fmt.Errorf("rows of %s@%d: %w", name, version, err) }

	// Open the download now, to return its header.
	d := rowDownload{client: c, name: name, version: version, nextRow: from}
	err := c.readResuming(ctx, func() (progressed bool, err error) {
		d.stream, d.header, err = c.openRows(ctx, name, version, from)
		return false, err
	})
	if err != nil {
		return RowsHeader{}, nil, fail(err)
	}

	return d.header, func(yield func(Row, error) bool) {
		d.nextRow = from // a second iteration starts over
		err := c.readResuming(ctx, func() (bool, error) { return d.yieldRows(ctx, yield) })
		if err != nil && !errors.Is(err, errStopped) {
			yield(Row{}, fail(err))
		}
	}, nil
}

// rowDownload reads the rows of a dataset version, over as many responses as it takes.
type rowDownload struct {
	client  *Client
	name    string
	version int
	header  RowsHeader // of the first response
	nextRow int64
	stream  *rowStream // nil between responses
}

// yieldRows yields the rows of one response: the open one, or else a new one that starts at nextRow. It reports whether
// it yielded any, which renews the retry budget.
func (d *rowDownload) yieldRows(ctx context.Context, yield func(Row, error) bool) (progressed bool, err error) {
	header := d.header
	if d.stream == nil {
		d.stream, header, err = d.client.openRows(ctx, d.name, d.version, d.nextRow)
		if err != nil {
			return false, err
		}
	}
	defer func() {
		_ = d.stream.close()
		d.stream = nil
	}()

	if header.Space != d.header.Space { // the remaining rows would not match the header that the caller has
		return false, fmt.Errorf("the space is now %s, but was %s when the download started: restart the download",
			header.Space, d.header.Space)
	}

	for d.nextRow < d.header.Samples {
		var row Row
		if err := d.stream.decode(&row); err != nil {
			return progressed, err
		}
		d.nextRow++
		progressed = true
		if !yield(row, nil) {
			return true, errStopped
		}
	}
	return progressed, nil
}

// rowStream is one response with rows.
type rowStream struct {
	lines *bufio.Reader
	close func() error
}

// openRows starts a download at row from, and reads its header. The caller closes the stream.
func (c *Client) openRows(ctx context.Context, name string, version int, from int64) (*rowStream, RowsHeader, error) {
	var header RowsHeader
	req := request{
		method: http.MethodGet,
		path:   v1Path("datasets", name, number(version), "rows"),
		query:  url.Values{"from": {strconv.FormatInt(from, 10)}},
	}
	resp, err := c.tryServers(ctx, req) //nolint:bodyclose // the stream closes it
	if err != nil {
		return nil, header, err
	}

	s := &rowStream{bufio.NewReaderSize(resp.Body, maxRow), resp.Body.Close}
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

// decode reads one line of JSON. The header says how many rows to expect, so the end of the stream is a truncation.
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
