package analytics

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	duckdb "github.com/duckdb/duckdb-go/v2"

	"hone/internal/duck"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/internal/sqlfile"
	"hone/loop"
)

// An analyst's query runs in a child process that re-executes this program. DuckDB interrupts a query only between
// chunks of rows and limits only its buffer memory, so a single expression, list_sum(range(1000000000)), takes minutes
// and gigabytes regardless of settings. A DuckDB bug triggered by a user's SQL would also crash the whole server. A
// process can be limited and killed.

// childEnv is the environment variable that marks a query process.
const childEnv = "HONE_ANALYTICS_QUERY"

// init runs the query and exits if this is a query process. It is an init function, not a call in main, so that it
// works in every program that links this package, including tests.
func init() {
	if os.Getenv(childEnv) != "" {
		os.Exit(childMain(os.Stdin, os.Stdout))
	}
}

// request is the message that a query process reads from standard input.
type request struct {
	// Path is the database file. Text is the query, and First its first word, in lower case. Limit is the most rows to
	// return.
	Path   string      `json:"path"`
	Text   string      `json:"text"`
	First  string      `json:"first"`
	Limit  int         `json:"limit"`
	Limits QueryLimits `json:"limits"`
	// Attach is set if Path is a union file, which joins a copy of the public spaces with a copy of a reader's private
	// ones (see union.go). It has the paths of those two copies.
	Attach []string `json:"attach,omitempty"`
	// Unlink lists the files to remove once they are open. DuckDB lets a query read the bytes of its own file, and
	// those include deleted rows (C35).
	Unlink []string `json:"unlink,omitempty"`
	// Live has the rows of tables that are not in the file, such as the current state of workers. They become temporary
	// tables. Comments requests their SQL comments.
	Live     liveRows `json:"live,omitempty"`
	Comments bool     `json:"comments,omitempty"`
	streamOptions
}

// streamOptions are the fields of a request whose result is streamed.
type streamOptions struct {
	// Format is a media type. If set, all rows are streamed in it, after a response that carries only an error, if any.
	Format string `json:"format,omitempty"`
	// Parameters are the values of the query's placeholders: an Arrow stream of one row.
	Parameters []byte `json:"parameters,omitempty"`
	// Shapes are queries whose result and parameter schemas are sent instead of rows.
	Shapes []string `json:"shapes,omitempty"`
	// ForDrivers restricts rows and schemas to types that database drivers can read.
	ForDrivers bool `json:"for_drivers,omitempty"`
}

// response is the reply of a query process. At most one of Refusal and Failure is set.
type response struct {
	Columns   []Column          `json:"columns"`
	Rows      []json.RawMessage `json:"rows"`
	Truncated bool              `json:"truncated"`
	// Refusal is an error in the query, Failure an internal error. Damaged is set if the file failed to open.
	Refusal *loop.Error `json:"refusal,omitempty"`
	Failure string      `json:"failure,omitempty"`
	Damaged bool        `json:"damaged,omitempty"`
	// Reusable is set if the process can run another query on the same files.
	Reusable bool `json:"reusable,omitempty"`
}

// childMain is the main function of a query process. It returns the exit status.
func childMain(in io.Reader, out io.Writer) int {
	debug.SetGCPercent(100) // Go's default; the parent starts this process with GOGC=off
	decoder := json.NewDecoder(in)
	var req request
	if err := decoder.Decode(&req); err != nil {
		fmt.Fprintln(os.Stderr, "analytics: a query process was started without a query:", err)
		return 2
	}

	// Exit when the parent closes the pipe or dies, even during a query.
	later := make(chan request)
	go func() {
		for {
			var next request
			if decoder.Decode(&next) != nil {
				os.Exit(3)
			}
			later <- next
		}
	}()

	confine(req.Limits)
	ctx := context.Background()
	db, err := req.openSandboxed(ctx)
	if err != nil {
		_ = json.NewEncoder(out).Encode(response{Failure: err.Error(), Damaged: true}) // or the parent reports a crash
		return 1
	}
	defer db.Close()
	if req.Format != "" || len(req.Shapes) > 0 {
		return req.serveStream(db, out)
	}

	// Each query gets a new connection, and so none of an earlier one's temporary tables or random state.
	db.SetMaxIdleConns(0)
	for {
		reply := req.withConn(ctx, db, req.readRows)

		// The next query must begin at the higher priority, which a process cannot regain.
		used := cpuTime()
		reply.Reusable = queryCPUTime() < demoteAfter/2 && used < retireAfter
		earlierCPUTime.Store(int64(used))
		if err := json.NewEncoder(out).Encode(reply); err != nil {
			return 1
		}
		req = <-later
	}
}

// cpuTime returns the CPU time that this process has used.
func cpuTime() time.Duration {
	var used syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &used) // fails only for invalid arguments
	return time.Duration(used.Utime.Nano() + used.Stime.Nano())
}

// retireAfter is the CPU time after which a process takes no further query, so that its heap stays small.
const retireAfter = 5 * time.Second

// earlierCPUTime is the CPU time of this process's finished queries, in nanoseconds.
var earlierCPUTime atomic.Int64

// queryCPUTime returns the CPU time of the current query.
func queryCPUTime() time.Duration { return cpuTime() - time.Duration(earlierCPUTime.Load()) }

// A query process runs at a lower priority than the server. Under CPU contention it gets a third of the server's share
// and, after demoteAfter of CPU time, a ninth, so that endless queries hardly delay posts. A ninth from the start would
// be too little: a short query would take half a minute while a training job saturates the machine.
const (
	niceness      = 5
	laterNiceness = 10
	demoteAfter   = time.Second
)

// deprioritize lowers the priority of this process, and lowers it further once a query has used demoteAfter.
func deprioritize() {
	lowerPriority(niceness)
	go func() {
		for range time.Tick(demoteAfter / 10) {
			if queryCPUTime() > demoteAfter {
				lowerPriority(laterNiceness)
				return
			}
		}
	}()
}

// confine lowers the priority of this process and limits its memory. It skips any step that the system does not
// support: the locked-down instance has its own limits.
func confine(limits QueryLimits) {
	deprioritize()

	// The first field of statm is the address space that the process already has, in pages.
	statm, err := os.ReadFile("/proc/self/statm")
	if err != nil {
		return
	}

	pages, err := strconv.ParseUint(strings.SplitN(string(statm), " ", 2)[0], 10, 64)
	if err != nil {
		return
	}

	// Address space is the only limit available. Beyond the memory that DuckDB accounts for, it must cover rows in
	// transit, thread stacks and arenas, and the Go heap.
	total := pages*uint64(os.Getpagesize()) + 2*uint64(limits.Memory) + 512<<20
	_ = syscall.Setrlimit(syscall.RLIMIT_AS, &syscall.Rlimit{Cur: total, Max: total})
}

// withConn calls do with a connection to the locked-down file, and turns its error into a response.
func (q *request) withConn(
	ctx context.Context, db *sql.DB, do func(context.Context, *sql.Conn) (response, error),
) response {
	conn, err := db.Conn(ctx)
	if err != nil {
		return response{Failure: err.Error()}
	}
	defer conn.Close()

	var r response
	// Rewrite the query's comparisons of levels, and then run it.
	q.Text, err = rewriteLevelComparisons(ctx, conn, q.Text)
	if err == nil {
		r, err = do(ctx, conn)
	}
	if err == nil {
		return r
	}

	// An error from DuckDB or from validation is the query's fault. Any other error is internal.
	duckErr, ok := errors.AsType[*duckdb.Error](err)
	if ok && strings.Contains(duckErr.Msg, "limit was set by the 'max_temp_directory_size'") {
		return response{Refusal: invalid.Errorf("query", "it needs more than its %d MiB of memory and %d MiB of disk",
			q.Limits.Memory>>20, q.Limits.Disk>>20).WithRemedy(lessData)}
	}
	if ok && strings.HasPrefix(duckErr.Msg, "Out of Memory Error") { // DuckDB's own advice is to change locked settings
		cause, _, _ := strings.Cut(duckErr.Msg, "\n")
		refusal := invalid.Errorf("query", "it needs more than its %d MiB of memory: %s", q.Limits.Memory>>20, cause).
			WithRemedy("sort or join fewer columns, or raise the server's --memory, of which a query gets a twentieth")
		return response{Refusal: refusal}
	}
	if ok {
		return response{Refusal: &loop.Error{Field: "query", Problem: explainLevelError(duckErr.Msg)}}
	}

	if queryErr, ok := invalid.As(err); ok {
		return response{Refusal: queryErr}
	}
	return response{Failure: err.Error()}
}

// prepare is the last step before the query runs on the connection target: it creates the live tables there, and
// unlinks the file if requested.
func (q *request) prepare(ctx context.Context, target execer, conn *sql.Conn) error {
	if err := q.Live.createTables(ctx, target, conn, q.Comments); err != nil {
		return errors.New("live tables: " + err.Error()) // an internal error, not the query's
	}
	for _, path := range q.Unlink {
		if err := os.Remove(path); err != nil {
			return err
		}
	}
	return nil
}

// readRows runs the statement and reads its rows.
func (q *request) readRows(ctx context.Context, conn *sql.Conn) (response, error) {
	if err := q.prepare(ctx, conn, conn); err != nil {
		return response{}, err
	}

	s := statement{text: q.Text, first: q.First}
	r := response{Rows: []json.RawMessage{}}
	size := 0

	// Fetch one extra row to detect truncation.
	var shown []int // the positions of the columns that are not hidden
	err := s.rows(ctx, conn, s.withLimit(q.Limit+1), func(columns []Column) error {
		hidden := s.hiddenColumns(lists.Map(columns, func(c Column) string { return c.Name }))
		for i, c := range columns {
			if !slices.Contains(hidden, c.Name) {
				shown = append(shown, i)
				r.Columns = append(r.Columns, c)
			}
		}
		return nil
	}, func(row []any) error {
		if len(r.Rows) == q.Limit {
			r.Truncated = true
			return errStopRead
		}

		text, err := json.Marshal(lists.Map(shown, func(i int) any { return row[i] }))
		if err != nil {
			return err
		}
		size += len(text)
		if size > q.Limits.Bytes {
			return invalid.Errorf("query", "the result exceeds %d bytes", q.Limits.Bytes).
				WithRemedy("select fewer rows or columns")
		}

		r.Rows = append(r.Rows, text)
		return nil
	})
	if err != nil && !errors.Is(err, errStopRead) {
		return response{}, err
	}
	return r, nil
}

// rows runs text, a form of the statement. It calls onColumns with the columns, then onRow with every row, encoded as
// Result.Rows describes. A row is valid only during the call.
func (s *statement) rows(
	ctx context.Context, conn *sql.Conn, text string, onColumns func([]Column) error, onRow func(row []any) error,
) error {
	var readErr error
	err := conn.Raw(func(c any) error {
		return runStatement(ctx, c.(*duckdb.Conn), text, func(rows driver.Rows, types []duckdb.TypeInfo) {
			readErr = convertRows(rows, types, onColumns, onRow)
		})
	})
	if err != nil {
		return s.originalError(ctx, conn, err)
	}
	return readErr
}

// runStatement runs a single statement, and passes its rows to read, with the full types of the columns if they are
// known. It prepares the statement only once, because planning takes most of a small query's time.
func runStatement(
	ctx context.Context, conn *duckdb.Conn, text string, read func(driver.Rows, []duckdb.TypeInfo),
) error {
	prepared, err := prepareSingle(conn, text)
	if err != nil {
		return err
	}

	var rows driver.Rows
	var types []duckdb.TypeInfo
	if prepared == nil {
		rows, err = conn.QueryContext(ctx, text, nil)
	} else {
		defer prepared.Close()
		types = columnTypes(prepared)
		rows, err = prepared.QueryContext(ctx, nil)
	}
	if err != nil {
		return err
	}

	read(rows, types)
	return rows.Close()
}

// convertRows passes the driver's rows to the callbacks of statement.rows.
func convertRows(
	rows driver.Rows, types []duckdb.TypeInfo, onColumns func([]Column) error, onRow func(row []any) error,
) error {
	columns := make([]Column, len(rows.Columns()))
	for i, name := range rows.Columns() {
		columns[i] = Column{Name: name, Type: rows.(driver.RowsColumnTypeDatabaseTypeName).ColumnTypeDatabaseTypeName(i)}
	}
	if err := onColumns(columns); err != nil {
		return err
	}

	if len(types) != len(columns) { // the types of a PIVOT are known only once it runs
		types = lists.Map(columns, func(c Column) duckdb.TypeInfo { return plainType(c.Type) })
	}

	cells := make([]driver.Value, len(columns))
	row := make([]any, len(columns))
	for {
		err := rows.Next(cells)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}

		for i, cell := range cells {
			row[i] = jsonValue(cell, types[i])
		}
		if err := onRow(row); err != nil {
			return err
		}
	}
}

// sandboxSettings returns the settings of a sandboxed instance, except for those that openSandboxed sets last.
func sandboxSettings(limits QueryLimits) url.Values {
	return url.Values{
		"access_mode":                  {"READ_ONLY"},
		"memory_limit":                 {kibibytes(limits.Memory)},
		"max_temp_directory_size":      {kibibytes(limits.Disk)},
		"threads":                      {"1"},
		"async_threads":                {"0"}, // each would take 72 MiB of the process's limited address space
		"autoinstall_known_extensions": {"false"},
		"autoload_known_extensions":    {"false"},
	}
}

// openSandboxed opens a file read-only and locked down, and verifies that the settings took effect.
func (q *request) openSandboxed(ctx context.Context) (*sql.DB, error) {
	settings := sandboxSettings(q.Limits)
	settings.Set("lock_configuration", "true")
	setup := append(attachSQL(q.Attach), "SET GLOBAL enable_external_access = false")
	db, err := duck.Open(q.Path, settings.Encode(), setup...)
	if err != nil {
		return nil, err
	}

	var got struct {
		AccessMode       string
		External, Locked bool
	}
	err = sqlfile.ScanRow(ctx, db, &got, queries.Text("sandbox_settings"))
	if err == nil && (got.AccessMode != "read_only" || got.External || !got.Locked) {
		err = fmt.Errorf("the copy is not locked down: access mode %q, external access %v, configuration locked %v",
			got.AccessMode, got.External, got.Locked)
	}
	if err != nil {
		return nil, errors.Join(err, db.Close())
	}
	return db, nil
}

// lessData is the remedy for a query that exceeds a limit on its time or memory.
const lessData = "query less data at a time, or aggregate earlier"
