package duck

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"net/url"
	"sync"

	duckdb "github.com/duckdb/duckdb-go/v2"
)

// Open opens a file with settings in the form of a DSN query string. Every instance runs in UTC, so that results do
// not depend on the machine's time zone. The DSN cannot set that, so the first connection does, and then locks the
// configuration if requested.
//
// The statements of setup run first, before the configuration is locked.
func Open(path, settings string, setup ...string) (*sql.DB, error) {
	values, err := url.ParseQuery(settings)
	if err != nil {
		return nil, err
	}

	setup = append([]string{"SET GLOBAL TimeZone = 'UTC'"}, setup...)

	// DuckDB reports the DSN's value, but does not enforce it.
	if limit := values.Get("max_temp_directory_size"); limit != "" {
		setup = append(setup, "SET GLOBAL max_temp_directory_size = '"+limit+"'")
	}
	if values.Get("lock_configuration") == "true" {
		values.Del("lock_configuration")
		setup = append(setup, "SET GLOBAL lock_configuration = true")
	}

	var once sync.Once
	var setupErr error // permanent: an unlocked instance must not be used
	connector, err := duckdb.NewConnector(path+"?"+values.Encode(), func(conn driver.ExecerContext) error {
		once.Do(func() {
			for _, statement := range setup {
				if setupErr == nil {
					_, setupErr = conn.ExecContext(context.Background(), statement, nil)
				}
			}
		})
		return setupErr
	})
	if err != nil {
		return nil, err
	}
	return sql.OpenDB(connector), nil
}
