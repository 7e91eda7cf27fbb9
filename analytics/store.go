package analytics

import (
	"cmp"
	"context"
	"database/sql"
	"database/sql/driver"
	"embed"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/apache/arrow-go/v18/arrow"
	duckdb "github.com/duckdb/duckdb-go/v2"

	"hone/internal/duck"
	"hone/internal/filelock"
	"hone/internal/fulldisk"
	"hone/internal/invalid"
	"hone/internal/sqlfile"
	"hone/loop"
)

//go:embed *.sql
var sqlFiles embed.FS

var queries = sqlfile.MustParse(sqlFiles)

// store is one open database file that follows the catalogue.
type store struct {
	path string
	db   *sql.DB
	// spaces has the layouts by space name. The map is copy-on-write.
	spaces   map[string]*layout
	sequence uint64
	// completeAt is the sequence from which the file is complete. It is set if the file fell so far behind that the
	// catalogue compacted changes that the file had not applied.
	completeAt uint64
	// purged is the last purge that the file knows of. tainted is set if the file was begun before it, and so may keep
	// the bytes of purged rows (C35).
	purged  uint64
	tainted atomic.Bool
	// voidedVectors counts the vectors that voids have touched since dropDeletedRows last ended.
	voidedVectors int64
	// writing is held during a transaction that changes rows. Holding checkpointing keeps other goroutines from
	// checkpointing, as while the file is copied.
	writing, checkpointing sync.Mutex
	// bulk is set while the merging of row groups is disabled; see setVacuum.
	bulk bool
	// onlyViews is set for a union file (see union.go), which has a view in place of each table.
	onlyViews bool
}

// completeSequence returns the sequence up to which the file is complete, or 0 while it still lacks rows of compacted
// changes.
func (s *store) completeSequence() uint64 {
	if s.sequence < s.completeAt {
		return 0
	}
	return s.sequence
}

// errDamaged means that a file must be rebuilt.
var errDamaged = errors.New("the file is of another release or cluster, or is damaged")

// openStore opens or creates the file. A file that fails to open, or has another format or cluster, is recreated, since
// it holds only derived data; rebuildReason is then set. A full disk is no reason for that.
func openStore(ctx context.Context, path, settings, cluster string) (s *store, rebuildReason error, err error) {
	// A damaged file may make DuckDB crash the process. The marker survives the crash, and the next
	// start discards the file.
	marker := path + crashMarkerSuffix
	if _, err := os.Stat(marker); err == nil {
		rebuildReason = fmt.Errorf("an earlier attempt to open it did not finish: %w", errDamaged)
		if err := removeFile(path); err != nil {
			return nil, rebuildReason, err
		}
	}

	if err := os.WriteFile(marker, nil, 0o600); err != nil {
		return nil, rebuildReason, fmt.Errorf("open: %w", err)
	}

	s, err = tryOpen(ctx, path, settings, cluster)
	if err != nil && ctx.Err() == nil && (errors.Is(err, errDamaged) || !isDiskFull(err, path)) {
		rebuildReason = err
		if err := removeFile(path); err != nil {
			return nil, rebuildReason, err
		}
		s, err = tryOpen(ctx, path, settings, cluster)
	}

	// The process survived, so remove the marker even if the file did not open.
	removeErr := os.Remove(marker)
	if err != nil {
		return nil, rebuildReason, fmt.Errorf("open %s: %w", path, err)
	}
	return s, rebuildReason, removeErr
}

// tryOpen opens the file, or creates it if it does not exist. settings are DuckDB's, in the form of a URL's query.
func tryOpen(ctx context.Context, path, settings, cluster string) (*store, error) {
	_, err := os.Stat(path)
	exists := err == nil
	db, err := duck.Open(path, settings)
	if err != nil {
		return nil, err
	}

	s := &store{path: path, db: db, spaces: map[string]*layout{}}
	if exists {
		err = s.load(ctx, cluster)
	} else {
		err = s.create(ctx, cluster)
	}
	if err != nil {
		return nil, errors.Join(err, db.Close())
	}
	return s, nil
}

// removeFile deletes a database, its WAL and its spill directory.
func removeFile(path string) error {
	for _, name := range []string{path, path + ".wal", path + ".tmp"} {
		if err := os.RemoveAll(name); err != nil {
			return fmt.Errorf("remove: %w", err)
		}
	}
	return nil
}

// create creates the tables and views that belong to no space, in an empty file.
func (s *store) create(ctx context.Context, cluster string) error {
	statements := []string{
		viewTable.createSQL(),
		// The values are the fields of viewState: no change has been applied yet.
		"INSERT INTO _view VALUES " + valuesRow(format(), cluster, 0, 0, 0, false, 0),
	}
	for i := range sharedTables {
		statements = append(statements, sharedTables[i].createSQL())
	}
	statements = append(statements, sharedViewsDDL()...)
	return s.execAll(ctx, append(statements, queries.Text("create_asset_licences")))
}

// execAll runs statements in one transaction.
func (s *store) execAll(ctx context.Context, statements []string) error {
	return s.transact(ctx, func(conn *sql.Conn) error { return execAll(ctx, conn, statements) })
}

// execAll runs the statements in order, up to the first that fails.
func execAll(ctx context.Context, conn *sql.Conn, statements []string) error {
	for _, statement := range statements {
		if _, err := conn.ExecContext(ctx, statement); err != nil {
			return err
		}
	}
	return nil
}

// viewState is the row of the table _view. Whole is the stored name of store.completeAt.
type viewState struct {
	Format                  int32
	Cluster                 string
	Sequence, Whole, Purged uint64
	Tainted                 bool
	Voided                  int64
}

// load reads an existing file's position in the catalogue, and derives the layouts from its versions of spaces.
func (s *store) load(ctx context.Context, cluster string) error {
	var state viewState
	if err := sqlfile.ScanRow(ctx, s.db, &state, queries.Text("view_state")); err != nil {
		return err
	}
	if state.Format != format() || state.Cluster != cluster {
		return fmt.Errorf("%w: format %d of cluster %q", errDamaged, state.Format, state.Cluster)
	}
	s.sequence = state.Sequence
	s.completeAt = state.Whole
	s.purged = state.Purged
	s.tainted.Store(state.Tainted)
	s.voidedVectors = state.Voided

	type versionRow struct{ Schema, Document string }
	versions, err := sqlfile.Scan[versionRow](s.db.QueryContext(ctx, queries.Text("space_versions")))
	for _, version := range versions {
		var space loop.Space
		if err := json.Unmarshal([]byte(version.Document), &space); err != nil {
			return fmt.Errorf("%w: %w", errDamaged, err)
		}
		l := cmp.Or(s.spaces[space.Name], &layout{space: space.Name, schema: version.Schema})
		s.spaces[space.Name] = l.withVersion(&space)
	}
	return err
}

// transact runs f in one transaction on one connection. When it returns, no call is running and no transaction is open.
func (s *store) transact(ctx context.Context, f func(*sql.Conn) error) error {
	conn, err := s.db.Conn(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()

	// Do not cancel BEGIN: the transaction might start anyway.
	if _, err := conn.ExecContext(context.WithoutCancel(ctx), "BEGIN TRANSACTION"); err != nil {
		return err
	}
	err = f(conn)
	if err == nil {
		err = ctx.Err()
	}

	// Do not cancel COMMIT either: its outcome would be unknown.
	if err == nil {
		_, err = conn.ExecContext(context.WithoutCancel(ctx), "COMMIT")
	}

	if err != nil {
		// ROLLBACK fails after a failed commit, or if a late interrupt hits it. Then discard the connection, which also
		// ends the transaction.
		if _, rollbackErr := conn.ExecContext(context.WithoutCancel(ctx), "ROLLBACK"); rollbackErr != nil {
			_ = conn.Raw(func(any) error { return driver.ErrBadConn })
		}
	}
	return err
}

// eachRow runs a query, and calls scan at each of its rows. It is for results that are too large to collect, or whose
// columns depend on the space; others use sqlfile.Scan.
func eachRow(ctx context.Context, conn *sql.Conn, query string, args []any, scan func(*sql.Rows) error) error {
	rows, err := conn.QueryContext(ctx, query, args...)
	if err != nil {
		return err
	}
	defer rows.Close()

	for rows.Next() {
		if err := scan(rows); err != nil {
			return err
		}
	}
	return errors.Join(rows.Err(), rows.Close())
}

// walSize returns the size of DuckDB's write-ahead log, in bytes.
func (s *store) walSize() int64 { return fileSize(s.path + ".wal") }

// checkpoint moves the contents of the WAL into the tables.
func (s *store) checkpoint(ctx context.Context) error {
	_, err := s.db.ExecContext(ctx, "CHECKPOINT")
	return err
}

// close checkpoints and closes the file.
func (s *store) close() error {
	return errors.Join(s.checkpoint(context.Background()), s.db.Close())
}

// isConflict reports whether a statement has failed only because of another transaction.
func isConflict(err error) bool {
	de, ok := errors.AsType[*duckdb.Error](err)
	return ok && de.Type == duckdb.ErrorTypeTransaction
}

// isFatal reports whether an error means that the open instance or its file is no longer usable.
func isFatal(err error) bool {
	de, ok := errors.AsType[*duckdb.Error](err)
	if !ok {
		return false
	}
	switch de.Type {
	case duckdb.ErrorTypeFatal, duckdb.ErrorTypeInternal, duckdb.ErrorTypeSerialization:
		return true
	default:
		return false
	}
}

// isDiskFull reports whether a failure of the database at a path may be due to a full disk. DuckDB's errors have only
// text, which does not always name the cause.
func isDiskFull(err error, path string) bool {
	return fulldisk.IsNamedIn(err.Error()) || fulldisk.Check(filepath.Dir(path)) != nil
}

// checkDir rejects a directory name that a DSN cannot carry: text after one of these characters would be parsed as
// settings, or would drop them.
func checkDir(dir string) error {
	if dir == "" || strings.ContainsAny(dir, "?#%\x00") {
		return invalid.Errorf("dir", "%q cannot hold a view", dir).
			WithRemedy("name a directory without '?', '#' and '%%'")
	}
	return nil
}

// rowGroup is DuckDB's row group size. A transaction with at least that many rows writes its own row groups. Smaller
// ones go to the WAL first, and into a row group at the next checkpoint.
const rowGroup = 122_880

// maxVacuumTasks limits the merges of adjacent row groups per checkpoint. Small transactions leave small groups, which
// are slow to read; each checkpoint adds one, so one merge is enough. Rewriting two full groups takes about a third of
// a second, during which readers of the latest rows may have to wait.
const maxVacuumTasks = 1

// setVacuum lets checkpoints merge partly filled row groups, except during bulk loads. Each bulk transaction leaves
// full groups and a remainder. To merge the remainders DuckDB would write nearly all rows twice, which takes two fifths
// of the time to apply batches of 160,000 rows.
func (s *store) setVacuum(ctx context.Context, bulk bool) error {
	if bulk != s.bulk {
		tasks := maxVacuumTasks
		if bulk {
			tasks = 0
		}
		if _, err := s.db.ExecContext(ctx, fmt.Sprintf("SET GLOBAL max_vacuum_tasks = %d", tasks)); err != nil {
			return err
		}
		s.bulk = bulk
	}
	return nil
}

// lockDir locks the directory for this process. DuckDB locks its files too, but only its message text distinguishes a
// locked file from a damaged one, and a damaged file is deleted.
func lockDir(dir string) (*os.File, error) {
	f, err := os.OpenFile(filepath.Join(dir, "lock"), os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, fmt.Errorf("lock: %w", err)
	}

	if err := filelock.TryLock(f); err != nil {
		_ = f.Close()
		if errors.Is(err, filelock.ErrLocked) {
			return nil, fmt.Errorf("lock %s: another process is using it: %w", dir, err)
		}
		return nil, fmt.Errorf("lock %s: its file system does not support locks, choose another: %w", dir, err)
	}
	return f, nil
}

// unexpectedTypes returns the error for a batch whose columns do not have the types that its query asked for.
func unexpectedTypes(b arrow.RecordBatch) error {
	return fmt.Errorf("columns of unexpected types: %s", b.Schema())
}

// crashMarkerSuffix names the file that exists beside a database while openStore opens it.
const crashMarkerSuffix = ".opening"
