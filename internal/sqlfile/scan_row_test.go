package sqlfile_test

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"io"
	"net/netip"
	"testing"
	"time"

	"hone/internal/sqlfile"
)

// fixedResult is a driver whose every query returns the same rows, once.
type fixedResult struct {
	driver.Connector
	columns []string
	rows    [][]driver.Value
}

func (f *fixedResult) Connect(context.Context) (driver.Conn, error) { return f, nil }
func (f *fixedResult) Prepare(string) (driver.Stmt, error)          { return nil, errors.ErrUnsupported }
func (f *fixedResult) Begin() (driver.Tx, error)                    { return nil, errors.ErrUnsupported }
func (f *fixedResult) Close() error                                 { return nil }
func (f *fixedResult) Columns() []string                            { return f.columns }

func (f *fixedResult) QueryContext(context.Context, string, []driver.NamedValue) (driver.Rows, error) {
	return f, nil
}

func (f *fixedResult) Next(row []driver.Value) error {
	if len(f.rows) == 0 {
		return io.EOF
	}
	copy(row, f.rows[0])
	f.rows = f.rows[1:]
	return nil
}

func TestScanRowSetsOnlyTheFieldsOfItsColumns(t *testing.T) {
	type row struct {
		Kept    string
		Address netip.Addr
		SeenAt  time.Time
	}
	seenAt := time.Unix(1_700_000_000, 0)
	db := sql.OpenDB(&fixedResult{
		columns: []string{"seen_at", "address"},
		rows:    [][]driver.Value{{seenAt, "192.0.2.1"}},
	})
	defer db.Close()

	got := row{Kept: "kept"}
	err := sqlfile.ScanRow(t.Context(), db, &got, "")
	want := row{Kept: "kept", Address: netip.MustParseAddr("192.0.2.1"), SeenAt: seenAt}
	if err != nil || got != want {
		t.Errorf("got %+v, %v", got, err)
	}

	if err := sqlfile.ScanRow(t.Context(), db, &got, ""); !errors.Is(err, sql.ErrNoRows) {
		t.Errorf("without a row: got %v", err)
	}
}
