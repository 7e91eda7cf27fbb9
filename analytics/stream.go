//go:build duckdb_arrow && cgo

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
	"strconv"
	"strings"
	"syscall"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/ipc"
	"github.com/apache/arrow-go/v18/parquet"
	"github.com/apache/arrow-go/v18/parquet/compress"
	"github.com/apache/arrow-go/v18/parquet/pqarrow"
	bindings "github.com/duckdb/duckdb-go-bindings"

	"hone/api"
)

// longStream multiplies the timeout of a streaming query, because its client may read slowly.
const longStream = 10

// Stream runs a query like Query, and writes all its rows in a format: api.Arrow, api.CSV, api.NDJSON or api.Parquet.
// An invalid query fails before anything is written; a later error means that the output is incomplete.
func (v *View) Stream(ctx context.Context, query string, atLeast uint64, format string, to io.Writer) error {
	return v.stream(ctx, query, atLeast, func(q *request) { q.Format = format }, to)
}

// Records is Stream in the format api.Arrow, with types that database drivers can read: levels are strings, and
// timestamps are in UTC without a time zone. parameters is an Arrow stream of one row, with one column per placeholder
// in order, or nil if the query has none.
func (v *View) Records(ctx context.Context, query string, parameters []byte, atLeast uint64, to io.Writer) error {
	return v.stream(ctx, query, atLeast, func(q *request) { q.Format, q.Parameters, q.ForDrivers = api.Arrow, parameters, true }, to)
}

// Shapes returns the result and parameter schemas that queries have in Records, without running them.
func (v *View) Shapes(ctx context.Context, queries []string, atLeast uint64) (columns, parameters []*arrow.Schema, err error) {
	for _, query := range queries {
		if _, err := parseStatement(query); err != nil {
			return nil, nil, err
		}
	}
	// The concatenation is not valid SQL, but it names every table that the queries need.
	all := statement{text: strings.Join(queries, "\n")}
	var streams bytes.Buffer
	err = v.whenReached(ctx, atLeast, func(ctx context.Context) error {
		return v.relay(ctx, all, atLeast, func(q *request) { q.Shapes, q.ForDrivers = queries, true }, &streams)
	})
	for range queries {
		for _, to := range []*[]*arrow.Schema{&columns, &parameters} {
			if err == nil {
				var of *arrow.Schema
				of, err = schemaOf(&streams)
				*to = append(*to, of)
			}
		}
	}
	return columns, parameters, err
}

func schemaOf(stream io.Reader) (*arrow.Schema, error) {
	r, err := ipc.NewReader(stream)
	if err != nil {
		return nil, err
	}
	defer r.Release()
	r.Next() // consume the end-of-stream marker
	return r.Schema(), r.Err()
}

func (v *View) stream(ctx context.Context, query string, atLeast uint64, how func(*request), to io.Writer) error {
	return v.ask(ctx, query, atLeast, func(ctx context.Context, s statement) error { return v.relay(ctx, s, atLeast, how, to) })
}

// relay runs the statement in a query process, with the request adjusted by how, and copies its output.
func (v *View) relay(ctx context.Context, s statement, atLeast uint64, how func(*request), to io.Writer) error {
	var out deferredWriter
	err := v.runAdmitted(ctx, s, atLeast, longStream*v.o.Queries.Time, func(ctx context.Context, k *ticket, q request, _ uint64) error {
		how(&q)
		out = deferredWriter{to: to, protect: func() error { return k.protect(ctx) }}
		return relay(ctx, q, &out)
	})
	if err != nil {
		return err
	}
	if err := out.flush(); err != nil {
		return fmt.Errorf("query: %w", err)
	}
	return nil
}

// deferredWriter buffers the first bytes of a result, so that its query can still be preempted. A short result is sent
// after the query has released its slot, a longer one once the query is protected.
type deferredWriter struct {
	to      io.Writer
	protect func() error // nil once it has succeeded
	held    []byte
}

func (h *deferredWriter) Write(p []byte) (int, error) {
	if h.protect != nil {
		if len(h.held)+len(p) <= relayBufferSize {
			h.held = append(h.held, p...)
			return len(p), nil
		}
		if err := h.protect(); err != nil {
			return 0, err
		}
		h.protect = nil
		if err := h.flush(); err != nil {
			return 0, err
		}
	}
	return h.to.Write(p)
}

func (h *deferredWriter) flush() (err error) {
	if len(h.held) > 0 {
		_, err = h.to.Write(h.held)
		h.held = nil
	}
	return err
}

// relay starts a query process and copies its output. The process has exited when relay returns.
func relay(ctx context.Context, q request, to io.Writer) error {
	ctx, end := context.WithCancel(ctx)
	defer end()
	text, err := json.Marshal(q)
	if err != nil {
		return err
	}
	child, stdin, err := process(ctx)
	if err != nil {
		return err
	}
	stderr := &bounded{limit: 4 << 10}
	child.Stderr = stderr
	stdout, err := child.StdoutPipe()
	if err != nil {
		return err
	}
	if err := child.Start(); err != nil {
		return err
	}
	_, told := stdin.Write(append(text, '\n'))
	growPipe(stdout)
	from := bufio.NewReaderSize(stdout, relayBufferSize)
	var r response
	head, err := from.ReadBytes('\n')
	if err = errors.Join(told, err); err == nil {
		err = json.Unmarshal(head, &r)
	}
	if err == nil && r.err() == nil {
		// The wrappers hide ReadFrom and WriteTo, which would copy only 32 KiB at a time.
		if _, sent := io.CopyBuffer(struct{ io.Writer }{to}, struct{ io.Reader }{from}, make([]byte, relayBufferSize)); sent != nil {
			end() // the client is gone: kill the process
			_ = child.Wait()
			return sent
		}
	}
	if ended := child.Wait(); err != nil || ended != nil {
		return &brokenError{how: errors.Join(err, ended), stderr: stderr.String()}
	}
	return r.err()
}

// relayBufferSize is the size of each transfer between the two processes. With 64 KiB, context switches make a row a
// quarter more expensive.
const relayBufferSize = 1 << 18

// growPipe enlarges a pipe's buffer to several transfers, if the system supports that.
func growPipe(pipe io.Reader) {
	const setPipeSize = 1031 // F_SETPIPE_SZ on Linux
	if f, ok := pipe.(*os.File); ok && runtime.GOOS == "linux" {
		if raw, err := f.SyscallConn(); err == nil {
			_ = raw.Control(func(fd uintptr) { _, _, _ = syscall.Syscall(syscall.SYS_FCNTL, fd, setPipeSize, 4*relayBufferSize) })
		}
	}
}

// send writes an empty response followed by all rows or schemas, or else a response with the error. It returns the exit
// status of the process: 1 if the output is incomplete.
func (q *request) send(out io.Writer) int {
	to, begun := bufio.NewWriterSize(out, relayBufferSize), false
	debug.SetGCPercent(1000) // little memory stays live between batches, so collect rarely
	begin := func() error {
		begun = true
		return json.NewEncoder(to).Encode(response{})
	}
	r := q.withConn(context.Background(), func(ctx context.Context, conn *sql.Conn) (response, error) {
		c, err := openCursor(q.Path, q.Limits)
		if err != nil {
			return response{}, err
		}
		defer c.close()
		if err := q.prepare(ctx, c, conn); err != nil {
			return response{}, err
		}
		if len(q.Shapes) > 0 {
			return response{}, q.sendShapes(ctx, c, conn, begin, to)
		}
		return response{}, q.sendRows(ctx, c, conn, begin, to)
	})
	err := r.err()
	if !begun {
		err = json.NewEncoder(to).Encode(r)
	}
	if err = errors.Join(err, to.Flush()); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return 0
}

func (q *request) sendRows(ctx context.Context, c *cursor, conn *sql.Conn, begin func() error, to io.Writer) error {
	s := statement{text: q.Text, first: q.First}
	asked, err := s.ask(c, q.casts())
	if err != nil {
		return s.clarify(ctx, conn, err)
	}
	defer asked.close()
	if err := asked.bind(q.Parameters); err != nil {
		return err
	}
	found, err := asked.run()
	if err != nil {
		return s.clarify(ctx, conn, err)
	}
	defer found.close()
	batch, err := found.next() // most errors occur before the first batch
	if err == nil {
		err = begin()
	}
	if err != nil {
		return err
	}
	write, end := rowWriters[q.Format](found, to)
	for batch != nil && err == nil {
		err = write(batch)
		batch.Release()
		if err == nil {
			batch, err = found.next()
		}
	}
	return errors.Join(err, end())
}

// sendShapes sends two empty Arrow streams per query: one with its result schema, one with its parameter schema.
func (q *request) sendShapes(ctx context.Context, c *cursor, conn *sql.Conn, begin func() error, to io.Writer) error {
	var all []*arrow.Schema
	for _, text := range q.Shapes {
		s, err := parseStatement(text)
		if err != nil {
			return err
		}
		asked, err := s.ask(c, q.casts())
		if err != nil {
			return s.clarify(ctx, conn, err)
		}
		columns, err := asked.columns()
		parameters, failed := asked.parameters()
		asked.close()
		if err = errors.Join(err, failed); err != nil {
			return err
		}
		all = append(all, columns, parameters)
	}
	err := begin()
	for _, of := range all {
		err = errors.Join(err, ipc.NewWriter(to, ipc.WithSchema(of)).Close())
	}
	return err
}

// casts returns the conversions for the column types that the client cannot read.
func (q *request) casts() map[bindings.Type]string {
	switch {
	case q.ForDrivers:
		return forDrivers
	case q.Format == api.Parquet:
		return forParquet
	case q.Format == api.Arrow:
		return forArrow
	}
	return nil
}

// ask prepares the statement, with casts for the columns that the client cannot read.
func (s *statement) ask(c *cursor, instead map[bindings.Type]string) (*prepared, error) {
	text := s.whole()
	q, err := c.prepare(text)
	if err != nil || text == s.text {
		return q, err
	}
	replaced := q.replaced(instead)
	if len(replaced) == 0 {
		return q, nil
	}
	q.close()
	return c.prepare("SELECT * REPLACE (" + strings.Join(replaced, ", ") + ") FROM (" + text + ")")
}

// rowWriters has a constructor per media type. Each returns a function that writes a batch and one
// that ends the output.
var rowWriters = map[string]func(*rows, io.Writer) (write func(arrow.RecordBatch) error, end func() error){
	api.Arrow: func(r *rows, to io.Writer) (func(arrow.RecordBatch) error, func() error) {
		out := ipc.NewWriter(to, ipc.WithSchema(r.schema))
		return out.Write, out.Close
	},
	api.CSV:     writeCSV,
	api.NDJSON:  writeLines,
	api.Parquet: writeParquet,
}

// writeParquet writes a Parquet file, buffering one row group in memory.
func writeParquet(r *rows, to io.Writer) (func(arrow.RecordBatch) error, func() error) {
	out, err := pqarrow.NewFileWriter(r.schema, to, parquet.NewWriterProperties(parquet.WithCompression(compress.Codecs.Zstd),
		parquet.WithMaxRowGroupLength(1<<17)), pqarrow.NewArrowWriterProperties(pqarrow.WithStoreSchema()))
	if err != nil {
		return func(arrow.RecordBatch) error { return err }, func() error { return err }
	}
	return out.WriteBuffered, out.Close
}

// writeCSV writes a header and one line per row. NULL is an empty field, lists and structs are JSON, and text that a
// spreadsheet would run as a formula is prefixed with an apostrophe.
func writeCSV(r *rows, to io.Writer) (func(arrow.RecordBatch) error, func() error) {
	lines, fields, line := csv.NewWriter(to), make([]string, r.schema.NumFields()), []byte{}
	for i, f := range r.schema.Fields() {
		fields[i] = f.Name
	}
	err := lines.Write(fields)
	write := func(b arrow.RecordBatch) error {
		texts, values := r.texts(b), r.columns(b)
		for row := range int(b.NumRows()) {
			for i, column := range b.Columns() {
				text, err := texts[i](line[:0], row)
				if line = text; err != nil {
					return err
				}
				switch {
				case column.IsNull(row):
					fields[i] = ""
				case text[0] != '"':
					fields[i] = string(text)
				default:
					value, _ := values[i](row).(string)
					fields[i] = escapeFormula(value)
				}
			}
			if len(fields) == 1 && fields[0] == "" { // avoid a blank line, which readers skip
				lines.Flush()
				if _, err := io.WriteString(to, "\"\"\n"); err != nil {
					return err
				}
			} else if err := lines.Write(fields); err != nil {
				return err
			}
		}
		return nil
	}
	return write, func() error {
		lines.Flush()
		return errors.Join(err, lines.Error())
	}
}

// escapeFormula prevents CSV injection: it prefixes an apostrophe to text that a spreadsheet would run as a formula.
func escapeFormula(text string) string {
	if text == "" || !strings.ContainsRune("=+-@\t\r", rune(text[0])) {
		return text
	}
	if _, err := strconv.ParseFloat(text, 64); err == nil {
		return text
	}
	return "'" + text
}

// writeLines writes a JSON object for each row.
func writeLines(r *rows, to io.Writer) (func(arrow.RecordBatch) error, func() error) {
	var keys [][]byte
	for i, f := range r.schema.Fields() { // DuckDB makes the names unique
		key, _ := json.Marshal(f.Name)
		before := byte(',')
		if i == 0 {
			before = '{'
		}
		keys = append(keys, append(append([]byte{before}, key...), ':'))
	}
	var line []byte
	write := func(b arrow.RecordBatch) (err error) {
		texts := r.texts(b)
		for row := range int(b.NumRows()) {
			line = line[:0]
			for i, text := range texts {
				if line, err = text(append(line, keys[i]...), row); err != nil {
					return err
				}
			}
			if _, err := to.Write(append(line, "}\n"...)); err != nil {
				return err
			}
		}
		return nil
	}
	return write, func() error { return nil }
}
