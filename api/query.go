package api

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"regexp"
)

// Query is the body of POST /v1/sql.
type Query struct {
	Query   string `json:"query" minLength:"1" maxLength:"1048576" example:"select light, avg(correct::int) from shapes.outcomes group by light"`
	AtLeast uint64 `json:"at_least,omitempty" hidden:"true"` // it matters only to a stale read
}

// Table is a query result; every row has one value per column. Client decodes numbers as json.Number, so that no
// precision is lost.
type Table struct {
	Columns   []string `json:"columns"`
	Rows      [][]any  `json:"rows"`
	Sequence  uint64   `json:"sequence" doc:"The result reflects all changes up to this sequence"`
	Truncated bool     `json:"truncated,omitempty" doc:"Whether the result was cut off at the server's row limit"`
}

// SQL runs a read-only query, which sees every acknowledged change. With [Client.Stale], it sees only the changes up to
// the sequence atLeast for certain.
func (c *Client) SQL(ctx context.Context, query string, atLeast uint64) (Table, error) {
	return postJSON[Table](ctx, c, sqlPath, Query{Query: query, AtLeast: atLeast})
}

// OwnSQL is like SQL, for queries that are built into this program. An unknown table or column then means that the
// server is older than the client, and the error suggests an upgrade.
func (c *Client) OwnSQL(ctx context.Context, query string, atLeast uint64) (Table, error) {
	table, err := c.SQL(ctx, query, atLeast)
	p, ok := errors.AsType[*Problem](err)
	if ok && p.Status == http.StatusUnprocessableEntity && unknownIdentifier.MatchString(p.Detail) {
		return table, fmt.Errorf(
			"the server is older than this client and lacks a required table or column: upgrade the server, or use the same hone version as the server (%w)", err)
	}
	return table, err
}

// unknownIdentifier matches DuckDB's errors for an unknown table, column or function.
var unknownIdentifier = regexp.MustCompile(`does not exist|not found in FROM clause`)

// SQLRows is like SQL, but streams all rows in the given format: Arrow, CSV, NDJSON or Parquet. The caller closes
// the reader. An incomplete result causes a read error, which is a [Problem] if the server has given a reason.
func (c *Client) SQLRows(ctx context.Context, query string, atLeast uint64, format string) (io.ReadCloser, error) {
	r, err := jsonRequest(sqlPath, Query{Query: query, AtLeast: atLeast})
	if err != nil {
		return nil, err
	}
	r.header.Set("Accept", format)
	body, err := c.openBody(ctx, r)
	if err != nil {
		return nil, err
	}
	return newStreamedRows(body), nil
}
