package analytics

import (
	"bufio"
	"bytes"
	"context"
	"database/sql"
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime"
	"runtime/debug"
	"strings"
	"syscall"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/ipc"
	"github.com/apache/arrow-go/v18/parquet"
	"github.com/apache/arrow-go/v18/parquet/compress"
	"github.com/apache/arrow-go/v18/parquet/pqarrow"
	bindings "github.com/duckdb/duckdb-go-bindings"

	"hone/api"
	"hone/internal/lists"
	"hone/internal/spreadsheet"
)

// This file streams the whole result of a query from its child process (see child.go) to the client. The child writes
// one line of JSON, a response that is empty unless there is an error, and then the rows in the requested format. If
// it fails after that line, it writes another response to standard error, and exits with streamFailed. The
// server's side comes first, up to growPipe. The child's side begins at serveStream.

// streamTimeoutFactor multiplies the timeout of a streaming query, which may have to sort all rows before it sends the
// first. The timeout begins again with each transfer, so that it does not limit the number of rows.
const streamTimeoutFactor = 10

// streamFailed is the exit status of a process that has written the reason for its incomplete output.
const streamFailed = 4

// Stream runs a query like Query, and writes all its rows in a format: api.Arrow, api.CSV, api.NDJSON or api.Parquet.
// An invalid query fails before anything is written; a later error means that the output is incomplete.
func (v *View) Stream(ctx context.Context, query string, atLeast uint64, format string, w io.Writer) error {
	return v.stream(ctx, query, atLeast, streamOptions{Format: format}, w)
}

// Records is Stream in the format api.Arrow, with types that database drivers can read: levels are strings, and
// timestamps are in UTC without a time zone. parameters is an Arrow stream of one row, with one column per placeholder
// in order, or nil if the query has none.
func (v *View) Records(ctx context.Context, query string, parameters []byte, atLeast uint64, w io.Writer) error {
	return v.stream(ctx, query, atLeast, streamOptions{Format: api.Arrow, Parameters: parameters, ForDrivers: true}, w)
}

// Schemas returns the result and parameter schemas that queries have in Records, without running them.
func (v *View) Schemas(
	ctx context.Context, queries []string, atLeast uint64,
) (columns, parameters []*arrow.Schema, err error) {
	for _, query := range queries {
		if _, err := parseStatement(query); err != nil {
			return nil, nil, err
		}
	}

	// The concatenation is not valid SQL, but it names every table that the queries need.
	combined := statement{text: strings.Join(queries, "\n")}
	var streams bytes.Buffer
	err = v.whenReached(ctx, atLeast, func(ctx context.Context) error {
		return v.streamStatement(ctx, combined, atLeast, streamOptions{Shapes: queries, ForDrivers: true}, &streams)
	})

	// The child has written two streams per query (see sendShapes): the schema of its result, and then that of its
	// parameters. Append each to its list.
	for range queries {
		for _, schemas := range []*[]*arrow.Schema{&columns, &parameters} {
			if err == nil {
				var schema *arrow.Schema
				schema, err = readSchema(&streams)
				*schemas = append(*schemas, schema)
			}
		}
	}
	return columns, parameters, err
}

// readSchema reads one Arrow stream without rows, and returns its schema.
func readSchema(stream io.Reader) (*arrow.Schema, error) {
	r, err := ipc.NewReader(stream)
	if err != nil {
		return nil, err
	}
	defer r.Release()
	r.Next() // consume the end-of-stream marker
	return r.Schema(), r.Err()
}

// stream parses a query, and calls streamStatement once the view has applied atLeast.
func (v *View) stream(ctx context.Context, query string, atLeast uint64, options streamOptions, w io.Writer) error {
	return v.withStatement(ctx, query, atLeast, func(ctx context.Context, s statement) error {
		return v.streamStatement(ctx, s, atLeast, options, w)
	})
}

// streamStatement runs the statement in a query process, and copies its output to w.
func (v *View) streamStatement(
	ctx context.Context, s statement, atLeast uint64, options streamOptions, w io.Writer,
) error {
	var out deferredWriter
	err := v.runAdmitted(ctx, s, atLeast, streamTimeoutFactor*v.o.Queries.Time,
		func(ctx context.Context, ticket *ticket, q request, _ *queryFiles, progressed func()) error {
			q.streamOptions = options
			if share, isKnown := v.diskShare(); isKnown {
				q.Limits.Disk = share // a sorted export spills all its rows
			}

			// Each attempt starts with an empty buffer, which drops the output of a preempted one.
			out = deferredWriter{w: w, protect: func() error { return ticket.protect(ctx) }}
			v.idle.stopOldest()
			return streamFromProcess(ctx, q, &out, progressed)
		})
	if err != nil {
		return err
	}
	if err := out.flush(); err != nil {
		return fmt.Errorf("query: %w", err)
	}
	return nil
}

// deferredWriter buffers the first bytes of a result, so that the queryLimiter can still preempt and restart the query.
// A short result is sent after the query has released its slot. A longer one is sent once protect has made the query
// exempt from preemption.
type deferredWriter struct {
	w        io.Writer
	protect  func() error // nil once it has succeeded
	buffered []byte
}

func (d *deferredWriter) Write(p []byte) (int, error) {
	if d.protect != nil {
		if len(d.buffered)+len(p) <= pipeBufferSize {
			d.buffered = append(d.buffered, p...)
			return len(p), nil
		}
		if err := d.protect(); err != nil {
			return 0, err
		}

		d.protect = nil
		if err := d.flush(); err != nil {
			return 0, err
		}
	}

	return d.w.Write(p)
}

// flush sends the buffered bytes.
func (d *deferredWriter) flush() (err error) {
	if len(d.buffered) > 0 {
		_, err = d.w.Write(d.buffered)
		d.buffered = nil
	}
	return err
}

// pipeBufferSize is the size of each transfer between the two processes. With 64 KiB, context switches make a row a
// quarter more expensive.
const pipeBufferSize = 1 << 18

// growPipe enlarges a pipe's buffer to several transfers, if the system supports that.
func growPipe(pipe io.Reader) {
	const setPipeSize = 1031 // F_SETPIPE_SZ on Linux
	if f, ok := pipe.(*os.File); ok && runtime.GOOS == "linux" {
		if raw, err := f.SyscallConn(); err == nil {
			_ = raw.Control(func(fd uintptr) {
				_, _, _ = syscall.Syscall(syscall.SYS_FCNTL, fd, setPipeSize, 4*pipeBufferSize)
			})
		}
	}
}

// serveStream runs in the child process. It writes an empty response followed by all rows or schemas, or else a
// response with the error. It returns the exit status of the process.
func (q *request) serveStream(db *sql.DB, out io.Writer) int {
	// Little memory stays live between batches, so collect rarely. The limit keeps the heap within the address space
	// that confine allows, of which the collector knows nothing.
	debug.SetGCPercent(1000)
	debug.SetMemoryLimit(streamHeap)

	w := bufio.NewWriterSize(out, pipeBufferSize)
	headerSent := false
	sendHeader := func() error {
		headerSent = true
		return json.NewEncoder(w).Encode(response{})
	}

	r := q.withConn(context.Background(), db, func(ctx context.Context, conn *sql.Conn) (response, error) {
		c, err := openCursor(q.Path, q.Limits)
		if err != nil {
			return response{}, err
		}
		defer c.close()

		if err := q.prepare(ctx, c, conn); err != nil {
			return response{}, err
		}
		if len(q.Shapes) > 0 {
			return response{}, q.sendShapes(ctx, c, conn, sendHeader, w)
		}
		return response{}, q.sendRows(ctx, c, conn, sendHeader, w)
	})

	// Before the header, an error can be sent as the response.
	var err error
	if !headerSent {
		err = json.NewEncoder(w).Encode(r)
	}
	if err = errors.Join(err, w.Flush()); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}

	if headerSent && r.err() != nil {
		if r.Refusal != nil { // it may quote a value of any length, and the parent keeps only the beginning
			r.Refusal.Problem = r.Refusal.Problem[:min(len(r.Refusal.Problem), 2<<10)]
		}
		_ = json.NewEncoder(os.Stderr).Encode(r) // or the parent reports a crash
		return streamFailed
	}
	return 0
}

const (
	// streamHeap is the soft limit of a streaming process's Go heap, in bytes.
	streamHeap = 160 << 20
	// rowGroupBytes limits the uncompressed values in a row group of Parquet, which stays in memory until it is full.
	rowGroupBytes = 32 << 20
)

// sendRows runs the query and writes its rows. It calls sendHeader only once the first batch has arrived, so that an
// earlier error can still be sent as the response.
func (q *request) sendRows(ctx context.Context, c *cursor, conn *sql.Conn, sendHeader func() error, w io.Writer) error {
	s := statement{text: q.Text, first: q.First}
	stmt, err := s.prepareWithCasts(c, q.casts())
	if err != nil {
		return s.originalError(ctx, conn, err)
	}
	defer stmt.close()

	if err := stmt.bind(q.Parameters); err != nil {
		return err
	}
	result, err := stmt.run()
	if err != nil {
		return s.originalError(ctx, conn, err)
	}
	defer result.close()

	batch, err := result.Next() // most errors occur before the first batch
	if err == nil {
		err = sendHeader()
	}
	if err != nil {
		return err
	}

	write, finish := rowWriters[q.Format](result, w)
	for batch != nil && err == nil {
		err = write(batch)
		batch.Release()
		if err == nil {
			batch, err = result.Next()
		}
	}
	if err != nil {
		return err // without a footer or an end-of-stream marker, which would make the output look complete
	}
	return finish()
}

// sendShapes sends two empty Arrow streams per query: one with its result schema, one with its parameter schema.
func (q *request) sendShapes(
	ctx context.Context, c *cursor, conn *sql.Conn, sendHeader func() error, w io.Writer,
) error {
	var schemas []*arrow.Schema
	for _, text := range q.Shapes {
		s, err := parseStatement(text)
		if err != nil {
			return err
		}

		stmt, err := s.prepareWithCasts(c, q.casts())
		if err != nil {
			return s.originalError(ctx, conn, err)
		}

		columns, err := stmt.columns()
		parameters, parametersErr := stmt.parameters()
		stmt.close()
		if err = errors.Join(err, parametersErr); err != nil {
			return err
		}
		schemas = append(schemas, columns, parameters)
	}

	err := sendHeader()
	for _, schema := range schemas {
		err = errors.Join(err, ipc.NewWriter(w, ipc.WithSchema(schema)).Close())
	}
	return err
}

// casts returns the conversions for the column types that the client cannot read.
func (q *request) casts() map[bindings.Type]string {
	switch {
	case q.ForDrivers:
		return driverCasts
	case q.Format == api.Parquet:
		return parquetCasts
	case q.Format == api.Arrow:
		return arrowCasts
	}
	return nil
}

// prepareWithCasts prepares the statement, with casts for the columns that the client cannot read, and without the
// hidden columns.
func (s *statement) prepareWithCasts(c *cursor, casts map[bindings.Type]string) (*prepared, error) {
	text := s.asSubquery()
	q, err := c.prepare(text)
	if err != nil || text == s.text { // a statement that cannot be a subquery cannot be wrapped in casts
		return q, err
	}

	expressions := q.castExpressions(casts)
	hidden := s.hiddenColumns(q.columnNames())
	if len(expressions) == 0 && len(hidden) == 0 {
		return q, nil
	}

	q.close()
	if len(expressions) > 0 {
		text = queries.Text("with_casts", sqlList(expressions), text)
	}
	if len(hidden) > 0 {
		text = queries.Text("without_columns", sqlList(lists.Map(hidden, ident)), text)
	}
	return c.prepare(text)
}

// rowWriters has a constructor per media type. Each returns a function that writes a batch and one
// that ends the output.
var rowWriters = map[string]func(*rows, io.Writer) (write func(arrow.RecordBatch) error, end func() error){
	api.Arrow: func(r *rows, w io.Writer) (func(arrow.RecordBatch) error, func() error) {
		out := ipc.NewWriter(w, ipc.WithSchema(r.Schema))
		return out.Write, out.Close
	},
	api.CSV:     writeCSV,
	api.NDJSON:  writeNDJSON,
	api.Parquet: writeParquet,
}

// writeParquet writes a Parquet file, buffering one row group in memory.
func writeParquet(r *rows, w io.Writer) (func(arrow.RecordBatch) error, func() error) {
	properties := []parquet.WriterProperty{
		parquet.WithCompression(compress.Codecs.Zstd),
		parquet.WithMaxRowGroupLength(1 << 17),
	}
	for _, f := range r.Schema.Fields() {
		if arrow.IsFloating(f.Type.ID()) { // measurements rarely repeat, so a dictionary would only cost time and memory
			properties = append(properties, parquet.WithDictionaryFor(f.Name, false))
		}
	}

	out, err := pqarrow.NewFileWriter(r.Schema, w, parquet.NewWriterProperties(properties...),
		pqarrow.NewArrowWriterProperties(pqarrow.WithStoreSchema()))
	if err != nil {
		return func(arrow.RecordBatch) error { return err }, func() error { return err }
	}

	buffered := uint64(0)
	write := func(b arrow.RecordBatch) error {
		if buffered >= rowGroupBytes {
			out.NewBufferedRowGroup()
			buffered = 0
		}
		buffered += lists.SumOf(b.Columns(), func(column arrow.Array) uint64 { return column.Data().SizeInBytes() })
		return out.WriteBuffered(b)
	}
	return write, out.Close
}

// writeCSV writes a header and one line per row. NULL is an empty field, lists and structs are JSON, and text that a
// spreadsheet would run as a formula is prefixed with an apostrophe.
func writeCSV(r *rows, w io.Writer) (func(arrow.RecordBatch) error, func() error) {
	csvWriter := csv.NewWriter(w)
	fields := make([]string, r.Schema.NumFields())
	encoded := []byte{}
	for i, f := range r.Schema.Fields() {
		fields[i] = spreadsheet.Escape(f.Name)
	}

	err := csvWriter.Write(fields)
	write := func(b arrow.RecordBatch) error {
		encoders := r.jsonEncoders(b)
		values := r.accessors(b)
		for row := range int(b.NumRows()) {
			for i, column := range b.Columns() {
				// A value is written as its JSON, except for a string, which is written without JSON's quotes.
				text, err := encoders[i](encoded[:0], row)
				encoded = text // reuse the buffer
				if err != nil {
					return err
				}

				switch {
				case column.IsNull(row), column.DataType().ID() == arrow.NULL:
					fields[i] = ""
				case text[0] != '"':
					fields[i] = string(text)
				default:
					value, _ := values[i](row).(string)
					fields[i] = spreadsheet.Escape(value)
				}
			}

			if len(fields) == 1 && fields[0] == "" { // avoid a blank line, which readers skip
				csvWriter.Flush()
				if _, err := io.WriteString(w, "\"\"\n"); err != nil {
					return err
				}
			} else if err := csvWriter.Write(fields); err != nil {
				return err
			}
		}

		return nil
	}

	return write, func() error {
		csvWriter.Flush()
		return errors.Join(err, csvWriter.Error())
	}
}

// writeNDJSON writes a JSON object for each row.
func writeNDJSON(r *rows, w io.Writer) (func(arrow.RecordBatch) error, func() error) {
	// keys has the text before each value: {"a": for the first column, and ,"b": for the others.
	var keys [][]byte
	for i, f := range r.Schema.Fields() { // DuckDB makes the names unique
		key, _ := json.Marshal(f.Name)
		separator := byte(',')
		if i == 0 {
			separator = '{'
		}
		keys = append(keys, append(append([]byte{separator}, key...), ':'))
	}

	var line []byte
	write := func(b arrow.RecordBatch) (err error) {
		encoders := r.jsonEncoders(b)
		for row := range int(b.NumRows()) {
			line = line[:0]
			for i, encode := range encoders {
				line, err = encode(append(line, keys[i]...), row)
				if err != nil {
					return err
				}
			}
			if _, err := w.Write(append(line, "}\n"...)); err != nil {
				return err
			}
		}
		return nil
	}

	return write, func() error { return nil }
}
