// Package sqlconsole has what `hone sql` and the web UI's SQL page share: the queries that describe the tables, and the
// formatting of a result's values for human readers. It escapes nothing: the caller does that for a terminal or for
// HTML.
package sqlconsole
