// Package flight serves Arrow Flight SQL, which ADBC and JDBC drivers speak, to analysts' tools. Queries run through
// the same backend as POST /v1/sql, with the same limits: one sandboxed process per query.
//
// # What it owns
//
// Only the protocol; the server is stateless. A prepared statement's handle contains its text and parameter values, so
// a client need not close it, and any node can execute a statement prepared on another. Metadata calls (catalogs,
// schemas, tables, columns) are also answered by SQL queries. There are no sessions: the options catalog and schema
// have fixed values.
//
// Batches are split to fit the 4 MiB that gRPC clients accept by default, unless one row is larger.
//
// # Failures
//
// An invalid query or an attempt to write is an InvalidArgument, with the same message as over HTTP. Rows are streamed,
// so a query may fail after its first rows; the client then gets an error, never a result that looks complete. If a
// client reads nothing for [Options].Patience, its query is canceled to make way for waiting ones, and its next read
// fails.
//
// On a secure server every call needs a token, as a bearer or as the password (C33). Otherwise any user name and
// password are accepted, so that tools that require credentials work.
package flight
